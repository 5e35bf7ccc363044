package document

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// locale has what a number format leaves to the reader's system.
type locale struct {
	decimalMark, groupMark string
	shortDate, longDate    string // format codes
	yes, no                string
	months, shortMonths    string // separated by spaces
	days, shortDays        string // from Sunday on
}

func localeOf(language string) locale {
	if language == "fr" {
		return locale{
			decimalMark: ",", groupMark: "\u202f", shortDate: "dd/mm/yyyy", longDate: "dddd d mmmm yyyy",
			yes: "VRAI", no: "FAUX",
			months:      "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
			shortMonths: "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
			days:        "dimanche lundi mardi mercredi jeudi vendredi samedi",
			shortDays:   "dim. lun. mar. mer. jeu. ven. sam.",
		}
	}
	return locale{ // readers of English disagree on the order of day and month
		decimalMark: ".", groupMark: ",", shortDate: "yyyy-mm-dd", longDate: "dddd d mmmm yyyy", yes: "TRUE", no: "FALSE",
		months:      "January February March April May June July August September October November December",
		shortMonths: "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec",
		days:        "Sunday Monday Tuesday Wednesday Thursday Friday Saturday",
		shortDays:   "Sun Mon Tue Wed Thu Fri Sat",
	}
}

// numberFormatter shows numbers by the format codes of xlsx (ECMA-376, part 1, 18.8.31).
type numberFormatter struct {
	locale
	from1904 bool
	parsed   map[string][]formatSection
}

var builtInFormats = map[int]string{
	1: "0", 2: "0.00", 3: "#,##0", 4: "#,##0.00", 5: "#,##0", 6: "#,##0", 7: "#,##0.00", 8: "#,##0.00", 9: "0%",
	10: "0.00%", 11: "0.00E+00", 12: "# ?/?", 13: "# ??/??", 15: "d-mmm-yy", 16: "d-mmm", 17: "mmm-yy",
	18: "h:mm AM/PM", 19: "h:mm:ss AM/PM", 20: "h:mm", 21: "h:mm:ss", 37: "#,##0;(#,##0)", 38: "#,##0;(#,##0)",
	39: "#,##0.00;(#,##0.00)", 40: "#,##0.00;(#,##0.00)", 41: "#,##0", 42: "#,##0", 43: "#,##0.00", 44: "#,##0.00",
	45: "mm:ss", 46: "[h]:mm:ss", 47: "mm:ss.0", 48: "##0.0E+0",
}

// builtIn returns a format of 18.8.30, or "" for General.
func (f *numberFormatter) builtIn(id int) string {
	switch {
	case id == 14, 27 <= id && id <= 31, id == 36, 50 <= id && id <= 58:
		return f.shortDate
	case id == 22:
		return f.shortDate + " hh:mm"
	}
	return builtInFormats[id]
}

// formatToken is a literal text, or a code in lower case: "0", "#", ".", "yyyy", "[h]".
type formatToken struct{ code, literal string }

// formatSection is one of the parts between semicolons.
type formatSection struct {
	tokens []formatToken
	// comparison and bound are a condition such as [>=100].
	comparison string
	bound      float64
	isDate     bool
}

var formatSyntax = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)"[^"]*"?|\[[^\]]*\]|[\\_*].|general|am/pm|a/p|e[+-]|y+|m+|d+|h+|s+|.`)
})

func (f *numberFormatter) parse(code string) []formatSection {
	sections := []formatSection{{}}
	for _, text := range formatSyntax().FindAllString(code, -1) {
		s := &sections[len(sections)-1]
		lower := strings.ToLower(text)
		var token formatToken
		switch {
		case text == ";":
			sections = append(sections, formatSection{})
		case text[0] == '"':
			token.literal = strings.Trim(text, `"`)
		case text[0] == '\\':
			token.literal = text[1:]
		case text[0] == '_', text[0] == '*': // padding
		case lower == "[$-f800]", lower == "[$-x-sysdate]":
			return f.parse(f.longDate)
		case strings.HasPrefix(text, "[$"):
			token.literal, _, _ = strings.Cut(text[2:len(text)-1], "-")
		case len(text) > 2 && text[0] == '[' && strings.Contains("<>=", text[1:2]):
			number := strings.TrimLeft(text[1:len(text)-1], "<>=")
			s.comparison = text[1 : len(text)-1-len(number)]
			s.bound, _ = strconv.ParseFloat(strings.TrimSpace(number), 64)
		case text[0] == '[' && (len(text) < 3 || strings.Trim(lower, "[]hms") != ""): // a colour
		case strings.Contains("[ymdhs", lower[:1]), lower == "am/pm", lower == "a/p":
			token.code = lower
			s.isDate = true
		case strings.Contains("0#?.,%/@", text), lower == "general", lower == "e+", lower == "e-":
			token = formatToken{code: lower, literal: text}
		default:
			token.literal = text
		}
		if token != (formatToken{}) {
			s.tokens = append(s.tokens, token)
		}
	}
	return sections
}

func (s formatSection) has(code string) bool {
	return slices.ContainsFunc(s.tokens, func(t formatToken) bool { return t.code == code })
}

func (s formatSection) accepts(value float64) bool {
	return s.comparison == "" || strings.Contains(s.comparison, "<") && value < s.bound ||
		strings.Contains(s.comparison, ">") && value > s.bound || strings.Contains(s.comparison, "=") && value == s.bound
}

// chooseSection also reports whether the section leaves the minus sign to its caller.
func chooseSection(sections []formatSection, value float64) (_ formatSection, signed bool) {
	if last := len(sections) - 1; last > 0 && sections[last].has("@") {
		sections = sections[:last]
	}
	switch {
	case sections[0].comparison != "":
		for _, s := range sections {
			if s.accepts(value) {
				return s, !strings.HasPrefix(s.comparison, "<") || s.bound > 0
			}
		}
	case value < 0 && len(sections) > 1:
		return sections[1], false
	case value == 0 && len(sections) > 2:
		return sections[2], false
	}
	return sections[0], true
}

func (f *numberFormatter) format(value float64, code string) string {
	if code == "" || math.IsInf(value, 0) || math.IsNaN(value) {
		return f.general(value)
	}
	const maxParsedFormats = 256
	if f.parsed == nil || len(f.parsed) > maxParsedFormats {
		f.parsed = map[string][]formatSection{}
	}
	if f.parsed[code] == nil {
		f.parsed[code] = f.parse(code)
	}
	s, signed := chooseSection(f.parsed[code], value)
	if s.isDate {
		return f.formatDate(value, s)
	}
	text := f.formatNumber(math.Abs(value), s)
	if signed && value < 0 && strings.ContainsAny(text, "123456789") {
		return "-" + text
	}
	return text
}

// general shows a number with the digits that a wide column has room for.
func (f *numberFormatter) general(value float64) string {
	const digits = 10
	text := strconv.FormatFloat(value, 'G', digits, 64)
	if size := math.Abs(value); 1e-9 <= size && size < 1e15 {
		text = roundDecimal(size, max(0, digits-1-int(math.Floor(math.Log10(size)))))
		if strings.Contains(text, ".") {
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
		if value < 0 {
			text = "-" + text
		}
	}
	return strings.Replace(text, ".", f.decimalMark, 1)
}

// roundDecimal rounds half up from the 15 digits that spreadsheets keep, so that 1.005 becomes 1.01.
func roundDecimal(value float64, decimals int) string {
	if scale := math.Pow10(decimals); value*scale < 1e15 {
		scaled, _ := strconv.ParseFloat(strconv.FormatFloat(value*scale, 'e', 14, 64), 64) // FormatFloat's output parses
		value = math.Round(scaled) / scale
	}
	return strconv.FormatFloat(value, 'f', decimals, 64)
}

func (t formatToken) isDigit() bool { return t.code == "0" || t.code == "#" || t.code == "?" }

func countDigits(tokens []formatToken) (n int) {
	for _, t := range tokens {
		if t.isDigit() {
			n++
		}
	}
	return n
}

// cutTokens splits tokens at the first one whose code begins with a prefix.
func cutTokens(tokens []formatToken, prefix string) (before, after []formatToken, found bool) {
	i := slices.IndexFunc(tokens, func(t formatToken) bool { return strings.HasPrefix(t.code, prefix) })
	if i < 0 {
		return tokens, nil, false
	}
	return tokens[:i], tokens[i+1:], true
}

// formatNumber formats a value that is not negative. Fractions are shown as decimals.
func (f *numberFormatter) formatNumber(value float64, s formatSection) string {
	if countDigits(s.tokens) == 0 {
		var text strings.Builder
		for _, t := range s.tokens {
			if t.code == "general" || t.code == "@" {
				t.literal = f.general(value)
			}
			text.WriteString(t.literal)
		}
		return text.String()
	}
	if s.has("/") && s.has("?") {
		return f.general(value)
	}
	mantissa, exponent, scientific := cutTokens(s.tokens, "e")
	whole, fraction, hasPoint := cutTokens(mantissa, ".")
	grouped := false
	for i, t := range mantissa {
		switch {
		case t.code == "%":
			value *= 100
		case t.code != "," || countDigits(mantissa[:i]) == 0:
		case i < len(whole) && countDigits(whole[i:]) > 0:
			grouped = true
		default:
			value /= 1000
		}
	}
	var suffix string
	if scientific && !math.IsInf(value, 0) {
		digits, power, _ := strings.Cut(strconv.FormatFloat(value, 'e', countDigits(fraction), 64), "e")
		value, _ = strconv.ParseFloat(digits, 64) // FormatFloat's output parses
		suffix = "E" + power[:1] + f.fillWhole(exponent, strings.TrimLeft(power[1:], "0"), false)
	}
	integer, decimals, _ := strings.Cut(roundDecimal(value, countDigits(fraction)), ".")
	text := f.fillWhole(whole, strings.TrimLeft(integer, "0"), grouped)
	if hasPoint {
		text += f.fillFraction(fraction, strings.TrimRight(decimals, "0"))
	}
	return text + suffix
}

// fillWhole puts digits into the placeholders from the right. The first placeholder takes all that remain.
func (f *numberFormatter) fillWhole(tokens []formatToken, digits string, grouped bool) string {
	var reversed []string
	written := 0
	writeDigit := func(digit string) {
		if grouped && written > 0 && written%3 == 0 {
			reversed = append(reversed, f.groupMark)
		}
		reversed = append(reversed, digit)
		written++
	}
	if countDigits(tokens) == 0 {
		tokens = append(slices.Clone(tokens), formatToken{code: "#"})
	}
	first := slices.IndexFunc(tokens, formatToken.isDigit)
	for i, t := range slices.Backward(tokens) {
		switch {
		case t.code == ",":
		case !t.isDigit():
			reversed = append(reversed, t.literal)
		case digits == "" && t.code == "0":
			writeDigit("0")
		default:
			for more := digits != ""; more; more = digits != "" && i == first {
				writeDigit(digits[len(digits)-1:])
				digits = digits[:len(digits)-1]
			}
		}
	}
	slices.Reverse(reversed)
	return strings.Join(reversed, "")
}

func (f *numberFormatter) fillFraction(tokens []formatToken, digits string) string {
	var text strings.Builder
	if digits != "" || (formatSection{tokens: tokens}).has("0") {
		text.WriteString(f.decimalMark)
	}
	for _, t := range tokens {
		switch {
		case t.isDigit() && digits != "":
			text.WriteByte(digits[0])
			digits = digits[1:]
		case t.code == "0", !t.isDigit() && t.code != ",":
			text.WriteString(t.literal)
		}
	}
	return text.String()
}
