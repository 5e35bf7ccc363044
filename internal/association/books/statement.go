package books

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// FileMax is the size of the largest file that is imported, in bytes.
const FileMax = 700 << 10

// MemoryPerByte is about what an import needs for each byte of its file, if the lines are short.
const MemoryPerByte = 32

// origin is a kind of file. It is stored in Entry.Sources.
type origin string

const (
	fromList      origin = "list" // date, text, amount, category
	fromBank      origin = "csv"
	fromOFX       origin = "ofx"
	fromHelloAsso origin = "helloasso"
	fromCAMT      origin = "camt"
)

// prefix begins the sources of a file about an account.
func (o origin) prefix(a Account) string { return string(o) + "/" + string(a) }

// Line is a payment as a file tells it.
type Line struct {
	Number     int // in the file, from 1
	Day        Day
	Amount     Cents // negative: money went out
	Text       string
	Who, Email string
	// Unpaid is the state of a payment that was refused, refunded, made another way or is still to come.
	Unpaid string

	category  string
	reference string // by which the bank knows it
	balance   string // of the account after it
	// unsure is why the file alone does not tell what the line means; nil: it does.
	unsure *phrase.Phrase
	whole  Cents // of the payment, if this is one of its two parts
}

func (l *Line) wording() wording { return wordingOf(l.Text + " " + l.Who) }

// statement is a file that was read.
type statement struct {
	origin   origin
	lines    []Line
	table    *table.Table // nil for OFX and CAMT
	account  string       // as the bank calls it
	currency string       // see currencyCode; "": the file does not say
	signed   bool         // some amount has a plus or a minus
	// unattended: nobody looks at the lines before they are booked.
	unattended bool
	// balance is what the account had at the end of balanceDay; "": the file does not say.
	balance    Cents
	balanceDay Day
}

// isAbout refuses the second account in a file.
func (s *statement) isAbout(account string) error {
	if s.account = cmp.Or(s.account, account); account != "" && account != s.account {
		return association.Refuse(phrase.New("books.accounts"))
	}
	return nil
}

// sniffStatement returns fromOFX or fromCAMT with the file's text, or else fromBank.
func sniffStatement(file []byte) (origin, string, error) {
	if len(file) == 0 || len(file) > FileMax {
		return "", "", association.Refuse(phrase.New("affairs.file-size", phrase.Bytes(FileMax)))
	}
	if table.IsWorkbook(file) {
		return fromBank, "", nil
	}
	text, err := table.DecodeText(file)
	switch start := strings.TrimSpace(text); {
	case strings.HasPrefix(start, "<") && strings.Contains(text, "BkToCstmrStmt>"):
		return fromCAMT, text, nil
	case strings.HasPrefix(start, "<") || strings.HasPrefix(start, "OFXHEADER"):
		return fromOFX, text, nil
	}
	return fromBank, "", err
}

// readStatement finds out what a file is, and reads all of it or nothing. The lines are sorted by day; those without
// an amount are dropped.
func readStatement(file []byte, choices table.Choices, remembered ...table.Layout) (s *statement, _ error) {
	kind, text, err := sniffStatement(file)
	switch {
	case err != nil:
	case kind == fromCAMT:
		s, err = readCAMT(text)
	case kind == fromOFX:
		s, err = readOFX(text)
	default:
		s, err = readTable(file, choices, remembered)
	}
	if err != nil {
		return nil, err
	}
	if len(s.lines) > entriesMax {
		return nil, association.Refuse(phrase.New("affairs.too-many"))
	}
	s.lines = slices.DeleteFunc(s.lines, func(l Line) bool { return l.Amount == 0 })
	slices.SortStableFunc(s.lines, func(a, b Line) int { return cmp.Compare(a.Day, b.Day) })
	return s, nil
}

// readOFX reads the STMTTRN aggregates of OFX 1, whose values need no end tags, and of OFX 2, which is XML.
func readOFX(text string) (*statement, error) {
	if strings.Count(text, "<BANKTRANLIST>") > 1 {
		return nil, association.Refuse(phrase.New("books.accounts"))
	}
	if !strings.Contains(text, "</BANKTRANLIST>") {
		return nil, association.Refuse(phrase.New("books.format"))
	}
	parts := strings.Split(text, "<STMTTRN>")
	s, number := &statement{origin: fromOFX, currency: currencyCode(ofxValue(text, "CURDEF"))}, 1
	for i, part := range parts[1:] {
		number += strings.Count(parts[i], "\n")
		part, _, _ = strings.Cut(part, "</STMTTRN>")
		value := func(tag string) string { return ofxValue(part, tag) }
		amount, err := parseDecimal(value("TRNAMT"))
		day, failure := parseDay(fmt.Sprintf("%.8s", value("DTPOSTED")))
		if err = cmp.Or(failure, err); err != nil {
			return nil, table.AtLine(number, err)
		}
		s.lines = append(s.lines, Line{
			Number: number, Day: day, Amount: amount, Text: oneLine(value("NAME") + " " + value("MEMO")),
			reference: value("FITID"),
		})
	}
	_, balance, _ := strings.Cut(text, "<LEDGERBAL>")
	balance, _, _ = strings.Cut(balance, "</LEDGERBAL>")
	s.noteBalance(fmt.Sprintf("%.8s", ofxValue(balance, "DTASOF")), ofxValue(balance, "BALAMT"), parseDecimal)
	return s, nil
}

func ofxValue(aggregate, tag string) string {
	_, rest, _ := strings.Cut(aggregate, "<"+tag+">")
	rest, _, _ = strings.Cut(strings.TrimPrefix(rest, "<![CDATA["), "<")
	return oneLine(html.UnescapeString(strings.TrimSuffix(rest, "]]>")))
}

// parseDecimal reads an amount without marks between thousands, and with any number of zeros at both ends.
func parseDecimal(text string) (Cents, error) {
	whole, decimals, _ := strings.Cut(strings.Replace(text, ",", ".", 1), ".")
	if sign := strings.TrimRight(whole, "0123456789"); whole+decimals != "" {
		whole = sign + "0" + strings.TrimLeft(whole[len(sign):], "0")
	}
	return association.ParseCents(whole + "." + cmp.Or(strings.TrimRight(decimals, "0"), "0"))
}

// parseDay drops a time of day. The month never comes first.
func parseDay(text string) (Day, error) {
	date, _ := table.ParseDate(text, table.DayFirst)
	return association.ParseDay(cmp.Or(date, text))
}
