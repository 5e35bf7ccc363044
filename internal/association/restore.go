package association

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// Restoring puts the records of an export into a cluster as they were. It only adds: a record that is there and differs
// is ErrDiffers. Each function returns whether its record was added.

// ErrDiffers reports that the cluster has something else in the place of a record.
var ErrDiffers = Refuse(phrase.New("affairs.differs"))

// Equal reports whether two records are stored alike.
func Equal[T any](a, b *T) bool { return bytes.Equal(db.Encode(a), db.Encode(b)) }

// HasSettings reports whether anybody has ever changed the settings.
func (s *Service) HasSettings() (bool, error) {
	_, revision, err := s.settingsIn(s.Catalog.View())
	return revision != 0, err
}

// RestoreSettings has an administrator set the profile and the offices of an association that has no settings yet.
func (s *Service) RestoreSettings(ctx context.Context, by people.Actor, wanted *Settings, dryRun bool) (bool, error) {
	present, revision, err := s.settingsIn(s.Catalog.View())
	switch {
	case err != nil:
		return false, err
	case revision != 0 && Equal(present, wanted):
		return false, nil
	case revision != 0:
		return false, ErrDiffers
	}
	for office, holders := range wanted.Officers {
		if !slices.Contains(Offices, office) || len(holders) > maxOfficeHolders {
			return false, Refuse(phrase.New("affairs.too-many"))
		}
	}
	if err := wanted.check(); err != nil || dryRun {
		return err == nil, err
	}
	entry := audit.Entry{Action: audit.AffairsChanged, Detail: "restored with its offices"}
	err = s.amend(ctx, by, access.PeopleManage, entry, func(settings *Settings) error {
		if !Equal(settings, present) && !Equal(settings, wanted) {
			return ErrDiffers
		}
		*settings = *wanted
		return nil
	})
	return err == nil, err
}

// RestoreParty adds a party with its periods, payments and pledges. present are the parties that the register had when
// the step began. After a refusal nothing is written.
func (t *Step) RestoreParty(ctx context.Context, p *Party, present []*Party) (bool, error) {
	if !IsID(p.ID) {
		return false, Refuse(phrase.New("affairs.cell", fmt.Sprintf("%.40s", p.ID), "reference"))
	}
	switch was, err := t.Party(ctx, p.ID); {
	case err == nil && Equal(was, p):
		return false, nil
	case err == nil:
		return false, ErrDiffers
	case !errors.Is(err, ErrNotFound):
		return false, err
	}
	if slices.ContainsFunc(present, func(other *Party) bool { return other.Contact == p.Contact }) {
		return false, Refuse(phrase.New("affairs.other-reference"))
	}
	hers, err := t.partiesOf(ctx, p.Person)
	if err != nil {
		return false, err
	}
	if len(hers) > 0 && hers[0].People+p.People == 0 {
		return false, Refuse(phrase.New("affairs.twice"))
	}
	if err := p.check(); err != nil {
		return false, err
	}
	return true, t.save(ctx, p)
}

// LockedDocument returns the ID of the locked document with a SHA-256, or ErrNotFound.
func (t *Step) LockedDocument(ctx context.Context, sha256 string) (string, error) {
	id, err := lockedTable.Get(ctx, t, sha256)
	if err != nil {
		return "", err
	}
	return *id, nil
}
