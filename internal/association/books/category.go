package books

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// What files call lines that state a balance, simplified.
const (
	// openingPhrases are clear wherever they stand in a text.
	openingPhrases = "opening balance,opening cash,starting balance,initial balance,beginning balance,brought forward," +
		"solde initial,solde d ouverture,solde ouverture,solde de depart,bilan d ouverture,report a nouveau,a nouveaux"
	// vagueNames can also be the balance at the end, or a report that was printed.
	vagueNames = "balance,solde,report,open,start,initial,equity,capital,carried forward,carry forward,carry over," +
		"carryover,carried over,ancien solde,solde precedent"
	sumNames = "closing,closing balance,ending balance,final balance,cloture,solde final,solde de cloture," +
		"nouveau solde,total,subtotal,sous total,result,resultat"
)

func saysOpening(simple string) bool {
	for one := range strings.SplitSeq(openingPhrases, ",") {
		if strings.Contains(" "+simple, " "+one) {
			return true
		}
	}
	return false
}

// categories finds accounts by what people call them. A word can mean two: "services" are sold, and bought.
type categories map[categoryKey]Account

type categoryKey struct {
	name     string
	incoming bool
}

// categoryKeyOf is the same for 512 and for 512000, as other programs write it.
func categoryKeyOf(name string, incoming bool) categoryKey {
	if name = simplified(name); isNumber(name) && len(name) > 2 {
		name = name[:2] + strings.TrimRight(name[2:], "0")
	}
	return categoryKey{name, incoming}
}

func (b Books) categories(l *ledger) categories {
	return newCategories(l.accounts(), phrase.English(), b.s.LanguageOf("fr"))
}

func newCategories(accounts []Account, languages ...phrase.Language) categories {
	c := categories{{"", true}: otherIncome, {"", false}: otherExpenses}
	add := func(name string, a Account, refunds bool) {
		for _, incoming := range []bool{true, false} {
			key := categoryKeyOf(name, incoming)
			if c[key] == "" && (refunds || !a.In("67") || a.In("7") == incoming) {
				c[key] = a
			}
		}
	}
	for _, row := range chart {
		for name := range strings.SplitSeq(row.synonyms, ",") {
			add(name, Account(row.key[len(nameKeys):]), false)
		}
	}
	for _, a := range accounts {
		add(string(a), a, true)
		for _, l := range languages {
			// A number outside the chart only borrows its name.
			if _, named := l.Say(phrase.New(nameKeys + string(a))); named || a.isOwn() {
				add(a.Name(l), a, named)
			}
		}
	}
	return c
}

// find takes a number, a number with a name, or a name. An unknown name becomes a kind of other income or expenses.
// It is "" for a number that may as well be a year, a count or the cents of an amount.
func (c categories) find(text string, amount Cents) Account {
	key, a := categoryKeyOf(text, amount > 0), Account(oneLine(text))
	number := a.Number()
	year := len(number) == 4 && number >= "1970" && number < "2050"
	switch {
	case c[key] != "":
	case !isNumber(number), a.isOwn() && (year || len(number) < 3): // "2022 party" is a name
		c[key] = c[categoryKey{"", key.incoming}] + " " + a
	case year, a.check() != nil:
	case a.In("67"), !a.isOwn() && len(number) > 2:
		c[key] = a
	default:
		c[key] = c[categoryKeyOf(number, key.incoming)]
	}
	return c[key]
}

// account finds the one that a file is about.
func (c categories) account(said Account) (Account, error) {
	a := cmp.Or(c[categoryKeyOf(string(said), true)], said)
	if among(simplified(string(said)), "bank,banque") {
		a = Bank
	}
	if !a.In("45") || len(a.Number()) < 3 || a.check() != nil {
		return "", association.Refuse(phrase.New("books.no-money", fmt.Sprintf("%.30s", said)))
	}
	return a, nil
}

// categorise sets the category that the file gives to a line, or else the most likely one.
func (p *Proposal) categorise(l *ledger, s *statement, named categories) {
	text, word := simplified(p.Text), simplified(p.category)
	said := named.find(p.category, p.Amount)
	if word == "" || said == p.account {
		word = text
	}
	asExpense := named[categoryKeyOf(p.category, false)]
	mayOpen := func(name string) bool { // and would be income otherwise
		first, _, _ := strings.Cut(name, " ")
		return said.isOwn() && p.Amount > 0 && (among(name, vagueNames) || among(first, "opening,ouverture,balance,solde"))
	}
	switch p.Category = said; {
	case said.isEarlier():
	case saysOpening(word), named[categoryKey{word, true}] == Opening && !isNumber(word),
		saysOpening(text) && p.Amount > 0 && (said.isOwn() || said.under("10") || said.under("12")),
		among(word, vagueNames) && p.Amount > 0 && p.Day == l.yearOf(p.Day).First:
		p.Category = Opening
	case among(word, sumNames), strings.HasPrefix(word, "solde au "):
		p.refuse(phrase.New("books.sum"))
	case among(word, vagueNames), mayOpen(word):
		p.refuse(phrase.New("books.vague", word))
	case saysOpening(text), mayOpen(text) && p.Day == l.yearOf(p.Day).First:
		p.refuse(phrase.New("books.vague", p.Text))
	case said == "":
		p.refuse(phrase.New("books.category", fmt.Sprintf("%.30s", p.category)))
	case p.account != Bank && among(simplified(p.category), "bank,banque"):
		p.refuse(phrase.New("books.bank-or-fees"))
	case p.Amount < 0:
	case p.account != Online && s.origin != fromHelloAsso && said.In("7") &&
		slices.Contains(words(p.Text+" "+p.Who), "helloasso"): // it was income when HelloAsso took it
		if !s.unattended && (p.category == "" || said.isOwn()) {
			p.Category = Online
		} else if l.balance(Online) > 0 {
			p.refuse(phrase.New("books.payout"))
		}
	case s.origin == fromList:
		if !s.signed && (said.In("6") || said.isOwn() && asExpense.In("6") && !asExpense.isOwn()) {
			p.refuse(phrase.New("books.sign"))
		}
	case p.category == "" || said == membersDues:
		p.Category = p.duesOrGift()
	}
}
