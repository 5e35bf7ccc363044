package adminserver

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"grange/internal/admin"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
)

// Departures is what the API needs of a *people.People to hand data over.
type Departures interface {
	OwnerByName(ctx context.Context, name string) (userdata.Owner, error)
	Holdings(ctx context.Context, o userdata.Owner) ([]userdata.Holding, error)
	UserLabels(h userdata.Holding, nameOf func(*people.Person) string) []string
	CheckHandOver(ctx context.Context, from userdata.Owner, h userdata.Holding, to userdata.Owner) error
	HandOver(ctx context.Context, by people.Actor, from userdata.Owner, h userdata.Holding, to userdata.Owner) error
	EraseGroup(ctx context.Context, by people.Actor, o userdata.Owner) error
}

func (s *Server) findDataOwner(ctx context.Context, name string) (userdata.Owner, error) {
	o, err := s.o.People.OwnerByName(ctx, name)
	if errors.Is(err, people.ErrNotFound) {
		return o, &admin.Error{Code: admin.NotFound, Message: "there is no person or group " + name}
	}
	return o, err
}

func (s *Server) toHoldings(all []userdata.Holding) admin.HoldingList {
	l := admin.HoldingList{Holdings: []admin.Holding{}}
	for _, h := range all {
		l.Holdings = append(l.Holdings, admin.Holding{
			ID: h.ID, Type: string(h.Type), Name: h.Name, Public: h.Public,
			Users:        s.o.People.UserLabels(h, (*people.Person).Label),
			Transferable: h.HandOver != nil, NeedsPerson: h.NeedsPerson,
		})
	}
	return l
}

func (s *Server) listHoldings(r *http.Request) (admin.HoldingList, error) {
	o, err := s.findDataOwner(r.Context(), r.PathValue("owner"))
	if err != nil {
		return admin.HoldingList{}, err
	}
	all, err := s.o.People.Holdings(r.Context(), o)
	return s.toHoldings(all), err
}

func (s *Server) handOver(r *http.Request, choice admin.HandOver) (admin.HoldingList, error) {
	ctx := r.Context()
	from, errFrom := s.findDataOwner(ctx, r.PathValue("owner"))
	to, errTo := s.findDataOwner(ctx, choice.To)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return admin.HoldingList{}, err
	}
	all, err := s.o.People.Holdings(ctx, from)
	if err != nil {
		return admin.HoldingList{}, err
	}
	for _, chosen := range choice.IDs {
		if !slices.ContainsFunc(all, func(h userdata.Holding) bool { return h.ID == chosen }) {
			return admin.HoldingList{}, &admin.Error{Code: admin.NotFound, Message: from.Name + " has nothing with ID " + chosen}
		}
	}
	all = slices.DeleteFunc(all, func(h userdata.Holding) bool {
		if len(choice.IDs) > 0 {
			return !slices.Contains(choice.IDs, h.ID)
		}
		return !goesWithTheRest(h, from, to)
	})
	for _, h := range all {
		if err := s.o.People.CheckHandOver(ctx, from, h, to); err != nil {
			return admin.HoldingList{}, err
		}
	}
	for _, h := range all {
		if err := s.o.People.HandOver(ctx, operator(r), from, h, to); err != nil {
			return admin.HoldingList{}, err
		}
	}
	return s.toHoldings(all), nil
}

func (s *Server) eraseGroup(r *http.Request) error {
	o, err := s.findDataOwner(r.Context(), r.PathValue("group"))
	if err != nil {
		return err
	}
	return s.o.People.EraseGroup(r.Context(), operator(r), o)
}

// goesWithTheRest reports whether a holding is handed over without being chosen by its id. Not so a person's whole
// bucket, of which others may have seen only a part, nor what would open to a group that she has not shared it with.
func goesWithTheRest(h userdata.Holding, from, to userdata.Owner) bool {
	switch {
	case h.HandOver == nil, h.NeedsPerson && to.IsGroup, h.Type == userdata.Bucket, h.Type == userdata.LockedFiles:
		return false
	case to.IsGroup && !from.IsGroup && h.NeedsAccount:
		return h.Type == userdata.Site || h.Type == userdata.MailAddress || slices.Contains(h.Users, to.ID)
	}
	return true
}
