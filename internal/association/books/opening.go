package books

import (
	"cmp"
	"context"
	"slices"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// opens tells whether it has the accounts of an entry that states what was there before the books began. Only the first
// year begins with such entries. Later years begin with what is carried, and there they are movements like any other.
func (e *Entry) opens() bool {
	return !e.NoOpening && (e.Debit.isEarlier() || e.Credit.isEarlier()) && e.Into("1") != 0 ||
		e.Debit == Opening && e.Credit.under("16")
}

func (a Account) isEarlier() bool { return a == Opening || a == "102" || a.under("11") }

// opened is the account whose balance it claims to state, and that balance; "": none.
func (e *Entry) opened() (Account, Cents) {
	switch {
	case !e.opens():
		return "", 0
	case e.Credit.isEarlier():
		return e.Debit, e.Amount
	}
	return e.Credit, -e.Amount
}

// openings are the opening balances that stand in a year, and what earlier years have left. An account is missing there
// if this year has reversed the opening balance of a closed one, so that the right one can follow.
func (l *ledger) openings(ctx context.Context, y *Year) (standing []*Entry, carried map[Account]Cents, err error) {
	carried = l.carried(y.Name)
	err = l.visit(ctx, y, func(e *Entry) {
		a, _ := e.opened()
		if year, _ := position(e.Reverses); e.Reverses != "" && year != y.Name {
			delete(carried, a)
		} else if a != "" && e.Stands() {
			standing = append(standing, e)
		}
	})
	return standing, carried, err
}

// balanceBefore is what an account had when a day began, and whether its year had changed that. The reversal of an
// earlier year's opening balance counts whatever its day.
func (l *ledger) balanceBefore(ctx context.Context, a Account, d Day) (has Cents, changed bool, err error) {
	y := l.yearOf(d)
	carried := l.carried(y.Name)[a]
	has = carried
	err = l.visit(ctx, y, func(e *Entry) {
		switch year, _ := position(e.Reverses); {
		case e.Day >= d && (e.Reverses == "" || year == y.Name || !e.opens()):
		case e.Debit == a:
			has += e.Amount
		case e.Credit == a:
			has -= e.Amount
		}
	})
	return has, has != carried, err
}

// checkOpening refuses a new entry that opens an account a second time, and tells the balance that it has begun with.
// parts are entries that make up one opening balance together with it. Claims and equipment are opened piece by piece.
// A file that begins in the course of a year must begin with what the books have then. It also sets NoOpening.
func (l *ledger) checkOpening(ctx context.Context, e *Entry, parts []*Entry) (has Cents, _ error) {
	y := l.yearOf(e.Day)
	account, _ := e.opened()
	if account == "" {
		return 0, nil
	}
	has, used, err := l.balanceBefore(ctx, account, e.Day)
	typed, against := e.isFrom("form:"), func(a Account) bool { return e.Debit == a || e.Credit == a }
	contribution := used && against("102") && !saysOpening(simplified(e.Text))
	if e.NoOpening = !against(Opening) && e.Day != y.First && (typed || contribution); e.NoOpening || err != nil {
		return has, err
	}
	if used && !typed && account.In("5") {
		return has, association.Refuse(phrase.New("books.opening-late", has.String()))
	}
	has = 0
	standing, carried, err := l.openings(ctx, y)
	if err != nil {
		return 0, err
	}
	if has := carried[account]; has != 0 {
		return has, association.Refuse(phrase.New("books.opening-differs", has.String()))
	}
	for _, other := range standing {
		if a, amount := other.opened(); a == account && a.In("5") && !slices.Contains(parts, other) {
			has, err = has+amount, association.Refuse(phrase.New("books.opened", other.Number))
		}
	}
	return has, err
}

// warning tells of money that is counted twice up to a year, as it is when earlier years are entered afterwards.
func (l *ledger) warning(ctx context.Context, upTo int) (found *phrase.Phrase, _ error) {
	for _, name := range slices.Backward(l.used()) {
		y := l.years[name]
		if name > upTo || y.Closed != nil || y.Openings == 0 {
			continue
		}
		standing, carried, err := l.openings(ctx, y)
		if err != nil {
			return nil, err
		}
		late, err := l.openedLate(ctx, y, standing)
		if err != nil {
			return nil, err
		}
		found = cmp.Or(late, found)
		for _, e := range standing {
			if a, _ := e.opened(); carried[a] != 0 {
				found = new(phrase.New("books.opened-twice", e.Number))
			}
		}
	}
	return found, nil
}

// openedLate tells of a payment that is older than the opening balance of its account, which has it in it already.
func (l *ledger) openedLate(ctx context.Context, y *Year, openings []*Entry) (found *phrase.Phrase, err error) {
	late := map[Account]*Entry{}
	for _, e := range openings {
		if a, _ := e.opened(); a.In("5") && e.Day > y.First {
			late[a] = e
		}
	}
	if len(late) > 0 {
		err = l.visit(ctx, y, func(e *Entry) {
			for _, opening := range []*Entry{late[e.Debit], late[e.Credit]} {
				if opening != nil && e.Day < opening.Day && e.Stands() && !e.opens() {
					found = new(phrase.New("books.before-opening", e.Number, opening.Number))
				}
			}
		})
	}
	return found, err
}
