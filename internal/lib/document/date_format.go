package document

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	secondsPerDay = 24 * 60 * 60
	lastSerialDay = 2958465 // 9999-12-31
)

func (f *numberFormatter) epoch() time.Time {
	if f.from1904 {
		return time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
}

// formatDate formats a number of days as a date, a time of day or a duration.
func (f *numberFormatter) formatDate(days float64, s formatSection) string {
	if math.Abs(days) > lastSerialDay {
		return f.general(days)
	}
	var text strings.Builder
	if days < 0 && slices.ContainsFunc(s.tokens, func(t formatToken) bool { return strings.HasPrefix(t.code, "[") }) {
		text.WriteString("-")
		days = -days
	}
	milliseconds := int64(math.Round(days*secondsPerDay)) * 1000
	if s.has("0") {
		milliseconds = int64(math.Round(days * secondsPerDay * 1000))
	}
	t := time.UnixMilli(f.epoch().UnixMilli() + milliseconds).UTC()
	hour := t.Hour()
	if s.has("am/pm") || s.has("a/p") {
		hour = (hour+11)%12 + 1
	}
	decimals := fmt.Sprintf("%03d", t.Nanosecond()/1e6)
	for i, token := range s.tokens {
		width := len(token.code)
		number := func(n int) string { return fmt.Sprintf("%0*d", min(width, 2), n) }
		word := func(short, long string, index int) string {
			if width == 3 {
				return strings.Fields(short)[index]
			}
			return strings.Fields(long)[index]
		}
		part := token.literal
		switch code := token.code; {
		case code == "":
		case code == "0" && decimals != "":
			part, decimals = decimals[:1], decimals[1:]
		case code == "am/pm", code == "a/p":
			part = t.Format("PM")
		case code[0] == '[':
			unit := map[byte]int64{'h': 3600_000, 'm': 60_000, 's': 1000}[code[1]]
			part = fmt.Sprintf("%0*d", min(width-2, 2), milliseconds/max(unit, 1))
		case code[0] == 'y' && width <= 2:
			part = t.Format("06")
		case code[0] == 'y':
			part = t.Format("2006")
		case code[0] == 'm' && width > 2:
			part = word(f.shortMonths, f.months, int(t.Month())-1)
		case code[0] == 'm' && meansMinutes(s.tokens, i):
			part = number(t.Minute())
		case code[0] == 'm':
			part = number(int(t.Month()))
		case code[0] == 'd' && width > 2:
			part = word(f.shortDays, f.days, int(t.Weekday()))
		case code[0] == 'd':
			part = number(t.Day())
		case code[0] == 'h':
			part = number(hour)
		case code[0] == 's':
			part = number(t.Second())
		}
		text.WriteString(part)
	}
	return text.String()
}

// meansMinutes reports whether the "m" at an index follows hours or comes before seconds.
func meansMinutes(tokens []formatToken, index int) bool {
	neighbor := func(step int) byte {
		for i := index + step; 0 <= i && i < len(tokens); i += step {
			if code := strings.TrimPrefix(tokens[i].code, "["); code != "" && strings.Contains("ymdhs", code[:1]) {
				return code[0]
			}
		}
		return 0
	}
	return neighbor(-1) == 'h' || neighbor(1) == 's'
}
