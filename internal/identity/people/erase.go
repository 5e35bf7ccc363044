package people

import (
	"context"
	"slices"

	"grange/internal/identity/audit"
)

// Erase forgets somebody who is leaving: first the key by which anything that was sealed to her could be read, then her
// groups and her name for people, then what her account has. Her login name stays taken. What Object Lock protects
// stays until it ends, and is tried again. It may be repeated.
func (s *People) Erase(ctx context.Context, by Actor, personID string) error {
	p, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		switch p.State {
		case Erased:
			return nil
		case Leaving:
		default:
			return refuse(NotNow, "the account of %s is not closed: close it first", p.Name)
		}
		for _, groupID := range slices.Clone(p.Groups) {
			if err := e.leave(p, groupID); err != nil {
				return err
			}
		}
		e.note(audit.Entry{Action: audit.PersonErased, Person: p.ID, Name: p.Name})
		*p = Person{
			ID: p.ID, Number: p.Number, Name: p.Name, Account: p.Account, Created: p.Created, State: Erased, Since: e.now,
			Epoch: p.Epoch + 1, revision: p.revision,
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.redactAuditLog(ctx); err != nil { // while her buckets still tell their names
		return err
	}
	return s.finishErasure(ctx, by, p)
}

// websiteDocument is what a bucket has that is shown as a site.
const websiteDocument = "website"

// Belonging is a bucket of a person.
type Belonging struct {
	Name  string
	Site  bool // it is shown to the world
	Bytes int64
}

// Belongings lists what goes when a person is erased.
func (s *People) Belongings(ctx context.Context, p *Person) (all []Belonging, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	buckets, err := p.AsOwner(v).Buckets()
	for _, b := range buckets {
		stats, err := s.o.Store.Stats(ctx, b)
		if err != nil {
			return nil, err
		}
		all = append(all, Belonging{b.Name, b.Config[websiteDocument] != nil, stats.Bytes + stats.ItemBytes})
	}
	return all, err
}
