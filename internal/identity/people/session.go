package people

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/identity/audit"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// sessionIdle ends sessions that nobody uses.
	sessionIdle = 30 * 24 * time.Hour
	// sessionLongest ends all others: then the password is asked for again.
	sessionLongest = 180 * 24 * time.Hour
	// pendingFor is how long a second factor may take.
	pendingFor = 10 * time.Minute
	// seenEvery is how exactly the last use of a session, or of an app password, is known.
	seenEvery = time.Hour
)

// Method is a way in which somebody has shown who she is, by its name in RFC 8176.
type Method string

// The methods.
const (
	ByPassword Method = "pwd"
	ByCode     Method = "otp"
	ByPasskey  Method = "hwk"
	ByRecovery Method = "kba" // a recovery code
	ByLink     Method = "link"
)

// Session is a browser in which somebody is logged in.
type Session struct {
	ID string `json:"id"`
	// Login is what other programs know the session by. It stays when she shows again who she is; see Renew.
	Login  string   `json:"login"`
	Person *Person  `json:"-"`
	Epoch  uint32   `json:"epoch"` // of the person, when it began
	Agent  string   `json:"agent"` // what the browser says that it is
	By     []Method `json:"by"`
	// Began is when she showed who she is, Seen when the session was last used, within an hour.
	Began time.Time `json:"began"`
	Seen  time.Time `json:"seen"`
	// Pending: the second factor is missing, and the session is good for nothing else.
	Pending bool `json:"pending,omitempty"`
	// Renews is the id of the session whose place it takes when it is complete; empty: none.
	Renews string `json:"renews,omitempty"`
	// Check tells whether a token is that of the session, and Box has the private key, which the token opens.
	Check []byte `json:"check,omitempty"`
	Box   []byte `json:"box,omitempty"`

	secret   []byte
	revision uint64
}

// Token is what the browser keeps. Who has it is logged in.
func (s *Session) Token() string {
	return s.Person.ID + "." + s.ID + "." + base64.RawURLEncoding.EncodeToString(s.secret)
}

// PrivateKey is that of the person; ErrKeyClosed when it is not open in this session.
func (s *Session) PrivateKey() ([]byte, error) {
	if len(s.Box) == 0 {
		return nil, ErrKeyClosed
	}
	return openBox(wrappingKey(s.secret, "session"), s.Box, s.Person.ID)
}

// Ends is when the session ends if nobody uses it any more.
func (s *Session) Ends() time.Time {
	if s.Pending {
		return s.Began.Add(pendingFor)
	}
	idle, longest := s.Seen.Add(sessionIdle), s.Began.Add(sessionLongest)
	if idle.Before(longest) {
		return idle
	}
	return longest
}

// holds tells whether the session is one of the person, as she is now.
func (s *Session) holds(p *Person, now time.Time) bool {
	return p.State == Active && s.Epoch == p.Epoch && now.Before(s.Ends())
}

// begin begins a session, and ends the oldest ones of a person who has too many.
func (s *People) begin(
	ctx context.Context, p *Person, private []byte, agent string, pending bool, by ...Method,
) (*Session, error) {
	now := s.o.Now().UTC().Truncate(time.Second)
	sessionID := newID()
	n := &Session{
		ID: sessionID, Login: sessionID, Person: p, Epoch: p.Epoch, Agent: cut(agent), By: by, Began: now, Seen: now,
		Pending: pending, secret: random(32),
	}
	n.Check = wrappingKey(n.secret, "check")
	if private != nil {
		n.Box = closeBox(wrappingKey(n.secret, "session"), private, p.ID)
	}
	if quorum.IsStale(ctx) {
		return n, s.outage.addSession(n, quorum.Outage(ctx))
	}
	items, err := s.itemsOf(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	writes := []store.ItemWrite{sessionTable.Write(n.ID, n, db.IfRevision(0))}
	all, err := sessions(ctx, items, p)
	if err != nil {
		return nil, err
	}
	for i, old := range all { // the latest first
		if !old.holds(p, now) || i >= sessionsMax-1 {
			writes = append(writes, sessionTable.Write(old.ID, nil, item.Condition{}))
		}
	}
	return n, items.Commit(ctx, writes...)
}

// sessions lists those of a person that are stored, the latest first.
func sessions(ctx context.Context, items db.Partition, p *Person) (all []*Session, err error) {
	err = sessionTable.Scan(ctx, items, "", func(_ string, one *Session) error {
		one.Person = p
		all = append(all, one)
		return nil
	})
	slices.SortFunc(all, func(a, b *Session) int { return cmp.Or(b.Seen.Compare(a.Seen), strings.Compare(a.ID, b.ID)) })
	return all, err
}

// Sessions lists where a person is logged in, the latest first.
func (s *People) Sessions(ctx context.Context, personID string) ([]*Session, error) {
	p, err := s.Person(ctx, personID)
	if err != nil {
		return nil, err
	}
	items, err := s.itemsOf(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	all, err := sessions(ctx, items, p)
	now := s.o.Now()
	return slices.DeleteFunc(all, func(one *Session) bool { return one.Pending || !one.holds(p, now) }), err
}

// Session tells who is logged in by a token. It is ErrRefused when nobody is, and ErrCodeNeeded, with the session,
// while the second factor is missing.
func (s *People) Session(ctx context.Context, token string) (*Session, error) {
	personID, rest, _ := strings.Cut(token, ".")
	sessionID, text, _ := strings.Cut(rest, ".")
	secret, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(secret) != 32 || !isID(personID) || !isID(sessionID) {
		return nil, ErrRefused
	}
	return s.using(ctx, func(request *store.Store) (*Session, error) {
		found, err := s.find(ctx, request, personID, sessionID)
		if found == nil {
			return nil, err
		}
		if subtle.ConstantTimeCompare(found.Check, wrappingKey(secret, "check")) != 1 {
			return nil, ErrRefused
		}
		found.secret = secret
		return found, err
	})
}

// PrefetchSession starts the barriers that checking a token will need (see store.Store.Prefetch). It returns the person
// whom the token claims to be, unchecked and as this node remembers her, so that the caller can prefetch her data too;
// nil if prefetching does not pay.
func (s *People) PrefetchSession(ctx context.Context, token string) *Person {
	personID, _, _ := strings.Cut(token, ".")
	if !isID(personID) || !s.o.Store.PrefetchPays(ctx) {
		return nil
	}
	claimed, err := loadPerson(s.o.Catalog.View(), personID)
	if err != nil {
		return nil
	}
	s.o.Store.Prefetch(ctx, Bucket)
	return claimed
}

// using finds a session for a request that comes by it, and notes that it is used.
func (s *People) using(ctx context.Context, find func(*store.Store) (*Session, error)) (*Session, error) {
	// A session that holds was read in an index, so that this node may go by what it remembers of the catalog.
	request := s.o.Store.Begin(ctx, store.RequestOptions{Bucket: Bucket, Reads: true})
	defer request.End()
	found, err := store.Attempt(request, func() (*Session, error) { return find(request) },
		func(err error) bool { return errors.Is(err, ErrCodeNeeded) })
	if err == nil && s.o.Now().Sub(found.Seen).Abs() > seenEvery && !s.o.Gateway {
		s.seen(ctx, found)
	}
	return found, err
}

// find finds a session that holds, whoever asks. It is ErrCodeNeeded, beside the session, for one that is pending.
func (s *People) find(ctx context.Context, request *store.Store, personID, sessionID string) (*Session, error) {
	v, err := request.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	p, err := loadPerson(v, personID)
	if errors.Is(err, ErrNotFound) {
		return nil, ErrRefused
	}
	if err != nil {
		return nil, err
	}
	row, err := s.readSession(ctx, request, personID, sessionID)
	switch {
	case errors.Is(err, db.ErrNotFound), errors.Is(err, store.ErrNoBucket):
		return nil, ErrRefused
	case err != nil:
		return nil, err
	case !row.Value.holds(p, s.o.Now()):
		return nil, ErrRefused
	}
	found := row.Value
	found.Person = p
	found.revision = row.Revision
	if found.Pending {
		return found, ErrCodeNeeded
	}
	return found, nil
}

// readSession reads a stored session and its revision, or else one that began in the present outage.
func (s *People) readSession(
	ctx context.Context, request *store.Store, personID, sessionID string,
) (row db.Row[Session], err error) {
	b, err := request.Bucket(ctx, Bucket)
	if err == nil {
		items := db.Partition{Store: request, Bucket: b, Key: personPartition(personID)}
		row, err = sessionTable.GetRow(ctx, items, sessionID)
	}
	if errors.Is(err, db.ErrNotFound) || errors.Is(err, store.ErrNoBucket) {
		if one := s.outage.session(ctx, personID, sessionID); one != nil {
			return db.Row[Session]{Value: one}, nil
		}
	}
	return row, err
}

// ByLogin finds the session of a person that other programs know by the name of its login. It is ErrRefused when there
// is none that holds.
func (s *People) ByLogin(ctx context.Context, personID, login string) (*Session, error) {
	all, err := s.Sessions(ctx, personID)
	if errors.Is(err, ErrNotFound) {
		return nil, ErrRefused
	}
	for _, one := range all {
		if one.Login == login {
			return one, nil
		}
	}
	return nil, cmp.Or(err, ErrRefused)
}

// Renew has a session take the place of an older one, because its person has shown again who she is in the same
// browser. Other programs take both for one login, so that nobody is thrown out there. If the second factor is still
// missing, the older one holds until Confirm.
func (s *People) Renew(ctx context.Context, old, one *Session) error {
	if quorum.IsStale(ctx) { // a stored one cannot be ended now, and the browser forgets it
		s.outage.endSession(old.Person.ID, old.ID)
		return nil
	}
	if old.Person.ID != one.Person.ID || old.Epoch != one.Epoch || old.Pending {
		return s.EndSession(ctx, old.Person.ID, old.ID)
	}
	items, err := s.itemsOf(ctx, one.Person.ID)
	if err != nil {
		return err
	}
	if one.Pending {
		one.Renews = old.ID
		return sessionTable.Set(ctx, items, one.ID, one)
	}
	one.Login = old.Login
	return db.Transact(ctx, items, func(tx *db.Txn) error {
		sessionTable.Put(tx, one.ID, one)
		sessionTable.Delete(tx, old.ID)
		return nil
	})
}

// renewed finishes what Renew began while the second factor was missing.
func (s *People) renewed(ctx context.Context, pending, one *Session) error {
	if pending.Renews == "" {
		return nil
	}
	items, err := s.itemsOf(ctx, one.Person.ID)
	if err != nil {
		return err
	}
	old, err := sessionTable.Get(ctx, items, pending.Renews)
	if errors.Is(err, db.ErrNotFound) {
		return nil // she has logged out meanwhile
	}
	if err != nil {
		return err
	}
	old.Person = one.Person
	return s.Renew(ctx, old, one)
}

// OnEnd has f called, with the id of the person, after this node has ended sessions of somebody. It must not wait.
func (s *People) OnEnd(f func(personID string)) { s.ended.Store(&f) }

func (s *People) tellEnded(personID string) {
	if f := s.ended.Load(); f != nil {
		(*f)(personID)
	}
}

// seen notes that a session is used. If that fails the next request does it.
func (s *People) seen(ctx context.Context, one *Session) {
	items, err := s.itemsOf(ctx, one.Person.ID)
	if err != nil {
		return
	}
	now := *one
	now.Seen = s.o.Now().UTC().Truncate(time.Second)
	_ = items.Commit(ctx, sessionTable.Write(one.ID, &now, db.IfRevision(one.revision)))
}

// EndSession logs a person out in one browser, on all nodes.
func (s *People) EndSession(ctx context.Context, personID, sessionID string) error {
	if s.outage.endSession(personID, sessionID) {
		return nil
	}
	items, err := s.itemsOf(ctx, personID)
	if err != nil {
		return err
	}
	err = sessionTable.Set(ctx, items, sessionID, nil)
	if err == nil {
		s.tellEnded(personID)
	}
	return err
}

// EndSessions logs a person out everywhere at once.
func (s *People) EndSessions(ctx context.Context, by Actor, personID string) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		p.Epoch++
		p.Reset = nil // the address may be a thief's
		e.note(audit.Entry{Action: audit.SessionsEnded, Person: p.ID, Name: p.Name})
		return nil
	})
	return err
}

// cut shortens what a stranger says about itself.
func cut(text string) string {
	if runes := []rune(strings.ToValidUTF8(text, "")); len(runes) > textMax {
		return string(runes[:textMax])
	}
	return strings.ToValidUTF8(text, "")
}
