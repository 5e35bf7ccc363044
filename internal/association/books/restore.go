package books

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// Restorer adds the years and entries of an export to the books, with their numbers, authors and dates. It leaves the
// register alone, whose parties bring their payments with them. Its methods return whether they added anything, and
// association.ErrDiffers where the books have something else. After a refusal they have written nothing.
type Restorer struct {
	*association.Step
	ledger *ledger
	dryRun bool
}

// Restore runs f in one step. With dryRun nothing is stored, and the entries and documents that a record depends on
// may be missing.
func (b Books) Restore(ctx context.Context, dryRun bool, f func(Restorer) error) error {
	run := b.change
	if dryRun {
		run = b.dryRun
	}
	return run(ctx, func(l *ledger) error { return f(Restorer{l.Step, l, dryRun}) })
}

// RestoreDocument stores a document of the year that ends on a day, locked like one that a treasurer attaches.
func (b Books) RestoreDocument(ctx context.Context, yearEnd Day, u Upload) (association.Document, error) {
	if err := b.dryRun(ctx, func(l *ledger) error { return checkRestoredYear(l, yearEnd) }); err != nil {
		return association.Document{}, err
	}
	return b.lock(ctx, &Year{Last: yearEnd}, u)
}

// checkRestoredYear bounds the time for which documents are locked.
func checkRestoredYear(l *ledger, last Day) error {
	if last.Time().IsZero() || last > l.Today.Add(3, 0, 0) {
		return association.Refuse(phrase.New("affairs.day", last))
	}
	return nil
}

// Years lists the years that have entries or budgets, or are closed.
func (b Books) Years(ctx context.Context) (names []int, err error) {
	err = b.read(ctx, func(l *ledger) error {
		names = slices.Sorted(maps.Keys(l.years))
		return nil
	})
	return names, err
}

// Year sets the first and the last day of a year, and the limits of its budgets by group.
func (r Restorer) Year(name int, first, last Day, limits map[string]Cents) (bool, error) {
	if err := checkRestoredYear(r.ledger, last); err != nil || first.Time().Year() != name || last < first {
		return false, cmp.Or(err, association.Refuse(phrase.New("affairs.day", first)))
	}
	if y := r.ledger.years[name]; y != nil {
		if y.First != first || y.Last != last || !maps.Equal(y.Limits(), limits) {
			return false, association.ErrDiffers
		}
		return false, nil
	}
	for _, other := range r.ledger.years {
		if other.First <= last && first <= other.Last || other.Closed != nil && other.Last >= first {
			return false, association.ErrDiffers
		}
	}
	y := r.ledger.year(name)
	y.First, y.Last, y.changed = first, last, true
	for circle, limit := range limits {
		y.Budgets[circle] = Budget{Limit: &limit}
	}
	return true, nil
}

// Limits returns the limits of the year's budgets by group.
func (y *Year) Limits() map[string]Cents {
	limits := map[string]Cents{}
	for circle, budget := range y.Budgets {
		if budget.Limit != nil {
			limits[circle] = *budget.Limit
		}
	}
	return limits
}

// findDocument sets the ID that a document has in this cluster.
func (r Restorer) findDocument(ctx context.Context, d *association.Document) (err error) {
	d.ID, err = r.LockedDocument(ctx, d.SHA256)
	switch {
	case !errors.Is(err, association.ErrNotFound):
		return err
	case r.dryRun:
		return nil
	}
	return association.Refuse(phrase.New("books.no-document", d.Name))
}

// Entry adds an entry whose number is the next one of its year.
func (r Restorer) Entry(ctx context.Context, e Entry) (bool, error) {
	e.Documents = slices.Clone(e.Documents)
	for i := range e.Documents {
		if err := r.findDocument(ctx, &e.Documents[i].Document); err != nil {
			return false, err
		}
	}
	switch present, err := r.ledger.entry(ctx, e.Number); {
	case err == nil && association.Equal(present, &e):
		return false, nil
	case err == nil:
		return false, association.ErrDiffers
	case !errors.Is(err, association.ErrNotFound):
		return false, err
	}
	if err := r.ledger.check(&e); err != nil || len(e.Documents) > documentsMax {
		return false, cmp.Or(err, association.Refuse(phrase.New("affairs.too-many")))
	}
	if r.dryRun {
		return true, nil
	}
	name, _ := position(e.Number)
	y := r.ledger.years[name]
	if y == nil || e.Day < y.First || e.Day > y.Last || e.Number != y.nextNumber() || y.Count >= 2*entriesMax {
		return false, association.Refuse(phrase.New("books.out-of-order"))
	}
	if reversed, _ := position(e.Reverses); e.opens() && reversed == name {
		y.Openings--
	}
	return true, r.ledger.post(ctx, y, &e)
}

// Closing closes a year that has exactly count entries.
func (r Restorer) Closing(ctx context.Context, name, count int, closing Closing) (bool, error) {
	closing.Documents = slices.Clone(closing.Documents)
	for i := range closing.Documents {
		if err := r.findDocument(ctx, &closing.Documents[i]); err != nil {
			return false, err
		}
	}
	y := cmp.Or(r.ledger.years[name], &Year{})
	switch {
	case y.Closed != nil && association.Equal(y.Closed, &closing):
		return false, nil
	case y.Closed != nil || y.Count > count:
		return false, association.ErrDiffers
	case r.dryRun:
		return true, nil
	case y.Name != name || y.Count != count:
		return false, association.Refuse(phrase.New("books.out-of-order"))
	}
	if err := r.ledger.checkClosable(ctx, y); err != nil {
		return false, err
	}
	y.Closed, y.changed = &closing, true
	return true, nil
}
