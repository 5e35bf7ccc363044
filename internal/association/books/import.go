package books

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/phrase"
)

// Proposal is what could become of a line of a file.
type Proposal struct {
	Line
	// Imported is the entry that stands for this very line already; nil: the line is new.
	Imported *Entry
	// Match is an entry that seems to be the same payment, typed by hand or from another kind of file; nil: none is.
	Match    *Entry
	Category Account
	Party    *association.Party // nil: nobody in the register, or more than one
	// Closed: nothing can be booked on its day.
	Closed bool

	account Account // that the file is about
	source  string
}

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
	Booked int
	Known  int // were in the books already
	Year   int // of the last line
}

// Preview reads a file about an account: OFX or CSV of a bank, the payments of HelloAsso, or a list as for ImportList.
// The same file always gives the same lines in the same order.
func (b Books) Preview(ctx context.Context, file []byte, account Account) (all []*Proposal, err error) {
	s, err := readStatement(file)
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
	s, err := readStatement(file)
	if err != nil {
		return Outcome{}, err
	}
	return b.importLines(ctx, s, account, func(i int, _ *Proposal) Choice { return choices[i] })
}

// ImportList books all lines of a CSV file with date, text, amount and category, or none. It leaves the register alone.
func (b Books) ImportList(ctx context.Context, file []byte, account Account) (Outcome, error) {
	s, err := readStatement(file)
	if err != nil || s.origin != fromList {
		return Outcome{}, cmp.Or(err, association.Refuse(phrase.New("books.preview")))
	}
	return b.importLines(ctx, s, account, func(_ int, p *Proposal) Choice {
		if p.Match != nil {
			return Choice{Match: p.Match.Number, Same: true}
		}
		return Choice{Category: p.Category, Who: p.Who}
	})
}

func (b Books) importLines(
	ctx context.Context, s *statement, account Account, choose func(int, *Proposal) Choice,
) (o Outcome, err error) {
	err = b.change(ctx, func(l *ledger) error {
		o = Outcome{Year: l.year(0).Name}
		all, err := b.propose(ctx, l, s, account)
		if err != nil {
			return err
		}
		added := map[association.Contact]*association.Party{}
		for i, p := range all {
			c := choose(i, p)
			o.Year = l.yearOf(p.Day).Name
			e := &Entry{Sources: []string{p.source}, Movement: Movement{
				Day: p.Day, Text: cmp.Or(p.Text, p.Who, "?"), Amount: p.Amount, Debit: p.account, Credit: c.Category,
				Who: c.Who, Party: c.Party, Circle: c.Circle,
			}}
			var carried Cents
			if e.opens() {
				carried = l.carried(o.Year)[p.account]
			}
			switch {
			case p.Imported != nil || carried == p.Amount:
				o.Known++
			case p.Unpaid != "" || c.Category == "" && !c.Same:
			case carried != 0:
				err = association.Refuse(phrase.New("books.opening-differs", carried.String()))
			case c.Match != cmp.Or(p.Match, &Entry{}).Number || c.Same && p.Match == nil:
				err = association.Refuse(phrase.New("affairs.changed"))
			case c.Same:
				p.Match.Sources = append(p.Match.Sources, p.source)
				l.touch(p.Match)
				o.Known++
			default:
				if contact := (association.Contact{Name: c.Who, Email: p.Email}); c.Register && c.Party == "" {
					if added[contact] == nil {
						added[contact], err = l.AddParty(ctx, contact)
					}
					e.Party = added[contact].ID
				}
				err = cmp.Or(err, l.add(ctx, e))
				o.Booked++
			}
			if err != nil {
				return atLine(p.Number, err)
			}
		}
		return nil
	})
	return o, err
}

// A payment reaches the bank up to daysLate after the day that was typed, as a cheque does, or daysEarly before it.
const daysLate, daysEarly = 45, 10

func (b Books) propose(ctx context.Context, l *ledger, s *statement, account Account) (all []*Proposal, _ error) {
	if s.origin == fromHelloAsso {
		account = Online
	}
	parties, err := l.Parties(ctx)
	if err = cmp.Or(err, account.check()); err != nil || len(s.lines) == 0 {
		return nil, err
	}
	entries, err := l.around(ctx, s.lines[0].Day.Add(0, 0, -daysLate), s.lines[len(s.lines)-1].Day.Add(0, 0, daysEarly))
	if err != nil {
		return nil, err
	}
	imported := map[string]*Entry{}
	for _, e := range entries {
		for _, source := range e.Sources {
			imported[source] = e
		}
	}
	var (
		payers   = newPayers(parties)
		named    = newCategories(l.accounts(), phrase.English(), b.s.LanguageOf("fr"))
		prefix   = string(s.origin) + "/" + string(account)
		repeated = map[string]int{} // two coffees on one day are two lines that look the same
	)
	for _, line := range s.lines {
		p := &Proposal{Line: line, Party: payers.find(line), Closed: l.checkOpen(line.Day) != nil, account: account}
		look := fingerprint("", line.Day, line.Amount, cmp.Or(line.reference, simplified(line.Text+" "+line.Who)))
		repeated[look]++
		p.source = fingerprint(prefix, look, repeated[look])
		p.Imported, p.Category = imported[p.source], p.suggest(s.origin, named)
		all = append(all, p)
	}
	match(all, s.origin, slices.DeleteFunc(entries, func(e *Entry) bool { return !e.Stands() || e.isFrom(prefix+":") }))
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

func (e *Entry) isFrom(prefix string) bool {
	return slices.ContainsFunc(e.Sources, func(source string) bool { return strings.HasPrefix(source, prefix) })
}

// suggest finds the most likely category.
func (p *Proposal) suggest(from origin, named categories) Account {
	said := named.find(p.category, p.Amount)
	switch {
	case (p.category == "" || said == p.account) && named[categoryKey{simplified(p.Text), true}] == Opening:
		return Opening
	case from == fromList || p.Amount < 0 || p.category != "" && said != membersDues:
		return said
	case p.account != Online && slices.Contains(words(p.Text+" "+p.Who), "helloasso"):
		return Online // it was income when HelloAsso took it
	case p.Party == nil:
		return said
	}
	for _, pledge := range p.Party.Pledges {
		if pledge.Amount == p.Amount {
			return Dues(pledge.Status)
		}
	}
	for _, s := range association.Statuses {
		if p.Party.Pledged(s) != nil || p.Party.Is(s, p.Day) && p.Party.IsDue(s, p.Day) {
			return Dues(s)
		}
	}
	if said == membersDues {
		return said
	}
	return gifts
}

// match gives each candidate to one new line at most: first to a line of the same party, then to the nearest in time.
func match(lines []*Proposal, from origin, candidates []*Entry) {
	const daySeconds = 24 * 60 * 60
	type key struct {
		day    int64
		amount Cents
	}
	keyOf := func(d Day, amount Cents) key { return key{d.Time().Unix() / daySeconds, max(amount, -amount)} }
	free := map[key][]*Entry{}
	for _, e := range candidates {
		k := keyOf(e.Day, e.Amount)
		free[k] = append(free[k], e)
	}
	delays := []int64{0}
	for days := int64(1); days <= daysLate && from != fromList; days++ {
		if delays = append(delays, days); days <= daysEarly {
			delays = append(delays, -days)
		}
	}
	for _, byParty := range []bool{true, false} {
		for _, delay := range delays {
			for _, p := range lines {
				if p.Imported != nil || p.Match != nil || p.Unpaid != "" || byParty && p.Party == nil {
					continue
				}
				k := keyOf(p.Day, p.Amount)
				k.day -= delay
				fits := func(e *Entry) bool { return (!byParty || e.Party == p.Party.ID) && p.couldBe(e, from, delay) }
				if i := slices.IndexFunc(free[k], fits); i >= 0 {
					p.Match = free[k][i]
					free[k] = slices.Delete(free[k], i, i+1)
				}
			}
		}
	}
}

// couldBe tells whether an entry of the same amount, so many days earlier, may be this payment.
func (p *Proposal) couldBe(e *Entry, from origin, delay int64) bool {
	const weekend = 3 // days by which two files of a bank can differ
	account, category := e.Debit, e.Credit
	if p.Amount < 0 {
		account, category = category, account
	}
	fromStatement := func(o origin) bool { return e.isFrom(string(o) + "/" + string(account) + ":") }
	confirmed := slices.ContainsFunc([]origin{fromBank, fromOFX, fromHelloAsso}, fromStatement)
	switch {
	case p.Party != nil && e.Party != "" && e.Party != p.Party.ID:
		return false
	case from == fromList: // nobody may be there to look at it
		return account == p.account && (category == p.Category || strings.EqualFold(e.Text, p.Text))
	case e.opens() || confirmed && max(delay, -delay) > weekend:
		return false
	}
	// Who typed a party's payment may not have known by which way it came.
	return account == p.account || !confirmed && account.In("5") && p.Party != nil && e.Party == p.Party.ID
}

// payers finds parties by their references, their mail addresses and the first words of their names.
type payers struct{ byID, byEmail, byWord map[string][]payer }

type payer struct {
	party *association.Party
	words []string
}

func newPayers(parties []*association.Party) payers {
	all := payers{map[string][]payer{}, map[string][]payer{}, map[string][]payer{}}
	for _, party := range parties {
		p := payer{party, words(party.Name)}
		all.byID[strings.ToLower(party.ID)] = []payer{p}
		if email := strings.ToLower(party.Email); email != "" {
			all.byEmail[email] = append(all.byEmail[email], p)
		}
		if len(p.words) > 0 {
			all.byWord[p.words[0]] = append(all.byWord[p.words[0]], p)
		}
	}
	return all
}

// find goes by the reference, else by the address, else by the whole name in any order. It never picks one of two.
func (all payers) find(l Line) *association.Party {
	said := words(l.Text + " " + l.Who)
	slices.Sort(said)
	said = slices.Compact(said)
	var byID, byName []payer
	for _, word := range said {
		byID = append(byID, all.byID[word]...)
		for _, p := range all.byWord[word] {
			if !slices.ContainsFunc(p.words, func(w string) bool { return !slices.Contains(said, w) }) {
				byName = append(byName, p)
			}
		}
	}
	for _, found := range [][]payer{byID, all.byEmail[strings.ToLower(l.Email)], byName} {
		if len(found) == 1 {
			return found[0].party
		}
	}
	return nil
}
