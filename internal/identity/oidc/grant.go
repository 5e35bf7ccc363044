package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/zitadel/oidc/v3/pkg/oidc"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/record"
)

// Bucket is the name of the one in which grants are.
const Bucket = catalog.SystemBucket + "logins"

// grant is what a client has got by one login of a person: all tokens that descend from one code, and end together.
type grant struct {
	ID     string   `json:"id"`
	Client string   `json:"client"`
	Person string   `json:"person"`
	Scopes []string `json:"scopes"`
	// Session is the login of the one in which the person was, Epoch hers then, and AuthTime and By how it began.
	Session  string          `json:"session"`
	Epoch    uint32          `json:"epoch"`
	AuthTime time.Time       `json:"auth_time"`
	By       []people.Method `json:"by"`
	// Serial is the number of the refresh token that holds. One with a lower number was used before.
	Serial uint64    `json:"serial"`
	Used   time.Time `json:"used"` // when tokens were last given
	// Ended: no token of it holds. It is kept for as long as its code could be shown again.
	Ended bool `json:"ended,omitempty"`
	// Told: the client knows that the session has ended, or it could not be told.
	Told bool `json:"told,omitempty"`
}

const (
	partitionPrefix = "person/"
	grantPrefix     = "grant/"
	// grantIdle ends grants of which no token is used. Clients that work while nobody looks renew theirs each hour.
	grantIdle = 90 * 24 * time.Hour
	// endedKept is longer than a code is good for.
	endedKept = time.Hour
	// grantsMax is for one person. The one that was not used for the longest time goes first.
	grantsMax = 300
)

// token is what an access token or a refresh token says.
type token struct {
	Person string   `json:"p"`
	Grant  string   `json:"g"`
	Serial uint64   `json:"n,omitempty"` // of a refresh token
	Scopes []string `json:"s,omitempty"` // of an access token, which may have less than the grant
	Issued int64    `json:"i,omitempty"`
	Until  int64    `json:"e,omitempty"`
}

// offline tells whether the client may go on after the person has logged out (Core, 11).
func (g *grant) offline() bool { return slices.Contains(g.Scopes, oidc.ScopeOfflineAccess) }

func newID() string { return strings.ToLower(rand.Text()) }

// logins are the items about one person.
func (s *Server) logins(ctx context.Context, personID string) (record.Partition, error) {
	b, err := s.o.Store.SystemBucket(ctx, Bucket)
	return record.Partition{Store: s.o.Store, Bucket: b, Key: partitionPrefix + personID}, err
}

// begin stores a new grant. It is errSealed when there was one of the same id: somebody shows a code twice.
func (s *Server) begin(ctx context.Context, g *grant) error {
	logins, err := s.logins(ctx, g.Person)
	if err != nil {
		return err
	}
	var others []*grant
	err = record.Each(ctx, logins, grantPrefix, func(_ string, one *grant) error {
		others = append(others, one)
		return nil
	})
	if err != nil {
		return err
	}
	writes := []store.ItemWrite{record.Put(grantPrefix+g.ID, g, record.AsRead(0))}
	slices.SortFunc(others, func(a, b *grant) int { return b.Used.Compare(a.Used) })
	for i, old := range others {
		if (i >= grantsMax || old.over(g.Used)) && old.ID != g.ID && len(writes) < item.WritesMax {
			writes = append(writes, store.ItemWrite{Key: grantPrefix + old.ID, Deleted: true})
		}
	}
	err = logins.Change(ctx, writes...)
	if errors.Is(err, store.ErrPrecondition) {
		return errSealed
	}
	return err
}

// over tells whether a grant is good for nothing any more, so that it can be forgotten.
func (g *grant) over(now time.Time) bool {
	return g.Ended && now.After(g.Used.Add(endedKept)) || now.After(g.Used.Add(grantIdle))
}

// change reads a grant and writes it again as f leaves it, or not at all if f returns an error.
func (s *Server) change(ctx context.Context, personID, grantID string, f func(*grant) error) (*grant, error) {
	logins, err := s.logins(ctx, personID)
	if err != nil {
		return nil, err
	}
	for {
		g, revision, err := record.Read[grant](ctx, logins, grantPrefix+grantID)
		if errors.Is(err, record.ErrNotFound) {
			return nil, errSealed
		}
		if err != nil {
			return nil, err
		}
		if err := f(g); err != nil {
			return g, err
		}
		err = logins.Change(ctx, record.Put(grantPrefix+grantID, g, record.AsRead(revision)))
		if !errors.Is(err, store.ErrPrecondition) {
			return g, err
		}
	}
}

// end ends a grant, and with it all its tokens, on all nodes.
func (s *Server) end(ctx context.Context, personID, grantID string) error {
	_, err := s.change(ctx, personID, grantID, func(g *grant) error {
		g.Ended = true
		return nil
	})
	if errors.Is(err, errSealed) {
		return nil
	}
	return err
}

// find reads the grant of a token that somebody shows, and finds out whether it still holds.
func (s *Server) find(ctx context.Context, t *token) (*grant, *people.Person, error) {
	logins, err := s.logins(ctx, t.Person)
	if err != nil {
		return nil, nil, err
	}
	g, _, err := record.Read[grant](ctx, logins, grantPrefix+t.Grant)
	if errors.Is(err, record.ErrNotFound) || err == nil && g.Ended {
		return nil, nil, errSealed
	}
	if err != nil {
		return nil, nil, err
	}
	c, err := s.o.People.Client(ctx, g.Client)
	if errors.Is(err, people.ErrNotFound) {
		return nil, nil, errSealed
	}
	if err != nil {
		return nil, nil, err
	}
	p, err := s.holds(ctx, g, c)
	return g, p, err
}

// holds gives the person of a grant, if she may still use the client, and has not logged out. Else it is errSealed.
func (s *Server) holds(ctx context.Context, g *grant, c *people.Client) (p *people.Person, err error) {
	if g.offline() {
		p, err = s.o.People.Person(ctx, g.Person)
	} else {
		var one *people.Session
		if one, err = s.o.People.ByLogin(ctx, g.Person, g.Session); err == nil {
			p = one.Person
		}
	}
	switch {
	case errors.Is(err, people.ErrNotFound), errors.Is(err, people.ErrRefused):
		return nil, errSealed
	case err != nil:
		return nil, err
	case p.Epoch != g.Epoch, !c.Admits(p):
		return nil, errSealed
	default:
		return p, nil
	}
}

// consent is that a person has allowed a client to know who she is.
type consent struct {
	Scopes []string  `json:"scopes"`
	At     time.Time `json:"at"`
}

func consentKey(clientID string) string { return "consent/" + clientID }

// hasConsented tells whether a person has allowed a client all that it asks for.
func (s *Server) hasConsented(ctx context.Context, personID, clientID string, scopes []string) (bool, error) {
	logins, err := s.logins(ctx, personID)
	if err != nil {
		return false, err
	}
	given, _, err := record.Read[consent](ctx, logins, consentKey(clientID))
	if errors.Is(err, record.ErrNotFound) {
		return false, nil
	}
	return err == nil && !slices.ContainsFunc(scopes, func(scope string) bool {
		return !slices.Contains(given.Scopes, scope)
	}), err
}

func (s *Server) keepConsent(ctx context.Context, personID, clientID string, scopes []string) error {
	logins, err := s.logins(ctx, personID)
	if err != nil {
		return err
	}
	return logins.Change(ctx, record.Put(consentKey(clientID), &consent{scopes, s.o.Now().UTC()}, item.Condition{}))
}
