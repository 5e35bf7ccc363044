package books

import (
	"context"
	"maps"
	"slices"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// Figures are the statement and the balance sheet of a year. Amounts are positive on their usual side.
type Figures struct {
	// Opening and Closing are the money in all accounts and cash boxes.
	Opening, Closing, Result Cents
	// Assets are as much as Liabilities and Result together.
	Income, Expenses, Assets, Liabilities Amounts
}

// Amounts are by account.
type Amounts map[Account]Cents

// Total adds them up.
func (a Amounts) Total() (total Cents) {
	for _, amount := range a {
		total += amount
	}
	return total
}

// Report is all about one year, as of one moment.
type Report struct {
	*Year
	Figures
	Entries []*Entry
	// Years are those with entries, this one and the present one.
	Years []int
	// Warning is nil if all looks right.
	Warning *phrase.Phrase

	before  Figures
	carried map[Account]Cents
	profile association.Profile
}

// Report reads a year; 0 is the present one.
func (b Books) Report(ctx context.Context, year int) (r *Report, err error) {
	err = b.read(ctx, func(l *ledger) (err error) {
		r, err = l.report(ctx, year)
		return err
	})
	return r, err
}

func (l *ledger) report(ctx context.Context, year int) (*Report, error) {
	y := l.year(year)
	entries, err := l.entries(ctx, y)
	if err != nil {
		return nil, err
	}
	warning, err := l.warning(ctx, y.Name)
	years := append(l.used(), y.Name, l.year(0).Name)
	slices.Sort(years)
	return &Report{
		Year: y, Figures: l.figures(y), Entries: entries, Years: slices.Compact(years), Warning: warning,
		before: l.figures(l.year(y.Name - 1)), carried: l.carried(y.Name), profile: l.Settings.Profile,
	}, err
}

func (l *ledger) figures(y *Year) Figures {
	f := Figures{Income: Amounts{}, Expenses: Amounts{}, Assets: Amounts{}, Liabilities: Amounts{}}
	balances := l.carried(y.Name)
	if len(balances) == 0 {
		f.Opening = y.OpeningMoney
	}
	for a, sum := range y.Sums {
		balances[a] += sum
	}
	for a, balance := range balances {
		if a.In("5") {
			f.Opening += balance - y.Sums[a]
			f.Closing += balance
		}
		switch {
		case balance == 0:
		case a.In("7"):
			f.Income[a] = -balance
		case a.In("6"):
			f.Expenses[a] = balance
		case a.In("23") || a.In("45") && balance > 0: // an overdrawn account is a debt
			f.Assets[a] = balance
		default:
			f.Liabilities[a] = -balance
		}
	}
	f.Result = f.Income.Total() - f.Expenses.Total()
	return f
}

// Table is a part of the annual accounts, as the page, the PDF and the CSV file show it. Its last row sums it up.
type Table struct {
	Title string
	Rows  []Row
}

// Row has an amount of the year, and that of the year before.
type Row struct {
	Number, Name   string
	Amount, Before Cents
}

// Tables are the summary, the statement and the balance sheet.
func (r *Report) Tables(l phrase.Language) []Table {
	say := func(key string) string { return association.Say(l, phrase.New(key)) }
	table := func(title string, now, before Amounts, more ...Row) Table {
		t, total, both := Table{Title: say(title)}, Row{Name: say("books.total")}, maps.Clone(now)
		maps.Copy(both, before)
		for _, a := range slices.Sorted(maps.Keys(both)) {
			t.Rows = append(t.Rows, Row{a.Number(), a.Name(l), now[a], before[a]})
		}
		t.Rows = append(t.Rows, more...)
		for _, row := range t.Rows {
			total.Amount += row.Amount
			total.Before += row.Before
		}
		t.Rows = append(t.Rows, total)
		return t
	}
	result := Row{"", say("books.result"), r.Result, r.before.Result}
	return []Table{
		{say("books.summary"), []Row{
			{"", say("books.opening"), r.Opening, r.before.Opening},
			{"", say("books.closing"), r.Closing, r.before.Closing},
			{"", say("account.7"), r.Income.Total(), r.before.Income.Total()},
			{"", say("account.6"), r.Expenses.Total(), r.before.Expenses.Total()},
			result,
		}},
		table("books.income", r.Income, r.before.Income),
		table("books.expenses", r.Expenses, r.before.Expenses),
		table("books.assets", r.Assets, r.before.Assets),
		table("books.liabilities", r.Liabilities, r.before.Liabilities, result),
	}
}
