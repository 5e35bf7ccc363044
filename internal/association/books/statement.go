package books

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/lib/phrase"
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
	whole     Cents  // of the payment, if this is one of its two parts
}

func (l *Line) wording() wording { return wordingOf(l.Text + " " + l.Who) }

// statement is a file that was read.
type statement struct {
	origin   origin
	lines    []Line
	account  string // as the bank calls it
	currency string // see currencyCode; "": the file does not say
	signed   bool   // some amount has a plus or a minus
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

// atLine says where in a file something was refused.
func atLine(number int, err error) error { return association.Row{Line: number}.Blame(err) }

// readStatement finds out what a file is, and reads all of it or nothing. The lines are sorted by day; those without
// an amount are dropped.
func readStatement(file []byte) (s *statement, err error) {
	if len(file) == 0 || len(file) > FileMax {
		return nil, association.Refuse(phrase.New("affairs.file-size", phrase.Bytes(FileMax)))
	}
	text := association.TextOf(file)
	switch start := strings.TrimSpace(text); {
	case strings.HasPrefix(start, "<") && strings.Contains(text, "BkToCstmrStmt>"):
		s, err = readCAMT(text)
	case strings.HasPrefix(start, "<") || strings.HasPrefix(start, "OFXHEADER"):
		s, err = readOFX(text)
	default:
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
			return nil, atLine(number, err)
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
	if i := strings.IndexAny(text, " T"); i >= len("1/1/22") {
		text = text[:i]
	}
	if day, err := association.ParseDay(text); err == nil {
		return day, nil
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
		"date comptable,dateop,booking date,transaction date,buchungstag,day,date de valeur,date de l operation local"
	textNames = "text,texte,libelle,libelle operation,libelle de l operation,label,description,campagne," +
		"verwendungszweck,nature de l operation,details,memo,reference"
	amountNames   = "amount,montant,montant total,montant de l operation,montant operation,montant total ttc,betrag"
	debitNames    = "debit,paid out"
	creditNames   = "credit,paid in"
	categoryNames = "category,categorie"
	whoNames      = "who,raison sociale,payee,counterparty,tiers,beneficiaire"
)

const unpaidStates = "en cours,en attente,refuse,rejete,annule,pending,processing,declined,reverted"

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
			name := simplified(cell)
			for _, unit := range []string{" euros", " euro", " eur", " en"} {
				name = strings.TrimSuffix(name, unit)
			}
			h = append(h, name)
		}
		if h.has(dayNames) && h.has(textNames) && (h.has(amountNames) || h.has(debitNames) && h.has(creditNames)) {
			return h, rows[i+1:]
		}
	}
	if len(rows) == 0 || len(rows[0].Cells) < 3 || !strings.ContainsAny(rows[0].Cells[0], "0123456789") {
		return nil, nil
	}
	return header{"date", "text", "amount", "category"}[:min(len(rows[0].Cells), 4)], rows
}

func readCSV(file []byte) (*statement, error) {
	table, err := association.ReadTable(file)
	if err != nil {
		return nil, err
	}
	h, rows := findHeader(table)
	s := &statement{origin: fromBank, lines: make([]Line, 0, len(rows))}
	isClear := func(r association.Row) bool { // unlike "15,70", which may be an amount
		return len(r.Cells) != 4 || strings.ContainsAny(r.Cells[2], ".,") || !isNumber(r.Cells[3]) || len(r.Cells[3]) > 2
	}
	switch {
	case h == nil || h.has("debit account"): // our own export, whose amounts have no sign
		return nil, association.Refuse(phrase.New("books.format"))
	case len(rows) == len(table) && !slices.ContainsFunc(rows, isClear):
		return nil, rows[0].Blame(association.Refuse(phrase.New("books.cents", rows[0].Cells[3])))
	case h.has("statut du paiement"):
		s.origin = fromHelloAsso
	case h.has(categoryNames) && h.has(amountNames) && len(h) <= 5: // the categories that banks guess are for households
		s.origin = fromList
	}
	for _, row := range rows {
		if err := s.addRow(h, row.Line, row.Cells); err != nil {
			return nil, row.Blame(err)
		}
	}
	s.noteTitleBalance(table[:len(table)-len(rows)])
	s.noteRunningBalance()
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
	if err := s.isIn(cell("currency,devise,wahrung")); err != nil {
		return err
	}
	l.Who = cell(whoNames)
	if l.Day, err = parseDay(cell(dayNames)); h.has(amountNames) {
		l.Amount = cents(cell(amountNames))
	} else {
		debit := cents(cmp.Or(cell(debitNames), "0")) // some banks give it a sign
		l.Amount = cents(cmp.Or(cell(creditNames), "0")) - max(debit, -debit)
	}
	if among(simplified(cell("sens,direction,type")), "d,debit,out,expense,depense") &&
		!strings.HasPrefix(cell(amountNames), "+") {
		l.Amount = min(l.Amount, -l.Amount)
	}
	s.signed = s.signed || l.Amount < 0 || strings.HasPrefix(cell(amountNames), "+")
	if s.origin == fromList {
		l.category = cell(categoryNames)
	}
	if s.origin == fromBank {
		// Stored sources were made without the columns that follow.
		l.reference = simplified(l.Text + " " + l.Who)
		if detail := cell("detail de l ecriture"); strings.HasPrefix(detail, l.Text) {
			l.Text = detail
		} else {
			l.Text = oneLine(l.Text + " " + detail)
		}
		l.Who, l.balance = cmp.Or(l.Who, cell("nom de la contrepartie")), cell("balance,solde,saldo")
		l.reference = cmp.Or(cell("identifiant de transaction"), l.reference)
		if state := cell("statut,status,state"); among(simplified(state), unpaidStates) {
			l.Unpaid = state
		}
		err = cmp.Or(err, s.isAbout(cell("accountnum,iban du compte")))
	}
	if s.origin == fromHelloAsso {
		l.Who = cmp.Or(l.Who, oneLine(cell("prenom payeur")+" "+cell("nom payeur")))
		l.Email, l.reference, l.category = cell("email payeur"), cell("reference paiement"), cell("type de campagne")
		if state := cell("statut du paiement"); !among(simplified(state), "paye,autorise,valide") {
			l.Unpaid = cmp.Or(state, "?")
		}
		gift := l
		gift.Amount, gift.category = cents(cmp.Or(cell("don supplementaire"), "0")), string(gifts)
		if gift.Amount > 0 && gift.Amount <= l.Amount {
			l.whole, gift.whole = l.Amount, l.Amount
			l.Amount -= gift.Amount
			s.lines = append(s.lines, l, gift)
			return err
		}
	}
	s.lines = append(s.lines, l)
	return err
}
