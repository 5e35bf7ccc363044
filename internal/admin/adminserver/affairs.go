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
	b := books.For(s.o.Affairs, operator(r)).WithChoices(choicesOf(file))
	o, err := b.ImportList(r.Context(), file.Content, account)
	english := phrase.English()
	n := admin.ImportedLines{
		Imported: o.Booked, Known: o.Known, Reversed: o.Reversed,
		Warning: english.SentenceOr(o.Warning, ""),
	}
	n.Notes = sentences(append(tableNotes(o.Table), o.Notes...))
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
	dialect, err := dialectOf(r)
	if err != nil {
		return admin.ExportedFile{}, err
	}
	file, err := b.ExportIn(r.Context(), year, format, "", dialect)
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
	done, err := s.o.Affairs.ImportRegister(r.Context(), operator(r), registerFileOf(file))
	if err != nil {
		return admin.ImportedLines{}, err
	}
	return admin.ImportedLines{
		Imported: len(done.Lines), Notes: sentences(append(done.Table.Notes(), done.Notes...)),
		Warning: phrase.English().SentenceOr(done.Table.UnusedColumns(), ""),
	}, nil
}

func (s *Server) exportMembers(r *http.Request) (admin.ExportedFile, error) {
	var file bytes.Buffer
	dialect, err := dialectOf(r)
	if err == nil {
		err = s.o.Affairs.ExportCSV(r.Context(), operator(r), &file, dialect)
	}
	return admin.ExportedFile{Name: "members.csv", Content: file.Bytes()}, err
}
