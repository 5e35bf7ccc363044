package people

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/password"
	"grange/internal/identity/userdata"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Options are the parts of People. The first four are needed.
type Options struct {
	Store     *store.Store
	Catalog   *catalog.Client
	Passwords *password.Hasher
	Now       func() time.Time
	// Gateway: this node keeps no records of people, so it cannot note that a session or a password was used. The others
	// would refuse that, after a while.
	Gateway bool
	// LoginFailed is told of each failed login; nil: nobody is.
	LoginFailed func(FailedLogin)
	// HostedAddresses lists the mail addresses that the cluster hosts; nil: there are none.
	HostedAddresses func(catalog.View) (*HostedAddresses, error)
	// PersonAt gives the id of the person who has a hosted address, or ""; nil: nobody logs in by address.
	PersonAt func(v catalog.View, address string) (string, error)
}

// People are those of a cluster. All methods may be called concurrently.
type People struct {
	o         Options
	throttle  *loginThrottle
	directory directory
	changing  chan struct{} // has one place: changes of one node would only get into each other's way
	ended     atomic.Pointer[func(personID string)]
	tokens    atomic.Pointer[TokenVerifier]
	kinds     atomic.Pointer[userdata.Kinds]
	outage    *outageLogins
	auditLog  *audit.Log
	redacted  atomic.Int64 // the ErasureProgress at which this process last redacted the audit log

	keyUses           lru.Cache[keyUse, time.Time] // when each was last written to the audit log
	oldDirectoryBinds chan struct{}                // one element for each that is under way
}

// New needs all options.
func New(o Options) *People {
	s := &People{o: o, throttle: newLoginThrottle(o.Now), changing: make(chan struct{}, 1)}
	s.auditLog = audit.NewLog(audit.Options{
		Store: o.Store, Catalog: o.Catalog, Bucket: Bucket, Now: o.Now, ErasedName: s.erasedName,
	})
	s.keyUses.MaxCost = maxKeyUses
	s.oldDirectoryBinds = make(chan struct{}, maxOldDirectoryBinds)
	s.outage = newOutageLogins(o.Now())
	o.Catalog.SetKeyCheck(keyHasLapsed)
	return s
}

// NewPerson says who somebody new is.
type NewPerson struct {
	Name      string
	Title     string
	Email     string
	Language  string
	InvitedBy string
	// Groups are ids.
	Groups []string
	// BytesMax is how much her buckets may hold together; 0: no limit.
	BytesMax int64
	// Account is an account that is there already, which is to be hers; zero: a new one of her name.
	Account id.Account
	// Administrator: she looks after the cluster and all people.
	Administrator bool
	// Password is her first one; empty: she cannot log in before she has followed a link.
	Password string
	// RecoveryKey is her own answer to the association's recovery key; nil: she was not asked.
	RecoveryKey *RecoveryKeyAnswer
	// Profile is her own consent to the members' directory; nil: she gave none.
	Profile *Profile

	vouched     bool   // she has not said all this herself
	unconfirmed bool   // see Person.Unconfirmed
	number      uint32 // 0: the next one
}

// Create makes a person. With a password the recovery code is given back, which is shown once. Without one her key is
// held in escrow.
func (s *People) Create(ctx context.Context, by Actor, n NewPerson) (p *Person, recoveryCode string, err error) {
	personID := newID()
	n.vouched = true
	c, err := s.newCredentials(ctx, n.Name, n.Password)
	if err != nil {
		return nil, "", err
	}
	err = s.change(ctx, by, func(e *edit) error {
		if p, err = e.create(personID, n, c); err != nil {
			return err
		}
		e.note(audit.Entry{Action: audit.PersonCreated, Person: personID, Name: p.Name})
		return nil
	})
	return p, c.recoveryCode, err
}

// create notes all that belongs to a new person.
func (e *edit) create(personID string, n NewPerson, c *credentials) (*Person, error) {
	if p, err := loadPerson(e.View, personID); err == nil {
		return p, nil // it was made, and nobody was told
	}
	if err := checkTexts(n.Title, n.Email, n.Language); err != nil {
		return nil, err
	}
	p := &Person{
		ID: personID, Name: n.Name, Title: n.Title, Email: n.Email, Language: n.Language, Account: n.Account,
		Created: e.now, InvitedBy: n.InvitedBy, DeviceKey: random(32), EmailVouched: n.vouched && n.Email != "",
		Unconfirmed: n.unconfirmed,
	}
	if hasFormat(e.View, format.Five) {
		p.PendingSetup = SetupSteps()
	}
	c.give(p, e)
	if err := e.escrowNewKey(p); err != nil {
		return nil, err
	}
	if n.RecoveryKey != nil {
		if err := e.answerRecoveryKey(p, c.private, *n.RecoveryKey); err != nil {
			return nil, err
		}
	}
	if err := e.claim(n.Name, owner{Person: personID}); err != nil {
		return nil, err
	}
	if err := e.setProfile(p, n.Profile); err != nil {
		return nil, err
	}
	if p.Account == (id.Account{}) {
		if err := e.newAccount(&p.Account, n.Name, n.Title, n.BytesMax); err != nil {
			return nil, err
		}
	} else if n.BytesMax > 0 {
		e.batch.UpdateAccount(p.Account, catalog.AccountUpdate{BytesMax: &n.BytesMax})
	}
	p.Number = n.number
	if p.Number == 0 {
		var err error
		if p.Number, err = e.next(); err != nil {
			return nil, err
		}
	}
	for _, g := range slices.Compact(slices.Sorted(slices.Values(n.Groups))) {
		if err := e.join(p, g, false); err != nil {
			return nil, err
		}
	}
	if n.Administrator {
		if err := e.makeAdministrator(p); err != nil {
			return nil, err
		}
	}
	e.savePerson(p)
	return p, nil
}

// EnsureAdministrator makes the first administrator, unless there was ever one. It tells whether it did.
func (s *People) EnsureAdministrator(ctx context.Context, name, text string) (made bool, err error) {
	if _, err := s.Group(ctx, Administrators); !errors.Is(err, ErrNotFound) {
		return false, err
	}
	by := Actor{Name: "the first start"}
	_, _, err = s.Create(ctx, by, NewPerson{Name: normalName(name), Password: text, Administrator: true})
	return err == nil, err
}

// newAccount makes an account for a name that was just claimed.
func (e *edit) newAccount(a *id.Account, name, title string, bytesMax int64) error {
	if _, err := e.AccountByName(name); err == nil {
		return refuse(NameTaken, "there is an account %s already; it can be given to a person when she is made", name)
	} else if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	*a = e.batch.CreateAccount(name, title, bytesMax)
	return nil
}

// CheckName tells whether somebody new could have a name; if not, it is a *phrase.Error. Who takes it first has it.
func (s *People) CheckName(ctx context.Context, name string) error {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	name = normalName(name)
	if err := checkChosenName(name); err != nil {
		return err
	}
	e := &edit{View: v, settings: map[string]catalog.SettingChange{}}
	if err := e.claim(name, owner{Person: newID()}); err != nil {
		return err
	}
	return e.newAccount(new(id.Account), name, "", 0)
}

// Person looks a person up by id.
func (s *People) Person(ctx context.Context, personID string) (*Person, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return loadPerson(v, personID)
}

// RememberedAccount is the account of a group, or without one of a person, as this node remembers it; zero if it does
// not. It crosses no barrier, so nothing may be decided on it.
func (s *People) RememberedAccount(personID, groupID string) id.Account {
	if groupID != "" {
		if g, err := loadGroup(s.o.Catalog.View(), groupID); err == nil {
			return g.Account
		}
	} else if p, err := loadPerson(s.o.Catalog.View(), personID); err == nil {
		return p.Account
	}
	return id.Account{}
}

// PersonByName looks a person up by a name of hers, which may be an earlier one.
func (s *People) PersonByName(ctx context.Context, name string) (*Person, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return personByName(v, name)
}

// PersonUpdate changes what is not nil.
type PersonUpdate struct {
	Name     *string
	Title    *string
	Email    *string
	Language *string
}

// Update changes how a person is called and reached.
func (s *People) Update(ctx context.Context, by Actor, personID string, u PersonUpdate) (*Person, error) {
	return s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if p.State == Erased {
			return refuse(NotNow, "%s has been erased", p.Name)
		}
		if u.Name != nil && *u.Name != p.Name {
			if by.Person == p.ID && !p.IsAdministrator() { // connected programs know accounts by it
				return refuse(NameFixed, "only an administrator can change a login name")
			}
			if err := e.claim(*u.Name, owner{Person: p.ID}); err != nil {
				return err
			}
			if err := e.renameAccount(p, *u.Name); err != nil {
				return err
			}
			e.note(audit.Entry{Action: audit.PersonRenamed, Person: p.ID, Name: *u.Name, Detail: p.Name})
			p.Name = *u.Name
			if p.Import != nil { // connected programs are told the new name
				p.Import.Identity.Name = ""
			}
		}
		setIf(&p.Title, u.Title)
		if u.Email != nil && (*u.Email != p.Email || by.Person != p.ID) {
			p.Email = *u.Email
			p.EmailVouched = by.Person != p.ID && p.Email != ""
		}
		setIf(&p.Language, u.Language)
		return checkTexts(p.Title, p.Email, p.Language)
	})
}

// renameAccount gives the account of a person her new name.
func (e *edit) renameAccount(p *Person, name string) error {
	if _, err := e.AccountByName(name); err == nil {
		return refuse(NameTaken, "there is an account %s already", name)
	} else if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	e.batch.UpdateAccount(p.Account, catalog.AccountUpdate{Name: &name})
	return nil
}

func setIf[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// stateActions is what the journal says of somebody who comes into a state.
var stateActions = map[State]audit.Action{
	Active: audit.PersonReinstated, Suspended: audit.PersonSuspended, Leaving: audit.PersonLeft,
}

// SetState keeps a person from doing anything, or lets her again. Whatever she has open ends, on all nodes. What is
// hers when she is Leaving is kept as long as the rules say, and then erased, unless she is Active again before.
func (s *People) SetState(ctx context.Context, by Actor, personID string, state State) (*Person, error) {
	action, ok := stateActions[state]
	if !ok {
		return nil, refuse(NotNow, "nobody becomes %s by a word", state)
	}
	return s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if p.State == state {
			return nil
		}
		if p.State == Erased {
			return refuse(NotNow, "%s has been erased", p.Name)
		}
		if err := e.end(p, state); err != nil {
			return err
		}
		e.note(audit.Entry{Action: action, Person: p.ID, Name: p.Name})
		return nil
	})
}

// end changes the state of a person, and with it whether anything signs for her account.
func (e *edit) end(p *Person, state State) error {
	if state != Active && p.IsAdministrator() {
		if err := e.keepAdministrator(p); err != nil {
			return err
		}
	}
	p.State, p.Since = state, e.now
	p.SuspensionReason = ""
	p.Epoch++
	closed := state != Active
	e.batch.UpdateAccount(p.Account, catalog.AccountUpdate{Closed: &closed})
	return nil
}

// keepAdministrator refuses what would leave the cluster without anybody who can look after it.
func (e *edit) keepAdministrator(but *Person) error {
	g, err := e.group(Administrators)
	if err != nil {
		return err
	}
	others := 0
	err = e.eachMember(g.ID, func(personID string) error {
		if personID == but.ID {
			return nil
		}
		p, err := loadPerson(e.View, personID)
		if err == nil && p.State == Active && p.CanLogIn() {
			others++
		}
		return err
	})
	if err != nil {
		return err
	}
	if others == 0 {
		return refuse(LastAdministrator, "%s is the last administrator: make somebody else one first", but.Name)
	}
	e.saveGroup(g) // so that two who leave at the same time do not both rely on the other
	return nil
}

// Page lists persons by name: up to limit of those after a name, that begin with a prefix. next is where the next page
// begins; empty: there is none.
func (s *People) Page(
	ctx context.Context, prefix, after string, limit int,
) (page []*Person, next string, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, "", err
	}
	for from := after; ; {
		p := catalog.Page{Prefix: nameSetting.Prefix + prefix, After: nameSetting.Prefix + from}
		if from == "" {
			p.After = ""
		}
		names, more, err := v.Settings(p)
		if err != nil {
			return nil, "", err
		}
		for _, setting := range names {
			name := strings.TrimPrefix(setting.Name, nameSetting.Prefix)
			o, err := db.Decode[owner](setting.Value, setting.Name)
			if err != nil {
				return nil, "", err
			}
			one, err := loadPerson(v, o.Person)
			if errors.Is(err, ErrNotFound) || err == nil && one.Name != name {
				continue // a group, or an earlier name
			}
			if err != nil {
				return nil, "", err
			}
			if len(page) == limit {
				return page, page[limit-1].Name, nil
			}
			page = append(page, one)
		}
		if more == "" {
			return page, "", nil
		}
		from = strings.TrimPrefix(more, nameSetting.Prefix)
	}
}

// People lists persons by id, which is in no order that means anything.
func (s *People) People(ctx context.Context, visit func(*Person) error) error {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	return eachPerson(v, visit)
}

func eachPerson(v catalog.View, visit func(*Person) error) error {
	return personSetting.Scan(v, "", func(row db.Row[Person]) error {
		row.Value.revision = row.Revision
		return visit(row.Value)
	})
}
