package people_test

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/quorum"
)

// bobsHash is {SSHA} of bobsPassword, which is too short for a new password.
const (
	bobsPassword = "old"
	bobsHash     = "{SSHA}J2soblElVpAwtv0AN387Xtz0L55zYWx0"
)

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) named(name string) *people.Person {
	w.Helper()
	p, err := w.PersonByName(w.Context(), name)
	w.must(err)
	return p
}

// importBob returns him with a letter that is sealed to his escrowed key.
func (w *world) importBob() (*people.Person, []byte) {
	w.Helper()
	w.importPeople(people.ImportedPerson{Name: "bob", PasswordHash: bobsHash})
	bob := w.named("bob")
	letter, err := bob.SealTo([]byte("hello"), "test")
	w.must(err)
	return bob, letter
}

func opensAny(keys [][]byte, sealed []byte) bool {
	return slices.ContainsFunc(keys, func(key []byte) bool {
		_, err := people.OpenSealed(key, sealed, "test")
		return err == nil
	})
}

func (w *world) countAudited(personID string, action audit.Action) (count int) {
	w.Helper()
	page, err := w.AuditLog().Read(w.Context(), "", personID, 100)
	w.must(err)
	for _, entry := range page.Entries {
		if entry.Action == action {
			count++
		}
	}
	return count
}

func TestFirstLoginByAnyWayTakesTheKeyOutOfEscrow(t *testing.T) {
	ofSession := func(one *people.Session, err error) ([][]byte, error) {
		if err != nil {
			return nil, err
		}
		return one.PrivateKeys()
	}
	for way, logIn := range map[string]func(*world, *people.Person) ([][]byte, error){
		"console": func(w *world, _ *people.Person) ([][]byte, error) {
			return ofSession(w.LogIn(w.Context(), from("bob", bobsPassword)))
		},
		"program": func(w *world, _ *people.Person) ([][]byte, error) {
			one, err := w.LogInProgram(w.Context(), from("bob", bobsPassword), people.ForLDAP)
			w.must(err)
			return one.Person.PrivateKeys(one.Private), w.Holds(w.Context(), one)
		},
		"link": func(w *world, bob *people.Person) ([][]byte, error) {
			_, code, err := w.RecoveryLink(w.Context(), operator, bob.ID, nil)
			w.must(err)
			one, _, err := w.AcceptRecovery(w.Context(), code, "", "difference engine", home, "test")
			return ofSession(one, err)
		},
	} {
		t.Run(way, func(t *testing.T) {
			w := newWorld(t)
			bob, early := w.importBob()
			migration, err := w.OpenPrivateKey(t.Context(), operator, bob.ID, nil)
			w.must(err)
			w.must(w.Holds(t.Context(), migration))

			keys, err := logIn(w, bob)
			w.must(err)
			bob = w.named("bob")
			late, err := bob.SealTo([]byte("hello again"), "test")
			w.must(err)
			if !opensAny(keys, early) || !opensAny(keys, late) || bob.IsClosed() {
				t.Error("he cannot read all that was sealed to him")
			}
			if opensAny(bob.PrivateKeys(migration.Private), late) {
				t.Error("the escrowed key, which backups have, opens what came after his login")
			}
			for _, lost := range bob.LostKeys {
				if len(lost.Seals) > 0 || lost.Password != nil {
					t.Errorf("the record still has the escrowed key or the old hash: %+v", lost)
				}
			}
			if _, err := w.OpenPrivateKey(t.Context(), operator, bob.ID, nil); !errors.Is(err, people.ErrKeyClosed) {
				t.Errorf("an operator after the login: %v, want ErrKeyClosed", err)
			}
			if err := w.Holds(t.Context(), migration); !errors.Is(err, people.ErrRefused) {
				t.Errorf("a migration that began before the login: %v, want ErrRefused", err)
			}
		})
	}
}

func TestDevicesThatLogInAtOnceGetOneKey(t *testing.T) {
	w := newWorld(t)
	bob, letter := w.importBob()
	for _, wrong := range []string{"", "older", bobsHash} {
		if _, err := w.LogIn(t.Context(), from("bob", wrong)); !errors.Is(err, people.ErrRefused) {
			t.Errorf("the password %q: %v, want ErrRefused", wrong, err)
		}
	}
	w.pass(2 * time.Hour) // the failures are forgotten
	var devices sync.WaitGroup
	for range 3 {
		devices.Go(func() {
			one, err := w.LogInProgram(t.Context(), from("bob", bobsPassword), people.ForMail)
			if err != nil || !opensAny(one.Person.PrivateKeys(one.Private), letter) {
				t.Errorf("a device cannot read: %v", err)
			}
		})
	}
	devices.Wait()
	if ended := w.countAudited(bob.ID, audit.EscrowEnded); ended != 1 {
		t.Errorf("the escrow ended %d times", ended)
	}
	if stored := w.named("bob").Password; bytes.Contains(stored.Check, []byte("SSHA")) {
		t.Error("the password was not rehashed")
	}
}

func TestFirstLoginWithoutAMajorityReadsAndChangesNothing(t *testing.T) {
	w, m := newWorld(t), quorum.NewMonitor(quorum.Options{MemberReads: true})
	_, letter := w.importBob()
	one, err := w.LogInProgram(staleRequest(t, m), from("bob", bobsPassword), people.ForMail)
	w.must(err)
	if !opensAny([][]byte{one.Private}, letter) || !w.named("bob").KeyInEscrow() {
		t.Error("he cannot read, or the record was changed")
	}
	_, err = w.LogIn(t.Context(), from("bob", bobsPassword))
	w.must(err)
	if err := w.Holds(t.Context(), one); !errors.Is(err, people.ErrRefused) {
		t.Errorf("a device with the key of before: %v, want ErrRefused, so that it logs in again", err)
	}
}

func TestOperatorOpensAKeyFromEscrowOrWithConsent(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	eve, _, err := w.Create(ctx, operator, people.NewPerson{Name: "eve"})
	w.must(err)
	_, err = w.SetState(ctx, operator, eve.ID, people.Suspended)
	w.must(err)
	for range 3 {
		one, err := w.OpenPrivateKey(ctx, operator, eve.ID, nil)
		w.must(err)
		w.must(w.Holds(ctx, one))
	}
	if opened := w.countAudited(eve.ID, audit.EscrowOpened); opened != 1 {
		t.Errorf("%d audit entries for three uses in a row, want 1", opened)
	}

	paper, err := w.SetAssociationKey(ctx, operator)
	w.must(err)
	key, err := people.ParseAssociationKey(paper)
	w.must(err)
	if _, err := w.OpenPrivateKey(ctx, operator, w.ada.ID, key); !errors.Is(err, people.ErrKeyClosed) {
		t.Errorf("without her consent: %v, want ErrKeyClosed", err)
	}
	status, err := w.RecoveryKeyStatus(w.ada)
	w.must(err)
	session := w.logIn()
	w.must(w.AnswerRecoveryKey(ctx, session, operator, people.RecoveryKeyAnswer{Key: status.Key, Allow: true}))
	one, err := w.OpenPrivateKey(ctx, operator, w.ada.ID, key)
	w.must(err)
	w.must(w.Holds(ctx, one))
	if uses := w.named("ada").RecoveryKeyUses; len(uses) != 1 {
		t.Errorf("she is told of %d uses, want 1", len(uses))
	}
	w.must(w.AnswerRecoveryKey(ctx, session, operator, people.RecoveryKeyAnswer{Key: status.Key}))
	if err := w.Holds(ctx, one); !errors.Is(err, people.ErrRefused) {
		t.Errorf("after she withdrew her consent: %v, want ErrRefused", err)
	}
}

func TestHashIsRefusedAsANewPassword(t *testing.T) {
	w := newWorld(t)
	_, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: "bob", Password: bobsHash})
	w.refused("a hash as the first password", err, people.PasswordIsHash)
}
