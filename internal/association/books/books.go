// Package books is the association's ledger, in double entry.
//
// An [Entry] moves one amount from one [Account] to another, so the books always balance. Entries are only added: a
// mistake is reversed by a further entry. Every change is one step of the partition association.Affairs. So numbers
// have no gaps and are never given twice, whichever nodes are asked, and dues reach the books and the register
// together.
//
// The formats are in docs/formats/books.md.
package books

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
	"grange/internal/store/access"
)

type (
	// Cents is an amount.
	Cents = association.Cents
	// Day is a date.
	Day = association.Day
)

const (
	// keepYears is how long documents are locked after the end of their year (Code de commerce, L123-22).
	keepYears    = 10
	documentsMax = 10 // of an entry
)

// Movement is what a treasurer says about an entry. It never changes.
type Movement struct {
	Day  Day    `json:"day"`
	Text string `json:"text"`
	// Amount goes from Credit to Debit. A negative one is booked as a positive one that goes the other way.
	Amount Cents   `json:"amount"`
	Debit  Account `json:"debit"`
	Credit Account `json:"credit"`
	// Who has paid or was paid. Party is her id, if she is in the register.
	Who   string `json:"who,omitempty"`
	Party string `json:"party,omitempty"`
	// Circle is the id of the group whose budget it counts for.
	Circle string `json:"circle,omitempty"`
}

// Entry is a movement in the books. Only ReversedBy, MovedBy, Documents and Sources change later.
type Entry struct {
	Number string `json:"number"` // such as "2022-0017"
	Movement
	By         string `json:"by"` // a name
	Booked     Day    `json:"booked"`
	Reverses   string `json:"reverses,omitempty"`
	ReversedBy string `json:"reversed_by,omitempty"`
	// Moves is an entry that was typed for another account than a file has shown. This one is the transfer between the
	// two accounts. While it stands, it is that entry's MovedBy.
	Moves   string `json:"moves,omitempty"`
	MovedBy string `json:"moved_by,omitempty"`
	// Pays is the category of the dues or the gift that its party has owed until this payment.
	Pays      Account      `json:"pays,omitempty"`
	Documents []Attachment `json:"documents,omitempty"`
	// NoOpening marks an entry against the funds that is a contribution or a correction in the course of a year.
	NoOpening bool `json:"no_opening,omitempty"`
	// Sources are fingerprints of the form and of the lines of files that it stands for. None of them is booked again.
	Sources []string `json:"sources,omitempty"`
}

// Attachment is a document of an entry. By and Added are empty in those that were stored without them.
type Attachment struct {
	association.Document
	By    string `json:"by,omitempty"`
	Added Day    `json:"added,omitempty"`
}

// Stands tells whether it is neither reversed nor a reversal.
func (e *Entry) Stands() bool { return e.Reverses == "" && e.ReversedBy == "" }

// Into is what it adds to the accounts of some classes; with "5", to the association's money.
func (m *Movement) Into(classes string) (sum Cents) {
	if m.Debit.In(classes) {
		sum += m.Amount
	}
	if m.Credit.In(classes) {
		sum -= m.Amount
	}
	return sum
}

// payment is what the register notes of it, if it is dues or a gift that a party has paid.
func (e *Entry) payment() (p association.Payment, ok bool) {
	category := cmp.Or(e.Pays, e.Credit)
	p = association.Payment{ID: e.Number, Day: e.Day, Amount: e.Amount, Status: category.status()}
	return p, e.Party != "" && e.Reverses == "" && e.Debit.In("5") && category.isNoted()
}

// fingerprint makes one of Entry.Sources. It is stored, so what goes into it must stay the same.
func fingerprint(origin string, parts ...any) string {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(hash, "%v\n", part)
	}
	return fmt.Sprintf("%s:%.12x", origin, hash.Sum(nil))
}

// Books are the books as somebody may use them. Each method checks her office.
type Books struct {
	s  *association.Service
	by people.Actor
	// choices say how a table is read.
	choices table.Choices
}

// For costs nothing.
func For(s *association.Service, by people.Actor) Books { return Books{s: s, by: by} }

// WithChoices returns books that read tables with a treasurer's choices of columns.
func (b Books) WithChoices(choices table.Choices) Books {
	b.choices = choices
	return b
}

func (b Books) step(ctx context.Context, action access.Action, f func(*ledger) error) func(*association.Step) error {
	return func(t *association.Step) error {
		if err := b.s.May(b.by, action); err != nil {
			return err
		}
		l, err := openLedger(ctx, t, b.by.Name)
		if err == nil {
			err = f(l)
		}
		if err == nil {
			l.flush()
			t.Audit(ctx, b.by)
		}
		return err
	}
}

func (b Books) read(ctx context.Context, f func(*ledger) error) error {
	return b.s.View(ctx, association.Affairs, b.step(ctx, access.AssociationReadBooks, f))
}

func (b Books) change(ctx context.Context, f func(*ledger) error) error {
	return b.s.Change(ctx, association.Affairs, b.step(ctx, access.AssociationKeepBooks, f))
}

// dryRun is change without storing anything. It comes before a document is locked, which cannot be taken back.
func (b Books) dryRun(ctx context.Context, f func(*ledger) error) error {
	return b.s.View(ctx, association.Affairs, b.step(ctx, access.AssociationKeepBooks, f))
}

// Upload is a document that is not stored yet.
type Upload struct {
	Name string
	Body io.Reader
}

// lock stores a document of a year. One that comes very late is still locked for a year.
func (b Books) lock(ctx context.Context, y *Year, u Upload) (association.Document, error) {
	until := max(y.Last.Add(keepYears, 0, 2), association.DayOf(b.s.Now()).Add(1, 0, 0)) // 2: over in every time zone
	return b.s.PutDocument(ctx, u.Name, u.Body, until.Time())
}

// Draft is a filled form.
type Draft struct {
	Movement
	// Form is different for each form that is shown. A form that is sent twice with the same movement is booked once.
	Form string
	// OverLimit books it even if its circle has not that much left.
	OverLimit bool
	Document  *Upload // nil: none
}

// Book adds an entry. Dues and gifts of a party are noted in the register in the same step.
func (b Books) Book(ctx context.Context, d Draft) (e *Entry, err error) {
	var (
		source    = fingerprint("form", d.Form, d.Movement)
		year      *Year
		documents []association.Document
	)
	book := func(l *ledger) error {
		year = l.yearOf(d.Day)
		all, err := l.entries(ctx, year)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(all, func(e *Entry) bool { return slices.Contains(e.Sources, source) }); i >= 0 {
			e = all[i]
			return l.attach(e, documents...)
		}
		e = &Entry{Movement: d.Movement, Sources: []string{source}}
		if _, err := l.checkOpening(ctx, e, nil); err != nil {
			return err
		}
		if err := l.linkToDebt(ctx, e); err != nil {
			return err
		}
		if err := l.add(ctx, e); err != nil {
			return err
		}
		if left := year.Budgets[d.Circle].Left(); left < 0 && e.Into(spending) > 0 && !d.OverLimit {
			return association.Refuse(phrase.New("books.over", (-left).String()))
		}
		return l.attach(e, documents...)
	}
	if d.Document != nil {
		if err := b.dryRun(ctx, book); err != nil {
			return nil, err
		}
		document, err := b.lock(ctx, year, *d.Document)
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	err = b.change(ctx, book)
	return e, err
}

// Attach adds a document to an entry, also in a closed year.
func (b Books) Attach(ctx context.Context, number string, u Upload) error {
	var year *Year
	var document association.Document
	attach := func(l *ledger) error {
		e, err := l.entry(ctx, number)
		if err != nil {
			return err
		}
		year = l.yearOf(e.Day)
		return l.attach(e, document)
	}
	err := b.dryRun(ctx, attach)
	if err == nil {
		document, err = b.lock(ctx, year, u)
	}
	if err != nil {
		return err
	}
	return b.change(ctx, attach)
}

// Reverse cancels an entry by its opposite, once: on the same day, or today if that year is closed. The transfer
// that has moved it to another account is reversed with it.
func (b Books) Reverse(ctx context.Context, number string) error {
	return b.change(ctx, func(l *ledger) error { return l.reverse(ctx, number) })
}

func (l *ledger) reverse(ctx context.Context, number string) error {
	e, err := l.entry(ctx, number)
	if err != nil || e.ReversedBy != "" {
		return err
	}
	if e.Reverses != "" {
		return association.Refuse(phrase.New("books.reversal"))
	}
	opposite := &Entry{Movement: e.Movement, Reverses: e.Number, NoOpening: e.NoOpening}
	opposite.Amount = -e.Amount
	if l.checkOpen(e.Day) != nil {
		opposite.Day = l.Today
	} else if e.opens() {
		l.yearOf(e.Day).Openings--
	}
	if err := l.add(ctx, opposite); err != nil {
		return err
	}
	e.ReversedBy = opposite.Number
	l.touch(e)
	if e.MovedBy != "" {
		if err := l.reverse(ctx, e.MovedBy); err != nil {
			return err
		}
	}
	if e.Moves != "" {
		moved, err := l.entry(ctx, e.Moves)
		if err != nil {
			return err
		}
		moved.MovedBy = ""
		l.touch(moved)
	}
	if paid, ok := e.payment(); ok {
		return l.DropPayment(ctx, e.Party, paid.ID)
	}
	return nil
}

// Entry finds one by its number.
func (b Books) Entry(ctx context.Context, number string) (e *Entry, err error) {
	err = b.read(ctx, func(l *ledger) (err error) {
		e, err = l.entry(ctx, number)
		return err
	})
	return e, err
}

// Accounts lists those of the chart and those that were used, by number.
func (b Books) Accounts(ctx context.Context) (all []Account, err error) {
	err = b.read(ctx, func(l *ledger) error {
		all = l.accounts()
		return nil
	})
	return all, err
}

// spending are the classes that count for a budget.
const spending = "26"

// Budget is that of a circle in a year.
type Budget struct {
	Limit *Cents `json:"limit,omitempty"` // nil: none
	Spent Cents  `json:"spent"`
}

// Left is negative beyond the limit, and 0 without one.
func (b Budget) Left() Cents { return *cmp.Or(b.Limit, &b.Spent) - b.Spent }

// SetLimit says how much a circle may spend in a year; nil: any amount.
func (b Books) SetLimit(ctx context.Context, year int, circle string, limit *Cents) error {
	if limit != nil && *limit < 0 {
		return association.Refuse(phrase.New("affairs.amount", limit.String()))
	}
	if _, err := (people.Snapshot{View: b.s.Catalog.View()}).Group(circle); err != nil {
		return err
	}
	return b.change(ctx, func(l *ledger) error {
		y := l.year(year)
		y.Budgets[circle], y.changed = Budget{limit, y.Budgets[circle].Spent}, true
		return l.checkOpen(y.First)
	})
}

// Budgets tells a person those of her circles by group, and who may read the books all. Year 0 is the present one.
func (b Books) Budgets(ctx context.Context, year int) (_ int, budgets map[string]Budget, err error) {
	err = b.s.View(ctx, association.Affairs, func(t *association.Step) error {
		l, err := openLedger(ctx, t, b.by.Name)
		if err == nil {
			year, budgets = l.year(year).Name, l.year(year).Budgets
		}
		return err
	})
	if err != nil || b.s.May(b.by, access.AssociationReadBooks) == nil {
		return year, budgets, err
	}
	p, err := people.Snapshot{View: b.s.Catalog.View()}.Person(b.by.Person)
	maps.DeleteFunc(budgets, func(group string, _ Budget) bool { return err != nil || !p.Belongs(group) })
	return year, budgets, err
}

// Closing says that a year takes no more entries. Nothing removes it.
type Closing struct {
	By   string    `json:"by"`
	Time time.Time `json:"time"`
	// Documents are the annual accounts and the FEC as they were then, locked.
	Documents []association.Document `json:"documents"`
}

// Close ends a year for good, and all the time before it. It may be repeated.
func (b Books) Close(ctx context.Context, year int) error {
	var r *Report
	var closing Closing
	err := b.dryRun(ctx, func(l *ledger) (err error) {
		r, err = l.report(ctx, year)
		closing = Closing{By: l.by, Time: l.Now}
		return cmp.Or(err, l.checkClosable(ctx, l.year(year)))
	})
	if err != nil || r.Closed != nil {
		return err
	}
	r.Closed = &closing
	for _, format := range []Format{PDF, FEC} {
		file, err := b.Render(r, format)
		if err != nil {
			return err
		}
		document, err := b.lock(ctx, r.Year, Upload{file.Name, file})
		if err != nil {
			return err
		}
		closing.Documents = append(closing.Documents, document)
	}
	return b.change(ctx, func(l *ledger) error {
		y := l.year(r.Name)
		if y.Count != r.Count || y.Last != r.Last || !maps.Equal(l.carried(y.Name), r.carried) {
			return association.Refuse(phrase.New("affairs.changed"))
		}
		err := l.checkClosable(ctx, y)
		y.Closed, y.changed = cmp.Or(y.Closed, &closing), true
		return err
	})
}
