package shell

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// An uploaded table is not stored. Its preview carries it in the hidden field "content", so any node can take the next
// step. The template "table-choices" draws a TableForm inside the importer's own form.

const (
	// tableMemory is about what the cells of a large table take, in bytes.
	tableMemory = 16 << 20
	// A form has at most so many columns and skipped rows, and so many rows to choose a header from.
	maxShownColumns = 300
	maxShownRows    = 50
	maxHeaderRows   = 15
)

// ReceiveContent reads a multipart form with a new file, or with the field "content" of an earlier step. Of a file with
// more than maxBytes it returns maxBytes+1, so that the caller can refuse it.
func (c *Request) ReceiveContent(maxBytes int64) ([]byte, error) {
	err := c.ReceiveLongForm(2*maxBytes, func(_ string, file io.Reader) error {
		content, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
		c.HTTP.PostForm.Set("content", base64.StdEncoding.EncodeToString(content))
		return err
	})
	content, broken := base64.StdEncoding.DecodeString(c.Field("content"))
	if err != nil || broken != nil {
		return nil, cmp.Or(err, ErrForm)
	}
	return content, nil
}

// ReceiveTable is ReceiveContent for any table, within the request's memory budget.
func (c *Request) ReceiveTable() ([]byte, error) {
	size := 2 * table.MaxBytes
	if length := c.HTTP.ContentLength; length >= 0 && length < int64(size) {
		size = int(length)
	}
	if err := c.Budget.Take(3 * size); err != nil { // the form, the file and the page
		return nil, err
	}
	content, err := c.ReceiveContent(table.MaxBytes)
	if err != nil {
		return nil, err
	}
	if table.IsWorkbook(content) {
		return content, c.Budget.Take(tableMemory)
	}
	return content, c.Budget.Take(min(32*len(content), tableMemory))
}

// TableChoices returns what the fields of "table-choices" say. It is zero for a form that has none.
func (c *Request) TableChoices() table.Choices {
	choices := table.Choices{Sheet: c.Field("table-sheet"), Encoding: c.Field("table-encoding")}
	if choices.Sheet != c.Field("table-shown-sheet") { // the other fields are about the sheet that was shown
		return choices
	}
	choices.HeaderLine, _ = strconv.Atoi(c.Field("table-header-line")) // 0 finds the header
	choices.Lines = map[int]bool{}
	choices.Layout = table.Layout{
		Header: c.Field("table-header"), Columns: map[string]string{}, Values: map[string]string{},
		DateOrder: table.DateOrder(c.Field("table-dates")), DecimalMark: table.DecimalMark(c.Field("table-decimal")),
	}
	for field, isRecord := range map[string]bool{"table-include": true, "table-exclude": false} {
		for _, number := range strings.FieldsFunc(c.Field(field), func(r rune) bool { return r < '0' || r > '9' }) {
			choices.Lines[int(ParseUint32(number))] = isRecord
		}
	}
	for field := range c.HTTP.PostForm {
		value := c.Field(field)
		switch kind, number, _ := strings.Cut(field, "."); {
		case value == "":
		case kind == "table-column":
			choices.Columns[number] = value
		case kind == "table-value":
			choices.Values[c.Field("table-text."+number)] = value
		case kind == "table-line":
			choices.Lines[int(ParseUint32(number))] = value == "include"
		}
	}
	return choices
}

// TableWasShown reports whether the form asks to import a table that is read exactly as its preview has shown.
func (c *Request) TableWasShown(t *table.Table) bool {
	return c.Field("table-update") == "" && c.Field("table-shown") == t.Digest()
}

// TableForm is the data of the template "table-choices".
type TableForm struct {
	*table.Table
	// Refusal is why the table cannot be imported as it is, or "". Sentences are the guesses and the unused columns.
	Refusal   string
	Sentences []string
	// Open unfolds the choices.
	Open             bool
	ShownColumns     []table.Column
	HeaderRows       []table.Row
	ShownSkipped     []skippedRow
	MoreSkipped      int
	Include, Exclude string // line numbers
	Encodings        []string
}

type skippedRow struct {
	Line     int
	Reason   string
	Doubtful bool
}

// NewTableForm describes a table for its preview. problem is a refusal, or nil.
func (c *Request) NewTableForm(t *table.Table, problem error) *TableForm {
	language := c.Language.Phrases()
	f := &TableForm{Table: t, Open: problem != nil || c.Field("table-update") != "", Encodings: table.Encodings}
	if e, ok := phrase.AsRefusal(problem); ok {
		f.Refusal = e.In(language)
	}
	if missing := t.MissingField(); missing != "" {
		f.Refusal = strings.TrimSpace(f.Refusal + " " + c.Language.Say("table.missing", c.Language.Say("column."+missing)))
	}
	notes := t.Guesses()
	if unused := t.UnusedColumns(); unused != nil {
		notes = append(notes, *unused)
	}
	for _, note := range notes {
		f.Sentences = append(f.Sentences, language.SentenceOr(&note, ""))
	}
	for _, column := range t.Columns {
		if (len(column.Samples) > 0 || column.Chosen) && len(f.ShownColumns) < maxShownColumns {
			f.ShownColumns = append(f.ShownColumns, column)
		}
	}
	f.HeaderRows = t.FirstRows(maxHeaderRows)
	for i, r := range t.Skipped {
		doubtful := r.Kind == table.DoubtfulRow
		if i >= maxShownRows && !doubtful || len(f.ShownSkipped) == 2*maxShownRows {
			f.MoreSkipped++
			continue
		}
		f.ShownSkipped = append(f.ShownSkipped, skippedRow{r.Line, language.SentenceOr(new(r.Reason()), ""), doubtful})
	}
	lines := c.TableChoices().Lines
	for _, line := range slices.Sorted(maps.Keys(lines)) {
		list := map[bool]*string{true: &f.Include, false: &f.Exclude}[lines[line]]
		*list = strings.TrimSpace(*list + " " + strconv.Itoa(line))
	}
	return f
}

// CSVDialect is the form of CSV that a spreadsheet in the requester's language opens correctly.
func (c *Request) CSVDialect() table.Dialect {
	if c.Language.Say("decimal") == "," {
		return table.French
	}
	return table.English
}

const (
	layoutsCookie  = "grange-table-layouts"
	maxCookieBytes = 2000 // it is sent with every request
)

// BrowserLayouts returns the choices that RememberInBrowser has kept.
func (c *Request) BrowserLayouts() (layouts []table.Layout) {
	cookie, err := c.HTTP.Cookie(c.cookieName(layoutsCookie))
	if err != nil {
		return nil
	}
	encoded, err := base64.RawURLEncoding.DecodeString(cookie.Value)
	if err != nil || json.Unmarshal(encoded, &layouts) != nil {
		return nil
	}
	return layouts
}

// RememberInBrowser keeps the choices for a member's own file in a cookie, as many as fit.
func (c *Request) RememberInBrowser(t *table.Table) {
	const maxLayouts, year = 5, 365 * 24 * 60 * 60
	if t.Layout().IsZero() && !t.Remembered {
		return
	}
	layouts := table.Remember(c.BrowserLayouts(), t.Layout(), maxLayouts)
	for n := len(layouts); n >= 0; n-- {
		encoded, err := json.Marshal(layouts[:n])
		if value := base64.RawURLEncoding.EncodeToString(encoded); err == nil && len(value) <= maxCookieBytes {
			c.setCookie(layoutsCookie, value, year)
			return
		}
	}
}
