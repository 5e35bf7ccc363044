package association

import (
	"cmp"
	"encoding/base64"
	"maps"
	"strconv"
	"strings"

	"grange/internal/association/books"
	"grange/internal/console/shell"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// A file of a bank is not stored. Its preview carries it in a hidden field, so any node can take the next step.

// proposalsShown is how many lines a treasurer decides about at a time.
const proposalsShown = 50

// What can be chosen instead of a category.
const (
	sameEntry = "same" // the books have the line already
	skipLine  = "skip"
)

// proposal is a line of the preview, with what its fields say at first.
type proposal struct {
	*books.Proposal
	Index                   int
	Classes, Chosen, Called string
}

type statementPage struct {
	*ledger
	// Form is nil for OFX and CAMT.
	Form               *shell.TableForm
	Lines              []proposal
	Unpaid, Differing  []*books.Proposal
	New, Known, Closed int
	Next               int // the index of the first new line that is not shown; 0: none
	// Balance is shown when nothing is left to decide, and Booked is what the last step has done then.
	Balance *books.Reconciliation
	Booked  *books.Outcome
}

func showStatement(c *request, l *ledger) error {
	d := &statementPage{ledger: l}
	file, _ := base64.StdEncoding.DecodeString(c.Field("content")) // importStatement has refused what is none
	if len(file) == 0 {
		return c.Show("statement", d)
	}
	reader := l.books.WithChoices(c.TableChoices())
	t, err := reader.Table(c.Ctx, file)
	var all []*books.Proposal
	if err == nil {
		all, err = reader.Preview(c.Ctx, file, books.Account(c.Field("account")))
	}
	if t != nil {
		d.Form = c.NewTableForm(t, err)
	}
	if _, refused := phrase.AsRefusal(err); refused && t != nil { // other choices may help
		return c.Show("statement", d)
	} else if err != nil {
		c.HTTP.PostForm.Del("content") // the page with the refusal asks for another file
		return err
	}
	for i, p := range all {
		switch {
		case p.Unpaid != "":
			d.Unpaid = append(d.Unpaid, p)
		case p.Imported != nil:
			if d.Known++; p.Doubt != nil && len(d.Differing) < proposalsShown {
				d.Differing = append(d.Differing, p)
			}
		case p.Closed:
			d.Closed++
		case i < int(shell.ParseUint32(c.Field("from"))):
		case d.New >= proposalsShown:
			d.New, d.Next = d.New+1, cmp.Or(d.Next, i)
		default:
			line := proposal{p, i, incomingClasses + "523", string(p.Category), p.Who}
			if p.Amount < 0 {
				line.Classes = outgoingClasses + "53"
			}
			if p.Party != nil {
				line.Called = l.Called(p.Party)
			}
			if n := strconv.Itoa(i); cmp.Or(p.Match, &books.Entry{}).Number != c.Field("match"+n) {
				c.HTTP.PostForm.Del("category" + n) // she chose it before somebody else booked the same payment
			}
			if p.Doubt != nil {
				line.Chosen = ""
			} else if p.Match != nil {
				line.Chosen = sameEntry
			}
			d.New, d.Lines = d.New+1, append(d.Lines, line)
		}
	}
	if len(d.Lines) == 0 {
		if d.Balance, err = reader.Reconcile(c.Ctx, file, books.Account(c.Field("account"))); err != nil {
			return err
		}
	}
	return c.Show("statement", d)
}

// endImport compares the books with the balance in the file, if it has one.
func endImport(c *request, l *ledger, file []byte, outcome books.Outcome) error {
	balance, err := l.books.WithChoices(c.TableChoices()).Reconcile(c.Ctx, file, books.Account(c.Field("account")))
	if err != nil {
		return err
	}
	if balance == nil {
		return c.Done("booked", "/books?year="+strconv.Itoa(outcome.Year))
	}
	return c.Show("statement", &statementPage{ledger: l, Balance: balance, Booked: &outcome})
}

func importStatement(c *request, l *ledger) error {
	if err := c.Budget.Take(8 * books.FileMax); err != nil { // the file and the page
		return err
	}
	file, err := c.ReceiveContent(books.FileMax)
	if err != nil {
		return err
	}
	size := min(len(file), books.FileMax)
	if table.IsWorkbook(file) { // it is compressed
		size = books.FileMax
	}
	if err := c.Budget.Take(books.MemoryPerByte * size); err != nil {
		return err
	}
	reader := l.books.WithChoices(c.TableChoices())
	if c.HTTP.PostForm.Has("table-shown") {
		t, err := reader.Table(c.Ctx, file)
		if err != nil || t == nil || !c.TableWasShown(t) {
			// With other columns, the fields of the lines would be about other payments.
			maps.DeleteFunc(c.HTTP.PostForm, func(field string, _ []string) bool {
				return field != "content" && field != "account" && !strings.HasPrefix(field, "table-")
			})
		}
	}
	choices := map[int]books.Choice{}
	for _, n := range c.HTTP.PostForm["line"] {
		if c.Field("category"+n) == skipLine {
			continue
		}
		choices[int(shell.ParseUint32(n))] = books.Choice{
			Match: c.Field("match" + n), Same: c.Field("category"+n) == sameEntry,
			Category: books.Account(c.Field("category" + n)), Circle: c.Field("circle" + n),
			Who: c.TextField("who" + n), Party: l.partyCalled(c.TextField("who" + n)), Register: c.Field("register"+n) != "",
		}
	}
	if !c.HTTP.PostForm.Has("line") {
		return showStatement(c, l)
	}
	outcome, err := reader.Import(c.Ctx, file, books.Account(c.Field("account")), choices)
	if err != nil {
		return err
	}
	if shell.ParseUint32(c.Field("next")) == 0 {
		return endImport(c, l, file, outcome)
	}
	c.HTTP.PostForm.Set("from", c.Field("next"))
	return showStatement(c, l)
}
