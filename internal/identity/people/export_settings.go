package people

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// OwnerByUUID finds a person who is not erased, or a group, by the entryUUID that an import keeps.
func (s *People) OwnerByUUID(ctx context.Context, uuid string) (userdata.Owner, error) {
	d, err := s.Directory(ctx)
	if err != nil {
		return userdata.Owner{}, err
	}
	for _, one := range d.read {
		if p := one.person; p != nil && p.State != Erased && p.UUID() == uuid {
			return p.AsOwner(s.o.Catalog.View()), nil
		}
		if g := one.group; g != nil && g.UUID() == uuid {
			return g.AsOwner(s.o.Catalog.View()), nil
		}
	}
	return userdata.Owner{}, fmt.Errorf("nobody has the entryUUID %.40q: %w", uuid, ErrNotFound)
}

// personSettings are what people.ldif lacks.
func (s *People) personSettings() userdata.CarriedSettings {
	return userdata.CarriedSettings{
		userdata.Carry("earlier-names", userdata.OfAssociation, earlierNames, s.importEarlierNames),
		personField(s, "totp", func(p *Person) *TOTP { return p.TOTP }, (*edit).importTOTP),
		personField(s, "suspension-reason", func(p *Person) string { return p.SuspensionReason }, (*edit).importReason),
		personField(s, "closure", closureOf, (*edit).importClosure),
	}
}

func personField[T any](
	s *People, name string, get func(*Person) T, set func(*edit, *Person, T) error,
) userdata.CarriedSetting {
	read := func(_ context.Context, t *userdata.Transfer) (none T, _ error) {
		p, err := loadPerson(t.Owner.Catalog, t.Owner.ID)
		if err != nil {
			return none, err
		}
		return get(p), nil
	}
	write := func(ctx context.Context, t *userdata.Transfer, value T) error {
		_, err := s.changePerson(ctx, t.By, t.Owner.ID, func(e *edit, p *Person) error { return set(e, p, value) })
		return err
	}
	return userdata.CarryIfUnset(name, userdata.OfPeople, read, write)
}

// importTOTP leaves the credentials of somebody who has logged in alone.
func (e *edit) importTOTP(p *Person, factor *TOTP) error {
	if secret, err := onPaper.DecodeString(factor.Secret); err != nil || len(secret) == 0 || len(secret) > 4*secretSize {
		return fmt.Errorf("%w: the secret is not in base32", userdata.ErrBadSetting)
	}
	if !p.KeyInEscrow() {
		return refuse(NotNow, "%s has logged in here, and has to set up 2FA herself", p.Name)
	}
	p.TOTP = factor
	e.note(audit.Entry{Action: audit.CodesOn, Person: p.ID, Name: p.Name})
	return nil
}

func (p *Person) isLockedByImport() bool {
	return p.State != Active && p.Import != nil && p.Import.Locked
}

func (*edit) importReason(p *Person, reason string) error {
	if p.State != Suspended {
		return userdata.ErrKept
	}
	p.SuspensionReason = reason
	return checkTexts(reason)
}

func closureOf(p *Person) *time.Time {
	if p.State != Leaving {
		return nil
	}
	return &p.Since
}

// importClosure closes an account that the import has suspended. Its retention counts from the original day.
func (e *edit) importClosure(p *Person, since *time.Time) error {
	if !p.isLockedByImport() {
		return userdata.ErrKept
	}
	if err := e.end(p, Leaving); err != nil {
		return err
	}
	p.Since = *since
	e.note(audit.Entry{Action: audit.PersonLeft, Person: p.ID, Name: p.Name})
	return nil
}

// earlierNames maps each login name that is no longer in use to the UUID of its person, or to "" if she was erased.
// The name of a deleted group maps to "" too.
func earlierNames(_ context.Context, t *userdata.Transfer) (map[string]string, error) {
	names := map[string]string{}
	err := nameSetting.Scan(t.Owner.Catalog, "", func(row db.Row[owner]) error {
		if row.Value.Person == "" {
			_, err := loadGroup(t.Owner.Catalog, row.Value.Group)
			if errors.Is(err, ErrNotFound) {
				names[row.Key] = ""
			}
			return ignoreNotFound(err)
		}
		switch p, err := loadPerson(t.Owner.Catalog, row.Value.Person); {
		case errors.Is(err, ErrNotFound) || err == nil && p.State == Erased:
			names[row.Key] = ""
		case err != nil:
			return err
		case p.Name != row.Key:
			names[row.Key] = p.UUID()
		}
		return nil
	})
	return names, err
}

func (s *People) importEarlierNames(
	ctx context.Context, t *userdata.Transfer, names map[string]string,
) (changed bool, failed error) {
	present, err := earlierNames(ctx, t)
	if err != nil {
		return false, err
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if uuid, ok := present[name]; ok && uuid == names[name] {
			continue
		}
		changed = true
		if !t.DryRun {
			failed = errors.Join(failed, s.reserveName(ctx, t.By, name, names[name]))
		}
	}
	return changed, failed
}

// reserveName keeps a name for the person with a UUID, or with "" for nobody.
func (s *People) reserveName(ctx context.Context, by Actor, name, uuid string) (err error) {
	holder := userdata.Owner{ID: newID()}
	if uuid != "" {
		if holder, err = s.OwnerByUUID(ctx, uuid); err != nil {
			return err
		}
	}
	personID, groupID := holder.IDs()
	return s.change(ctx, by, func(e *edit) error { return e.claim(name, owner{Person: personID, Group: groupID}) })
}

func (s *People) ruleSettings() userdata.CarriedSettings {
	read := func(_ context.Context, t *userdata.Transfer) (*Rules, error) {
		r, _, err := rules(t.Owner.Catalog)
		if r == DefaultRules {
			return nil, err
		}
		return &r, err
	}
	write := func(ctx context.Context, t *userdata.Transfer, imported *Rules) error {
		_, err := s.SetRules(ctx, t.By, func(r *Rules) { *r = *imported })
		return err
	}
	return userdata.CarriedSettings{userdata.CarryIfUnset("member-rules", userdata.OfAssociation, read, write)}
}
