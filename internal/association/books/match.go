package books

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
)

// A payment reaches the bank up to daysLate after the day that was typed, as a cheque does, or daysEarly before it.
const daysLate, daysEarly = 45, 10

// weekend is by how many days two files can differ about one payment.
const weekend = 3

func (e *Entry) isFrom(prefix string) bool {
	return slices.ContainsFunc(e.Sources, func(source string) bool { return strings.HasPrefix(source, prefix) })
}

// sides are the accounts of an entry as a line with an amount sees them.
func (m *Movement) sides(amount Cents) (account, category Account) {
	if amount < 0 {
		return m.Credit, m.Debit
	}
	return m.Debit, m.Credit
}

// agrees tells whether an entry has the category that a list gives to the line, if it gives one.
func (p *Proposal) agrees(e *Entry) bool {
	_, category := e.sides(p.Amount)
	return category == p.Category || p.category == "" || e.Moves != ""
}

// recognise gives each line its source, and finds those that were imported before. Lines can look alike, as two coffees
// on one day do, so sources are counted. In a list, the category tells such lines apart.
func recognise(lines []*Proposal, from origin, prefix string, entries []*Entry) {
	imported, alike := map[string]*Entry{}, map[string][]*Proposal{}
	for _, e := range entries {
		for _, source := range e.Sources {
			imported[source] = e
		}
	}
	for _, p := range lines {
		look := fingerprint("", p.Day, p.Amount, cmp.Or(p.reference, simplified(p.Text+" "+p.Who)))
		alike[look] = append(alike[look], p)
	}
	for look, group := range alike {
		// An attempt that failed is not in every file, and must not change the count of the payment.
		slices.SortStableFunc(group, func(a, b *Proposal) int { return cmp.Compare(a.Unpaid, b.Unpaid) })
		var earlier []*Entry
		var unused []string
		for n := 0; len(unused) < len(group); n++ {
			source := fingerprint(prefix, look, n+1)
			e := imported[source]
			switch {
			case e == nil:
				unused = append(unused, source)
			case n < len(group) && (from != fromList || e.Stands() && group[n].agrees(e)):
				group[n].Imported = e
			case from == fromList:
				earlier = append(earlier, e)
			}
		}
		for _, fits := range []func(*Proposal, *Entry) bool{
			func(p *Proposal, e *Entry) bool { return e.Stands() && p.agrees(e) },
			(*Proposal).agrees,
			func(_ *Proposal, e *Entry) bool { return e.Stands() },
		} {
			for _, p := range group {
				if p.Imported == nil {
					p.Imported, earlier = take(earlier, func(e *Entry) bool { return fits(p, e) })
				}
			}
		}
		for _, p := range group {
			if p.Imported == nil {
				p.source, unused = unused[0], unused[1:]
			} else if p.Doubt, p.unclear = nil, false; from == fromList && !p.agrees(p.Imported) {
				p.refuse(phrase.New("books.other-category", p.Imported.Number))
			}
		}
	}
}

// take removes the first that fits, and gives it; nil: none does.
func take[T any](all []*T, fits func(*T) bool) (found *T, rest []*T) {
	i := slices.IndexFunc(all, fits)
	if i < 0 {
		return nil, all
	}
	found = all[i]
	return found, slices.Delete(all, i, i+1)
}

// unconfirmed are the entries that a line of a file may still be about. One that was typed in the place of a reversed
// line of such a file, to correct it, has had its line.
func unconfirmed(entries []*Entry, prefix string, account Account) []*Entry {
	type payment struct {
		day     Day
		amount  Cents
		in, out bool
	}
	paymentOf := func(e *Entry) payment { return payment{e.Day, e.Amount, e.Debit == account, e.Credit == account} }
	reversed := map[payment]int{}
	for _, e := range entries {
		if e.ReversedBy != "" && e.Moves == "" && e.isFrom(prefix+":") {
			reversed[paymentOf(e)]++
		}
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e *Entry) bool {
		if !e.Stands() || e.MovedBy != "" || e.Debit == Opening || e.Credit == Opening || e.isFrom(prefix+":") {
			return true
		}
		corrects := reversed[paymentOf(e)] > 0 && prefix != fromList.prefix(account)
		if corrects {
			reversed[paymentOf(e)]--
		}
		return corrects
	})
}

// doubtCorrections finds the matches that are nearer in time to a reversed line of such a file than to their own line:
// they may have been typed in its place, with another day.
func doubtCorrections(lines []*Proposal, entries []*Entry, prefix string) {
	reversed := map[Cents][]time.Time{}
	for _, e := range entries {
		if e.ReversedBy != "" && e.isFrom(prefix+":") {
			reversed[e.Amount] = append(reversed[e.Amount], e.Day.Time())
		}
	}
	for _, p := range lines {
		if p.Match == nil || p.Doubt != nil {
			continue
		}
		typed := p.Match.Day.Time()
		delay := p.Day.Time().Sub(typed).Abs()
		if slices.ContainsFunc(reversed[p.Match.Amount], func(day time.Time) bool { return day.Sub(typed).Abs() < delay }) {
			p.doubt(phrase.New("books.maybe-same", p.Match.Number))
		}
	}
}

// doubtEdited finds the new lines of a list that look like a line of an earlier list which this one lacks, with the
// amount, the day or a word corrected.
func doubtEdited(lines []*Proposal, entries []*Entry, prefix string) {
	type key struct {
		day    Day
		amount Cents
		text   string
	}
	present, lacking := map[*Entry]bool{}, map[key][]*Entry{}
	for _, p := range lines {
		present[p.Imported] = true
	}
	for _, e := range entries {
		if e.Stands() && e.isFrom(prefix+":") && !present[e] {
			for _, k := range []key{{e.Day, e.Amount, ""}, {e.Day, 0, e.Text}} {
				lacking[k] = append(lacking[k], e)
			}
		}
	}
	for _, p := range lines {
		if len(lacking) == 0 || !p.isNew() || p.Match != nil {
			continue
		}
		keys, said := []key{{p.Day, 0, p.Text}}, p.wording()
		for days := -weekend; days <= weekend; days++ {
			keys = append(keys, key{p.Day.Add(0, 0, days), max(p.Amount, -p.Amount), ""})
		}
		for _, k := range keys {
			const comparedMax = 20 // more of one day and amount are another list, and no corrections
			for _, e := range lacking[k][:min(comparedMax, len(lacking[k]))] {
				if p.Doubt == nil && p.likeness(said, candidateOf(e)) == sameName {
					p.doubt(phrase.New("books.maybe-edited", e.Number))
				}
			}
		}
	}
}

// candidate is an entry that lines are compared with.
type candidate struct {
	*Entry
	text, who wording
}

func candidateOf(e *Entry) *candidate { return &candidate{e, wordingOf(e.Text), wordingOf(e.Who)} }

// likeness is what a line and an entry have in common.
type likeness int

const (
	unlike     likeness = iota
	sameAmount          // which says little: dues are all alike
	sharedWord          // which may be a first name, or "Ltd"
	related             // enough to propose it to a human
	sameName
)

// likeness compares who has paid or was paid, and for what. said is the line's wording.
func (p *Proposal) likeness(said wording, c *candidate) likeness {
	switch known := p.Party != nil && c.Party != ""; {
	case known && c.Party != p.Party.ID:
		return unlike
	case known, c.Party == "" && c.who.within(said): // who is in the register was looked for with more care
		return sameName
	case len(c.who.telling) > 0 && !c.who.overlaps(said): // whatever it was for, the line does not name her
		return sameAmount
	case (c.Who == "" || p.Who == "" && p.Amount < 0) &&
		(c.text.within(said) || said.within(c.text) || slices.Equal(c.text.all, said.all)):
		return sameName
	case p.Amount < 0 && (c.text.resembles(said) || c.who.resembles(said)):
		return related
	case p.Amount < 0 && (c.text.overlaps(said) || c.who.overlaps(said)):
		return sharedWord
	}
	return sameAmount
}

// couldBe tells how much speaks for an entry of the same amount, so many days earlier, being this payment.
func (p *Proposal) couldBe(said wording, c *candidate, delay int64) likeness {
	account, category := c.sides(p.Amount)
	confirmed := slices.ContainsFunc([]origin{fromBank, fromOFX, fromCAMT, fromHelloAsso}, func(o origin) bool {
		return c.isFrom(o.prefix(account) + ":")
	})
	like := p.likeness(said, c)
	switch {
	case confirmed && max(delay, -delay) > weekend, c.Moves != "" && !confirmed:
		return unlike
	case account != p.account: // who typed a payment may not have known by which way it came
		if confirmed || like != sameName || !account.In("5") || category.In("5") || category == p.account {
			return unlike
		}
	case (like == sameAmount || like == sharedWord) &&
		(confirmed && delay == 0 || category == p.Category && category.In("5")):
		return related
	}
	return like
}

// usualDelays are the days by which a line can follow its entry, the most likely first.
func usualDelays() []int64 {
	delays := []int64{0}
	for days := int64(1); days <= daysLate; days++ {
		if delays = append(delays, days); days <= daysEarly {
			delays = append(delays, -days)
		}
	}
	return delays
}

// longDelays are those beyond the usual ones, in a file of a year.
func longDelays() (delays []int64) {
	for days := range int64(366) {
		delays = append(delays, daysLate+1+days)
	}
	return delays
}

// match gives each entry to one new line at most: first to those that are most like it, then to the nearest in time.
// If nobody looks at the lines, all is in doubt but the same name, day, account and category.
func match(lines []*Proposal, entries []*Entry, unattended bool) {
	const daySeconds = 24 * 60 * 60
	type key struct {
		day    int64
		amount Cents
	}
	keyOf := func(d Day, amount Cents) key { return key{d.Time().Unix() / daySeconds, max(amount, -amount)} }
	free, amounts := map[key][]*candidate{}, map[Cents]bool{}
	for _, e := range entries {
		k := keyOf(e.Day, e.Amount)
		free[k], amounts[e.Amount] = append(free[k], candidateOf(e)), true
	}
	type openLine struct {
		*Proposal
		key  key
		said wording
	}
	var open []openLine
	for _, p := range lines {
		if k := keyOf(p.Day, p.Amount); p.isNew() && (amounts[k.amount] || amounts[p.whole]) {
			open = append(open, openLine{p, k, p.wording()})
		}
	}
	delays := usualDelays()
	pair := func(delays []int64, least likeness, sure bool, fits func(*Proposal, *Entry) bool) {
		for _, delay := range delays {
			for _, p := range open {
				k := key{p.key.day - delay, p.key.amount}
				if p.Match != nil || len(free[k]) == 0 {
					continue
				}
				found, rest := take(free[k], func(c *candidate) bool {
					return fits(p.Proposal, c.Entry) && p.couldBe(p.said, c, delay) >= least
				})
				if found == nil {
					continue
				}
				if free[k], p.Match = rest, found.Entry; sure {
					p.Doubt = nil
				} else {
					p.doubt(phrase.New("books.maybe-same", found.Number))
				}
			}
		}
	}
	always := func(*Proposal, *Entry) bool { return true }
	if unattended {
		pair(delays[:1], sameName, true, func(p *Proposal, e *Entry) bool { return p.agrees(e) && !p.moves(e) })
		transfer := func(p *Proposal, e *Entry) bool { return p.Category.In("5") && p.agrees(e) && !p.moves(e) }
		pair(delays[:1+2*weekend], related, true, transfer) // it is in the lists of both accounts
		pair(delays, sameName, false, always)
		pair(delays, sharedWord, false, transfer)
		pair(delays[:1], sameAmount, false, always)
		return
	}
	pair(delays, sameName, true, always)
	pair(delays, related, true, always)
	pair(delays, sharedWord, false, always)
	pair(delays, sameAmount, false, always)
	// Of payments that recur, each line may have taken the next one's entry: the last line and the first entry are left.
	earliest := lines[0].Day.Add(0, 0, -daysLate)
	pair(longDelays(), related, false, func(p *Proposal, e *Entry) bool { return e.Day >= earliest && !p.moves(e) })
	for _, p := range open {
		for _, delay := range delays {
			for _, c := range free[key{p.key.day - delay, p.whole}] {
				if p.Match == nil && p.couldBe(p.said, c, delay) == sameName {
					p.doubt(phrase.New("books.maybe-part", c.Number))
				}
			}
		}
	}
}

// moves tells whether an entry has this payment in another account than the file has.
func (p *Proposal) moves(e *Entry) bool {
	account, _ := e.sides(p.Amount)
	return account != p.account
}

// Moves tells whether its match was typed for another account. Taking them for the same payment books a transfer.
func (p *Proposal) Moves() bool { return p.Match != nil && p.moves(p.Match) }
