package adminserver

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"grange/internal/admin"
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

func (s *Server) toPersonGrants(ctx context.Context, all []people.Grant) (admin.PersonGrantList, error) {
	l := admin.PersonGrantList{Grants: []admin.PersonGrant{}}
	for _, g := range all {
		groups, err := s.groupNames(ctx, g.Groups)
		if err != nil {
			return l, err
		}
		l.Grants = append(l.Grants, admin.PersonGrant{
			ID: g.ID, Kind: string(g.Kind), Name: g.Name, Groups: groups, Created: g.Created, Lapsed: g.Lapsed,
			Adoptable: g.Adopt != nil,
		})
	}
	return l, nil
}

func (s *Server) listPersonGrants(r *http.Request) (admin.PersonGrantList, error) {
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return admin.PersonGrantList{}, err
	}
	all, err := s.o.People.Grants(r.Context(), p.ID)
	if err != nil {
		return admin.PersonGrantList{}, err
	}
	return s.toPersonGrants(r.Context(), all)
}

func (s *Server) revokePersonGrants(r *http.Request, choice admin.PersonGrantChoice) (admin.PersonGrantList, error) {
	if len(choice.IDs) == 0 && !choice.Lapsed && !choice.All {
		return admin.PersonGrantList{}, invalid("say which grants to revoke: ids, lapsed or all")
	}
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return admin.PersonGrantList{}, err
	}
	all, err := s.o.People.Grants(r.Context(), p.ID)
	if err != nil {
		return admin.PersonGrantList{}, err
	}
	for _, grantID := range choice.IDs {
		if !slices.ContainsFunc(all, func(g people.Grant) bool { return g.ID == grantID }) {
			return admin.PersonGrantList{}, &admin.Error{Code: admin.NotFound, Message: p.Name + " has no grant " + grantID}
		}
	}
	revoked, err := s.o.People.RevokeGrants(r.Context(), operator(r), p.ID, func(g people.Grant) bool {
		return choice.All || choice.Lapsed && g.Lapsed || slices.Contains(choice.IDs, g.ID)
	})
	if err != nil {
		return admin.PersonGrantList{}, err
	}
	return s.toPersonGrants(r.Context(), revoked)
}

func (s *Server) adoptPersonGrant(r *http.Request) error {
	p, err := s.findPerson(r.Context(), r.PathValue("person"))
	if err != nil {
		return err
	}
	err = s.o.People.AdoptGrant(r.Context(), operator(r), p.ID, r.PathValue("grant"))
	if errors.Is(err, people.ErrNotFound) {
		return &admin.Error{
			Code: admin.NotFound, Message: p.Name + " has no such grant that can be adopted: only forwards can",
		}
	}
	return err
}
