package books

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// Account is a number of the French chart for associations (ANC 2018-06, as 2022-06 and 2023-03 changed it for 2025).
// A space and a name of the association's own may follow: "658 Stickers" is a kind of "658". The first digit is the
// class: 1 funds, 2 fixed assets, 3 stocks, 4 claims and debts, 5 money, 6 expenses, 7 income.
type Account string

// The accounts that mean something to the program.
const (
	Opening       Account = "1021"
	surpluses     Account = "110"
	deficits      Account = "119"
	Payable       Account = "401"
	Receivable    Account = "411"
	Online        Account = "5115"
	Bank          Account = "512"
	otherExpenses Account = "658"
	gifts         Account = "754"
	membersDues   Account = "756"
	usersDues     Account = "7562"
	otherIncome   Account = "758"
)

const nameKeys = "account."

// chart is the part of the chart that a small association needs, in its order: the key of each name, and other words
// for it in files. Any other number takes the name of the longest one that it begins with.
var chart = []struct{ key, synonyms string }{
	{"account.1", ""},
	{"account.1021", "opening, ouverture, a nouveau, 890"},
	{"account.1024", ""},
	{"account.106", ""},
	{"account.110", ""},
	{"account.119", ""},
	{"account.164", ""},
	{"account.19", ""},
	{"account.2", ""},
	{"account.2183", ""},
	{"account.275", ""},
	{"account.281", ""},
	{"account.3", ""},
	{"account.4", ""},
	{"account.401", ""},
	{"account.411", ""},
	{"account.4681", ""},
	{"account.486", ""},
	{"account.487", ""},
	{"account.5", ""},
	{"account.5115", ""},
	{"account.512", ""},
	{"account.5122", "savings, epargne, livret a"},
	{"account.530", "cash"},
	{"account.6", ""},
	{"account.604", "services, prestations"},
	{"account.606", "purchases, achats"},
	{"account.6061", "electricity, energy, electricite, energie"},
	{"account.6063", "equipment, hardware, materiel"},
	{"account.607", ""},
	{"account.613", "loyer"},
	{"account.615", "repairs, entretien"},
	{"account.616", "assurance"},
	{"account.618", ""},
	{"account.622", ""},
	{"account.623", "publicity, communication"},
	{"account.625", "travel, déplacements"},
	{"account.626", "internet, telephone, postage"},
	{"account.627", "bank, banque"},
	{"account.6281", ""},
	{"account.63", "impots"},
	{"account.641", "salary, wages, staff, personnel"},
	{"account.645", "charges sociales"},
	{"account.651", "domains, domaines"},
	{"account.657", ""},
	{"account.658", "expense, expenses, depense, depenses, charges, other, autres, divers"},
	{"account.66", "interest, interets"},
	{"account.67", ""},
	{"account.681", ""},
	{"account.689", ""},
	{"account.7", ""},
	{"account.706", "services, prestations, billetterie"},
	{"account.707", "sales, ventes, boutique"},
	{"account.73", ""},
	{"account.74", "grant, subsidies, subvention"},
	{"account.754", giftWords + ", crowdfunding"},
	{"account.7542", ""},
	{"account.755", ""},
	{"account.756", duesWords + ", memberships, membership fees, membership dues"},
	{"account.7562", ""},
	{"account.758", "income, recette, recettes, produits, other, autres, divers"},
	{"account.76", "interest, interets"},
	{"account.77", ""},
	{"account.789", ""},
}

// Dues is the account for the dues of a status, and without a status that for gifts.
func Dues(s association.Status) Account {
	return cmp.Or(map[association.Status]Account{association.Member: membersDues, association.User: usersDues}[s], gifts)
}

// status is that for which it has the dues; "": none.
func (a Account) status() association.Status {
	switch {
	case a.under(usersDues):
		return association.User
	case a.under(membersDues):
		return association.Member
	}
	return ""
}

// isNoted tells whether the register notes what a party pays for it.
func (a Account) isNoted() bool { return a.status() != "" || a.under(gifts) }

// isOwn tells whether it has a name of the association's own.
func (a Account) isOwn() bool { return strings.Contains(string(a), " ") }

// Number is the account without its own name.
func (a Account) Number() string {
	number, _, _ := strings.Cut(string(a), " ")
	return number
}

// In tells whether it is in one of some classes, such as "67".
func (a Account) In(classes string) bool { return a != "" && strings.Contains(classes, string(a[:1])) }

func (a Account) under(other Account) bool { return strings.HasPrefix(string(a), string(other)) }

// Name is its own name, or else that of the chart.
func (a Account) Name(l phrase.Language) string {
	if _, own, ok := strings.Cut(string(a), " "); ok {
		return own
	}
	for ; a != ""; a = a[:len(a)-1] {
		if name, ok := l.Say(phrase.New(nameKeys + string(a))); ok {
			return name
		}
	}
	return ""
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

func (a Account) check() error {
	if n := a.Number(); !isNumber(n) || len(n) < 2 || len(n) > 10 || !a.In("1234567") {
		return association.Refuse(phrase.New("books.account", fmt.Sprintf("%.30s", a)))
	}
	return association.CheckName(string(a))
}

// words splits a text at all that is no letter or digit, and drops capitals and accents.
func words(text string) []string {
	return strings.FieldsFunc(phrase.Fold(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// simplified is the form in which names are compared.
func simplified(text string) string { return strings.Join(words(text), " ") }

// oneLine makes a text of a file fit for an entry.
func oneLine(text string) string {
	parts := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	return strings.TrimSpace(fmt.Sprintf("%.190s", strings.Join(parts, " ")))
}
