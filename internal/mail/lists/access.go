package lists

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
)

// Caller is who asks. The zero Caller is a visitor who is not signed in.
type Caller struct {
	// Token is that of a moderation link or an archive link.
	Token string
	// Client is where a visitor's request comes from, for rate limits.
	Client netip.Addr

	actor    people.Actor
	operator bool
	// asMember leaves out the rights of an administrator.
	asMember bool
}

// As returns the Caller for an authenticated actor: a person, or the operator if the actor has no person.
func As(by people.Actor) Caller { return Caller{actor: by, operator: by.Person == ""} }

// Access is what a caller may do with a list. Each of the first three rights includes the following ones.
type Access struct {
	Administer bool // delete the list, and change its AdminSettings
	Own        bool
	Moderate   bool

	ReadArchive bool
	// Subscribe says that Join (for a person) or RequestSubscription (for a visitor) is allowed.
	Subscribe bool
	// Subscriber is the caller's own subscription; nil: there is none.
	Subscriber *Subscriber
}

// Overview is a list as a caller sees it. Only moderators get Owners, Moderators and Posters.
type Overview struct {
	List
	Access Access
}

// roles returns the rights that follow from the catalog alone.
func (c Caller) roles(v catalog.View, s *Settings) (Access, error) {
	if c.operator {
		return Access{Administer: true, Own: true, Moderate: true}, nil
	}
	p, err := activePerson(v, c.actor.Person)
	if p == nil {
		return Access{}, err
	}
	isCaller := func(h Holder) bool {
		return h.Person == p.ID || h.Group != "" && p.Belongs(h.Group) ||
			p.EmailIsHers() && strings.EqualFold(h.Address, p.Email)
	}
	a := Access{Administer: p.IsAdministrator() && !c.asMember}
	a.Own = a.Administer || slices.ContainsFunc(s.Owners, isCaller)
	a.Moderate = a.Own || slices.ContainsFunc(s.Moderators, isCaller)
	return a, nil
}

// access returns all rights of a caller.
func (l *openList) access(ctx context.Context, c Caller) (Access, error) {
	a, err := c.roles(l.view, &l.Settings)
	if err != nil {
		return Access{}, err
	}
	p, err := activePerson(l.view, c.actor.Person)
	if err != nil {
		return Access{}, err
	}
	a.Subscribe = l.takesOutsiders()
	if p != nil {
		own, err := l.subscriptionOf(ctx, p)
		if err != nil {
			return Access{}, err
		}
		a.Subscribe = l.Subscription != SubscribeClosed || own != nil && own.mayReturn()
		if own != nil && !own.gone() {
			a.Subscriber = own
		}
	}
	forSubscribers := l.Archive == ArchiveForSubscribers || l.Archive == ArchiveForMembers
	a.ReadArchive = a.Moderate || l.Archive == ArchivePublic || l.Archive == ArchiveForMembers && p != nil ||
		forSubscribers && a.Subscriber != nil && a.Subscriber.admitted()
	if !a.ReadArchive && forSubscribers && c.Token != "" {
		a.ReadArchive, err = l.archiveTokenHolds(ctx, c.Token)
	}
	return a, err
}

func (l *openList) takesOutsiders() bool {
	return l.Subscription == SubscribeOpen || l.Subscription == SubscribeWithApproval
}

// visible tells whether a caller who knows the list's address may learn that it exists.
func (l *openList) visible(a Access) bool {
	return l.Listed || a.Moderate || a.ReadArchive || a.Subscribe || a.Subscriber != nil
}

func (l *openList) overview(a Access) *Overview {
	o := &Overview{List: l.List, Access: a}
	if !a.Moderate {
		o.Owners, o.Moderators, o.Posters = nil, nil, nil
	}
	return o
}

// The rights that openFor can require.
func owns(a Access) bool         { return a.Own }
func moderates(a Access) bool    { return a.Moderate }
func readsArchive(a Access) bool { return a.ReadArchive }

// openFor opens a list if the caller has a right in it.
func (s *Service) openFor(ctx context.Context, c Caller, address string, allowed func(Access) bool) (*openList, error) {
	l, err := s.open(ctx, address)
	if err != nil {
		return nil, err
	}
	a, err := l.access(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case !l.visible(a):
		return nil, ErrNotFound
	case !allowed(a):
		return nil, ErrDenied
	}
	return l, nil
}

// Get returns a list that the caller may know of, or ErrNotFound.
func (s *Service) Get(ctx context.Context, c Caller, address string) (*Overview, error) {
	l, err := s.open(ctx, address)
	if err != nil {
		return nil, err
	}
	a, err := l.access(ctx, c)
	if err != nil || !l.visible(a) {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return l.overview(a), nil
}

// Lists returns the lists to show to a caller, by address: those that are Listed, and for a person also those that she
// has a part in, may read, or may join as a member.
func (s *Service) Lists(ctx context.Context, c Caller) ([]*Overview, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	all, err := listSettings.List(v)
	if err != nil {
		return nil, err
	}
	signedIn := c.operator || c.actor.Person != ""
	c.Token = ""
	var shown []*Overview
	for _, stored := range all {
		if !stored.Deleted.IsZero() || !signedIn && !stored.Listed {
			continue
		}
		l, err := s.openStored(ctx, v, stored)
		if err != nil {
			return nil, err
		}
		a, err := l.access(ctx, c)
		if err != nil {
			return nil, err
		}
		if l.Listed || a.Moderate || a.Subscriber != nil || a.ReadArchive || a.Subscribe && !l.takesOutsiders() {
			shown = append(shown, l.overview(a))
		}
	}
	slices.SortFunc(shown, func(a, b *Overview) int { return strings.Compare(a.Address, b.Address) })
	return shown, nil
}
