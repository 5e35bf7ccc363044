package people

import (
	"context"
	"errors"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// Owner is an account for which a person acts: her own, or that of a group that she looks after. To be an administrator
// adds none: who keeps the machines running is not shown the members' files.
type Owner struct {
	Account catalog.Account
	Group   *Group // nil: it is her own
}

// Owners lists them, her own first.
func (s *People) Owners(ctx context.Context, p *Person) ([]Owner, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	own, err := v.Account(p.Account)
	if err != nil {
		return nil, err
	}
	all := []Owner{{Account: own}}
	for _, groupID := range p.Groups {
		g, err := loadGroup(v, groupID)
		if errors.Is(err, ErrNotFound) {
			continue // it was deleted meanwhile
		}
		if err != nil {
			return nil, err
		}
		if g.Account == (id.Account{}) || !slices.Contains(g.Managers, p.ID) {
			continue
		}
		account, err := v.Account(g.Account)
		if err != nil {
			return nil, err
		}
		all = append(all, Owner{account, g})
	}
	return all, nil
}

// Owner finds one of them. It is ErrNotFound for an account for which she does not act.
func (s *People) Owner(ctx context.Context, p *Person, account id.Account) (Owner, error) {
	all, err := s.Owners(ctx, p)
	if err != nil {
		return Owner{}, err
	}
	i := slices.IndexFunc(all, func(o Owner) bool { return o.Account.ID == account })
	if i < 0 {
		return Owner{}, ErrNotFound
	}
	return all[i], nil
}

// Principal is the person as decisions know her, while she acts for the account of one of her Owners.
func (p *Person) Principal(account id.Account) *access.Principal {
	return &access.Principal{
		Account: account, CreateBuckets: true,
		Person:     &access.Person{ID: p.ID, Name: p.Name, Administrator: p.IsAdministrator()},
		Credential: access.Credential{Kind: access.BrowserSession, ID: p.Name},
	}
}

// AccessKeys lists the first page of the keys of an account, without their secrets.
func (s *People) AccessKeys(ctx context.Context, account id.Account) ([]catalog.AccessKey, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	keys, _, err := v.AccountKeys(account, catalog.Page{})
	for i := range keys {
		keys[i].Secret = ""
	}
	return keys, err
}
