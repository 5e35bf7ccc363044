package books

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

var (
	yearTable = db.Table[Year]{Prefix: "books/year/"} // by year
	pageTable = db.Table[page]{Prefix: "books/page/"} // by year, page
)

const (
	// pageEntries share a record, so that one step can write a file of thousands. It is a part of the format.
	pageEntries = 32
	// entriesMax and accountsMax bound a year, which is read as a whole.
	entriesMax  = 20_000
	accountsMax = 500
	amountMax   = 1e12 // cents; no sum of all years overflows
)

// Year is a financial year with the sums of its entries.
type Year struct {
	// Name is the calendar year of its first day.
	Name  int `json:"name"`
	First Day `json:"first"`
	Last  Day `json:"last"`
	Count int `json:"count"`
	// Sums are debit less credit of this year's entries.
	Sums    map[Account]Cents `json:"sums"`
	Budgets map[string]Budget `json:"budgets"`
	// Openings counts the opening balances that stand, and OpeningMoney is the money that they have brought.
	Openings     int      `json:"openings,omitempty"`
	OpeningMoney Cents    `json:"opening_money,omitempty"`
	Closed       *Closing `json:"closed,omitempty"`

	entries      []*Entry // nil until they are needed
	changed      bool
	changedPages map[int]bool
}

type page struct {
	Entries []*Entry `json:"entries"`
}

// ledger is the books within one step.
type ledger struct {
	*association.Step
	by    string
	years map[int]*Year
}

func openLedger(ctx context.Context, t *association.Step, by string) (*ledger, error) {
	l := &ledger{t, by, map[int]*Year{}}
	return l, yearTable.Scan(ctx, t, "", func(_ string, y *Year) error {
		l.years[y.Name], y.changedPages = y, map[int]bool{}
		return nil
	})
}

// flush hands what has changed to the step.
func (l *ledger) flush() {
	for _, y := range l.years {
		if y.changed {
			yearTable.Put(l.Txn, strconv.Itoa(y.Name), y)
		}
		for n := range y.changedPages {
			entries := y.entries[n*pageEntries : min((n+1)*pageEntries, y.Count)]
			pageTable.Put(l.Txn, fmt.Sprintf("%d/%04d", y.Name, n), &page{entries})
		}
	}
}

// firstDay is that of a year. A year that was used keeps its days: when the association chooses another first month,
// the next year is longer or shorter.
func (l *ledger) firstDay(name int) Day {
	if y := l.years[name]; y != nil {
		return y.First
	}
	if before := l.years[name-1]; before != nil {
		return before.Last.Add(0, 0, 1)
	}
	return association.DayOf(time.Date(name, l.Settings.FirstMonth, 1, 0, 0, 0, 0, time.UTC))
}

// year finds one, or makes an empty one. 0 is the present one.
func (l *ledger) year(name int) *Year {
	if name == 0 {
		return l.yearOf(l.Today)
	}
	if l.years[name] == nil {
		l.years[name] = &Year{
			Name: name, First: l.firstDay(name), Last: l.firstDay(name+1).Add(0, 0, -1),
			Sums: map[Account]Cents{}, Budgets: map[string]Budget{}, changedPages: map[int]bool{},
		}
	}
	return l.years[name]
}

func (l *ledger) yearOf(d Day) *Year {
	name := d.Time().Year()
	if d < l.firstDay(name) {
		name--
	}
	return l.year(name)
}

// ParseYear reads the name of a year. An empty text is 0, which stands for the present one.
func ParseYear(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	d, err := association.ParseDay(text + "-01-01")
	return d.Time().Year(), err
}

// used lists the years with entries, in their order.
func (l *ledger) used() []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.years)), func(name int) bool { return l.years[name].Count == 0 })
}

func (l *ledger) entries(ctx context.Context, y *Year) ([]*Entry, error) {
	if len(y.entries) == y.Count {
		return y.entries, nil
	}
	all := make([]*Entry, 0, y.Count)
	if err := l.visit(ctx, y, func(e *Entry) { all = append(all, e) }); err != nil {
		return nil, err
	}
	y.entries = all
	return all, nil
}

// visit shows the entries of a year without keeping them in memory. They must not be changed.
func (l *ledger) visit(ctx context.Context, y *Year, f func(*Entry)) error {
	count := 0
	visitPage := func(_ string, p *page) error {
		for _, e := range p.Entries {
			f(e)
		}
		count += len(p.Entries)
		return nil
	}
	if len(y.entries) == y.Count {
		return visitPage("", &page{y.entries})
	}
	err := pageTable.Scan(ctx, l.Step, strconv.Itoa(y.Name)+"/", visitPage)
	if err == nil && count != y.Count { // if another node has just booked, the step is repeated
		err = fmt.Errorf("%w: the year %d has %d of %d entries", store.ErrCorrupt, y.Name, count, y.Count)
	}
	return err
}

// position is where the entry with a number would be.
func position(number string) (year, index int) {
	before, after, _ := strings.Cut(number, "-")
	year, _ = strconv.Atoi(before)
	index, _ = strconv.Atoi(after)
	return year, index - 1
}

func (l *ledger) entry(ctx context.Context, number string) (*Entry, error) {
	year, index := position(number)
	all, err := l.entries(ctx, cmp.Or(l.years[year], &Year{}))
	if err != nil || index < 0 || index >= len(all) {
		return nil, cmp.Or(err, association.ErrNotFound)
	}
	return all[index], nil
}

// touch has an entry written.
func (l *ledger) touch(e *Entry) {
	year, index := position(e.Number)
	l.years[year].changedPages[index/pageEntries] = true
}

// checkOpen refuses a day on which nothing can be booked.
func (l *ledger) checkOpen(d Day) error {
	var closed Day
	for _, y := range l.years {
		if y.Closed != nil {
			closed = max(closed, y.Last)
		}
	}
	switch {
	case d.Time().IsZero():
		return association.Refuse(phrase.New("affairs.day", d))
	case d <= closed:
		return association.Refuse(phrase.New("books.closed", closed.Time()))
	case d > l.Today.Add(1, 0, 0):
		return association.Refuse(phrase.New("books.future", d.Time()))
	}
	return nil
}

func (l *ledger) checkClosable(ctx context.Context, y *Year) error {
	used := l.used()
	switch {
	case y.Closed != nil:
		return nil
	case y.Last >= l.Today:
		return association.Refuse(phrase.New("books.running", y.Last.Time()))
	case len(used) == 0 || used[0] > y.Name:
		return association.Refuse(phrase.New("books.empty"))
	}
	for _, name := range used {
		if name < y.Name && l.years[name].Closed == nil {
			return association.Refuse(phrase.New("books.earlier", strconv.Itoa(name)))
		}
	}
	warning, err := l.warning(ctx, y.Name)
	if warning != nil {
		return association.Refuse(*warning)
	}
	return err
}

// add is the way into the books for all but restored entries. After an error the step must fail.
func (l *ledger) add(ctx context.Context, e *Entry) error {
	if e.Amount < 0 {
		e.Amount, e.Debit, e.Credit = -e.Amount, e.Credit, e.Debit
	}
	if e.Party != "" && e.Reverses == "" {
		p, err := l.Party(ctx, e.Party)
		if err != nil {
			return err
		}
		e.Who = p.Name
	}
	if err := l.check(e); err != nil {
		return err
	}
	y := l.yearOf(e.Day)
	e.Number, e.By, e.Booked = y.nextNumber(), l.by, l.Today
	if err := l.post(ctx, y, e); err != nil {
		return err
	}
	if e.Reverses == "" && (y.Count > entriesMax || len(y.Sums)+len(y.Budgets) > accountsMax) {
		return association.Refuse(phrase.New("affairs.too-many"))
	}
	if paid, ok := e.payment(); ok {
		return l.RecordPayment(ctx, e.Party, paid)
	}
	return nil
}

func (l *ledger) check(e *Entry) error {
	err := cmp.Or(l.checkOpen(e.Day), e.Debit.check(), e.Credit.check(), association.CheckName(e.Text),
		association.CheckName(cmp.Or(e.Who, "-")), association.CheckTexts(64, e.Circle))
	switch {
	case err != nil:
		return err
	case e.Amount <= 0 || e.Amount > amountMax:
		return association.Refuse(phrase.New("affairs.amount", e.Amount.String()))
	case e.Debit == e.Credit:
		return association.Refuse(phrase.New("books.same"))
	}
	return nil
}

func (y *Year) nextNumber() string { return fmt.Sprintf("%d-%04d", y.Name, y.Count+1) }

// post appends an entry that has the year's next number, and adds it to the sums.
func (l *ledger) post(ctx context.Context, y *Year, e *Entry) error {
	if _, err := l.entries(ctx, y); err != nil {
		return err
	}
	y.entries, y.Count, y.changed = append(y.entries, e), y.Count+1, true
	l.touch(e)
	y.Sums[e.Debit] += e.Amount
	y.Sums[e.Credit] -= e.Amount
	if e.opens() {
		if y.OpeningMoney += e.Into("5"); e.Reverses == "" {
			y.Openings++
		}
	}
	if budget := y.Budgets[e.Circle]; e.Circle != "" {
		y.Budgets[e.Circle] = Budget{budget.Limit, budget.Spent + e.Into(spending)}
	}
	return nil
}

// attach adds the documents that an entry does not have yet.
func (l *ledger) attach(e *Entry, documents ...association.Document) error {
	for _, d := range documents {
		if !slices.ContainsFunc(e.Documents, func(has Attachment) bool { return has.SHA256 == d.SHA256 }) {
			e.Documents = append(e.Documents, Attachment{d, l.by, l.Today})
			l.touch(e)
		}
	}
	if len(e.Documents) > documentsMax {
		return association.Refuse(phrase.New("affairs.too-many"))
	}
	return nil
}

// carried are the balances that the years before one have left. Their results have become a surplus or a deficit.
func (l *ledger) carried(year int) map[Account]Cents {
	balances := map[Account]Cents{}
	for _, y := range l.years {
		for a, sum := range y.Sums {
			if a.In("67") || a == deficits {
				a = surpluses
			}
			if y.Name < year {
				balances[a] += sum
			}
		}
	}
	if balances[surpluses] > 0 {
		balances[deficits], balances[surpluses] = balances[surpluses], 0
	}
	maps.DeleteFunc(balances, func(_ Account, sum Cents) bool { return sum == 0 })
	return balances
}

// balance is that of an account after all entries.
func (l *ledger) balance(a Account) (sum Cents) {
	for _, y := range l.years {
		sum += y.Sums[a]
	}
	return sum
}

func (l *ledger) accounts() (all []Account) {
	for _, row := range chart {
		if a := Account(row.key[len(nameKeys):]); len(a) > 1 {
			all = append(all, a)
		}
	}
	for _, y := range l.years {
		all = slices.AppendSeq(all, maps.Keys(y.Sums))
	}
	slices.Sort(all)
	return slices.Compact(all)
}
