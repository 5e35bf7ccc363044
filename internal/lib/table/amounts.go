package table

import (
	"regexp"
	"strings"
	"sync"

	"grange/internal/lib/phrase"
)

// DecimalMark says how 1,234 and 1.234 are read.
type DecimalMark string

// The decimal marks.
const (
	DecimalComma DecimalMark = "comma"
	DecimalPoint DecimalMark = "point"
)

// Amount is money as a cell has it.
type Amount struct {
	// Number has a sign only if the cell says which way the money went, a decimal point, and no thousands separators:
	// "-1234.5". If the cell is no amount, Number is the cell's text.
	Number string
	// Currency is the sign or the code beside the number, or "".
	Currency string
}

var (
	amountForm = sync.OnceValue(func() *regexp.Regexp {
		const currency = `(€|\$|£|EUR|USD|GBP|CHF|CAD|eur|euros?)?`
		return regexp.MustCompile(`^([-+(]?) ?` + currency + ` ?([-+]?)([\d.,](?:[\d., ]*\d)?) ?` + currency +
			` ?([-+)]|CR|DR|DB|[CDSH])?$`)
	})
	groupedDigits = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^[1-9]\d{0,2}(?:(?: \d{3})+|(?:,\d{3})+|(?:\.\d{3})+)$`)
	})
	amountCharacters = sync.OnceValue(func() *strings.Replacer {
		return strings.NewReplacer("−", "-", "–", "-", "\u00a0", " ", "\u202f", " ", "\u2009", " ", "'", " ", "’", " ")
	})
)

// parseAmount also returns the decimal mark that the text proves. ambiguous reports a text such as "1,234", which is
// read only if mark is given.
func parseAmount(text string, mark DecimalMark) (a Amount, proven DecimalMark, ambiguous bool) {
	unread := Amount{Number: text}
	m := amountForm().FindStringSubmatch(amountCharacters().Replace(text))
	if m == nil {
		return unread, "", false
	}
	var sign string
	switch signs := m[1] + m[3] + m[6]; {
	case InList(signs, "-,(),D,DR,DB,S"):
		sign = "-"
	case InList(signs, "+,C,CR,H"):
		sign = "+"
	case signs != "":
		return unread, "", false
	}
	whole, decimals := m[4], ""
	if last := strings.LastIndexAny(whole, ".,"); last >= 0 {
		asMark := map[bool]DecimalMark{true: DecimalComma, false: DecimalPoint}[whole[last] == ',']
		isGrouped := groupedDigits().MatchString(whole)
		ambiguous = isGrouped && strings.Count(whole, whole[last:last+1]) == 1
		switch {
		case ambiguous && mark == "":
			return unread, "", true
		case ambiguous && mark == asMark:
			whole, decimals = whole[:last], whole[last+1:]
		case !isGrouped && strings.IndexByte(whole, whole[last]) == last:
			whole, decimals, proven = whole[:last], whole[last+1:], asMark
		}
	}
	if whole != "" && !isDigits(whole) && !groupedDigits().MatchString(whole) || whole+decimals == "" ||
		decimals != "" && !isDigits(decimals) {
		return unread, "", false
	}
	number := sign + strings.Map(keepDigit, whole)
	if whole == "" {
		number += "0"
	}
	decimals = strings.TrimRight(decimals, "0")
	if decimals != "" {
		number += "." + decimals
	}
	return Amount{Number: number, Currency: m[2] + m[5]}, proven, ambiguous
}

func keepDigit(r rune) rune {
	if r < '0' || r > '9' {
		return -1
	}
	return r
}

// settleDecimalMark takes the chosen mark, or else the one that the other amounts of a CSV file prove, or else the
// remembered one. A workbook's numbers prove nothing about the amounts that were typed into it as text.
func (t *Table) settleDecimalMark(chosen, remembered DecimalMark) {
	proven := map[DecimalMark]bool{}
	t.eachCell(AmountField, func(line int, cell string) {
		_, mark, ambiguous := parseAmount(cell, "")
		proven[mark] = !t.IsWorkbook
		if ambiguous && t.AmbiguousAmount.Text == "" {
			t.AmbiguousAmount = Example{line, excerpt(cell)}
		}
	})
	example := t.AmbiguousAmount
	switch {
	case example.Text == "":
	case chosen != "":
		t.DecimalMark = chosen
	case proven[DecimalComma] != proven[DecimalPoint]:
		t.DecimalMark = DecimalPoint
		if proven[DecimalComma] {
			t.DecimalMark = DecimalComma
		}
		amount, _, _ := parseAmount(example.Text, t.DecimalMark)
		t.guesses = append(t.guesses, linePhrase(example.Line, phrase.New("table.amount-read", example.Text, amount.Number)))
	case remembered != "":
		t.DecimalMark = remembered
	default:
		t.ask(example.Line, phrase.New("table.decimal-mark", example.Text), "--decimal-mark comma or point")
	}
}
