package books

import (
	"cmp"
	"context"
	"slices"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// debt is what an entry has left open in an account of class 4. Debts are not stored: they follow from the entries.
type debt struct {
	*candidate
	account, category Account
	left              Cents // positive: we are owed
}

// debts lists those that are not paid, the oldest first.
func (l *ledger) debts(ctx context.Context) (open []*debt, _ error) {
	for _, a := range l.accounts() {
		if !a.In("4") || a.under("48") || l.balance(a) == 0 { // nobody pays 48: it moves amounts between years
			continue
		}
		for _, name := range l.used() {
			if _, used := l.years[name].Sums[a]; !used {
				continue
			}
			err := l.visit(ctx, l.years[name], func(e *Entry) {
				if !e.Stands() || e.Debit != a && e.Credit != a {
					return
				}
				d := &debt{candidateOf(e), a, e.Credit, e.Amount}
				if e.Credit == a {
					d.category, d.left = e.Debit, -e.Amount
				}
				d.settle(open)
				open = slices.DeleteFunc(append(open, d), func(d *debt) bool { return d.left == 0 })
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return open, nil
}

// settle sets it off against opposite ones, and tells which: first those of its name, then of its amount.
func (d *debt) settle(open []*debt) (settled []*debt) {
	named := func(o *debt) bool {
		return (o.Party == d.Party || o.Party == "" || d.Party == "") && (o.who.within(d.who) || o.who.within(d.text))
	}
	for _, fits := range []func(*debt) bool{
		func(o *debt) bool { return o.left == -d.left && named(o) },
		func(o *debt) bool { return o.Party == "" && d.Party == "" && named(o) },
		func(o *debt) bool { return o.left == -d.left && o.Party == d.Party && o.Who == d.Who },
		func(o *debt) bool { return o.left == -d.left && o.Party == d.Party },
		func(o *debt) bool { return o.Party == d.Party && d.Party != "" },
		func(o *debt) bool { return o.left == -d.left && (o.Party == "" || d.Party == "") },
		func(o *debt) bool { return o.Party == "" },
	} {
		for _, o := range open {
			if o.account == d.account && min(o.left, d.left) < 0 && max(o.left, d.left) > 0 && fits(o) {
				part := min(o.left, -d.left)
				if o.left < 0 {
					part = max(o.left, -d.left)
				}
				o.left, d.left, settled = o.left-part, d.left+part, append(settled, o)
			}
		}
	}
	return settled
}

// linkToDebt sets Pays of a new entry by which a party pays the dues or the gift that she owes. It refuses what would
// count these twice, or keep them from the register.
func (l *ledger) linkToDebt(ctx context.Context, e *Entry) error {
	if _, noted := e.payment(); e.Amount < 0 || !e.Debit.In("5") || !noted && !e.Credit.In("4") {
		return nil
	}
	open, err := l.debts(ctx)
	for _, d := range open {
		if d.Party == e.Party && d.category == e.Credit && d.left == e.Amount && d.Day <= e.Day {
			return association.Refuse(phrase.New("books.owed", d.Number, d.account.Number()))
		}
	}
	paid := &debt{candidateOf(e), e.Credit, e.Debit, -e.Amount}
	settled := paid.settle(open)
	for _, d := range settled {
		switch {
		case d.Party == "" || !d.category.isNoted():
		case e.Party == "":
			return association.Refuse(phrase.New("books.owed-by", d.Number, d.Who))
		case paid.left != 0 || slices.ContainsFunc(settled, func(o *debt) bool { return o.category != d.category }):
			return association.Refuse(phrase.New("books.owed-less", d.Number))
		default:
			e.Pays = d.category
		}
	}
	return err
}

// matchDebts finds the new lines that pay what was booked as owed: they are no income or expense a second time. The
// category that a list gives is only put in doubt.
func matchDebts(lines []*Proposal, open []*debt, from origin) {
	byAmount := map[Cents][]*debt{}
	for _, d := range open {
		byAmount[d.left] = append(byAmount[d.left], d)
	}
	for _, least := range []likeness{sameName, related, sharedWord, sameAmount} {
		for _, p := range lines {
			if !p.isNew() || p.Match != nil && p.Doubt == nil || p.Debt != nil || len(byAmount[p.Amount]) == 0 {
				continue
			}
			said := p.wording()
			d, rest := take(byAmount[p.Amount], func(d *debt) bool {
				return d.account != p.account && d.Day <= p.Day.Add(0, 0, daysEarly) && p.likeness(said, d.candidate) >= least
			})
			if d == nil {
				continue
			}
			if byAmount[p.Amount], p.Debt = rest, d.Entry; least >= related && from != fromList {
				p.Category = d.account
			} else if p.Category != d.account {
				p.doubt(phrase.New("books.maybe-owed", d.Number, d.account.Number()))
			}
		}
	}
	doubtInstalments(lines, open)
}

// doubtInstalments finds the lines with the name of a debt that no line pays in full.
func doubtInstalments(lines []*Proposal, open []*debt) {
	paid, byWord := map[*Entry]bool{}, map[string][]*debt{}
	for _, p := range lines {
		paid[p.Debt] = true
	}
	for _, d := range open {
		if word := cmp.Or(d.Party, cmp.Or(d.who.telling...)); word != "" && !paid[d.Entry] {
			byWord[word] = append(byWord[word], d)
		}
	}
	for _, p := range lines {
		if len(byWord) == 0 || !p.isNew() || p.Match != nil || p.Debt != nil || !p.Category.In("67") {
			continue
		}
		said := p.wording()
		for _, word := range append([]string{cmp.Or(p.Party, &association.Party{}).ID}, said.telling...) {
			i := slices.IndexFunc(byWord[word], func(d *debt) bool {
				return d.left < 0 == (p.Amount < 0) && d.account != p.account && d.Day <= p.Day &&
					p.likeness(said, d.candidate) >= sharedWord
			})
			if i >= 0 {
				p.doubt(phrase.New("books.maybe-owed", byWord[word][i].Number, byWord[word][i].account.Number()))
				break
			}
		}
	}
}
