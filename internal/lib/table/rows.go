package table

import (
	"slices"
	"strings"
	"unicode"
)

// RowKind is what a row of a file is.
type RowKind string

// The kinds of rows.
const (
	RecordRow   RowKind = "record"
	TitleRow    RowKind = "title"    // above the header
	HeaderRow   RowKind = "header"   // the header again, as on each printed page
	NoteRow     RowKind = "note"     // a subheading, a remark or a footer
	TotalRow    RowKind = "total"    // a sum, a count or a balance
	DoubtfulRow RowKind = "doubtful" // a record or a note: the user has to choose
	ExcludedRow RowKind = "excluded" // left out by the user
)

// SkippedRow is a row that is no record.
type SkippedRow struct {
	Row
	Kind RowKind
}

// Normalized words by which rows are recognized, in French, English and German.
const (
	totalWords = "total,totals,totaux,sous total,subtotal,sub total,grand total,sum,somme,summe,gesamt,gesamtsumme," +
		"nombre,nb,effectif,count,number of,anzahl,moyenne,average"
	noteStarts = "mis a jour,mise a jour,maj,derniere mise a jour,updated,last updated,last update,as of,stand,export," +
		"exporte,exported,edite le,imprime le,printed,genere le,genere par,generated,created,source,note,notes,remarque," +
		"remarques,n b,attention,legende,fait a,fait le,arrete au,end of,fin de,fin du,liste,list"
	groupWords = "membres,membre,adherents,adherent,adherentes,adhesions,anciens,anciennes,nouveaux,actifs,inactifs," +
		"usagers,benevoles,salaries,sympathisants,donateurs,bienfaiteurs,demissionnaires,demissions,radies,decedes," +
		"partis,sortis,invites,personnes,contacts,cotisation,cotisations,bureau,conseil d administration,en attente," +
		"section,groupe,equipe,saison,jeunes,adultes,enfants,familles,associations,autres,others,group,team,juniors," +
		"a relancer,members,member,former,users,volunteers,staff,guests,donors,supporters,alumni,honorary,inactive," +
		"resigned,lapsed,people,board,committee,waiting list,rows,records,lignes,mitglieder,ehemalige,vorstand"
)

// rowClassifier sorts the rows below a header.
type rowClassifier struct {
	table    *Table
	header   []string // normalized
	lastLine int      // of the row before
	// hasFullNames: most records begin with several words, so that one word alone is no name.
	hasFullNames bool
	// hasFullRows: some record has several cells, so that one cell alone stands out.
	hasFullRows bool
}

// classifyRows divides t.Records into records and skipped rows, and gives each record its section.
func (t *Table) classifyRows(header []string, chosen map[int]bool) {
	c := newRowClassifier(t, header)
	rows, section, afterNote := t.Records, t.titleSection(), false
	t.Records = rows[:0]
	for _, r := range rows {
		kind := c.suggest(r)
		if t.Schema.Classify != nil && kind != HeaderRow {
			kind = t.Schema.Classify(r, kind)
		}
		switch isRecord, ok := chosen[r.Line]; {
		case isRecord:
			kind = RecordRow
		case ok && kind == DoubtfulRow:
			kind = NoteRow
		case ok && kind == RecordRow:
			kind = ExcludedRow
		}
		c.lastLine = r.Line + strings.Count(strings.Join(r.Cells, ""), "\n")
		switch {
		case kind == RecordRow:
			r.Section = section
			t.Records = append(t.Records, r)
		case kind == NoteRow && afterNote:
			section = excerpt(section + " " + r.Text())
		case kind == NoteRow:
			section = excerpt(r.Text())
		}
		if kind != RecordRow {
			t.Skipped = append(t.Skipped, SkippedRow{r.Row, kind})
		}
		afterNote = kind == NoteRow
	}
}

// titleSection returns the title or the sheet name that says something about all records, or "".
func (t *Table) titleSection() string {
	if t.Schema.IsSectionTitle == nil {
		return ""
	}
	for _, title := range slices.Backward(t.Skipped) {
		if text := excerpt(title.Text()); t.Schema.IsSectionTitle(Normalize(text)) {
			return text
		}
	}
	if t.Schema.IsSectionTitle(Normalize(t.Sheet)) {
		return excerpt(t.Sheet)
	}
	return ""
}

func newRowClassifier(t *Table, header []string) *rowClassifier {
	c := &rowClassifier{table: t, header: header, lastLine: t.HeaderLine}
	balance := 0
	for _, r := range t.Records[:min(len(t.Records), 200)] {
		filled := r.filled()
		c.hasFullRows = c.hasFullRows || len(filled) > 1
		if strings.Contains(filled[0], " ") {
			balance++
		} else {
			balance--
		}
	}
	c.hasFullNames = balance >= 0
	return c
}

func (c *rowClassifier) suggest(r Record) RowKind {
	filled := r.filled()
	first := Normalize(excerpt(filled[0]))
	hasWords := func(cell string) bool {
		return strings.ContainsFunc(cell, unicode.IsLetter) && !HasWord(Normalize(excerpt(cell)), groupWords+",eur")
	}
	switch {
	case c.repeatsHeader(r.Row):
		return HeaderRow
	case strings.HasPrefix(filled[0], "# "):
		return NoteRow
	case len(filled) > 1 && slices.ContainsFunc(filled, func(cell string) bool { return strings.Contains(cell, "@") }):
		return RecordRow
	case isTotal(first) && !slices.ContainsFunc(filled[1:], hasWords):
		return TotalRow
	case len(filled) == 1:
		return c.suggestForOneCell(r, filled[0], first)
	case InList(first, totalWords):
		return DoubtfulRow // Somme and Sum are also names
	case isRemark(first) && !slices.ContainsFunc(filled[1:], hasWords):
		return NoteRow
	case HasWord(first, groupWords) && len(filled) == 2 && isDigits(filled[1]),
		strings.HasSuffix(filled[0], ":"), isRemark(first) && strings.Contains(first, " "):
		return DoubtfulRow
	}
	return RecordRow
}

// isTotal accepts "total 2" and "nombre de membres", but not the company "total energies".
func isTotal(normalized string) bool {
	if !StartsWithWord(normalized, totalWords) {
		return false
	}
	return InList(normalized, totalWords) || strings.ContainsAny(normalized, "0123456789") ||
		HasWord(normalized, groupWords+",general,de,des,du,d,of,total")
}

func isRemark(normalized string) bool { return StartsWithWord(normalized, noteStarts) }

func (c *rowClassifier) repeatsHeader(r Row) bool {
	matches := 0
	for i, cell := range r.Cells {
		if cell == "" {
			continue
		}
		if i >= len(c.header) || NormalizeHeading(cell) != c.header[i] {
			return false
		}
		matches++
	}
	return matches > 1 || matches == len(c.header)
}

// suggestForOneCell tells a subheading or a note from a person of whom only the name is known.
func (c *rowClassifier) suggestForOneCell(r Record, cell, normalized string) RowKind {
	const maxNameWords = 5
	words := strings.Count(normalized, " ") + 1
	switch {
	case strings.Contains(cell, "@") && !strings.Contains(cell, " "):
		return RecordRow
	case !strings.ContainsFunc(cell, unicode.IsLetter), strings.Contains(cell, ":"),
		strings.ContainsAny(cell[:1], "*#(-=_["), isRemark(normalized) && words > 1:
		return NoteRow
	case HasWord(normalized, groupWords):
		if words == 1 || StartsWithWord(normalized, groupWords) && !StartsWithWord(normalized, "bureau,board") {
			return NoteRow
		}
		return DoubtfulRow // Bureau and Board are also names
	case words > maxNameWords, strings.ContainsAny(cell, "!?"), hasNumber(normalized), isRemark(normalized):
		return DoubtfulRow
	case c.hasFullRows && (r.Line > c.lastLine+1 || words == 1 && c.hasFullNames):
		return DoubtfulRow
	}
	return RecordRow
}

// hasNumber reports whether a word begins with a digit, as in "Saison 2024". A login name such as "ada2" has none.
func hasNumber(normalized string) bool {
	return slices.ContainsFunc(strings.Fields(normalized), func(word string) bool { return isDigits(word[:1]) })
}
