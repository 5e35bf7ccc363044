package adminserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

func toAccount(v catalog.View, a catalog.Account) (admin.Account, error) {
	told, err := access.ToldNewBuckets(v, access.NewBucketsOfAccount(a.ID))
	return admin.Account{
		ID: a.ID.String(), Name: a.Name, Description: a.Description, Created: a.Created,
		NewBuckets: string(told), BytesMax: a.BytesMax, Closed: a.Closed,
	}, err
}

// findAccount looks up an account by name, or by id where no account has that name.
func findAccount(v catalog.View, text string) (catalog.Account, error) {
	a, err := v.AccountByName(text)
	if !errors.Is(err, catalog.ErrNotFound) {
		return a, err
	}
	if canonical, perr := id.ParseAccount(text); perr == nil {
		if a, err := v.Account(canonical); !errors.Is(err, catalog.ErrNotFound) {
			return a, err
		}
	}
	return a, &admin.Error{Code: admin.NotFound, Message: "there is no account " + text}
}

// accountOf looks up the account that the path names.
func (s *Server) accountOf(r *http.Request) (catalog.Account, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return catalog.Account{}, err
	}
	return findAccount(v, r.PathValue("account"))
}

// accountName is the name of an account, for showing; an account that is gone has its id.
func accountName(v catalog.View, a id.Account) (string, error) {
	account, err := v.Account(a)
	if errors.Is(err, catalog.ErrNotFound) {
		return a.String(), nil
	}
	return account.Name, err
}

func (s *Server) listAccounts(r *http.Request) (admin.AccountList, error) {
	p, err := pageOf(r)
	if err != nil {
		return admin.AccountList{}, err
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.AccountList{}, err
	}
	accounts, next, err := v.Accounts(p)
	if err != nil {
		return admin.AccountList{}, err
	}
	l := admin.AccountList{Accounts: []admin.Account{}, Next: next}
	for _, a := range accounts {
		shown, err := toAccount(v, a)
		if err != nil {
			return admin.AccountList{}, err
		}
		l.Accounts = append(l.Accounts, shown)
	}
	return l, nil
}

func (s *Server) createAccount(r *http.Request, n admin.NewAccount) (admin.Account, error) {
	a, err := s.o.Catalog.CreateAccount(r.Context(), n.Name, n.Description)
	if err != nil {
		return admin.Account{}, err
	}
	return s.shownAccount(r.Context(), a)
}

func (s *Server) getAccount(r *http.Request) (admin.Account, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return admin.Account{}, err
	}
	return s.shownAccount(r.Context(), a)
}

func (s *Server) shownAccount(ctx context.Context, a catalog.Account) (admin.Account, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return admin.Account{}, err
	}
	return toAccount(v, a)
}

func (s *Server) changeAccount(r *http.Request, ch admin.AccountChange) (admin.Account, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return admin.Account{}, err
	}
	if ch.NewBuckets != nil {
		if err := s.setNewBuckets(r.Context(), a.ID, access.NewBuckets(*ch.NewBuckets)); err != nil {
			return admin.Account{}, err
		}
	}
	if ch.Name != nil || ch.Description != nil || ch.BytesMax != nil {
		a, err = s.o.Catalog.UpdateAccount(r.Context(), a.ID,
			catalog.AccountUpdate{Name: ch.Name, Description: ch.Description, BytesMax: ch.BytesMax})
		if err != nil {
			return admin.Account{}, err
		}
	}
	return s.shownAccount(r.Context(), a)
}

// setNewBuckets says how open the account's next buckets are; "" leaves it to the nodes.
func (s *Server) setNewBuckets(ctx context.Context, a id.Account, n access.NewBuckets) error {
	var value *[]byte
	switch {
	case n.Known():
		value = new([]byte(n))
	case n != "":
		return &admin.Error{Code: admin.Invalid, Message: `new_buckets is "open", "closed" or empty`}
	}
	return db.RawSetting(access.NewBucketsOfAccount(a)).Set(ctx, s.o.Catalog, "", value)
}

func (s *Server) deleteAccount(r *http.Request) error {
	a, err := s.accountOf(r)
	if err != nil {
		return err
	}
	if err := s.checkUnowned(r.Context(), a); err != nil {
		return err
	}
	if err := s.o.Catalog.DeleteAccount(r.Context(), a.ID); err != nil {
		return err
	}
	return s.setNewBuckets(r.Context(), a.ID, "")
}

// checkUnowned refuses the account of a person or a group, who could not work or leave without it.
func (s *Server) checkUnowned(ctx context.Context, a catalog.Account) error {
	owner, err := s.o.People.AuditSubject(ctx, a.ID)
	if err != nil {
		return err
	}
	switch {
	case owner.Person != "":
		p, err := s.o.People.Person(ctx, owner.Person)
		if err != nil || p.State == people.Erased {
			return err
		}
		return &admin.Error{
			Code:    admin.InUse,
			Message: fmt.Sprintf(`account %s belongs to a person: use "grange person close %s"`, a.Name, p.Name),
		}
	case owner.Group != "":
		g, err := s.o.People.Group(ctx, owner.Group)
		if err != nil {
			return err
		}
		return &admin.Error{
			Code:    admin.InUse,
			Message: fmt.Sprintf(`account %s belongs to a group: use "grange group delete %s"`, a.Name, g.Name),
		}
	}
	return nil
}

// optionalAccount is the account that the query names, nil when it names none.
func optionalAccount(ctx context.Context, c Catalog, text string) (catalog.View, *id.Account, error) {
	v, err := c.Read(ctx)
	if err != nil || text == "" {
		return v, nil, err
	}
	a, err := findAccount(v, text)
	return v, &a.ID, err
}
