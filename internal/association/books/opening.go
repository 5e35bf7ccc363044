package books

import (
	"context"
	"slices"

	"grange/internal/association"
	"grange/internal/phrase"
)

// opens tells whether it has the accounts of an entry that states what was there before the books began. Only the first
// year begins with such entries. Later years begin with what is carried, and there they are movements like any other.
func (m *Movement) opens() bool {
	return (m.Debit.isEarlier() || m.Credit.isEarlier()) && m.Into("1") != 0 || m.Debit == Opening && m.Credit.under("16")
}

func (a Account) isEarlier() bool { return a == Opening || a == "102" || a.under("11") }

// opened is the account whose balance it claims to state, and that balance; "": none. An entry that was typed against
// the funds in the course of a year is a contribution or a correction.
func (e *Entry) opened(y *Year) (Account, Cents) {
	switch {
	case !e.opens(), e.Debit != Opening && e.Credit != Opening && e.Day != y.First && e.isFrom("form:"):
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
		a, _ := e.opened(y)
		if year, _ := position(e.Reverses); e.Reverses != "" && year != y.Name {
			delete(carried, a)
		} else if a != "" && e.Stands() {
			standing = append(standing, e)
		}
	})
	return standing, carried, err
}

// checkOpening refuses a new entry that opens an account a second time, and tells the balance that it has begun with.
// parts are entries that make up one opening balance together with it. Claims and equipment are opened piece by piece.
func (l *ledger) checkOpening(ctx context.Context, e *Entry, parts []*Entry) (has Cents, _ error) {
	y := l.yearOf(e.Day)
	account, _ := e.opened(y)
	if account == "" {
		return 0, nil
	}
	standing, carried, err := l.openings(ctx, y)
	if err != nil {
		return 0, err
	}
	if has := carried[account]; has != 0 {
		return has, association.Refuse(phrase.New("books.opening-differs", has.String()))
	}
	for _, other := range standing {
		if a, amount := other.opened(y); a == account && a.In("5") && !slices.Contains(parts, other) {
			has, err = has+amount, association.Refuse(phrase.New("books.opened", other.Number))
		}
	}
	return has, err
}

// warning tells of money that is counted twice up to a year, as it is when earlier years are entered afterwards.
func (l *ledger) warning(ctx context.Context, upTo int) (found *phrase.Phrase, _ error) {
	for _, name := range slices.Backward(l.used()) {
		y := l.years[name]
		if name > upTo || y.Closed != nil || y.Openings == 0 || len(l.carried(name)) == 0 {
			continue
		}
		standing, carried, err := l.openings(ctx, y)
		if err != nil {
			return nil, err
		}
		for _, e := range standing {
			if a, _ := e.opened(y); carried[a] != 0 {
				found = new(phrase.New("books.opened-twice", e.Number))
			}
		}
	}
	return found, nil
}
