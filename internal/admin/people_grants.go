package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"grange/internal/identity/people"
)

// StandingGrants is what the API needs of a *people.People about the grants that people have issued.
type StandingGrants interface {
	Grants(ctx context.Context, personID string) ([]people.Grant, error)
	RevokeGrants(
		ctx context.Context, by people.Actor, personID string, chosen func(people.Grant) bool,
	) ([]people.Grant, error)
	AdoptGrant(ctx context.Context, by people.Actor, personID, grantID string) error
}

// PersonGrant is something that a person has issued, and that gives access while she is away.
type PersonGrant struct {
	ID string `json:"id"`
	// Kind is app-password, ssh-key, passkey, reset-address, access-key, invitation, recovery-link, share-link,
	// calendar-link, forward, sieve-script or login-token.
	Kind    string    `json:"kind"`
	Name    string    `json:"name,omitempty"` // never that of a file or a calendar
	Groups  []string  `json:"groups"`         // names of those whose resources it opens
	Created time.Time `json:"created,omitzero"`
	// Lapsed: the issuer lacks the rights for it now. It works again if she gets them back.
	Lapsed    bool `json:"lapsed"`
	Adoptable bool `json:"adoptable"`
}

// PersonGrantList is standing grants of one person, by kind and age.
type PersonGrantList struct {
	Grants []PersonGrant `json:"grants"`
}

// PersonGrantChoice is the body of POST /v1/people/{person}/grants/revoke. The choices add up.
type PersonGrantChoice struct {
	IDs    []string `json:"ids,omitempty"`
	Lapsed bool     `json:"lapsed,omitempty"`
	All    bool     `json:"all,omitempty"`
}

func (s *Server) toPersonGrants(ctx context.Context, all []people.Grant) (PersonGrantList, error) {
	l := PersonGrantList{Grants: []PersonGrant{}}
	for _, g := range all {
		groups, err := s.groupNames(ctx, g.Groups)
		if err != nil {
			return l, err
		}
		l.Grants = append(l.Grants, PersonGrant{
			ID: g.ID, Kind: string(g.Kind), Name: g.Name, Groups: groups, Created: g.Created, Lapsed: g.Lapsed,
			Adoptable: g.Adopt != nil,
		})
	}
	return l, nil
}

func (s *Server) listPersonGrants(r *http.Request) (any, error) {
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return nil, err
	}
	all, err := s.o.People.Grants(r.Context(), p.ID)
	if err != nil {
		return nil, err
	}
	return s.toPersonGrants(r.Context(), all)
}

func (s *Server) revokePersonGrants(r *http.Request) (any, error) {
	choice, err := body[PersonGrantChoice](r)
	if err != nil {
		return nil, err
	}
	if len(choice.IDs) == 0 && !choice.Lapsed && !choice.All {
		return nil, invalid("say which grants to revoke: ids, lapsed or all")
	}
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return nil, err
	}
	all, err := s.o.People.Grants(r.Context(), p.ID)
	if err != nil {
		return nil, err
	}
	for _, grantID := range choice.IDs {
		if !slices.ContainsFunc(all, func(g people.Grant) bool { return g.ID == grantID }) {
			return nil, &Error{Code: NotFound, Message: p.Name + " has no grant " + grantID}
		}
	}
	revoked, err := s.o.People.RevokeGrants(r.Context(), operator(r), p.ID, func(g people.Grant) bool {
		return choice.All || choice.Lapsed && g.Lapsed || slices.Contains(choice.IDs, g.ID)
	})
	if err != nil {
		return nil, err
	}
	return s.toPersonGrants(r.Context(), revoked)
}

func (s *Server) adoptPersonGrant(r *http.Request) (any, error) {
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return nil, err
	}
	err = s.o.People.AdoptGrant(r.Context(), operator(r), p.ID, r.PathValue("grant"))
	if errors.Is(err, people.ErrNotFound) {
		return nil, &Error{Code: NotFound, Message: p.Name + " has no such grant that can be adopted: only forwards can"}
	}
	return nil, err
}

// PersonGrants lists the standing grants of a person.
func (c *Client) PersonGrants(ctx context.Context, person string) (l PersonGrantList, err error) {
	return l, c.call(ctx, http.MethodGet, personPath(person)+"/grants", nil, nil, &l)
}

// RevokePersonGrants revokes some of them, and lists those.
func (c *Client) RevokePersonGrants(
	ctx context.Context, person string, choice PersonGrantChoice,
) (l PersonGrantList, err error) {
	return l, c.call(ctx, http.MethodPost, personPath(person)+"/grants/revoke", nil, choice, &l)
}

// AdoptPersonGrant keeps a forward working without the rights of its issuer.
func (c *Client) AdoptPersonGrant(ctx context.Context, person, grant string) error {
	return c.call(ctx, http.MethodPost, personPath(person)+"/grants/"+url.PathEscape(grant)+"/adopt", nil, nil, nil)
}
