package adminserver

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"

	"grange/internal/admin"
	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/lib/phrase"
)

func (s *Server) importBooks(r *http.Request, file admin.CSVFile) (admin.ImportedLines, error) {
	account := cmp.Or(books.Account(r.URL.Query().Get("account")), books.Bank)
	o, err := books.For(s.o.Affairs, operator(r)).ImportList(r.Context(), file.Content, account)
	english := phrase.English()
	n := admin.ImportedLines{
		Imported: o.Booked, Known: o.Known, Reversed: o.Reversed,
		Warning: english.SentenceOr(o.Warning, ""),
	}
	for _, note := range o.Notes {
		n.Notes = append(n.Notes, english.SentenceOr(&note, ""))
	}
	return n, err
}

func (s *Server) reverseEntry(r *http.Request) (admin.Reversal, error) {
	b, number := books.For(s.o.Affairs, operator(r)), r.URL.Query().Get("entry")
	if err := b.Reverse(r.Context(), number); errors.Is(err, association.ErrNotFound) {
		return admin.Reversal{}, &admin.Error{Code: admin.NotFound, Message: "there is no entry with this number"}
	} else if err != nil {
		return admin.Reversal{}, err
	}
	e, err := b.Entry(r.Context(), number)
	if err != nil {
		return admin.Reversal{}, err
	}
	return admin.Reversal{Entry: e.Number, ReversedBy: e.ReversedBy}, nil
}

// inYear makes a handler of a function about the books of the year that the query names.
func inYear[Resp any](
	s *Server, h func(*http.Request, books.Books, int) (Resp, error),
) func(*http.Request) (Resp, error) {
	return func(r *http.Request) (none Resp, _ error) {
		year, err := books.ParseYear(r.URL.Query().Get("year"))
		if err != nil {
			return none, invalid("the year is not one such as 2025")
		}
		return h(r, books.For(s.o.Affairs, operator(r)), year)
	}
}

func showBalance(r *http.Request, b books.Books, year int) (admin.Balance, error) {
	y, err := b.Report(r.Context(), year)
	if err != nil {
		return admin.Balance{}, err
	}
	lines := []admin.AccountBalance{}
	add := func(part string, amounts books.Amounts) {
		for _, a := range slices.Sorted(maps.Keys(amounts)) {
			lines = append(lines, admin.AccountBalance{
				Part: part, Number: a.Number(), Name: a.Name(phrase.English()), Amount: amounts[a].String(),
			})
		}
	}
	add("income", y.Income)
	add("expenses", y.Expenses)
	add("assets", y.Assets)
	add("liabilities", y.Liabilities)
	lines = append(lines, admin.AccountBalance{
		Part: "liabilities", Number: "12", Name: "Result of the year", Amount: y.Result.String(),
	})
	return admin.Balance{
		Year: y.Name, First: string(y.First), Last: string(y.Last), Closed: y.Closed != nil, Entries: y.Count,
		Opening: y.Opening.String(), Income: y.Income.Total().String(), Expenses: y.Expenses.Total().String(),
		Result: y.Result.String(), Closing: y.Closing.String(), Accounts: lines,
		Warning: phrase.English().SentenceOr(y.Warning, ""),
	}, nil
}

func exportBooks(r *http.Request, b books.Books, year int) (admin.ExportedFile, error) {
	format := books.Format(r.URL.Query().Get("format"))
	if !slices.Contains(books.Formats, format) {
		return admin.ExportedFile{}, invalid("the format is none of %v", books.Formats)
	}
	file, err := b.Export(r.Context(), year, format, "")
	if err != nil {
		return admin.ExportedFile{}, err
	}
	return admin.ExportedFile{Name: file.Name, Content: file.Bytes()}, nil
}

func closeYear(r *http.Request, b books.Books, year int) (admin.Balance, error) {
	if err := b.Close(r.Context(), year); err != nil {
		return admin.Balance{}, err
	}
	return showBalance(r, b, year)
}

func (s *Server) importMembers(r *http.Request, file admin.CSVFile) (admin.ImportedLines, error) {
	done, err := s.o.Affairs.ImportCSV(r.Context(), operator(r), file.Content)
	return admin.ImportedLines{Imported: done.Lines, Warning: phrase.English().SentenceOr(done.Note, "")}, err
}

func (s *Server) exportMembers(r *http.Request) (admin.ExportedFile, error) {
	var file bytes.Buffer
	err := s.o.Affairs.ExportCSV(r.Context(), operator(r), &file)
	return admin.ExportedFile{Name: "members.csv", Content: file.Bytes()}, err
}
