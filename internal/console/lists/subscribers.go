package lists

import (
	"encoding/base64"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
	"grange/internal/mail/lists"
	"grange/internal/mail/lists/importer"
)

// pageRows is how many subscribers, threads or lines of a file a page shows.
const pageRows = 50

type subscribersPage struct {
	*listView
	Query          string
	Total          int
	Awaiting, Rows []*lists.Subscriber
	From, Next     int
	// Added is what the form has just done, with the lines that it could not read; nil: the page was only asked for.
	Added    *lists.AddResult
	BadLines []importer.BadLine
	MoreBad  int
}

// Previous is the position of the page before.
func (p *subscribersPage) Previous() int { return max(0, p.From-pageRows) }

func showSubscribers(c *request, l *listView) error {
	return c.renderSubscribers(&subscribersPage{listView: l})
}

func (c *request) renderSubscribers(page *subscribersPage) error {
	all, err := c.service.Subscribers(c.Ctx, c.caller(), page.Address)
	if err != nil {
		return err
	}
	page.Query = strings.TrimSpace(c.Param("q"))
	wanted := phrase.FoldForSearch(page.Query)
	var found []*lists.Subscriber
	for _, s := range all {
		if s.Status != lists.Awaiting {
			page.Total++
		}
		switch {
		case !strings.Contains(phrase.FoldForSearch(s.Name+" "+s.Address), wanted):
		case s.Status != lists.Awaiting:
			found = append(found, s)
		case len(page.Awaiting) < pageRows:
			page.Awaiting = append(page.Awaiting, s)
		}
	}
	slices.SortStableFunc(found, func(a, b *lists.Subscriber) int { return b.BounceScore - a.BounceScore })
	page.From = c.OffsetParam("from")
	page.Rows, page.Next = shell.Paginate(found, page.From, pageRows)
	return c.Show("list-subscribers", page)
}

// downloadSubscribers sends a table that the form for adding reads back. So it lacks who is not yet approved, and
// addresses that bounce get no mail there.
func downloadSubscribers(c *request, l *listView) error {
	all, err := c.service.Subscribers(c.Ctx, c.caller(), l.Address)
	if err != nil {
		return err
	}
	yesNo := map[bool]string{true: "yes", false: "no"}
	rows := [][]string{{"email", "name", "digest", "no_mail", "since", "bounce_days", "bounce_reason"}}
	for _, s := range all {
		if s.Status == lists.Awaiting || s.Address == "" {
			continue
		}
		since := ""
		if !s.Since.IsZero() {
			since = s.Since.Format(time.DateOnly)
		}
		rows = append(rows, []string{
			s.Address, s.Name, yesNo[s.Digest], yesNo[s.Status != lists.Active], since, strconv.Itoa(s.BounceScore),
			s.BounceReason,
		})
	}
	return c.SendDownload(l.Address+".csv", "text/csv; charset=utf-8", func(w io.Writer) error {
		return table.Write(w, c.CSVDialect(), rows)
	})
}

type importPage struct {
	*listView
	Form        *shell.TableForm
	Rows        []importer.Subscriber
	BadLines    []importer.BadLine
	Count, More int
}

// addSubscribers takes pasted text or a file. A table is added once the owner has seen how it is read.
func addSubscribers(c *request, l *listView) error {
	if !l.Access.Own {
		return lists.ErrDenied
	}
	content, err := c.ReceiveTable()
	if err != nil {
		return err
	}
	if pasted := c.TextField("addresses"); pasted != "" {
		if len(content) > 0 {
			return shell.FormError("list.add.both")
		}
		content = []byte(pasted)
		c.HTTP.PostForm.Set("content", base64.StdEncoding.EncodeToString(content))
	}
	if !importer.IsTable(content) {
		found, bad, err := importer.ReadText(content)
		if err != nil || len(found)+len(bad) == 0 {
			return shell.FormError("list.add.none")
		}
		return c.subscribeAll(l, found, bad)
	}
	t, err := table.Parse(content, importer.TableSchema(), c.TableChoices())
	if err != nil {
		return err
	}
	page := &importPage{listView: l, Form: c.NewTableForm(t, t.Problem())}
	if t.Problem() == nil {
		found, bad := importer.ReadTable(t)
		if c.TableWasShown(t) {
			return c.subscribeAll(l, found, bad)
		}
		page.Count = len(found)
		page.Rows, _ = shell.Paginate(found, 0, pageRows)
		page.More = page.Count - len(page.Rows)
		page.BadLines, _ = shell.Paginate(bad, 0, pageRows)
	}
	return c.Show("list-import", page)
}

func (c *request) subscribeAll(l *listView, found []importer.Subscriber, bad []importer.BadLine) error {
	var wanted []lists.NewSubscriber
	for _, s := range importer.Merge(found) {
		wanted = append(wanted, lists.NewSubscriber{Address: s.Address, Name: s.Name, Digest: s.Digest, Paused: s.NoMail})
	}
	result, err := c.service.AddSubscribers(c.Ctx, c.caller(), l.Address, wanted)
	if err != nil {
		return err
	}
	page := &subscribersPage{listView: l, Added: &result}
	page.BadLines, _ = shell.Paginate(bad, 0, pageRows)
	page.MoreBad = len(bad) - len(page.BadLines)
	c.HTTP.PostForm.Del("addresses") // the form is empty again
	return c.renderSubscribers(page)
}

func removeSubscriber(c *request) error {
	if err := c.service.RemoveSubscribers(c.Ctx, c.caller(), c.address(), c.Field("subscriber")); err != nil {
		return err
	}
	return c.Done("list-removed", shell.WithQuery(listPath(c.address())+"/subscribers", "q", c.Param("q")))
}

// enableSubscriber approves a request, or turns mail on again after bounces.
func enableSubscriber(c *request) error {
	delivery := lists.Delivery{Paused: new(false)}
	err := c.service.ChangeSubscriber(c.Ctx, c.caller(), c.address(), c.Field("subscriber"), delivery)
	return c.Saved(shell.WithQuery(listPath(c.address())+"/subscribers", "q", c.Param("q")), err)
}
