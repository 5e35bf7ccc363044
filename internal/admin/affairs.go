package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

// CSVFile is a file to import.
type CSVFile struct {
	Content []byte `json:"content"`
}

// ExportedFile is a file to save.
type ExportedFile struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// ImportedLines counts those of a file. Known ones were left out, since the books have them already.
type ImportedLines struct {
	Imported int `json:"imported"`
	Known    int `json:"known"`
	// Reversed ones were left out, too: they were imported before, and their entries reversed.
	Reversed int `json:"reversed,omitempty"`
	// Notes name lines that a human should look at.
	Notes   []string `json:"notes,omitempty"`
	Warning string   `json:"warning,omitempty"`
}

// Reversal has the numbers of an entry and of its opposite.
type Reversal struct {
	Entry      string `json:"entry"`
	ReversedBy string `json:"reversed_by"`
}

// Balance is the annual accounts. Amounts are texts such as "-37891.79", which no reader rounds.
type Balance struct {
	Year    int    `json:"year"`
	First   string `json:"first"`
	Last    string `json:"last"`
	Closed  bool   `json:"closed"`
	Entries int    `json:"entries"`
	// Opening and Closing are the money in all accounts.
	Opening  string           `json:"opening"`
	Income   string           `json:"income"`
	Expenses string           `json:"expenses"`
	Result   string           `json:"result"`
	Closing  string           `json:"closing"`
	Accounts []AccountBalance `json:"accounts"`
	Warning  string           `json:"warning,omitempty"`
}

// AccountBalance is a line of the statement or of the balance sheet.
type AccountBalance struct {
	Part   string `json:"part"` // income, expenses, assets or liabilities
	Number string `json:"number"`
	Name   string `json:"name"`
	Amount string `json:"amount"`
}

const (
	booksPath   = "/v1/association/books"
	membersPath = "/v1/association/members"
)

// affairsRoutes are for the admin token. A person would need an office besides, which package association checks.
func (s *Server) affairsRoutes() []route {
	const manage = access.PeopleManage
	return []route{
		{
			method: "POST", path: booksPath, action: manage, handle: s.importBooks,
			summary: "Book all lines of a CSV file (date, text, amount, category), or none.",
			query:   []string{"account"}, request: CSVFile{}, response: ImportedLines{},
		},
		{
			method: "GET", path: booksPath, action: manage, handle: s.inYear(showBalance),
			summary: "Tell the statement and the balance sheet of a year.", query: []string{"year"}, response: Balance{},
		},
		{
			method: "GET", path: booksPath + "/export", action: manage, handle: s.inYear(exportBooks),
			summary: "Export a year of the books.", query: []string{"year", "format"}, response: ExportedFile{},
		},
		{
			method: "POST", path: booksPath + "/reverse", action: manage, handle: s.reverseEntry,
			summary: "Cancel an entry of the books by its opposite.", query: []string{"entry"}, response: Reversal{},
		},
		{
			method: "POST", path: booksPath + "/close", action: manage, handle: s.inYear(closeYear),
			summary: "Close a year of the books for good.", query: []string{"year"}, response: Balance{},
		},
		{
			method: "POST", path: membersPath, action: manage, handle: s.importMembers,
			summary: "Add and change members and users by a CSV file.", request: CSVFile{}, response: ImportedLines{},
		},
		{
			method: "GET", path: membersPath, action: manage, handle: s.exportMembers,
			summary: "Export the register of members and users as CSV.", response: ExportedFile{},
		},
	}
}

func (s *Server) importBooks(r *http.Request) (any, error) {
	file, err := body[CSVFile](r)
	if err != nil {
		return nil, err
	}
	account := cmp.Or(books.Account(r.URL.Query().Get("account")), books.Bank)
	o, err := books.For(s.o.Affairs, operator(r)).ImportList(r.Context(), file.Content, account)
	english := phrase.English()
	n := ImportedLines{
		Imported: o.Booked, Known: o.Known, Reversed: o.Reversed,
		Warning: english.SentenceOr(o.Warning, ""),
	}
	for _, note := range o.Notes {
		n.Notes = append(n.Notes, english.SentenceOr(&note, ""))
	}
	return n, err
}

func (s *Server) reverseEntry(r *http.Request) (any, error) {
	b, number := books.For(s.o.Affairs, operator(r)), r.URL.Query().Get("entry")
	if err := b.Reverse(r.Context(), number); errors.Is(err, association.ErrNotFound) {
		return nil, &Error{Code: NotFound, Message: "there is no entry with this number"}
	} else if err != nil {
		return nil, err
	}
	e, err := b.Entry(r.Context(), number)
	if err != nil {
		return nil, err
	}
	return Reversal{e.Number, e.ReversedBy}, nil
}

func (s *Server) inYear(handle func(*http.Request, books.Books, int) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		year, err := books.ParseYear(r.URL.Query().Get("year"))
		if err != nil {
			return nil, invalid("the year is not one such as 2025")
		}
		return handle(r, books.For(s.o.Affairs, operator(r)), year)
	}
}

func showBalance(r *http.Request, b books.Books, year int) (any, error) {
	y, err := b.Report(r.Context(), year)
	if err != nil {
		return nil, err
	}
	lines := []AccountBalance{}
	add := func(part string, amounts books.Amounts) {
		for _, a := range slices.Sorted(maps.Keys(amounts)) {
			lines = append(lines, AccountBalance{part, a.Number(), a.Name(phrase.English()), amounts[a].String()})
		}
	}
	add("income", y.Income)
	add("expenses", y.Expenses)
	add("assets", y.Assets)
	add("liabilities", y.Liabilities)
	lines = append(lines, AccountBalance{"liabilities", "12", "Result of the year", y.Result.String()})
	return Balance{
		Year: y.Name, First: string(y.First), Last: string(y.Last), Closed: y.Closed != nil, Entries: y.Count,
		Opening: y.Opening.String(), Income: y.Income.Total().String(), Expenses: y.Expenses.Total().String(),
		Result: y.Result.String(), Closing: y.Closing.String(), Accounts: lines,
		Warning: phrase.English().SentenceOr(y.Warning, ""),
	}, nil
}

func exportBooks(r *http.Request, b books.Books, year int) (any, error) {
	format := books.Format(r.URL.Query().Get("format"))
	if !slices.Contains(books.Formats, format) {
		return nil, invalid("the format is none of %v", books.Formats)
	}
	file, err := b.Export(r.Context(), year, format, "")
	if err != nil {
		return nil, err
	}
	return ExportedFile{file.Name, file.Bytes()}, nil
}

func closeYear(r *http.Request, b books.Books, year int) (any, error) {
	if err := b.Close(r.Context(), year); err != nil {
		return nil, err
	}
	return showBalance(r, b, year)
}

func (s *Server) importMembers(r *http.Request) (any, error) {
	file, err := body[CSVFile](r)
	if err != nil {
		return nil, err
	}
	done, err := s.o.Affairs.ImportCSV(r.Context(), operator(r), file.Content)
	return ImportedLines{Imported: done.Lines, Warning: phrase.English().SentenceOr(done.Note, "")}, err
}

func (s *Server) exportMembers(r *http.Request) (any, error) {
	var file bytes.Buffer
	err := s.o.Affairs.ExportCSV(r.Context(), operator(r), &file)
	return ExportedFile{"members.csv", file.Bytes()}, err
}

// ImportBooks books a CSV file about an account; "" is the bank account.
func (c *Client) ImportBooks(ctx context.Context, file []byte, account string) (n ImportedLines, err error) {
	return n, c.call(ctx, http.MethodPost, booksPath, url.Values{"account": {account}}, CSVFile{file}, &n)
}

// Balance tells the accounts of a year; "" is the present one.
func (c *Client) Balance(ctx context.Context, year string) (b Balance, err error) {
	return b, c.call(ctx, http.MethodGet, booksPath, url.Values{"year": {year}}, nil, &b)
}

// ExportBooks writes a year in one of books.Formats.
func (c *Client) ExportBooks(ctx context.Context, year, format string) (f ExportedFile, err error) {
	return f, c.call(ctx, http.MethodGet, booksPath+"/export", url.Values{"year": {year}, "format": {format}}, nil, &f)
}

// ReverseEntry cancels one by its number. It may be repeated.
func (c *Client) ReverseEntry(ctx context.Context, number string) (r Reversal, err error) {
	return r, c.call(ctx, http.MethodPost, booksPath+"/reverse", url.Values{"entry": {number}}, nil, &r)
}

// CloseYear closes one for good.
func (c *Client) CloseYear(ctx context.Context, year string) (b Balance, err error) {
	return b, c.call(ctx, http.MethodPost, booksPath+"/close", url.Values{"year": {year}}, nil, &b)
}

// ImportMembers changes the register by a CSV file.
func (c *Client) ImportMembers(ctx context.Context, file []byte) (n ImportedLines, err error) {
	return n, c.call(ctx, http.MethodPost, membersPath, nil, CSVFile{file}, &n)
}

// ExportMembers writes the register as CSV.
func (c *Client) ExportMembers(ctx context.Context) (f ExportedFile, err error) {
	return f, c.call(ctx, http.MethodGet, membersPath, nil, nil, &f)
}
