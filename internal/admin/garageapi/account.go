package garageapi

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
)

// ensureAccount returns the account of new buckets and keys, and creates it on first use. It refuses an account of that
// name that belongs to a person or a group, who would own everything that is made here.
func (a *API) ensureAccount(ctx context.Context) (catalog.Account, error) {
	const name = catalog.GarageAccount
	_, personErr := a.People.PersonByName(ctx, name)
	_, groupErr := a.People.GroupByName(ctx, name)
	for _, err := range []error{personErr, groupErr} {
		if err == nil {
			return catalog.Account{}, badRequest("a person or a group is called %q, the account of Garage's API", name)
		}
		if !errors.Is(err, people.ErrNotFound) {
			return catalog.Account{}, fmt.Errorf("look up the name %s: %w", name, err)
		}
	}
	account, err := a.readAccount(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) {
		account, err = a.Catalog.CreateAccount(ctx, name, "buckets and keys of Garage's admin API")
	}
	if errors.Is(err, catalog.ErrExists) { // a concurrent request has created it
		return a.readAccount(ctx, name)
	}
	return account, err
}

func (a *API) readAccount(ctx context.Context, name string) (catalog.Account, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return catalog.Account{}, err
	}
	return v.AccountByName(name)
}
