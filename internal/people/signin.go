package people

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"grange/internal/store/record"
)

// Attempt is somebody who wants to log in.
type Attempt struct {
	Name     string // or an earlier one of hers
	Password string
	// Client is the address that she comes from, and Agent what her browser says that it is.
	Client netip.Addr
	Agent  string
	// Device is the mark that the browser got when she logged in there before; empty: she did not.
	Device string
}

// LogIn begins a session by a password. With a second factor it is ErrCodeNeeded, beside a session that is good for
// Confirm only. Other errors are ErrRefused, *SlowError and admission.ErrBusy.
func (s *People) LogIn(ctx context.Context, a Attempt) (*Session, error) {
	p, opens, err := s.checkPassword(ctx, a)
	if err != nil {
		return nil, err
	}
	private := p.open(byPassword, opens)
	if err := s.sealLate(ctx, p, private); err != nil {
		return nil, err
	}
	if p.TOTP == nil {
		return s.begin(ctx, p, private, a.Agent, false, ByPassword)
	}
	pending, err := s.begin(ctx, p, private, a.Agent, true, ByPassword)
	if err != nil {
		return nil, err
	}
	return pending, ErrCodeNeeded
}

func (s *People) checkPassword(ctx context.Context, a Attempt) (p *Person, opens []byte, err error) {
	return s.check(ctx, a, longSecret, func(p *Person) ([]byte, bool, error) { return s.opensWith(ctx, p, a.Password) })
}

// check finds the person of an attempt and has her secret looked at, unless too many wrong ones came.
func (s *People) check(
	ctx context.Context, a Attempt, kind secretKind, right func(*Person) (opens []byte, ok bool, err error),
) (*Person, []byte, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	p, err := personByName(v, normalName(a.Name))
	if err != nil && !errors.Is(err, ErrNotFound) {
		return nil, nil, err
	}
	device := ""
	if p != nil && p.knows(a.Device) {
		device = a.Device
	}
	try, err := s.tries.enter(ctx, kind, normalName(a.Name), a.Client, device)
	if err != nil {
		return nil, nil, err
	}
	defer try.leave()
	opens, ok, err := right(p)
	if err != nil {
		return nil, nil, err
	}
	if !ok || p == nil || p.State != Active {
		try.failed()
		return nil, nil, ErrRefused
	}
	try.succeeded()
	return p, opens, nil
}

// Device is a mark for the browsers in which a person has logged in: wrong passwords that strangers try do not slow her
// down there.
func (p *Person) Device() string {
	one := random(9)
	return base64.RawURLEncoding.EncodeToString(append(one, p.markOf(one)...))
}

func (p *Person) markOf(one []byte) []byte {
	mac := hmac.New(sha256.New, p.DeviceKey)
	mac.Write(one)
	return mac.Sum(nil)[:18]
}

func (p *Person) knows(device string) bool {
	raw, err := base64.RawURLEncoding.DecodeString(device)
	return err == nil && len(raw) == 27 && subtle.ConstantTimeCompare(raw[9:], p.markOf(raw[:9])) == 1
}

// Confirm completes a session by a code of the second factor: that of an app, or the recovery code. The session that it
// gives has another token. It is ErrRefused for a wrong code, and for one that was used before.
func (s *People) Confirm(ctx context.Context, pending *Session, code string, a Attempt) (*Session, error) {
	p := pending.Person
	a.Name = p.Name
	kind, by := shortCode, ByCode
	if p.Recovery.opens(code) {
		kind, by = longSecret, ByRecovery
	}
	_, _, err := s.check(ctx, a, kind, func(now *Person) ([]byte, bool, error) {
		switch {
		case now == nil:
			return nil, false, nil
		case by == ByRecovery:
			return nil, now.Recovery.opens(code), nil
		}
		ok, err := s.opensWithCode(ctx, now, code)
		return nil, ok, err
	})
	if err != nil {
		return nil, err
	}
	private, err := pending.PrivateKey()
	if err != nil && !errors.Is(err, ErrKeyClosed) {
		return nil, err
	}
	if err := s.EndSession(ctx, p.ID, pending.ID); err != nil {
		return nil, err
	}
	one, err := s.begin(ctx, p, private, a.Agent, false, append(slices.Clone(pending.By), by)...)
	if err != nil {
		return nil, err
	}
	return one, s.renewed(ctx, pending, one)
}

// Recover gives a person a new password by her recovery code, which holds no more; there is a new one. Everything that
// was open is closed, and the second factor is gone, since its device may be. The code opens her private key.
func (s *People) Recover(ctx context.Context, a Attempt, code, newPassword string) (*Session, string, error) {
	var private []byte
	p, _, err := s.check(ctx, a, longSecret, func(p *Person) ([]byte, bool, error) {
		if p == nil || !p.Recovery.opens(code) {
			return nil, false, nil
		}
		private = p.open(byRecovery, secretOfCode(code))
		return nil, true, nil
	})
	if err != nil {
		return nil, "", err
	}
	return s.renew(ctx, Actor{Person: p.ID, Name: p.Name, Address: a.Client.String()}, p, renewal{
		password: newPassword, private: private, agent: a.Agent, by: ByRecovery, only: func(now *Person) error {
			if !now.Recovery.opens(code) { // it was used meanwhile
				return ErrRefused
			}
			return nil
		},
	})
}

// renewal is a new beginning for somebody who could not log in.
type renewal struct {
	mailed   bool // by a link that went to her Reset
	password string
	private  []byte // nil: it cannot be opened, and there is a new key pair
	agent    string
	by       Method
	only     func(now *Person) error // why not
	also     func(*edit) error       // what belongs to the same change; may be nil
}

// renew gives a person new credentials in place of all old ones, and logs her in.
func (s *People) renew(ctx context.Context, by Actor, p *Person, r renewal) (*Session, string, error) {
	c, err := s.newCredentials(ctx, p.Name, r.password)
	if err != nil {
		return nil, "", err
	}
	if c.password == nil {
		return nil, "", checkPassword("", p.Name)
	}
	if r.private != nil {
		c.key, c.private = p.Key, r.private
	}
	changed, err := s.changePerson(ctx, by, p.ID, func(e *edit, now *Person) error {
		if err := r.only(now); err != nil {
			return err
		}
		if r.also != nil {
			if err := r.also(e); err != nil {
				return err
			}
		}
		switch {
		case r.private == nil:
			now.loseKey()
		case now.Key == nil || !slices.Equal(now.Key.Public, p.Key.Public):
			return ErrRefused // she has got another key meanwhile
		}
		now.TOTP, now.Passkeys, now.AppPasswords = nil, nil, nil
		if !r.mailed { // the address may be a thief's
			now.Reset = nil
		}
		now.Epoch++
		now.DeviceKey = random(32)
		key := *c.key
		key.Seals = nil // each was opened by something that holds no more
		c.key = &key
		e.note(Entry{Action: CredentialsReset, Person: now.ID, Name: now.Name, Detail: string(r.by)})
		return c.give(now, e)
	})
	if err != nil {
		return nil, "", err
	}
	begun, err := s.begin(ctx, changed, c.private, r.agent, false, r.by)
	return begun, c.recoveryCode, err
}

// ChangePassword gives a person another password, which needs the present one. It logs her out everywhere else.
func (s *People) ChangePassword(ctx context.Context, one *Session, a Attempt, newPassword string) (*Session, error) {
	if err := checkPassword(newPassword, one.Person.Name); err != nil {
		return nil, err
	}
	a.Name = one.Person.Name
	p, opens, err := s.checkPassword(ctx, a)
	if err != nil {
		return nil, err
	}
	private := p.open(byPassword, opens)
	fresh, opens, err := s.hash(ctx, newPassword)
	if err != nil {
		return nil, err
	}
	old := p.Password
	p, err = s.changePerson(ctx, actor(p, a), p.ID, func(e *edit, now *Person) error {
		if now.Password == nil || !slices.Equal(now.Password.Check, old.Check) {
			return ErrRefused // it was changed meanwhile
		}
		own := *fresh
		own.Changed = e.now
		now.Password, now.Reset = &own, nil // the address may be a thief's
		now.Epoch++
		if private != nil {
			now.seal(byPassword, opens, private)
		}
		e.note(Entry{Action: PasswordChanged, Person: now.ID, Name: now.Name})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s.begin(ctx, p, private, one.Agent, false, one.By...)
}

// NewRecoveryCode replaces the recovery code of somebody who has just shown who she is. It is ErrKeyClosed when the
// session cannot open her private key, which the new code is to open.
func (s *People) NewRecoveryCode(ctx context.Context, one *Session, by Actor) (code string, err error) {
	private, err := one.PrivateKey()
	if err != nil {
		return "", err
	}
	code = newRecoveryCode()
	_, err = s.changePerson(ctx, by, one.Person.ID, func(e *edit, now *Person) error {
		if now.Key == nil || !slices.Equal(now.Key.Public, one.Person.Key.Public) {
			return ErrKeyClosed // she has got another key meanwhile
		}
		now.setRecovery(code, private, e.now)
		e.note(Entry{Action: RecoveryCodeNew, Person: now.ID, Name: now.Name})
		return nil
	})
	return code, err
}

func actor(p *Person, a Attempt) Actor {
	return Actor{Person: p.ID, Name: p.Name, Address: a.Client.String()}
}

// Purpose is what an app password is for.
type Purpose string

// The purposes.
const (
	ForLDAP  Purpose = "ldap"  // programs that ask by LDAP
	ForMail  Purpose = "mail"  // IMAP and sending
	ForFiles Purpose = "files" // files, calendars and contacts by WebDAV, and SFTP
)

// Purposes are all of them.
var Purposes = []Purpose{ForLDAP, ForMail, ForFiles}

// AppPassword is a password for one program, which can ask for no second factor.
type AppPassword struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"` // what she calls it: "phone"
	For     Purpose   `json:"for"`
	Check   []byte    `json:"check"`
	Created time.Time `json:"created"`
}

// secretOfApp reads an app password as programs send it.
func secretOfApp(text string) []byte {
	text = strings.ToLower(strings.NewReplacer("-", "", " ", "").Replace(text))
	if len(text) != 25 {
		return nil
	}
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}

// CreateAppPassword draws a password for a program. It is shown once.
func (s *People) CreateAppPassword(
	ctx context.Context, one *Session, by Actor, name string, purpose Purpose,
) (made *AppPassword, text string, err error) {
	if !slices.Contains(Purposes, purpose) {
		return nil, "", refuse(TextInvalid, "there is no purpose %q", purpose)
	}
	private, err := one.PrivateKey()
	if err != nil && !errors.Is(err, ErrKeyClosed) {
		return nil, "", err
	}
	text = strings.ToLower(newRecoveryCode())
	secret := secretOfApp(text)
	made = &AppPassword{ID: newID(), Name: name, For: purpose, Check: wrappingKey(secret, "check")}
	_, err = s.changePerson(ctx, by, one.Person.ID, func(e *edit, p *Person) error {
		if err := checkTexts(name); err != nil {
			return err
		}
		if len(p.AppPasswords) >= appPasswordsMax {
			return refuse(TooMany, "there are %d passwords for programs: delete one that is not used", appPasswordsMax)
		}
		made.Created = e.now
		p.AppPasswords = append(p.AppPasswords, *made)
		if private != nil {
			p.seal(byAppPassword+made.ID, secret, private)
		}
		e.note(Entry{Action: AppPasswordCreated, Person: p.ID, Name: p.Name, Detail: name})
		return nil
	})
	return made, text, err
}

// DeleteAppPassword ends what a program may do, on all nodes.
func (s *People) DeleteAppPassword(ctx context.Context, by Actor, personID, appID string) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		i := slices.IndexFunc(p.AppPasswords, func(a AppPassword) bool { return a.ID == appID })
		if i < 0 {
			return ErrNotFound
		}
		entry := Entry{Action: AppPasswordDeleted, Person: p.ID, Name: p.Name, Detail: p.AppPasswords[i].Name}
		if key := p.AppPasswords[i].Fingerprint(); key != "" {
			entry.Action, entry.Detail = SSHKeyDeleted, key
		}
		e.note(entry)
		p.AppPasswords = slices.Delete(slices.Clone(p.AppPasswords), i, i+1)
		p.unseal(byAppPassword + appID)
		return nil
	})
	return err
}

// Program is a program that has logged in for a person.
type Program struct {
	Person *Person
	// App is the id of the app password; empty: it gave the person's own password.
	App string
	// Private is her private key; nil when the password does not open it.
	Private []byte
}

// LogInProgram checks the password that a program gives: an app password for the purpose, or, where she has no second
// factor, the person's own. Errors are those of LogIn, without ErrCodeNeeded.
func (s *People) LogInProgram(ctx context.Context, a Attempt, purpose Purpose) (*Program, error) {
	one := new(Program)
	p, opens, err := s.check(ctx, a, longSecret, func(p *Person) ([]byte, bool, error) {
		if p == nil {
			return s.opensWith(ctx, nil, a.Password)
		}
		if secret := secretOfApp(a.Password); secret != nil {
			check := wrappingKey(secret, "check")
			for _, app := range p.AppPasswords {
				if app.For == purpose && subtle.ConstantTimeCompare(app.Check, check) == 1 {
					one.App = app.ID
					return secret, true, nil
				}
			}
		}
		opens, ok, err := s.opensWith(ctx, p, a.Password)
		return opens, ok && p.TOTP == nil, err
	})
	if err != nil {
		return nil, err
	}
	by := byPassword
	if one.App != "" {
		by = byAppPassword + one.App
		s.appUsed(ctx, p.ID, one.App)
	}
	one.Person, one.Private = p, p.open(by, opens)
	return one, nil
}

// Holds tells whether a program that has logged in may go on. It is ErrRefused when the person has left, or what the
// program gave holds no more.
func (s *People) Holds(ctx context.Context, one *Program) error {
	_, err := s.PersonOf(ctx, one)
	return err
}

// PersonOf is Holds, and gives the person as she is now.
func (s *People) PersonOf(ctx context.Context, one *Program) (*Person, error) {
	now, err := s.Person(ctx, one.Person.ID)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, ErrRefused
	case err != nil:
		return nil, err
	case now.State != Active:
		return nil, ErrRefused
	case one.App == "" && (now.Epoch != one.Person.Epoch || now.TOTP != nil):
		return nil, ErrRefused
	case one.App != "" && !slices.ContainsFunc(now.AppPasswords, func(a AppPassword) bool { return a.ID == one.App }):
		return nil, ErrRefused
	}
	return now, nil
}

// lastUse is when something was last used, within an hour.
type lastUse struct {
	At time.Time `json:"at"`
}

func appKey(appID string) string { return "app/" + appID }

// appUsed notes that an app password is used. If that fails the next use does it.
func (s *People) appUsed(ctx context.Context, personID, appID string) {
	if s.o.Gateway {
		return
	}
	items, err := s.itemsOf(ctx, personID)
	if err != nil {
		return
	}
	now := s.o.Now().UTC().Truncate(time.Second)
	last, revision, err := record.Read[lastUse](ctx, items, appKey(appID))
	if err == nil && now.Sub(last.At) < seenEvery || err != nil && !errors.Is(err, record.ErrNotFound) {
		return
	}
	_ = items.Change(ctx, record.Put(appKey(appID), &lastUse{now}, record.AsRead(revision)))
}

// AppsUsed tells when the app passwords of a person were last used, by their ids.
func (s *People) AppsUsed(ctx context.Context, personID string) (map[string]time.Time, error) {
	items, err := s.itemsOf(ctx, personID)
	if err != nil {
		return nil, err
	}
	used := make(map[string]time.Time)
	err = record.Each(ctx, items, appKey(""), func(key string, last *lastUse) error {
		used[strings.TrimPrefix(key, appKey(""))] = last.At
		return nil
	})
	return used, err
}
