package people

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

// Purpose is what an app password is for.
type Purpose string

// The purposes.
const (
	ForLDAP  Purpose = "ldap"  // programs that ask by LDAP
	ForMail  Purpose = "mail"  // IMAP and sending
	ForFiles Purpose = "files" // files, calendars and contacts by WebDAV, and SFTP
)

// Purposes are those that a service asks for.
var Purposes = []Purpose{ForLDAP, ForMail, ForFiles}

// ForDevice is the purpose of one password for a whole phone: it serves for ForMail and ForFiles. It needs format 5.
const ForDevice Purpose = "device"

// covers tells whether a password for p is accepted where one for wanted is asked for.
func (p Purpose) covers(wanted Purpose) bool {
	return p == wanted || p == ForDevice && (wanted == ForMail || wanted == ForFiles)
}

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
	if purpose == ForDevice && !s.HasFormat(format.Five) {
		return nil, "", fmt.Errorf("create a password for a device: %w", format.ErrNotYet)
	}
	if purpose != ForDevice && !slices.Contains(Purposes, purpose) {
		return nil, "", refuse(TextInvalid, "there is no purpose %q", purpose)
	}
	private, err := one.PrivateKey()
	if err != nil && !errors.Is(err, ErrKeyClosed) {
		return nil, "", err
	}
	return s.addAppPassword(ctx, by, one.Person, private, AppPassword{Name: name, For: purpose})
}

// addAppPassword generates a password with the name and purpose of wanted, which opens private unless that is nil. It
// is ErrRefused if the sessions of owner have been ended since she was read.
func (s *People) addAppPassword(
	ctx context.Context, by Actor, owner *Person, private []byte, wanted AppPassword,
) (made *AppPassword, text string, err error) {
	name := wanted.Name
	text = strings.ToLower(newRecoveryCode())
	secret := secretOfApp(text)
	made = &AppPassword{ID: newID(), Name: name, For: wanted.For, Check: wrappingKey(secret, "check")}
	_, err = s.changePerson(ctx, by, owner.ID, func(e *edit, p *Person) error {
		if p.Epoch != owner.Epoch {
			return ErrRefused
		}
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
		e.note(audit.Entry{Action: audit.AppPasswordCreated, Person: p.ID, Name: p.Name, Detail: name})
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
		entry := audit.Entry{Action: audit.AppPasswordDeleted, Person: p.ID, Name: p.Name, Detail: p.AppPasswords[i].Name}
		if key := p.AppPasswords[i].Fingerprint(); key != "" {
			entry.Action, entry.Detail = audit.SSHKeyDeleted, key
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
	// Grant is the id of the OAuth grant, if the program gave an access token. App is empty then.
	Grant string
	// Private is her private key; nil when the password does not open it.
	Private []byte

	forOperator bool // see OpenPrivateKey
}

// LogInProgram checks the password that a program gives: an app password for the purpose, or, where she has no second
// factor, the person's own. For mail it also accepts an access token. Errors are those of LogIn, without ErrCodeNeeded.
func (s *People) LogInProgram(ctx context.Context, a Attempt, purpose Purpose) (*Program, error) {
	if a.Token != "" {
		return s.logInByToken(ctx, a, purpose)
	}
	p, err := s.personOfAttempt(ctx, a, s.finderFor(purpose))
	if err != nil {
		return nil, err
	}
	// An app password cannot be guessed, so that no failure of another device keeps it out.
	if app, secret := p.appPassword(a.Password, purpose); app != "" && p.State == Active {
		s.appUsed(ctx, p.ID, app)
		return &Program{Person: p, App: app, Private: p.open(byAppPassword+app, secret)}, nil
	}
	opens, err := s.checkPerson(ctx, p, a, string(purpose), guess{secret: a.Password},
		func(p *Person) ([]byte, bool, error) {
			opens, ok, err := s.opensWith(ctx, p, a.Password)
			return opens, ok && p.TOTP == nil, err
		})
	if err != nil {
		return nil, err
	}
	if p, opens, err = s.adoptPassword(ctx, p, a, opens); err != nil {
		return nil, err
	}
	return &Program{Person: p, Private: p.openByPassword(opens)}, nil
}

// appPassword gives the id and the secret of the app password that a text is; "": it is none. p may be nil.
func (p *Person) appPassword(text string, purpose Purpose) (appID string, secret []byte) {
	secret = secretOfApp(text)
	if p == nil || secret == nil {
		return "", nil
	}
	check := wrappingKey(secret, "check")
	for _, app := range p.AppPasswords {
		if app.For.covers(purpose) && subtle.ConstantTimeCompare(app.Check, check) == 1 {
			return app.ID, secret
		}
	}
	return "", nil
}

// Holds tells whether a program that has logged in may go on. It is ErrRefused when the person has left, or what the
// program gave holds no more.
func (s *People) Holds(ctx context.Context, one *Program) error {
	_, err := s.PersonOf(ctx, one)
	return err
}

// PersonOf is Holds, and gives the person as she is now.
func (s *People) PersonOf(ctx context.Context, one *Program) (*Person, error) {
	if one.Grant != "" {
		return s.grantHolder(ctx, one)
	}
	now, err := s.Person(ctx, one.Person.ID)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, ErrRefused
	case err != nil:
		return nil, err
	case (one.forOperator || one.Person.KeyInEscrow()) && !now.hasKey(one.Person.Key):
		return nil, ErrRefused // what it has opens nothing new
	case one.forOperator && (now.KeyInEscrow() || now.allowsRecoveryKey()):
		return now, nil
	case one.forOperator || now.State != Active:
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
	_, _ = appUseTable.Upsert(ctx, items, appID, func(last *lastUse, exists bool) error {
		if exists && now.Sub(last.At).Abs() < seenEvery {
			return db.SkipWrite
		}
		last.At = now
		return nil
	})
}

// AppsUsed tells when the app passwords of a person were last used, by their ids.
func (s *People) AppsUsed(ctx context.Context, personID string) (map[string]time.Time, error) {
	items, err := s.itemsOf(ctx, personID)
	if err != nil {
		return nil, err
	}
	used := make(map[string]time.Time)
	err = appUseTable.Scan(ctx, items, "", func(appID string, last *lastUse) error {
		used[appID] = last.At
		return nil
	})
	return used, err
}
