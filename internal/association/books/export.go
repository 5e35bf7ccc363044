package books

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/lib/pdf"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// Format is a form in which a year is exported.
type Format string

// PDF and CSV have the annual accounts. The others have every entry.
const (
	PDF     Format = "pdf"
	CSV     Format = "csv"
	Entries Format = "entries"
	FEC     Format = "fec"
	Hledger Format = "hledger"
)

// Formats are all of them.
var Formats = []Format{PDF, CSV, Entries, FEC, Hledger}

// File is an export.
type File struct {
	Name, MediaType string
	bytes.Buffer
}

// Export writes a year in a language such as "fr"; "" is that of the association.
func (b Books) Export(ctx context.Context, year int, format Format, language string) (*File, error) {
	return b.ExportIn(ctx, year, format, language, table.Plain)
}

// ExportIn is Export with a dialect for the formats that are CSV.
func (b Books) ExportIn(
	ctx context.Context, year int, format Format, language string, dialect table.Dialect,
) (*File, error) {
	r, err := b.Report(ctx, year)
	if err != nil {
		return nil, err
	}
	return b.render(r, format, cmp.Or(language, r.profile.Language), dialect)
}

// Render is Export for a report that was read already, in the association's language.
func (b Books) Render(r *Report, format Format) (*File, error) {
	return b.render(r, format, r.profile.Language, table.Plain)
}

func (b Books) render(r *Report, format Format, language string, dialect table.Dialect) (f *File, err error) {
	const text, csv = "text/plain; charset=utf-8", "text/csv; charset=utf-8"
	switch l := b.s.LanguageOf(language); format {
	case PDF:
		f = &File{Name: fmt.Sprintf("accounts-%d.pdf", r.Name), MediaType: "application/pdf"}
		err = r.writePDF(f, l, b.s.Now())
	case CSV:
		f = &File{Name: fmt.Sprintf("accounts-%d.csv", r.Name), MediaType: csv}
		err = r.writeCSV(f, l, dialect)
	case Entries:
		f = &File{Name: fmt.Sprintf("entries-%d.csv", r.Name), MediaType: csv}
		err = r.writeEntries(f, dialect)
	case FEC:
		f = &File{Name: siren(r.profile.Registration) + "FEC" + digits(r.Last) + ".txt", MediaType: text}
		r.writeFEC(&f.Buffer)
	case Hledger:
		f = &File{Name: fmt.Sprintf("%d.journal", r.Name), MediaType: text}
		r.writeHledger(&f.Buffer, l)
	default:
		err = association.ErrNotFound
	}
	return f, err
}

func (r *Report) writePDF(w io.Writer, l phrase.Language, now time.Time) error {
	p := r.profile
	d := pdf.New(association.Say(l, phrase.New("books.title", strconv.Itoa(r.Name))), now)
	d.Text(strings.TrimSpace(p.Name + "\n" + p.Address + "\n" + p.Registration))
	d.Text(association.Say(l, phrase.New("books.span", r.First.Time(), r.Last.Time())))
	if r.Closed == nil {
		d.Text(association.Say(l, phrase.New("books.provisional")) + " " + l.SentenceOr(r.Warning, ""))
	}
	for _, t := range r.Tables(l) {
		rows := []pdf.Row{{Cells: []string{"", strconv.Itoa(r.Name), strconv.Itoa(r.Name - 1)}, Strong: true}}
		for i, row := range t.Rows {
			rows = append(rows, pdf.Row{Strong: i == len(t.Rows)-1, Cells: []string{
				strings.TrimSpace(row.Number + " " + row.Name), row.Amount.In(l, p.Currency), row.Before.In(l, p.Currency),
			}})
		}
		d.Heading(t.Title)
		d.Table(rows...)
	}
	return d.Write(w)
}

func (r *Report) writeCSV(w io.Writer, l phrase.Language, dialect table.Dialect) error {
	rows := [][]string{{"part", "account", "name", strconv.Itoa(r.Name), strconv.Itoa(r.Name - 1)}}
	for _, t := range r.Tables(l) {
		for _, row := range t.Rows {
			rows = append(rows, []string{t.Title, row.Number, row.Name, row.Amount.String(), row.Before.String()})
		}
	}
	return table.Write(w, dialect, rows, 3, 4)
}

func (r *Report) writeEntries(w io.Writer, dialect table.Dialect) error {
	rows := [][]string{strings.Fields("number date text who amount debit_account credit_account reverses by documents " +
		"attached")}
	for _, e := range r.Entries {
		var hashes, attached []string
		for _, d := range e.Documents {
			hashes = append(hashes, d.SHA256)
			attached = append(attached, cmp.Or(oneLine(string(d.Added)+" "+d.By), "?"))
		}
		rows = append(rows, []string{
			e.Number, string(e.Day), e.Text, e.Who, e.Amount.String(), string(e.Debit),
			string(e.Credit), e.Reverses, e.By, strings.Join(hashes, " "), strings.Join(attached, ", "),
		})
	}
	return table.Write(w, dialect, rows, 4)
}

// writeHledger writes a journal that stands alone (hledger_journal(5)).
func (r *Report) writeHledger(w *bytes.Buffer, l phrase.Language) {
	plain := strings.NewReplacer(";", ",", ":", " ", "|", "/")
	post := func(a Account, sum Cents) {
		top := "assets"
		switch {
		case a.In("6"):
			top = "expenses"
		case a.In("7"):
			top = "income"
		case a.In("1") && a < "15":
			top = "equity"
		case a.In("1") || r.Liabilities[a] != 0:
			top = "liabilities"
		}
		fmt.Fprintf(w, "    %s:%s  %s\n", top, oneLine(a.Number()+" "+plain.Replace(a.Name(l))), sum)
	}
	fmt.Fprintf(w, "; Amounts are in %s.\n", r.profile.Currency)
	if len(r.carried) > 0 {
		fmt.Fprintf(w, "\n%s * Carried forward\n", r.First)
	}
	for _, a := range slices.Sorted(maps.Keys(r.carried)) {
		post(a, r.carried[a])
	}
	for _, e := range r.Entries {
		text := strings.TrimPrefix(plain.Replace(e.Who)+" | "+plain.Replace(e.Text), " | ")
		fmt.Fprintf(w, "\n%s * (%s) %s\n", e.Day, e.Number, text)
		post(e.Debit, e.Amount)
		post(e.Credit, -e.Amount)
	}
}
