package association

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"grange/internal/association"
	"grange/internal/cluster/catalog"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/netx/content"
)

// documentLasts is how long the address of a document holds. It is short, since only the page checks the right.
const documentLasts = 15 * time.Minute

// DocumentURL is where the browser gets a document, at the origin of contents. The page has checked the right.
func (c *request) DocumentURL(d association.Document) (string, error) {
	q := url.Values{
		"document": {d.ID}, "name": {d.Name}, "as": {string(shell.Inline)},
		"until": {strconv.FormatInt(c.Now().Add(documentLasts).Unix(), 10)},
	}
	token, err := c.People.TokenAt(c.Ctx, c.Session, documentScope(q))
	q.Set("token", token)
	return c.ContentURL + "/" + url.PathEscape(d.Name) + "?" + q.Encode(), err
}

func documentScope(q url.Values) string {
	return fmt.Sprintf("document %q %q %q", q.Get("document"), q.Get("name"), q.Get("until"))
}

func (c *request) sendDocument() error {
	_, _, err := c.People.SessionAt(c.Ctx, documentScope(c.HTTP.URL.Query()), c.Param("token"),
		func(catalog.View, []string) error { return nil })
	if errors.Is(err, people.ErrRefused) {
		return shell.ErrContentExpired
	}
	if err != nil {
		return err
	}
	c.Budget.Permit(c.HTTP.Context())
	o, err := c.app.Affairs.OpenDocument(c.Ctx, c.Param("document"))
	if err != nil {
		return err
	}
	defer o.Close()
	c.DescribeContent(c.Param("name"), shell.PreviewOf(c.Param("name")))
	span, wanted := c.PrepareRange(&o.Version)
	if !wanted {
		return nil
	}
	body, err := o.Open(c.Ctx, span.Offset, span.Length)
	if err == nil {
		defer func() { _ = body.Close() }()
		err = content.Send(c.Ctx, c.Writer, span, body, shell.ContentIdleTimeout)
	}
	if err != nil {
		c.Writer.Header().Del("Content-Disposition")
		c.Aborted = c.Writer.Status != 0
	}
	return err
}
