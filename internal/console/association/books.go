package association

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/console/shell"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

var booksRoutes = []*route{
	shell.Page("/books", ourAffairs, inBooks(showBooks)),
	shell.Page("/books/new", ourAffairs, asTreasurer(showBooking)),
	shell.Form("/books/new", "", ourAffairs, asTreasurer(bookEntry)).Streaming(),
	shell.Page("/books/entries/{number}", ourAffairs, inBooks(showEntry)),
	shell.Form("/books/entries/{number}", "attach", ourAffairs, asTreasurer(attachToEntry)).Streaming(),
	shell.Form("/books/entries/{number}", "reverse", ourAffairs, inBooks(reverseEntry)),
	shell.Page("/books/accounts", ourAffairs, inBooks(showAnnualAccounts)),
	shell.Form("/books/accounts", "export", ourAffairs, inBooks(exportBooks)),
	shell.Form("/books/accounts", "close", ourAffairs, inBooks(closeYear)).AfterLogin(),
	shell.Page("/books/budgets", ourAffairs, inBooks(showBudgets)),
	shell.Form("/books/budgets", "", ourAffairs, inBooks(limitBudget)),
	shell.Page("/books/import", ourAffairs, asTreasurer(showStatement)),
	shell.Form("/books/import", "", ourAffairs, asTreasurer(importStatement)).Streaming(),
}

// ledger is what all pages of the books know.
type ledger struct {
	Year    int // that the query names; 0: the present one
	Circles []*association.Circle
	// Parties and accounts are what a treasurer chooses from.
	Parties  []*association.Party
	accounts []books.Account

	books    books.Books
	language phrase.Language
}

func inBooks(handle func(*request, *ledger) error) func(*request) error {
	return inAffairs(func(c *request, a *affairs) (err error) {
		l := &ledger{books: books.For(a.service, c.Actor()), language: c.Language.Phrases()}
		if l.Year, err = books.ParseYear(c.Param("year")); err != nil {
			return shell.ErrNoPage
		}
		if l.Circles, err = a.service.Circles(c.Ctx); err != nil {
			return err
		}
		return handle(c, l)
	})
}

// asTreasurer turns others away before their files are read.
func asTreasurer(handle func(*request, *ledger) error) func(*request) error {
	return inBooks(func(c *request, l *ledger) error {
		err := c.affairs.service.May(c.Actor(), access.AssociationKeepBooks)
		if err == nil {
			l.accounts, err = l.books.Accounts(c.Ctx)
		}
		if err == nil {
			l.Parties, err = c.affairs.service.Register(c.Ctx, c.Actor())
		}
		if err != nil {
			return err
		}
		return handle(c, l)
	})
}

// Name is that of an account.
func (l *ledger) Name(a books.Account) string { return a.Name(l.language) }

// accountGroup is a class of accounts in a menu.
type accountGroup struct {
	Label   string
	Options []accountOption
}

type accountOption struct {
	Value, Label string
	Chosen       bool
}

// Menu offers the accounts of some classes, in the order of these.
func (l *ledger) Menu(classes, chosen string) (menu []accountGroup) {
	accounts := l.accounts
	if !slices.Contains(accounts, books.Account(chosen)) {
		accounts = append(slices.Clone(accounts), books.Account(chosen))
	}
	for _, class := range classes {
		group := accountGroup{Label: l.Name(books.Account(class))}
		for _, a := range accounts {
			if a.In(string(class)) {
				group.Options = append(group.Options, accountOption{string(a), l.Name(a) + " · " + a.Number(), string(a) == chosen})
			}
		}
		menu = append(menu, group)
	}
	return menu
}

// Called is how a party stands in a field.
func (l *ledger) Called(p *association.Party) string { return p.Name + " (" + p.ID + ")" }

// partyCalled is the id of the one party that was typed, or "". An applicant has to be chosen from the list.
func (l *ledger) partyCalled(typed string) string {
	found := slices.DeleteFunc(slices.Clone(l.Parties), func(p *association.Party) bool {
		return !strings.HasSuffix(typed, "("+p.ID+")") && (books.IsApplicant(p) || !strings.EqualFold(typed, p.Name))
	})
	if len(found) != 1 {
		return ""
	}
	return found[0].ID
}

func showBooks(c *request, l *ledger) error {
	const pageSize = 100
	r, err := l.books.Report(c.Ctx, l.Year)
	if err != nil {
		return err
	}
	l.Year = r.Name
	d := struct {
		*ledger
		Report  *books.Report
		Find    string
		Entries []*books.Entry
		Older   int
	}{ledger: l, Report: r, Find: c.Param("find")}
	before := cmp.Or(int(shell.ParseUint32(c.Param("before"))), r.Count)
	for i, e := range slices.Backward(r.Entries[:max(0, min(before, r.Count))]) {
		if len(d.Entries) == pageSize {
			d.Older = i + 1
			break
		}
		text := fmt.Sprintln(e.Number, e.Day, e.Text, e.Who, e.Amount, l.Name(e.Debit), l.Name(e.Credit))
		if strings.Contains(phrase.FoldForSearch(text), phrase.FoldForSearch(d.Find)) {
			d.Entries = append(d.Entries, e)
		}
	}
	return c.Show("books", d)
}

// bookingKind is one of the simple forms in front of debit and credit.
type bookingKind string

const (
	moneyIn        bookingKind = "in"
	moneyOut       bookingKind = "out"
	moneyTransfer  bookingKind = "transfer"
	openingBalance bookingKind = "opening"
	payable        bookingKind = "payable"
	receivable     bookingKind = "receivable"
	anyBooking     bookingKind = "other"
)

// The classes from which the category of money that comes in or goes out is chosen, the usual ones first.
const incomingClasses, outgoingClasses = "7416", "62417"

// bookingSide is the field for the debit or the credit. Without classes it is hidden.
type bookingSide struct {
	Field, Label, Classes string
	First                 books.Account
}

func (k bookingKind) sides(l *shell.Language) []bookingSide {
	category, account := l.Say("booking.category"), l.Say("booking.account")
	from, to := l.Say("booking.credit"), l.Say("booking.debit")
	return map[bookingKind][]bookingSide{
		moneyIn:        {{"credit", category, incomingClasses, ""}, {"debit", account, "5", books.Bank}},
		moneyOut:       {{"debit", category, outgoingClasses, ""}, {"credit", account, "5", books.Bank}},
		moneyTransfer:  {{"credit", from, "5", ""}, {"debit", to, "5", books.Bank}},
		openingBalance: {{"credit", "", "", books.Opening}, {"debit", account, "5421", books.Bank}},
		payable:        {{"debit", category, "62", ""}, {"credit", account, "4", books.Payable}},
		receivable:     {{"credit", category, "7", ""}, {"debit", account, "4", books.Receivable}},
		anyBooking:     {{"debit", to, "1234567", ""}, {"credit", from, "1234567", ""}},
	}[k]
}

func showBooking(c *request, l *ledger) error {
	d := struct {
		*ledger
		Kind                    bookingKind
		Sides                   []bookingSide
		Form, Amount, Text, Who string
	}{ledger: l, Kind: cmp.Or(bookingKind(c.Param("as")), moneyIn), Form: rand.Text(), Amount: c.Param("amount")}
	if d.Sides = d.Kind.sides(c.Language); d.Sides == nil {
		return shell.ErrNoPage
	}
	if i := slices.IndexFunc(l.Parties, func(p *association.Party) bool { return p.ID == c.Param("party") }); i >= 0 {
		d.Sides[0].First, d.Who = books.Dues(association.Status(c.Param("status"))), l.Called(l.Parties[i])
	}
	d.Text = l.Name(d.Sides[0].First)
	return c.Show("booking", d)
}

func bookEntry(c *request, l *ledger) error {
	var e *books.Entry
	book := func(document *books.Upload) error {
		day, err := association.ParseDay(c.Field("day"))
		amount, failure := association.ParseCents(c.Field("amount"))
		if err = cmp.Or(err, failure); err != nil || amount < 0 && bookingKind(c.Param("as")) != openingBalance {
			return cmp.Or[error](err, shell.FormError("booking.positive"))
		}
		e, err = l.books.Book(c.Ctx, books.Draft{
			Form: c.Field("form"), OverLimit: c.Field("over") != "", Document: document,
			Movement: books.Movement{
				Day: day, Text: c.TextField("text"), Amount: amount,
				Debit: books.Account(c.Field("debit")), Credit: books.Account(c.Field("credit")),
				Who: c.TextField("who"), Party: l.partyCalled(c.TextField("who")), Circle: c.Field("circle"),
			},
		})
		return err
	}
	// The file is the last field, so it can go straight to the store.
	err := c.ReceiveForm(func(name string, file io.Reader) error { return book(&books.Upload{Name: name, Body: file}) })
	if err == nil && e == nil {
		err = book(nil)
	}
	if err != nil {
		return err
	}
	return c.Done("booked", "/books/entries/"+e.Number)
}

// IsPicture tells whether a page can show a document.
func (l *ledger) IsPicture(d association.Document) bool {
	return shell.PreviewOf(d.Name).Kind == "picture"
}

func showEntry(c *request, l *ledger) error {
	e, err := l.books.Entry(c.Ctx, c.HTTP.PathValue("number"))
	if err != nil {
		return err
	}
	c.AllowPreviews()
	return c.Show("entry", struct {
		*ledger
		*books.Entry
	}{l, e})
}

func attachToEntry(c *request, l *ledger) error {
	return c.Saved(c.HTTP.URL.Path, c.ReceiveForm(func(name string, file io.Reader) error {
		return l.books.Attach(c.Ctx, c.HTTP.PathValue("number"), books.Upload{Name: name, Body: file})
	}))
}

func reverseEntry(c *request, l *ledger) error {
	return c.Saved(c.HTTP.URL.Path, l.books.Reverse(c.Ctx, c.HTTP.PathValue("number")))
}

func showAnnualAccounts(c *request, l *ledger) error {
	r, err := l.books.Report(c.Ctx, l.Year)
	if err != nil {
		return err
	}
	l.Year = r.Name
	return c.Show("annual", struct {
		*ledger
		Report  *books.Report
		Before  int
		Tables  []books.Table
		Formats []books.Format
	}{l, r, r.Name - 1, r.Tables(l.language), books.Formats})
}

func exportBooks(c *request, l *ledger) error {
	file, err := l.books.ExportIn(c.Ctx, l.Year, books.Format(c.Field("format")), c.Language.Code, c.CSVDialect())
	if err != nil {
		return err
	}
	return c.SendDownload(file.Name, file.MediaType, func(w io.Writer) error {
		_, err := file.WriteTo(w)
		return err
	})
}

func closeYear(c *request, l *ledger) error {
	return c.Saved(fmt.Sprint("/books/accounts?year=", l.Year), l.books.Close(c.Ctx, l.Year))
}

func showBudgets(c *request, l *ledger) error {
	year, budgets, err := l.books.Budgets(c.Ctx, l.Year)
	if err != nil {
		return err
	}
	if l.Year = year; !c.affairs.Allows(c.Person(), access.AssociationReadBooks) {
		l.Circles = slices.DeleteFunc(l.Circles, func(one *association.Circle) bool {
			return !c.Person().Belongs(one.Group.ID)
		})
	}
	return c.Show("budgets", struct {
		*ledger
		Years   []int
		Budgets map[string]books.Budget
	}{l, []int{year - 1, year, year + 1}, budgets})
}

func limitBudget(c *request, l *ledger) error {
	var limit *association.Cents
	if typed := c.TextField("limit"); typed != "" {
		amount, err := association.ParseCents(typed)
		if err != nil {
			return err
		}
		limit = &amount
	}
	return c.Saved(c.HTTP.URL.RequestURI(), l.books.SetLimit(c.Ctx, l.Year, c.Field("circle"), limit))
}
