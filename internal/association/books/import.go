package books

import (
	"cmp"
	"context"
	"math"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// Proposal is what could become of a line of a file.
type Proposal struct {
	*Line
	// Imported is the entry that stands for this very line already; nil: the line is new.
	Imported *Entry
	// Match is an entry that seems to be the same payment, typed by hand or from another kind of file; nil: none is.
	Match *Entry
	// Debt is an entry about something owed that it seems to pay; nil: none.
	Debt     *Entry
	Category Account
	Party    *association.Party // nil: nobody in the register, or more than one
	// Closed: nothing can be booked on its day.
	Closed bool
	// Doubt is why a human has to decide, so that nothing may be chosen for her; nil: the proposal is safe to follow.
	Doubt *phrase.Phrase

	account Account // that the file is about
	source  string
	unclear bool // without a human, the doubt refuses the file
}

// isNew tells whether it is a payment that has not been imported.
func (p *Proposal) isNew() bool {
	return p.Imported == nil && p.Unpaid == "" && !p.unclear && !p.Category.isEarlier()
}

func (p *Proposal) doubt(why phrase.Phrase) {
	if p.Doubt != nil {
		why = phrase.New("books.both", *p.Doubt, why)
	}
	p.Doubt = &why
}

func (p *Proposal) refuse(why phrase.Phrase) { p.Doubt, p.unclear = &why, true }

// Choice is what a treasurer has decided about a proposal.
type Choice struct {
	// Match is the number of the match that she was shown, and Same says that it is the same payment.
	Match string
	Same  bool
	// The rest is for a new entry. Register adds Who to the register, unless there is a Party.
	Category           Account
	Who, Party, Circle string
	Register           bool
}

// Outcome counts the lines of a file.
type Outcome struct {
	Booked   int
	Known    int // were in the books already
	Reversed int // were imported before, and their entries reversed
	Year     int // of the last line
	// Notes name the lines that were left out for another entry than their own, or booked in spite of a doubt.
	Notes []phrase.Phrase
	// Warning is as that of a Report, about any year.
	Warning *phrase.Phrase
	// Table is how the file was read; nil for OFX and CAMT.
	Table *table.Table
	// Lines are set by TryList only.
	Lines []TriedLine
}

// TriedLine is a line of a list, and whether it would become an entry.
type TriedLine struct {
	*Proposal
	Booked bool
}

func (o *Outcome) note(p *Proposal, what phrase.Phrase) {
	const notesMax = 100
	if len(o.Notes) < notesMax {
		o.Notes = append(o.Notes, phrase.New("affairs.line", p.Number, what))
	} else if len(o.Notes) == notesMax {
		o.Notes = append(o.Notes, phrase.New("books.more-notes"))
	}
}

// Preview reads a file about an account: that of a bank, the payments of HelloAsso, or a list as for ImportList.
// The same file always gives the same lines in the same order.
func (b Books) Preview(ctx context.Context, file []byte, account Account) (all []*Proposal, err error) {
	s, err := b.readFile(ctx, file)
	if err != nil {
		return nil, err
	}
	err = b.dryRun(ctx, func(l *ledger) (err error) {
		all, err = b.propose(ctx, l, s, account)
		return err
	})
	return all, err
}

// Import carries out choices, by the index of their proposals: all or none. Other lines are left for another time.
func (b Books) Import(ctx context.Context, file []byte, account Account, choices map[int]Choice) (Outcome, error) {
	choose := func(i int, _ *Proposal) Choice { return choices[i] }
	return b.importLines(ctx, b.change, importJob{file: file, account: account, choose: choose})
}

// ImportList books all lines of a table with date, text, amount and category, or none. It leaves the register alone.
func (b Books) ImportList(ctx context.Context, file []byte, account Account) (Outcome, error) {
	return b.importLines(ctx, b.change, importJob{file: file, account: account, choose: followList, unattended: true})
}

// TryList is ImportList without storing anything.
func (b Books) TryList(ctx context.Context, file []byte, account Account) (Outcome, error) {
	job := importJob{file: file, account: account, choose: followList, unattended: true, listLines: true}
	return b.importLines(ctx, b.dryRun, job)
}

func followList(_ int, p *Proposal) Choice {
	c := Choice{Category: p.Category, Who: p.Who}
	if p.Match != nil {
		c.Match, c.Same = p.Match.Number, p.Doubt == nil
	}
	return c
}

type importJob struct {
	file       []byte
	account    Account
	choose     func(int, *Proposal) Choice
	unattended bool
	listLines  bool
}

// importLines reads the file within its step. A node takes one step at a time, so imports that wait hold only bytes.
func (b Books) importLines(
	ctx context.Context, run func(context.Context, func(*ledger) error) error, job importJob,
) (o Outcome, err error) {
	choose := job.choose
	err = run(ctx, func(l *ledger) error {
		layouts, err := l.Layouts(ctx, statementLayouts)
		if err != nil {
			return err
		}
		s, err := readStatement(job.file, b.choices, layouts...)
		if err != nil {
			return err
		}
		if job.unattended && s.origin != fromList {
			return association.Refuse(phrase.New("books.preview"))
		}
		s.unattended = job.unattended
		all, err := b.propose(ctx, l, s, job.account)
		if err != nil {
			return err
		}
		in := importer{
			ledger: l, unattended: s.unattended, Outcome: Outcome{Year: l.year(0).Name},
			added: map[association.Contact]string{}, openingSums: map[Day]Cents{}, openingParts: map[Day][]*Entry{},
		}
		for i, p := range all {
			if p.Imported != nil && p.Imported.opens() {
				in.openingParts[p.Day] = append(in.openingParts[p.Day], p.Imported)
			} else if choose(i, p).Category.isEarlier() {
				in.openingSums[p.Day] += p.Amount
			}
		}
		for i, p := range all {
			booked := in.Booked
			if err := in.carryOut(ctx, p, choose(i, p)); err != nil {
				return table.AtLine(p.Number, err)
			}
			if job.listLines {
				in.Lines = append(in.Lines, TriedLine{p, in.Booked > booked})
			}
		}
		o = in.Outcome
		o.Table = s.table
		if s.table != nil {
			if err := l.RememberLayout(ctx, statementLayouts, s.table); err != nil {
				return err
			}
		}
		o.Warning, err = l.warning(ctx, math.MaxInt)
		return err
	})
	return o, err
}

// importer books the lines of one file.
type importer struct {
	*ledger
	Outcome
	unattended bool
	added      map[association.Contact]string // to the register, with their ids
	// The opening balance of a day can have several lines: these are their sum, and their entries so far.
	openingSums  map[Day]Cents
	openingParts map[Day][]*Entry
}

func (in *importer) carryOut(ctx context.Context, p *Proposal, c Choice) error {
	in.Year = in.yearOf(p.Day).Name
	e := &Entry{Sources: []string{p.source}, Movement: Movement{
		Day: p.Day, Text: cmp.Or(p.Text, p.Who, "?"), Amount: p.Amount, Debit: p.account, Credit: c.Category,
		Who: c.Who, Party: c.Party, Circle: c.Circle,
	}}
	switch {
	case p.unclear && in.unattended:
		return association.Refuse(*p.Doubt)
	case p.Imported != nil && !p.Imported.Stands():
		in.Reversed++
		in.note(p, phrase.New("books.left-reversed", p.Imported.Number))
	case p.Imported != nil:
		in.Known++
	case p.Unpaid != "" || c.Category == "" && !c.Same:
	case c.Match != cmp.Or(p.Match, &Entry{}).Number || c.Same && p.Match == nil:
		return association.Refuse(phrase.New("affairs.changed"))
	case c.Same && p.Moves():
		e.Credit, _ = p.Match.sides(p.Amount)
		e.Who, e.Party, e.Circle, e.Moves = p.Match.Who, "", "", p.Match.Number
		err := in.add(ctx, e)
		p.Match.MovedBy = e.Number
		in.touch(p.Match)
		in.Known++
		return err
	case c.Same:
		p.Match.Sources = append(p.Match.Sources, p.source)
		in.touch(p.Match)
		in.Known++
		in.note(p, phrase.New("books.left-same", p.Match.Number))
	case in.unattended && p.Match != nil && p.Match.Day == p.Day && !p.Moves() &&
		strings.EqualFold(p.Match.Text, p.Text) && !p.agrees(p.Match):
		return association.Refuse(phrase.New("books.other-category", p.Match.Number))
	default:
		return in.book(ctx, p, e, c.Register)
	}
	return nil
}

func (in *importer) book(ctx context.Context, p *Proposal, e *Entry, register bool) error {
	const openingPartsMax = 50
	if e.opens() {
		parts := append(in.openingParts[p.Day], e)
		if in.openingParts[p.Day] = parts; len(parts) > openingPartsMax {
			return association.Refuse(phrase.New("affairs.too-many"))
		}
		has, err := in.checkOpening(ctx, e, parts)
		if _, refused := phrase.AsRefusal(err); refused && has == in.openingSums[p.Day] {
			in.Known++
			return nil
		} else if err != nil {
			return err
		}
		if e.NoOpening && has == p.Amount {
			p.doubt(phrase.New("books.maybe-opening"))
		}
	}
	if contact := (association.Contact{Name: e.Who, Email: p.Email}); register && e.Party == "" {
		if in.added[contact] == "" {
			party, err := in.AddParty(ctx, contact)
			if err != nil {
				return err
			}
			in.added[contact] = party.ID
		}
		e.Party = in.added[contact]
	}
	if !in.unattended {
		if err := in.linkToDebt(ctx, e); err != nil {
			return err
		}
	}
	err := in.add(ctx, e)
	if in.Booked++; p.Doubt != nil {
		in.note(p, phrase.New("books.booked-but", e.Number, *p.Doubt))
	}
	return err
}

func (b Books) propose(ctx context.Context, l *ledger, s *statement, account Account) (all []*Proposal, _ error) {
	if s.origin == fromHelloAsso {
		account = Online
	}
	named := b.categories(l)
	account, err := named.account(account)
	if err = cmp.Or(err, s.checkCurrency(l.Settings)); err != nil || len(s.lines) == 0 {
		return nil, err
	}
	parties, err := l.Parties(ctx)
	if err != nil {
		return nil, err
	}
	entries, err := l.around(ctx, s.lines[0].Day.Add(0, 0, -daysLate), s.lines[len(s.lines)-1].Day.Add(0, 0, daysEarly))
	if err != nil {
		return nil, err
	}
	debts, err := l.debts(ctx)
	if err != nil {
		return nil, err
	}
	payers, prefix := newPayers(parties), s.origin.prefix(account)
	for i, line := range s.lines {
		p := &Proposal{Line: &s.lines[i], Closed: l.checkOpen(line.Day) != nil, account: account}
		if p.Party, p.Doubt = payers.find(p.Line); s.unattended || p.Amount < 0 { // the register will not note it
			p.Doubt = nil
		}
		if p.categorise(l, s, named); !s.unattended && p.admits() {
			p.doubt(phrase.New("books.admits", p.Party.Name))
		}
		if line.unsure != nil {
			p.refuse(*line.unsure)
		}
		all = append(all, p)
	}
	recognise(all, s.origin, prefix, entries)
	match(all, unconfirmed(entries, prefix, account), s.unattended)
	if s.origin == fromList {
		doubtEdited(all, entries, prefix)
	} else {
		doubtCorrections(all, entries, prefix)
	}
	matchDebts(all, debts, s.origin)
	for _, p := range all {
		if p.isNew() && p.Match == nil && p.Category == "" {
			p.doubt(phrase.New("books.dues-or-gift"))
		}
	}
	return all, nil
}

// around reads the entries of the years that have a day between two.
func (l *ledger) around(ctx context.Context, first, last Day) (all []*Entry, _ error) {
	for _, name := range l.used() {
		if y := l.years[name]; y.First <= last && first <= y.Last {
			if len(all) > 2*entriesMax {
				return nil, association.Refuse(phrase.New("affairs.too-many"))
			}
			entries, err := l.entries(ctx, y)
			if err != nil {
				return nil, err
			}
			all = append(all, entries...)
		}
	}
	return all, nil
}
