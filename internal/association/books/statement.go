package books

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/phrase"
)

// FileMax is the size of the largest file that is imported, in bytes.
const FileMax = 700 << 10

// origin is a kind of file. It is stored in Entry.Sources.
type origin string

const (
	fromList      origin = "list" // date, text, amount, category
	fromBank      origin = "csv"
	fromOFX       origin = "ofx"
	fromHelloAsso origin = "helloasso"
)

// Line is a payment as a file tells it.
type Line struct {
	Number     int // in the file, from 1
	Day        Day
	Amount     Cents // negative: money went out
	Text       string
	Who, Email string
	// Unpaid is the state of a payment that was refused, refunded or is still to come.
	Unpaid string

	category  string
	reference string // by which the bank knows it
}

// statement is a file that was read.
type statement struct {
	origin origin
	lines  []Line
}

// atLine says where in a file something was refused.
func atLine(number int, err error) error { return association.Row{Line: number}.Blame(err) }

// readStatement finds out what a file is, and reads all of it or nothing. The lines are sorted by day; those without
// an amount are dropped.
func readStatement(file []byte) (s *statement, err error) {
	if len(file) == 0 || len(file) > FileMax {
		return nil, association.Refuse(phrase.New("affairs.file-size", phrase.Bytes(FileMax)))
	}
	text := association.TextOf(file)
	if start := strings.TrimSpace(text); strings.HasPrefix(start, "OFXHEADER") || strings.HasPrefix(start, "<") {
		s, err = readOFX(text)
	} else {
		s, err = readCSV(file)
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
	if strings.Count(text, "<BANKTRANLIST>") != 1 || !strings.Contains(text, "</BANKTRANLIST>") {
		return nil, association.Refuse(phrase.New("books.format"))
	}
	parts := strings.Split(text, "<STMTTRN>")
	s, number := &statement{origin: fromOFX}, 1
	for i, part := range parts[1:] {
		number += strings.Count(parts[i], "\n")
		part, _, _ = strings.Cut(part, "</STMTTRN>")
		value := func(tag string) string {
			_, rest, _ := strings.Cut(part, "<"+tag+">")
			rest, _, _ = strings.Cut(strings.TrimPrefix(rest, "<![CDATA["), "<")
			return oneLine(html.UnescapeString(strings.TrimSuffix(rest, "]]>")))
		}
		// Amounts have no marks between thousands, and any number of zeros at both ends.
		whole, decimals, _ := strings.Cut(strings.Replace(value("TRNAMT"), ",", ".", 1), ".")
		if sign := strings.TrimRight(whole, "0123456789"); whole+decimals != "" {
			whole = sign + "0" + strings.TrimLeft(whole[len(sign):], "0")
		}
		amount, err := association.ParseCents(whole + "." + cmp.Or(strings.TrimRight(decimals, "0"), "0"))
		day, failure := parseDay(fmt.Sprintf("%.8s", value("DTPOSTED")))
		if err = cmp.Or(failure, err); err != nil {
			return nil, atLine(number, err)
		}
		s.lines = append(s.lines, Line{
			Number: number, Day: day, Amount: amount, Text: oneLine(value("NAME") + " " + value("MEMO")),
			reference: value("FITID"),
		})
	}
	return s, nil
}

// parseDay drops a time of day. The month never comes first.
func parseDay(text string) (Day, error) {
	if i := strings.IndexAny(text, " T"); i >= len("1/1/22") {
		text = text[:i]
	}
	for _, layout := range []string{"20060102", "2006/01/02", "02-01-2006", "02/01/06", "02.01.06"} {
		if t, err := time.Parse(layout, text); err == nil {
			text = t.Format(time.DateOnly)
		}
	}
	return association.ParseDay(text)
}

// What headers call the columns, simplified, the best name first.
const (
	dayNames = "date du paiement,date,date operation,date d operation,date de l operation,date de comptabilisation," +
		"date comptable,dateop,booking date,transaction date,buchungstag,day,date de valeur"
	textNames = "text,texte,libelle,libelle operation,libelle de l operation,label,description,campagne," +
		"verwendungszweck,nature de l operation,details,memo,reference"
	amountNames   = "amount,montant,montant total,montant de l operation,betrag"
	debitNames    = "debit,paid out"
	creditNames   = "credit,paid in"
	categoryNames = "category,categorie"
	whoNames      = "who,raison sociale,payee,counterparty,tiers,beneficiaire"
)

// header has the simplified names of the columns.
type header []string

func (h header) index(names string) int {
	for name := range strings.SplitSeq(names, ",") {
		if i := slices.Index(h, name); i >= 0 {
			return i
		}
	}
	return -1
}

func (h header) has(names string) bool { return h.index(names) >= 0 }

// findHeader also returns the rows below it. Banks write some lines above their header; a list needs none.
func findHeader(rows []association.Row) (header, []association.Row) {
	const linesAbove, columnsMax = 20, 200
	for i, row := range rows[:min(len(rows), linesAbove)] {
		if _, err := parseDay(row.Cells[0]); err == nil && len(row.Cells) > 2 && row.Cells[2] != "" {
			break // a payment must not be skipped as a title
		}
		var h header
		for _, cell := range row.Cells[:min(len(row.Cells), columnsMax)] {
			h = append(h, strings.TrimSuffix(strings.TrimSuffix(simplified(cell), " euros"), " eur"))
		}
		if h.has(dayNames) && h.has(textNames) && (h.has(amountNames) || h.has(debitNames) && h.has(creditNames)) {
			return h, rows[i+1:]
		}
	}
	if len(rows) == 0 || len(rows[0].Cells) < 3 {
		return nil, nil
	}
	return header{"date", "text", "amount", "category"}[:min(len(rows[0].Cells), 4)], rows
}

func readCSV(file []byte) (*statement, error) {
	rows, err := association.ReadTable(file)
	if err != nil {
		return nil, err
	}
	h, rows := findHeader(rows)
	s := &statement{origin: fromBank}
	switch {
	case h == nil || h.has("debit account"): // our own export, whose amounts have no sign
		return nil, association.Refuse(phrase.New("books.format"))
	case h.has("statut du paiement"):
		s.origin = fromHelloAsso
	case h.has(categoryNames) && len(h) <= 5: // the categories that banks guess are for households
		s.origin = fromList
	}
	for _, row := range rows {
		if err := s.addRow(h, row.Line, row.Cells); err != nil {
			return nil, row.Blame(err)
		}
	}
	return s, nil
}

func (s *statement) addRow(h header, number int, cells []string) (err error) {
	if len(cells) > len(h) && cmp.Or(cells[len(h):]...) != "" || s.origin == fromList && len(cells) != len(h) {
		return association.Refuse(phrase.New("books.columns"))
	}
	cell := func(names string) string {
		if i := h.index(names); i >= 0 && i < len(cells) {
			return oneLine(cells[i])
		}
		return ""
	}
	cents := func(text string) Cents {
		amount, failure := association.ParseCents(text)
		err = cmp.Or(err, failure)
		return amount
	}
	l := Line{Number: number, Text: oneLine(cell(textNames) + " " + cell("informations complementaires"))}
	l.Who = cell(whoNames)
	if l.Day, err = parseDay(cell(dayNames)); h.has(amountNames) {
		l.Amount = cents(cell(amountNames))
	} else {
		debit := cents(cmp.Or(cell(debitNames), "0")) // some banks give it a sign
		l.Amount = cents(cmp.Or(cell(creditNames), "0")) - max(debit, -debit)
	}
	if s.origin == fromList {
		l.category = cell(categoryNames)
	}
	if s.origin == fromHelloAsso {
		l.Who = cmp.Or(l.Who, oneLine(cell("prenom payeur")+" "+cell("nom payeur")))
		l.Email, l.reference, l.category = cell("email payeur"), cell("reference paiement"), cell("type de campagne")
		if state := cell("statut du paiement"); !(header{simplified(state)}).has("paye,autorise,valide") {
			l.Unpaid = cmp.Or(state, "?")
		}
		gift := l
		gift.Amount, gift.category = cents(cmp.Or(cell("don supplementaire"), "0")), string(gifts)
		if gift.Amount > 0 && gift.Amount <= l.Amount {
			l.Amount -= gift.Amount
			s.lines = append(s.lines, l, gift)
			return err
		}
	}
	s.lines = append(s.lines, l)
	return err
}
