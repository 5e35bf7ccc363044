package people_test

import (
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

// world is a node with people, whose clock the test moves.
type world struct {
	*people.People
	*testing.T
	parts *storetest.Parts
	ada   *people.Person
	code  string // her recovery code
	mu    sync.Mutex
	now   time.Time
}

const adasPassword = "analytical engine"

var (
	home     = netip.MustParseAddr("192.0.2.1")
	operator = people.Actor{Name: "test"}
)

func (w *world) clock() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

func (w *world) pass(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = w.now.Add(d)
}

// newWorld has one person, ada.
func newWorld(t *testing.T, options ...storetest.Option) *world {
	w := &world{T: t, parts: storetest.New(t, options...), now: time.Now()}
	w.People = people.New(people.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, Passwords: password.NewHasher(1 << 30), Now: w.clock,
	})
	var err error
	w.ada, w.code, err = w.Create(t.Context(), operator, people.NewPerson{Name: "ada", Password: adasPassword})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func from(name, text string) people.Attempt {
	return people.Attempt{Name: name, Password: text, Client: home, Agent: "test"}
}

func (w *world) logIn() *people.Session {
	w.Helper()
	one, err := w.LogIn(w.Context(), from("ada", adasPassword))
	if err != nil {
		w.Fatal(err)
	}
	return one
}

// refused checks that an error has a code.
func (w *world) refused(what string, err error, code people.Code) {
	w.Helper()
	if !code.Matches(err) {
		w.Errorf("%s: %v, want %s", what, err, code)
	}
}

func TestSessionHoldsUntilItIsEnded(t *testing.T) {
	w := newWorld(t)
	one := w.logIn()
	found, err := w.Session(t.Context(), one.Token())
	if err != nil || found.Person.ID != w.ada.ID {
		t.Fatalf("session: %+v, %v", found, err)
	}
	if err := w.EndSession(t.Context(), w.ada.ID, one.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Session(t.Context(), one.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("a stolen cookie after the logout: %v, want ErrRefused", err)
	}
	others := []*people.Session{w.logIn(), w.logIn()}
	if err := w.EndSessions(t.Context(), operator, w.ada.ID); err != nil {
		t.Fatal(err)
	}
	for _, one := range others {
		if _, err := w.Session(t.Context(), one.Token()); !errors.Is(err, people.ErrRefused) {
			t.Errorf("after all sessions were ended: %v, want ErrRefused", err)
		}
	}
	last := w.logIn()
	w.pass(31 * 24 * time.Hour)
	if _, err := w.Session(t.Context(), last.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("after a month without use: %v, want ErrRefused", err)
	}
}

// Who shows again who she is stays logged in to other programs.
func TestRenewedSessionIsTheSameLogin(t *testing.T) {
	w := newWorld(t)
	var ended int
	w.OnEnd(func(string) { ended++ })
	old, one := w.logIn(), w.logIn()
	if err := w.Renew(t.Context(), old, one); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Session(t.Context(), old.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("the old session: %v, want ErrRefused", err)
	}
	if found, err := w.Session(t.Context(), one.Token()); err != nil || found.Login != old.ID {
		t.Errorf("the new session: %+v, %v", found, err)
	}
	if found, err := w.ByLogin(t.Context(), w.ada.ID, old.ID); err != nil || found.ID != one.ID || ended != 0 {
		t.Errorf("by its login: %+v, %v; told of %d ends", found, err, ended)
	}
	if err := w.EndSession(t.Context(), w.ada.ID, one.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := w.ByLogin(t.Context(), w.ada.ID, old.ID); !errors.Is(err, people.ErrRefused) || ended != 1 {
		t.Errorf("after the logout: %v, want ErrRefused; told of %d ends, want 1", err, ended)
	}
}

func TestTokensThatAreNotOneOpenNothing(t *testing.T) {
	w := newWorld(t)
	one := w.logIn()
	token := one.Token()
	for _, forged := range []string{
		"", ".", "..", token[:len(token)-1], token + "x", "x" + token, token[:54],
		w.ada.ID + "." + w.ada.ID + "." + token[54:],
	} {
		if _, err := w.Session(t.Context(), forged); !errors.Is(err, people.ErrRefused) {
			t.Errorf("token %q: %v, want ErrRefused", forged, err)
		}
	}
}

func TestWrongPasswordsAreRefusedAlike(t *testing.T) {
	w := newWorld(t)
	for name, attempt := range map[string]people.Attempt{
		"wrong password": from("ada", "difference engine"), "unknown name": from("bob", adasPassword),
		"no password": from("ada", ""), "no name": from("", adasPassword), "name that is none": from("a/b", adasPassword),
	} {
		if _, err := w.LogIn(t.Context(), attempt); !errors.Is(err, people.ErrRefused) {
			t.Errorf("%s: %v, want ErrRefused", name, err)
		}
	}
}

// Whoever leaves is gone everywhere at once: browsers, programs, access keys.
func TestSuspendedPersonCanDoNothing(t *testing.T) {
	w := newWorld(t)
	one := w.logIn()
	_, app, err := w.CreateAppPassword(t.Context(), one, operator, "phone", people.ForMail)
	if err != nil {
		t.Fatal(err)
	}
	program, err := w.LogInProgram(t.Context(), from("ada", app), people.ForMail)
	if err != nil {
		t.Fatal(err)
	}
	key, err := w.parts.Catalog.CreateKey(t.Context(), catalog.KeyOptions{Account: "ada"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.SetState(t.Context(), operator, w.ada.ID, people.Suspended); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Session(t.Context(), one.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("browser: %v, want ErrRefused", err)
	}
	if _, err := w.LogIn(t.Context(), from("ada", adasPassword)); !errors.Is(err, people.ErrRefused) {
		t.Errorf("login: %v, want ErrRefused", err)
	}
	if err := w.Holds(t.Context(), program); !errors.Is(err, people.ErrRefused) {
		t.Errorf("program that was logged in: %v, want ErrRefused", err)
	}
	who, err := w.parts.Store.Identity(t.Context(), key.ID, "")
	if err != nil {
		t.Fatal(err)
	}
	if reason, ok := who.Principal(nil).Usable(w.clock()); ok || reason != access.ReasonAccountClosed {
		t.Errorf("access key: usable %v, %q", ok, reason)
	}
	if _, err := w.SetState(t.Context(), operator, w.ada.ID, people.Active); err != nil {
		t.Fatal(err)
	}
	w.logIn()
	if _, err := w.Session(t.Context(), one.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("old session of somebody who is back: %v, want ErrRefused", err)
	}
}

func TestNamesAreNeverGivenTwice(t *testing.T) {
	w := newWorld(t)
	_, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: "ada"})
	w.refused("a name that is taken", err, people.NameTaken)
	if _, err := w.Update(t.Context(), operator, w.ada.ID, people.PersonUpdate{Name: new("lovelace")}); err != nil {
		t.Fatal(err)
	}
	_, _, err = w.Create(t.Context(), operator, people.NewPerson{Name: "ada"})
	w.refused("a name that was somebody's", err, people.NameUsed)
	_, err = w.CreateGroup(t.Context(), operator, people.NewGroup{Name: "ada"})
	w.refused("the same for a group", err, people.NameUsed)
	if one, err := w.LogIn(t.Context(), from("ada", adasPassword)); err != nil || one.Person.Name != "lovelace" {
		t.Errorf("login by the earlier name: %v", err)
	}
	if _, err := w.Update(t.Context(), operator, w.ada.ID, people.PersonUpdate{Name: new("ada")}); err != nil {
		t.Errorf("back to the own earlier name: %v", err)
	}
	for _, name := range []string{"", "Ada", "root", "a b", "a/b", "1st", "über", "a..b", "x-", "a@b"} {
		if _, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: name}); err == nil {
			t.Errorf("name %q was given", name)
		}
	}
}

func TestCodesOfTheSecondFactorHoldOnce(t *testing.T) {
	w := newWorld(t)
	setup, err := w.ada.NewTOTP("Grange")
	if err != nil {
		t.Fatal(err)
	}
	code := func() string {
		t.Helper()
		text, err := totp.GenerateCode(setup.Secret, w.clock())
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	_, err = w.SetTOTP(t.Context(), operator, w.ada.ID, setup.Secret, "000000")
	w.refused("a wrong code at the start", err, people.CodeWrong)
	byPassword := &people.Program{Person: w.ada}
	if err := w.Holds(t.Context(), byPassword); err != nil {
		t.Fatal(err)
	}
	if _, err := w.SetTOTP(t.Context(), operator, w.ada.ID, setup.Secret, code()); err != nil {
		t.Fatal(err)
	}
	if w.Holds(t.Context(), byPassword) == nil {
		t.Error("a program goes on with the password alone")
	}
	pending := func() *people.Session {
		t.Helper()
		one, err := w.LogIn(t.Context(), from("ada", adasPassword))
		if !errors.Is(err, people.ErrCodeNeeded) {
			t.Fatalf("login: %v, want ErrCodeNeeded", err)
		}
		one, err = w.Session(t.Context(), one.Token())
		if !errors.Is(err, people.ErrCodeNeeded) {
			t.Fatalf("session without the code: %v, want ErrCodeNeeded", err)
		}
		return one
	}
	first := pending()
	one, err := w.Confirm(t.Context(), first, code(), from("", ""))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Session(t.Context(), one.Token()); err != nil {
		t.Errorf("session with the code: %v", err)
	}
	if _, err := one.PrivateKey(); err != nil {
		t.Errorf("private key after the code: %v", err)
	}
	if _, err := w.Confirm(t.Context(), pending(), code(), from("", "")); !errors.Is(err, people.ErrRefused) {
		t.Errorf("a replayed code: %v, want ErrRefused", err)
	}
	if _, err := w.LogInProgram(
		t.Context(),
		from("ada", adasPassword),
		people.ForLDAP,
	); !errors.Is(
		err,
		people.ErrRefused,
	) {
		t.Errorf("a program that goes round the second factor: %v, want ErrRefused", err)
	}
	begun := pending()
	if err := w.Renew(t.Context(), one, begun); err != nil {
		t.Fatal(err)
	}
	if _, err := w.ByLogin(t.Context(), w.ada.ID, one.Login); err != nil {
		t.Errorf("the login while she looks for her code again: %v", err)
	}
	begun, err = w.Session(t.Context(), begun.Token())
	if !errors.Is(err, people.ErrCodeNeeded) {
		t.Fatal(err)
	}
	next, err := w.Confirm(t.Context(), begun, w.code, from("", ""))
	if err != nil {
		t.Fatalf("the recovery code instead of one of the app: %v", err)
	}
	if now, err := w.ByLogin(t.Context(), w.ada.ID, one.Login); err != nil || now.ID != next.ID {
		t.Errorf("the login after the code: %+v, %v, want session %s", now, err, next.ID)
	}
	for range 20 {
		_, err = w.Confirm(t.Context(), pending(), "123456", people.Attempt{Client: home})
		w.pass(10 * time.Minute / 20)
	}
	if slow := new(people.SlowError); !errors.As(err, &slow) {
		t.Errorf("after 20 wrong codes: %v, want SlowError", err)
	}
}

func TestNewRecoveryCodeReplacesTheOldOne(t *testing.T) {
	w := newWorld(t)
	one := w.logIn()
	letter, err := one.Person.SealTo([]byte("dear ada"), "letter")
	if err != nil {
		t.Fatal(err)
	}
	code, err := w.NewRecoveryCode(t.Context(), one, operator)
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = w.Recover(t.Context(), from("ada", ""), w.code, "difference engine")
	if !errors.Is(err, people.ErrRefused) {
		t.Errorf("the old code: %v, want ErrRefused", err)
	}
	again, _, err := w.Recover(t.Context(), from("ada", ""), code, "difference engine")
	if err != nil {
		t.Fatal(err)
	}
	private, err := again.PrivateKey()
	if err != nil {
		t.Fatal(err)
	}
	if text, err := people.OpenSealed(private, letter, "letter"); err != nil || string(text) != "dear ada" {
		t.Errorf("her letter: %q, %v", text, err)
	}
}

func TestNamesCanBeAskedForBeforeTheyAreTaken(t *testing.T) {
	w := newWorld(t)
	if _, err := w.parts.Catalog.CreateAccount(t.Context(), "archive", ""); err != nil {
		t.Fatal(err)
	}
	if err := w.CheckName(t.Context(), " Bob"); err != nil {
		t.Errorf("a free name: %v", err)
	}
	w.refused("a name that is taken", w.CheckName(t.Context(), "Ada"), people.NameTaken)
	w.refused("a name that an account has", w.CheckName(t.Context(), "archive"), people.NameTaken)
	w.refused("a name for a group", w.CheckName(t.Context(), people.Administrators), people.NameTaken)
	w.refused("no name", w.CheckName(t.Context(), ""), people.NameInvalid)
}

func TestWrongPasswordsSlowDownNobodyElse(t *testing.T) {
	w := newWorld(t)
	known := w.logIn().Person.Device()
	var err error
	refused, slowed := 0, 0
	for range 10_000 {
		_, err = w.LogIn(
			t.Context(),
			people.Attempt{Name: "ada", Password: "wrong password", Client: netip.MustParseAddr("198.51.100.7")},
		)
		if slow := new(people.SlowError); errors.As(err, &slow) {
			slowed++
		} else if errors.Is(err, people.ErrRefused) {
			refused++
		}
	}
	if refused > 10 || refused+slowed != 10_000 {
		t.Errorf("10,000 wrong passwords: %d were looked at, %d slowed; want at most 10 looked at", refused, slowed)
	}
	w.logIn() // from home, where she was before
	a := people.Attempt{Name: "ada", Password: adasPassword, Client: netip.MustParseAddr("203.0.113.9")}
	if _, err := w.LogIn(t.Context(), a); err != nil {
		t.Errorf("from a new place: %v", err)
	}
	a.Client, a.Device = netip.MustParseAddr("198.51.100.7"), known
	if _, err := w.LogIn(t.Context(), a); err != nil {
		t.Errorf("in a browser that is known, from the address of the stranger: %v", err)
	}
}

func TestLastAdministratorStays(t *testing.T) {
	w := newWorld(t)
	bob, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: "bob", Password: "a good password"})
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range []*people.Person{w.ada, bob} {
		if err := w.MakeAdministrator(t.Context(), operator, one.ID); err != nil {
			t.Fatal(err)
		}
	}
	// Both leave at the same time: one of them has to stay.
	errs := make(chan error)
	for _, one := range []*people.Person{w.ada, bob} {
		go func() {
			if one == bob {
				_, err := w.SetState(t.Context(), operator, bob.ID, people.Suspended)
				errs <- err
				return
			}
			errs <- w.Leave(t.Context(), operator, one.ID, people.Administrators)
		}()
	}
	first, second := <-errs, <-errs
	if (first == nil) == (second == nil) {
		t.Errorf("%v, %v: want one of them to be refused", first, second)
	}
	w.refused("the last one", errors.Join(first, second), people.LastAdministrator)
}

func TestFirstAdministratorIsMadeOnce(t *testing.T) {
	w := newWorld(t)
	for i, want := range []bool{true, false} {
		if made, err := w.EnsureAdministrator(t.Context(), "Boss", "a good password"); err != nil || made != want {
			t.Errorf("start %d: %v, %v; want %v", i+1, made, err, want)
		}
	}
	boss, err := w.PersonByName(t.Context(), "boss")
	if err != nil || !boss.IsAdministrator() {
		t.Fatalf("the boss: %+v, %v", boss, err)
	}
	g, err := w.Group(t.Context(), people.Administrators)
	if err != nil || g.Number == boss.Number || g.Members != 1 {
		t.Errorf("the group: %+v, %v; the number of the boss is %d", g, err, boss.Number)
	}
}

// Somebody who is let in again without her recovery code has lost nothing: it opens her letters when it turns up.
func TestJournalTellsEverythingOnce(t *testing.T) {
	w := newWorld(t)
	bob, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: "bob"})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := w.SetState(
		t.Context(),
		people.Actor{Person: w.ada.ID, Name: "ada"},
		bob.ID,
		people.Suspended,
	); err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"half of it in the bucket", "all of it in the bucket"} {
		var got []audit.Action
		for from := ""; ; {
			page, err := w.AuditLog().Read(t.Context(), from, "", 1)
			if err != nil {
				t.Fatal(err)
			}
			for _, one := range page.Entries {
				got = append(got, one.Action)
			}
			if from = page.Next; from == "" {
				break
			}
		}
		if len(got) != 3 || got[0] != audit.PersonSuspended || got[1] != audit.PersonCreated {
			t.Errorf("%s: %q", when, got)
		}
		if err := w.Tidy(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	page, err := w.AuditLog().Read(t.Context(), "", bob.ID, 10)
	if err != nil || len(page.Entries) != 2 {
		t.Errorf("about bob: %+v, %v", page.Entries, err)
	}
}
