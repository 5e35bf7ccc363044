package books

import (
	"context"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/table"
)

// Reconciliation compares what an account had at the end of a day. It shows a payment that was doubled or dropped,
// whichever guess of an import was wrong.
type Reconciliation struct {
	Day         Day
	Bank, Books Cents
}

// Difference is how much more the books have than the bank.
func (r Reconciliation) Difference() Cents { return r.Books - r.Bank }

// Reconcile compares the latest balance that a bank's file states with the books; nil: it states none.
func (b Books) Reconcile(ctx context.Context, file []byte, account Account) (r *Reconciliation, err error) {
	s, err := b.readFile(ctx, file)
	if err != nil {
		return nil, err
	}
	err = b.dryRun(ctx, func(l *ledger) error {
		if s.balanceDay == "" {
			return nil
		}
		a, err := b.categories(l).account(account)
		if err != nil {
			return err
		}
		has, _, err := l.balanceBefore(ctx, a, s.balanceDay.Add(0, 0, 1))
		r = &Reconciliation{Day: s.balanceDay, Bank: s.balance, Books: has}
		return err
	})
	return r, err
}

// noteBalance keeps the latest balance. One that cannot be read is no reason to refuse the payments.
func (s *statement) noteBalance(day, amount string, parse func(string) (Cents, error)) {
	d, badDay := parseDay(day)
	cents, badAmount := parse(amount)
	if badDay == nil && badAmount == nil && d >= s.balanceDay {
		s.balanceDay, s.balance = d, cents
	}
}

// noteTitleBalance looks for "Solde au 31/03/2022 1 234,56 €" among the rows of a table that are no payments.
func (s *statement) noteTitleBalance(titles []table.SkippedRow) {
	for _, row := range titles {
		if rest, ok := strings.CutPrefix(oneLine(row.Text()), "Solde au "); ok {
			day, amount, _ := strings.Cut(rest, " ")
			s.noteBalance(day, amount, association.ParseCents)
		}
	}
}

// noteRunningBalance takes the balance after the last line, in the place of one in a title, which may be that of the
// day of the download. Banks sort the lines of a day either way: the last balance is the one from which no line goes
// on.
func (s *statement) noteRunningBalance() {
	var last Day
	ends := map[Cents]int{}
	for _, l := range s.lines {
		after, err := association.ParseCents(l.balance)
		switch {
		case l.Unpaid != "" || l.Day < last:
			continue
		case err != nil:
			return
		case l.Day > last:
			last = l.Day
			clear(ends)
		}
		ends[after]++
		ends[after-l.Amount]--
	}
	var found []Cents
	for balance, count := range ends {
		if count > 0 {
			found = append(found, balance)
		}
	}
	if len(found) == 1 {
		s.balanceDay, s.balance = last, found[0]
	}
}
