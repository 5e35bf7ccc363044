package books

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// statementLayouts is the kind of file under which choices are remembered.
const statementLayouts = "statement"

// The meanings of a direction column.
const (
	moneyIn  = "in"
	moneyOut = "out"
)

// Normalized words and headings.
const (
	unpaidStates = "en cours,en attente,refuse,rejete,annule,pending,processing,declined,reverted,vorgemerkt," +
		"umsatz vorgemerkt"
	outWords = "debit,debet,dbit,soll,out,expense,expenses,depense,depenses,sortie,withdrawal,prelevement,ausgang," +
		"ausgabe,belastung,lastschrift"
	inWords      = "credit,crdt,haben,income,recette,recettes,entree,deposit,eingang,einnahme,gutschrift"
	balanceWords = "solde,nouveau solde,ancien solde,encours,balance,opening balance,closing balance,saldo,kontostand," +
		"alter kontostand,neuer kontostand,anfangssaldo,endsaldo,total,totaux"
	// The fingerprints in Entry.Sources are made of the text, and of the columns with these headings only. More columns
	// would make lines that were imported before look new.
	fingerprintedWho     = "who,raison sociale,payee,counterparty,tiers,beneficiaire"
	fingerprintedDetails = "informations complementaires"
)

// StatementSchema describes the exports of banks and of HelloAsso, and lists with categories.
var StatementSchema = &table.Schema{
	Fields: []table.Field{
		{
			Name: "date", Kind: table.DateField,
			Headings: "date du paiement,date,date operation,date d operation,date de l operation,date de comptabilisation," +
				"date comptable,dateop,booking date,transaction date,buchungstag,day,date de valeur," +
				"date de l operation local,buchungsdatum,buchung,datum,boekingsdatum,posting date,completed date,wertstellung",
		},
		{
			Name: "text",
			Headings: "text,texte,libelle,libelle operation,libelle de l operation,label,description,campagne," +
				"verwendungszweck,nature de l operation,details,memo,reference,vorgang verwendungszweck,mededelingen," +
				"omschrijving,buchungstext,beschreibung,communication,intitule,payment reference",
		},
		{
			Name: "amount", Kind: table.AmountField,
			Headings: "amount,montant,montant total,montant de l operation,montant operation,montant total ttc,betrag," +
				"umsatz,bedrag",
		},
		{Name: "debit", Kind: table.AmountField, Headings: "debit,paid out,soll,money out,depenses,belastung"},
		{Name: "credit", Kind: table.AmountField, Headings: "credit,paid in,haben,money in,recettes,gutschrift"},
		{
			Name: "direction", Detect: looksLikeDirections,
			Headings: "sens,direction,debit credit,credit debit,d c,c d,dc,dr cr,cr dr,s h,sh,soll haben," +
				"soll haben kennzeichen,af bij,cdtdbtind,credit debit indicator,debit credit indicator",
			Vocabulary: &table.Vocabulary{Meanings: []string{moneyIn, moneyOut}, Guess: guessDirection},
		},
		{
			Name: "who",
			Headings: fingerprintedWho + ",nom de la contrepartie,beguenstigter zahlungspflichtiger," +
				"begunstigter zahlungspflichtiger,name zahlungsbeteiligter,auftraggeber empfanger,empfanger auftraggeber," +
				"auftraggeber begunstigter,begunstigter auftraggeber,empfanger zahlungspflichtiger," +
				"auftraggeber zahlungsempfanger,partner name,naam omschrijving,naam tegenpartij",
		},
		{Name: "payer", Headings: "zahlungspflichtige r,zahlungspflichtiger,auftraggeber,emetteur,sender"},
		{Name: "recipient", Headings: "zahlungsempfanger in,zahlungsempfanger,empfanger,begunstigter,destinataire"},
		{Name: "details", Repeatable: true, Headings: fingerprintedDetails + ",detail de l ecriture,buchungstext"},
		{
			// The categories that banks guess are for households.
			Name: "category", Headings: "category,categorie",
			Applies: func(t *table.Table) bool { return t.Has("amount") && t.Width <= 5 },
		},
		{Name: "currency", Headings: "currency,devise,wahrung,waehrung"},
		{Name: "balance", Headings: "balance,solde,saldo,saldo nach buchung,saldo na mutatie", Applies: isNoList},
		{Name: "state", Headings: "statut du paiement,statut,status,state,info", Applies: isNoList},
		{Name: "transaction_id", Headings: "identifiant de transaction,reference paiement", Applies: hasStoredIDs},
		{Name: "own_account", Headings: "accountnum,iban du compte,auftragskonto,iban auftragskonto", Applies: isNoList},
		{Name: "payer_first_name", Headings: "prenom payeur"},
		{Name: "payer_last_name", Headings: "nom payeur"},
		{Name: "payer_email", Headings: "email payeur"},
		{Name: "campaign_type", Headings: "type de campagne", Applies: isHelloAsso},
		{Name: "donation", Kind: table.AmountField, Headings: "don supplementaire", Applies: isHelloAsso},
	},
	Required:   [][]string{{"date"}, {"amount", "debit"}, {"amount", "credit"}, {"text", "who"}},
	Classify:   classifyStatementRow,
	Headerless: listColumns,
}

func headingOf(t *table.Table, field string) string {
	return table.NormalizeHeading(t.Column(field).Heading)
}

func isHelloAsso(t *table.Table) bool { return headingOf(t, "state") == "statut du paiement" }

func isNoList(t *table.Table) bool { return !t.Has("category") }

// hasStoredIDs accepts the columns of transaction IDs from which fingerprints have always been made.
func hasStoredIDs(t *table.Table) bool {
	return isHelloAsso(t) || isNoList(t) && headingOf(t, "transaction_id") == "identifiant de transaction"
}

// listColumns recognizes a payment, with which a list may begin.
func listColumns(r table.Row) []string {
	if !isDateCell(r.Cell(0)) || r.Cell(2) == "" {
		return nil
	}
	return []string{"date", "text", "amount", "category"}[:min(len(r.Cells), 4)]
}

func isDateCell(cell string) bool {
	_, ok := table.ParseDate(cell, table.DayFirst)
	return ok || table.LooksLikeDate(cell)
}

func guessDirection(text string) string {
	isOut, isIn := table.HasWord(text, outWords), table.HasWord(text, inWords)
	switch {
	case table.InList(text, "d,db,dr,s,af,-") || isOut && !isIn:
		return moneyOut
	case table.InList(text, "c,cr,h,bij,+,in") || isIn && !isOut:
		return moneyIn
	}
	return ""
}

// looksLikeDirections recognizes a column with a few words, one of which means a debit, where no amount has a minus.
func looksLikeDirections(t *table.Table, values []string) bool {
	const maxWords = 8
	meansOut := func(value string) bool { return guessDirection(cmp.Or(table.Normalize(value), value)) == moneyOut }
	hasMinus := func(r table.Record) bool { return strings.HasPrefix(r.Amount("amount").Number, "-") }
	if len(values) == 1 && values[0] == "-" { // some banks fill empty columns with a dash
		return false
	}
	return t.Has("amount") && !t.Has("debit") && len(values) <= maxWords && slices.ContainsFunc(values, meansOut) &&
		!slices.ContainsFunc(t.Records, hasMinus)
}

// classifyStatementRow leaves out a row without a date only if it has no amount or calls itself a balance. A payment
// with a mistyped date stays a record, and is refused.
func classifyStatementRow(r table.Record, suggested table.RowKind) table.RowKind {
	isMarker := func(cell string) bool { return cell == "Anfangssaldo" || cell == "Endsaldo" }
	amounts := r.Get("amount") + r.Get("debit") + r.Get("credit")
	switch {
	case isNoCategory(r) && slices.ContainsFunc(r.Cells, isMarker):
		return table.TotalRow
	case !r.Has("date") || isDateCell(r.Get("date")):
		return table.RecordRow
	case suggested == table.TotalRow || table.StartsWithWord(table.Normalize(oneLine(r.Text())), balanceWords):
		if !isNoCategory(r) && suggested != table.TotalRow {
			return table.RecordRow // an opening balance that lacks its date
		}
		return table.TotalRow
	case amounts == "", !r.Has("category") && !strings.ContainsAny(amounts, "0123456789"):
		return table.NoteRow
	}
	return table.RecordRow
}

func isNoCategory(r table.Record) bool { return r.Get("category") == "" }

// readFile is readStatement with the treasurer's choices, and with those that are remembered.
func (b Books) readFile(ctx context.Context, file []byte) (*statement, error) {
	layouts, err := b.layouts(ctx)
	if err != nil {
		return nil, err
	}
	return readStatement(file, b.choices, layouts...)
}

func (b Books) layouts(ctx context.Context) (layouts []table.Layout, err error) {
	err = b.dryRun(ctx, func(l *ledger) (err error) {
		layouts, err = l.Layouts(ctx, statementLayouts)
		return err
	})
	return layouts, err
}

// Table tells how a file is read, also if it cannot be imported that way. It returns nil for OFX and CAMT.
func (b Books) Table(ctx context.Context, file []byte) (*table.Table, error) {
	layouts, err := b.layouts(ctx)
	if err != nil {
		return nil, err
	}
	if kind, _, err := sniffStatement(file); err != nil || kind != fromBank {
		return nil, err
	}
	return table.Parse(file, StatementSchema, b.choices, layouts...)
}

func readTable(file []byte, choices table.Choices, remembered []table.Layout) (*statement, error) {
	t, err := table.Parse(file, StatementSchema, choices, remembered...)
	if err == nil {
		err = statementProblem(t)
	}
	if err != nil {
		return nil, err
	}
	s := &statement{origin: fromBank, table: t, lines: make([]Line, 0, len(t.Records))}
	if isHelloAsso(t) {
		s.origin = fromHelloAsso
	} else if t.Has("category") {
		s.origin = fromList
	}
	reader := newRecordReader(s)
	for _, r := range t.Records {
		if err := reader.add(r); err != nil {
			return nil, table.AtLine(r.Line, err)
		}
	}
	s.noteTitleBalance(t.Skipped)
	s.noteRunningBalance()
	return s, nil
}

func statementProblem(t *table.Table) error {
	isOurExport := func(c table.Column) bool { return table.Normalize(c.Heading) == "debit account" } // has no signs
	// "15,70" may be an amount, or an amount and a category.
	isClear := func(r table.Record) bool {
		return len(r.Cells) != 4 || strings.ContainsAny(r.Cells[2], ".,") || !isNumber(r.Cells[3]) || len(r.Cells[3]) > 2
	}
	switch {
	case !t.Has("date") && !t.Has("amount"), slices.ContainsFunc(t.Columns, isOurExport):
		return association.Refuse(phrase.New("books.format"))
	case t.HeaderLine == table.NoHeader && !t.IsWorkbook && len(t.Records) > 0 && !slices.ContainsFunc(t.Records, isClear):
		return table.AtLine(t.Records[0].Line, association.Refuse(phrase.New("books.cents", t.Records[0].Cells[3])))
	}
	return t.Problem()
}

// recordReader turns the records of a table into the lines of its statement.
type recordReader struct {
	*statement
	// The indexes of the columns that go into fingerprints; -1: there is none.
	whoColumn, detailsColumn int
}

func newRecordReader(s *statement) *recordReader {
	find := func(field, headings string) int {
		return slices.IndexFunc(s.table.Columns, func(c table.Column) bool {
			return c.Field == field && table.InList(table.NormalizeHeading(c.Heading), headings)
		})
	}
	return &recordReader{s, find("who", fingerprintedWho), find("details", fingerprintedDetails)}
}

func (s *recordReader) add(r table.Record) error {
	t := s.table
	if s.origin == fromList && !t.IsWorkbook && len(r.Cells) < t.Width {
		return association.Refuse(phrase.New("books.columns"))
	}
	l := Line{
		Number: r.Line, Text: oneLine(r.Get("text") + " " + r.Cell(s.detailsColumn)), Email: oneLine(r.Get("payer_email")),
		category: oneLine(r.Get("category")), balance: r.Amount("balance").Number,
	}
	day, err := association.ParseDay(r.Date("date"))
	l.Day = day
	err = cmp.Or(s.isIn(r.Get("currency")), err, s.readAmount(r, &l), s.isAbout(oneLine(r.Get("own_account"))))
	if err != nil {
		return err
	}
	l.reference = oneLine(r.Get("transaction_id"))
	if l.reference == "" && s.origin != fromHelloAsso {
		l.reference = simplified(l.Text + " " + oneLine(r.Cell(s.whoColumn)))
	}
	for _, details := range r.All("details") {
		details = oneLine(details)
		if strings.HasPrefix(details, l.Text) {
			l.Text = details
		} else if !strings.Contains(l.Text, details) {
			l.Text = oneLine(l.Text + " " + details)
		}
	}
	other := r.Get("payer")
	if l.Amount < 0 {
		other = r.Get("recipient")
	}
	l.Who = oneLine(cmp.Or(r.Get("who"), other, r.Get("payer_first_name")+" "+r.Get("payer_last_name")))
	if s.origin == fromHelloAsso {
		return s.addHelloAsso(r, l)
	}
	if state := oneLine(r.Get("state")); state != "" && among(simplified(state), unpaidStates) {
		l.Unpaid = state
	}
	if s.origin == fromBank && r.Section != "" && table.HasWord(simplified(r.Section), "carte,card,kreditkarte") {
		l.unsure = new(phrase.New("books.card-section", r.Section))
	}
	s.lines = append(s.lines, l)
	return nil
}

// cents reads a field, and notes its currency. An empty cell is 0.
func (s *recordReader) cents(r table.Record, field string) (Cents, error) {
	amount := r.Amount(field)
	if amount.Number == "" {
		return 0, nil
	}
	cents, err := association.ParseCents(amount.Number)
	return cents, cmp.Or(err, s.isIn(amount.Currency))
}

func (s *recordReader) readAmount(r table.Record, l *Line) (err error) {
	if r.Get("amount") == "" && !r.Has("debit") {
		return association.Refuse(phrase.New("affairs.amount", ""))
	}
	if r.Get("amount") == "" {
		debit, badDebit := s.cents(r, "debit") // some banks give it a sign
		credit, badCredit := s.cents(r, "credit")
		l.Amount = credit - max(debit, -debit)
		s.signed = true
		return cmp.Or(badDebit, badCredit)
	}
	l.Amount, err = s.cents(r, "amount")
	hasSign := l.Amount < 0 || strings.HasPrefix(r.Amount("amount").Number, "+")
	switch direction := r.Meaning("direction"); {
	case hasSign:
	case direction == moneyOut, r.Get("debit") != "" && r.Get("credit") == "":
		l.Amount = -l.Amount
	case direction == "" && r.Has("direction"):
		l.unsure = new(phrase.New("books.no-direction"))
	}
	s.signed = s.signed || hasSign || l.Amount < 0
	return err
}

// addHelloAsso adds a payment, and the donation that came with it as a line of its own.
func (s *recordReader) addHelloAsso(r table.Record, l Line) (err error) {
	l.category = oneLine(r.Get("campaign_type"))
	if state := oneLine(r.Get("state")); !among(simplified(state), "paye,autorise,valide") {
		l.Unpaid = cmp.Or(state, "?")
	}
	gift := l
	gift.category = string(gifts)
	gift.Amount, err = s.cents(r, "donation")
	if gift.Amount <= 0 || gift.Amount > l.Amount {
		s.lines = append(s.lines, l)
		return err
	}
	l.whole, gift.whole = l.Amount, l.Amount
	l.Amount -= gift.Amount
	s.lines = append(s.lines, l, gift)
	return err
}
