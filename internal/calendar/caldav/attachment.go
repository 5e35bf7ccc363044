package caldav

import (
	"cmp"
	"context"
	"errors"
	"mime"
	"net/http"
	"strings"

	"grange/internal/calendar"
)

// changeAttachment is RFC 8607 §3.4 to §3.6.
func (c *call) changeAttachment(ctx context.Context, r *resource) error {
	query := c.URL.Query()
	change := calendar.AttachmentChange{
		URL: c.o.URL() + attachmentPath, Remove: query.Get("managed-id"),
		Instances: strings.FieldsFunc(query.Get("rid"), func(r rune) bool { return r == ',' }),
	}
	unknown := forbid(cal("valid-managed-id"), "The event has no such attachment.")
	action := query.Get("action")
	switch {
	case action != "attachment-add" && action != "attachment-update" && action != "attachment-remove":
		return forbid(cal("valid-action"), "An attachment can be added, updated or removed.")
	case (action == "attachment-add") != (change.Remove == ""):
		return unknown
	case c.ContentLength > calendar.AttachmentMax:
		return forbid(cal("max-attachment-size"), "The attachment is too large.")
	case action != "attachment-remove":
		data, err := c.readContent(r, calendar.AttachmentMax)
		if err := cmp.Or(err, c.Take(len(data))); err != nil { // it is sealed as a whole
			return err
		}
		// Neither a name nor a type is needed.
		_, disposition, _ := mime.ParseMediaType(c.Header.Get("Content-Disposition"))
		mediaType, _, _ := mime.ParseMediaType(c.Header.Get("Content-Type"))
		change.Add = &calendar.Attachment{Name: cmp.Or(disposition["filename"], "file"), MediaType: mediaType, Data: data}
	}
	added, stored, err := r.collection.ChangeAttachment(ctx, r.name, c.conditions(), change)
	switch {
	case errors.Is(err, calendar.ErrInvalid) && change.Remove != "":
		return unknown
	case errors.Is(err, calendar.ErrInvalid):
		return forbid(cal("valid-rid"), "The event has no such instance, or the file's name cannot be used.")
	case errors.Is(err, calendar.ErrTooMany):
		return forbid(cal("max-attachments-per-resource"), "The event has too many attachments.")
	case err != nil:
		return err
	case added != "":
		c.W.Header().Set("Cal-Managed-ID", added)
	}
	stored.Created, stored.Altered = change.Remove == "", true
	return c.stored(ctx, r, stored)
}

// serveAttachment sends a download, never a page or a script.
func (c *call) serveAttachment(ctx context.Context, code string) error {
	a, err := c.o.Calendars.Attachment(ctx, code, c.Take)
	if err != nil {
		return err
	}
	c.W.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": a.Name}))
	c.W.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
	return c.Send(http.StatusOK, cmp.Or(a.MediaType, "application/octet-stream"), a.Data)
}
