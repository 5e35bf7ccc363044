package association

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/lib/phrase"
)

// Cents is an amount of money. No floating point ever touches it.
type Cents int64

// amountForm is a sign, the whole units with or without a mark between thousands, and one or two decimals.
var amountForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([-+]?)(\d{1,10}|[1-9]\d{0,2}(?:(?: \d{3}){1,2}|(?:,\d{3}){1,2}|(?:\.\d{3}){1,2}))` +
		`(?:([.,])(\d{1,2}))?$`)
})

// Building these takes kilobytes, and a file has thousands of amounts.
var (
	plainAmount = sync.OnceValue(func() *strings.Replacer {
		return strings.NewReplacer("−", "-", "\u00a0", " ", "\u202f", " ", "'", " ", "€", "")
	})
	withoutMarks = sync.OnceValue(func() *strings.Replacer { return strings.NewReplacer(" ", "", ",", "", ".", "") })
)

// ParseCents reads "12", "12.5", "-1 234,56 €" or "1,234.56". It refuses "1,234", which has two meanings, and never
// rounds.
func ParseCents(text string) (Cents, error) {
	plain := plainAmount().Replace(text)
	m := amountForm().FindStringSubmatch(strings.TrimSpace(plain))
	if m == nil || m[3] == "" && strings.ContainsAny(m[2], ".,") || m[3] != "" && strings.Contains(m[2], m[3]) {
		return 0, Refuse(phrase.New("affairs.amount", fmt.Sprintf("%.30s", text)))
	}
	n, err := strconv.ParseInt(m[1]+withoutMarks().Replace(m[2])+(m[4] + "00")[:2], 10, 64)
	return Cents(n), err
}

// String is for programs: "-1234.50".
func (c Cents) String() string {
	if c < 0 {
		return "-" + (-c).String()
	}
	return fmt.Sprintf("%d.%02d", c/100, c%100)
}

// In is for people: "−1 234,50 €".
func (c Cents) In(l phrase.Language, currency string) string {
	if c < 0 {
		return "−" + (-c).In(l, currency)
	}
	return Say(l, phrase.New("affairs.money", l.Count(int64(c/100)), fmt.Sprintf("%02d", c%100))) + "\u00a0" + currency
}

func checkAmount(c Cents) error {
	if c < 0 {
		return Refuse(phrase.New("affairs.amount", c.String()))
	}
	return nil
}

// Day is a date such as "2022-12-31"; "": none. Days compare as texts do.
type Day string

// DayOf is that of a time, in its zone.
func DayOf(t time.Time) Day { return Day(t.Format(time.DateOnly)) }

// ParseDay reads "2022-12-31", or with the day first "31/12/2022" and "31.12.2022".
func ParseDay(text string) (Day, error) {
	for _, layout := range []string{time.DateOnly, "2/1/2006", "2.1.2006"} {
		if t, err := time.Parse(layout, strings.TrimSpace(text)); err == nil && t.Year() >= 1900 && t.Year() < 2200 {
			return DayOf(t), nil
		}
	}
	return "", Refuse(phrase.New("affairs.day", fmt.Sprintf("%.30s", text)))
}

// OptionalDay is ParseDay for a text that may be empty.
func OptionalDay(text string) (Day, error) {
	if strings.TrimSpace(text) == "" {
		return "", nil
	}
	return ParseDay(text)
}

// Time is its beginning in UTC; zero for none.
func (d Day) Time() time.Time {
	t, _ := time.Parse(time.DateOnly, string(d))
	return t
}

// Add is as time.Time.AddDate.
func (d Day) Add(years, months, days int) Day { return DayOf(d.Time().AddDate(years, months, days)) }
