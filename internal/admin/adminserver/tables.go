package adminserver

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

func choicesOf(file admin.CSVFile) table.Choices { return *cmp.Or(file.Choices, &table.Choices{}) }

func registerFileOf(file admin.CSVFile) association.RegisterFile {
	return association.RegisterFile{Content: file.Content, Choices: choicesOf(file), Logins: file.Logins}
}

func dialectOf(r *http.Request) (table.Dialect, error) {
	dialect := table.Dialect(r.URL.Query().Get("spreadsheet"))
	if !slices.Contains(table.Dialects, dialect) {
		return "", invalid("the spreadsheet's language is neither fr nor en")
	}
	return dialect, nil
}

func sentences(notes []phrase.Phrase) (texts []string) {
	for _, note := range notes {
		texts = append(texts, phrase.English().SentenceOr(&note, ""))
	}
	return texts
}

// tableNotes names all that is guessed or left out. t may be nil.
func tableNotes(t *table.Table) []phrase.Phrase {
	if t == nil {
		return nil
	}
	if unused := t.UnusedColumns(); unused != nil {
		return append(t.Notes(), *unused)
	}
	return t.Notes()
}

// previewOf describes a table. problem is a refusal, or nil.
func previewOf(t *table.Table, notes []phrase.Phrase, problem error) admin.TablePreview {
	p := admin.TablePreview{Sheet: t.Sheet, HeaderLine: t.HeaderLine, Notes: sentences(append(tableNotes(t), notes...))}
	for _, c := range t.Columns {
		if c.Heading != "" || len(c.Samples) > 0 {
			p.Columns = append(p.Columns, admin.TableColumn{
				Number: c.Number, Heading: c.Heading, Field: cmp.Or(c.Field, table.Ignore), Samples: c.Samples,
				Chosen: c.Chosen,
			})
		}
	}
	if problem != nil {
		p.Problem = problem.Error()
	}
	return p
}

func (s *Server) previewMembers(r *http.Request, file admin.CSVFile) (admin.TablePreview, error) {
	preview, err := s.o.Affairs.PreviewRegister(r.Context(), operator(r), registerFileOf(file))
	if err != nil {
		return admin.TablePreview{}, err
	}
	p := previewOf(preview.Table, preview.Notes, preview.Problem)
	for _, line := range preview.Lines {
		p.Lines = append(p.Lines, admin.TableLine{
			Line: line.Line, Effect: string(line.Effect), Summary: summarizeParty(line.Party),
		})
	}
	return p, nil
}

func summarizeParty(p *association.Party) string {
	parts := []string{p.Name}
	if p.Email != "" {
		parts = append(parts, p.Email)
	}
	for _, period := range p.Periods {
		text := fmt.Sprintf("%s since %s", period.Status, period.Since)
		if period.Until != "" {
			text += " until " + string(period.Until)
		}
		parts = append(parts, text)
	}
	if len(p.Periods) == 0 {
		parts = append(parts, "neither member nor user")
	}
	if p.NoVote {
		parts = append(parts, "no vote")
	}
	return strings.Join(parts, ", ")
}

func (s *Server) previewBooks(r *http.Request, file admin.CSVFile) (admin.TablePreview, error) {
	account := cmp.Or(books.Account(r.URL.Query().Get("account")), books.Bank)
	b := books.For(s.o.Affairs, operator(r)).WithChoices(choicesOf(file))
	t, err := b.Table(r.Context(), file.Content)
	if err != nil || t == nil {
		return admin.TablePreview{}, cmp.Or(err, association.Refuse(phrase.New("books.preview")))
	}
	outcome, problem := b.TryList(r.Context(), file.Content, account)
	if _, refused := phrase.AsRefusal(problem); problem != nil && !refused {
		return admin.TablePreview{}, problem
	}
	p := previewOf(t, outcome.Notes, problem)
	for _, line := range outcome.Lines {
		effect := "unchanged"
		if line.Booked {
			effect = "added"
		}
		p.Lines = append(p.Lines, admin.TableLine{
			Line: line.Number, Effect: effect,
			Summary: fmt.Sprintf("%s, %s, %s, %s", line.Day, line.Amount, line.Text, line.Category),
		})
	}
	return p, nil
}
