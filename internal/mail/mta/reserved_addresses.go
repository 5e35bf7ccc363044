package mta

import (
	"context"
	"fmt"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// formerOwner holds an imported address whose owner is gone, so that nobody else gets it.
var formerOwner = Owner{Person: "former"}

// reservedAddresses maps each address that takes no mail but stays its owner's to the owner's UUID, or to "" if the
// owner is gone.
func reservedAddresses(_ context.Context, t *userdata.Transfer) (map[string]string, error) {
	all, err := addressSettings.List(t.Owner.Catalog)
	everybody, reserved := people.Snapshot{View: t.Owner.Catalog}, map[string]string{}
	for _, a := range all {
		uuid := ""
		if p, err := everybody.Person(a.Owner.Person); err == nil && p.State != people.Erased {
			uuid = p.UUID()
		} else if g, err := everybody.Group(a.Owner.Group); err == nil {
			uuid = g.UUID()
		}
		if a.Owner != (Owner{}) && (a.Removed || uuid == "") {
			reserved[a.Address] = uuid
		}
	}
	return reserved, err
}

// reserveAddresses imports the result of reservedAddresses. An address that this cluster knows stays as it is.
func (m *MTA) reserveAddresses(
	ctx context.Context, t *userdata.Transfer, reserved map[string]string,
) (changed bool, _ error) {
	for text, uuid := range reserved {
		p, ok := parsePath(text)
		if !ok {
			return changed, fmt.Errorf("%w: %.80q is no mail address", userdata.ErrBadSetting, text)
		}
		a := &Address{Address: p.base(), Owner: formerOwner, Removed: true, Created: m.o.Now().UTC()}
		if o, err := m.o.People.OwnerByUUID(ctx, uuid); err == nil {
			a.Owner = ownerFor(o)
		}
		_, err := addressSettings.Upsert(ctx, m.o.Catalog, addressKey(a.Address), func(stored *Address, exists bool) error {
			changed = changed || !exists
			if exists || t.DryRun {
				return db.SkipWrite
			}
			*stored = *a
			return nil
		})
		if err != nil {
			return changed, err
		}
	}
	return changed, nil
}
