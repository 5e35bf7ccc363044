package table

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/lib/phrase"
)

// DateOrder says how 05/03/2026 is read.
type DateOrder string

// The date orders. A date that begins with a year of four digits needs none.
const (
	DayFirst   DateOrder = "dmy"
	MonthFirst DateOrder = "mdy"
)

var (
	numericDate = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\d{1,2}|\d{4})([-/.]) ?(\d{1,2})[-/.] ?(\d{1,2}|\d{4})(?:$|,? |T\d)`)
	})
	compactDate = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)(?:$| |T\d)`)
	})
	// spelledDate matches normalized text: an optional weekday, then "5 mars 2026" or "march 5th 2026".
	spelledDate = sync.OnceValue(func() *regexp.Regexp {
		const day = `(\d{1,2})(?:er|st|nd|rd|th)?`
		return regexp.MustCompile(`^(?:[a-z]+ )??(?:` + day + ` ([a-z]+)|([a-z]+) ` + day + `) (\d{4}|\d\d)(?:$| )`)
	})
)

// monthNames are normalized, in English, French and German.
var monthNames = [12]string{
	"jan,january,janv,janvier,januar", "feb,february,fev,fevr,fevrier,februar", "mar,march,mars,marz,mrz",
	"apr,april,avr,avril", "may,mai", "jun,june,juin,juni", "jul,july,juil,juill,juillet,juli", "aug,august,aout",
	"sep,sept,september,septembre", "oct,october,octobre,okt,oktober", "nov,november,novembre",
	"dec,december,decembre,dez,dezember", //nolint:misspell // French
}

// ParseDate returns the date in a cell as "2026-03-05", without a time of day. Years of two digits are 1969 to 2068.
func ParseDate(text string, order DateOrder) (date string, ok bool) {
	if m := numericDate().FindStringSubmatch(text); m != nil {
		switch {
		case len(m[1]) == 4:
			return makeDate(m[1], m[3], m[4])
		case order == MonthFirst && m[2] != ".": // nobody writes the month first with dots
			return makeDate(m[4], m[1], m[3])
		}
		return makeDate(m[4], m[3], m[1])
	}
	if m := compactDate().FindStringSubmatch(text); m != nil {
		return makeDate(m[1], m[2], m[3])
	}
	if m := spelledDate().FindStringSubmatch(Normalize(excerpt(text))); m != nil {
		for i, names := range monthNames {
			if InList(m[2]+m[3], names) {
				return makeDate(m[5], strconv.Itoa(i+1), m[1]+m[4])
			}
		}
	}
	return "", false
}

func makeDate(year, month, day string) (string, bool) {
	layout := "2006-1-2"
	if len(year) == 2 {
		layout = "06-1-2"
	}
	t, err := time.Parse(layout, year+"-"+month+"-"+day)
	if err != nil {
		return "", false
	}
	return t.Format(time.DateOnly), true
}

// LooksLikeDate reports whether a cell is written like a date, even an impossible one. Eight digits alone do not count:
// they are more often a number.
func LooksLikeDate(text string) bool {
	if numericDate().MatchString(text) {
		return true
	}
	_, ok := ParseDate(text, DayFirst)
	return ok && !isDigits(text)
}

// settleDateOrder takes the chosen order, or else the one that the dates prove, or else the remembered one. Without any
// of these the day comes first.
func (t *Table) settleDateOrder(chosen, remembered DateOrder) {
	var dayFirst, monthFirst bool
	t.eachCell(DateField, func(line int, cell string) {
		if !strings.ContainsAny(cell[:min(len(cell), 3)], "/-") {
			return
		}
		asDay, dayOK := ParseDate(cell, DayFirst)
		asMonth, monthOK := ParseDate(cell, MonthFirst)
		dayFirst = dayFirst || dayOK && !monthOK
		monthFirst = monthFirst || monthOK && !dayOK
		if dayOK && monthOK && asDay != asMonth && t.AmbiguousDate.Text == "" {
			t.AmbiguousDate = Example{line, excerpt(cell)}
		}
	})
	example := t.AmbiguousDate
	switch {
	case chosen != "":
		t.DateOrder = chosen
	case dayFirst:
		t.DateOrder = DayFirst
	case monthFirst && example.Text != "" && t.separator == ';' && remembered != MonthFirst:
		// Semicolons come from countries that put the day first, so this may be one mistyped date.
		t.ask(example.Line, phrase.New("table.date-order", example.Text), "--date-order dmy or mdy")
	case monthFirst:
		t.DateOrder = MonthFirst
		t.guesses = append(t.guesses, phrase.New("table.month-first"))
	case remembered != "":
		t.DateOrder = remembered
	default:
		t.DateOrder = DayFirst
		if example.Text != "" {
			date, _ := ParseDate(example.Text, DayFirst)
			t.guesses = append(t.guesses, phrase.New("table.day-first", example.Text, date))
		}
	}
	t.guessedOrder = chosen == "" && remembered == "" || dayFirst || monthFirst
}
