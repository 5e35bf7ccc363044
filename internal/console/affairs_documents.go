package console

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/url"
	"strconv"
	"time"

	"grange/internal/association"
	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/netx/content"
)

// documentLasts is how long the address of a document holds. It is short, since only the page checks the right.
const documentLasts = 15 * time.Minute

// DocumentURL is where the browser gets a document, at the origin of contents. The page has checked the right.
func (c *call) DocumentURL(d association.Document) (string, error) {
	q := url.Values{
		"document": {d.ID}, "name": {d.Name}, "as": {string(inline)},
		"until": {strconv.FormatInt(c.server.o.Now().Add(documentLasts).Unix(), 10)},
	}
	token, err := c.server.o.People.TokenAt(c.ctx, c.session, documentScope(q))
	q.Set("token", token)
	return c.server.contents.String() + "/" + url.PathEscape(d.Name) + "?" + q.Encode(), err
}

func documentScope(q url.Values) string {
	return fmt.Sprintf("document %q %q %q", q.Get("document"), q.Get("name"), q.Get("until"))
}

func (c *call) sendDocument() error {
	_, _, err := c.server.o.People.SessionAt(c.ctx, documentScope(c.r.URL.Query()), c.param("token"),
		func(catalog.View, []string) error { return nil })
	if errors.Is(err, people.ErrRefused) {
		return files.ErrNoPass
	}
	if err != nil {
		return err
	}
	c.share.Permit(c.r.Context())
	o, err := c.server.o.Affairs.OpenDocument(c.ctx, c.param("document"))
	if err != nil {
		return err
	}
	defer o.Close()
	c.describeContent(c.param("name"), previewOf(c.param("name")))
	span, wanted := c.announce(&o.Version)
	if !wanted {
		return nil
	}
	body, err := o.Open(c.ctx, span.Offset, span.Length)
	if err == nil {
		defer func() { _ = body.Close() }()
		err = content.Send(c.ctx, c.w, span, body, contentIdle)
	}
	if err != nil {
		c.w.Header().Del("Content-Disposition")
		c.brokenOff = c.w.Status != 0
	}
	return err
}

// receiveForm reads a multipart form of a transfer into c.field. If a file was chosen, take gets it, once; only the
// fields that stand before it are known then.
func (c *call) receiveForm(take func(name string, file io.Reader) error) error {
	return c.receiveLongForm(formMax, take)
}

// receiveLongForm is receiveForm with room for so many bytes of fields.
func (c *call) receiveLongForm(room int64, take func(name string, file io.Reader) error) error {
	const fieldsMax = 1000
	c.r.PostForm = url.Values{}
	return c.receiveParts(func(form *multipart.Reader) error {
		taken := false
		for range fieldsMax {
			part, err := form.NextPart()
			switch {
			case err == io.EOF: // a wrapped one is a form that broke off
				return nil
			case err != nil || part.FileName() != "" && taken:
				return errForm
			case part.FileName() != "":
				if err := take(part.FileName(), part); err != nil {
					return err
				}
				taken = true
			default:
				value, err := io.ReadAll(io.LimitReader(part, room))
				if room -= int64(len(value) + len(part.FormName())); err != nil || room <= 0 {
					return cmp.Or(err, errForm)
				}
				c.r.PostForm.Add(part.FormName(), string(value))
			}
		}
		return errForm
	})
}
