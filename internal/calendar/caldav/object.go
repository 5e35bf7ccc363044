package caldav

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"grange/internal/calendar"
	"grange/internal/files/dav"
)

// parsedFactor is about how many times its size an entry takes while it is checked and stored.
const parsedFactor = 16

var errNoCollection = dav.Refuse(http.StatusConflict, "There is no such calendar or address book.")

// done answers a change that has succeeded.
func (c *call) done(created bool, err error) error {
	if err == nil && created {
		c.W.WriteHeader(http.StatusCreated)
	} else if err == nil {
		c.W.WriteHeader(http.StatusNoContent)
	}
	return err
}

// conditions are checked by the service, in the step that writes.
func (c *call) conditions() calendar.Conditions {
	tags := func(header string) (all []string) {
		for _, line := range c.Header.Values(header) {
			for tag := range strings.SplitSeq(line, ",") {
				// Ours are all strong, but a proxy that compresses marks them as weak.
				all = append(all, strings.Trim(strings.TrimPrefix(strings.TrimSpace(tag), "W/"), `"`))
			}
		}
		return all
	}
	return calendar.Conditions{
		IfMatch: tags("If-Match"), IfNoneMatch: tags("If-None-Match"),
		IfScheduleTag: cmp.Or(tags("If-Schedule-Tag-Match")...), NoReply: c.Header.Get("Schedule-Reply") == "F",
	}
}

func (c *call) setTag(header, tag string) {
	if tag != "" {
		c.W.Header().Set(header, quoted(tag))
	}
}

func (c *call) get(ctx context.Context, r *resource) error {
	if r.level < atCollection {
		return c.Send(http.StatusOK, "text/plain", []byte("Enter this address in your program for calendars or contacts.\n"))
	} else if r.level == atCollection {
		return c.export(ctx, r.collection.Title(), r.collection)
	}
	if err := r.load(ctx); err != nil {
		return err
	}
	if err := c.Check(r.object.ETag); err != nil {
		return err
	}
	return c.sendObject(ctx, http.StatusOK, r)
}

func (c *call) sendObject(ctx context.Context, status int, r *resource) error {
	c.shape.zones = c.Header.Get("CalDAV-Timezones")
	data, err := c.data(ctx, r)
	if err := cmp.Or(err, c.Take(len(data))); err != nil {
		return err
	}
	c.setTag("ETag", r.object.ETag)
	c.setTag("Schedule-Tag", r.object.ScheduleTag)
	c.W.Header().Set("Last-Modified", r.object.Modified.UTC().Format(http.TimeFormat))
	return c.Send(status, r.mediaType(), data)
}

// readContent reads a body that goes into a collection, if she may write there.
func (c *call) readContent(r *resource, most int) ([]byte, error) {
	switch {
	case r.level < atCollection:
		return nil, dav.ErrMethod
	case r.missing():
		return nil, errNoCollection
	case !r.collection.Writable():
		return nil, dav.ErrDenied
	case c.ContentLength > int64(most):
		return nil, calendar.ErrTooLarge
	}
	return c.ReadBody(most)
}

func (c *call) put(ctx context.Context, r *resource) error {
	if r.level == atCollection {
		return c.importFile(ctx, r)
	}
	limit := calendar.ObjectMax
	if r.collection != nil {
		limit = r.collection.MaxObjectBytes()
	}
	data, err := c.readContent(r, limit)
	// What a contact has beyond ObjectMax is a photo, for which the service reserves memory.
	if err := cmp.Or(err, c.Take(parsedFactor*min(len(data), calendar.ObjectMax))); err != nil {
		return err
	}
	stored, err := r.collection.Put(ctx, r.name, data, c.conditions())
	if err != nil {
		return err
	}
	return c.stored(ctx, r, stored)
}

// stored gives the ETag only to a client that has the stored bytes (RFC 4791 §5.3.4, RFC 8144 §3).
func (c *call) stored(ctx context.Context, r *resource, s calendar.Stored) error {
	if c.Prefers("return=representation") && r.load(ctx) == nil {
		c.W.Header().Set("Preference-Applied", "return=representation")
		c.W.Header().Set("Content-Location", r.href().Text)
		if s.Created {
			return c.sendObject(ctx, http.StatusCreated, r)
		}
		return c.sendObject(ctx, http.StatusOK, r)
	}
	if !s.Altered {
		c.setTag("ETag", s.ETag)
	}
	c.setTag("Schedule-Tag", s.ScheduleTag)
	return c.done(s.Created, nil)
}

// importFile adds to a collection, and deletes nothing.
func (c *call) importFile(ctx context.Context, r *resource) error {
	data, err := c.readContent(r, calendar.ImportMax)
	if err != nil {
		return err
	}
	if err := c.Check(exportTag(r.collection.Title(), r.collection)); err != nil {
		return err
	}
	n, err := r.collection.Import(ctx, data)
	if err != nil {
		return err
	}
	report := fmt.Appendf(nil, `{"stored": %d, "refused": %d`, n.Stored, n.Refused)
	if len(n.Notes) > 0 {
		notes, err := json.MarshalIndent(importNotes(n.Notes), "", " ")
		if err != nil {
			return err
		}
		report = fmt.Appendf(report, `, "more_notes": %d, "notes": %s`, n.MoreNotes, notes)
	}
	return c.Send(http.StatusOK, "application/json", append(report, "}\n"...))
}

// importNote is a calendar.ImportNote in the answer to an import.
type importNote struct {
	File   string `json:"file,omitempty"`
	Entry  string `json:"entry,omitempty"`
	Reason string `json:"reason"`
	Stored bool   `json:"stored"`
}

func importNotes(notes []calendar.ImportNote) (all []importNote) {
	for _, n := range notes {
		all = append(all, importNote{File: n.File, Entry: n.Entry, Reason: n.Reason.String(), Stored: n.Stored})
	}
	return all
}

func (c *call) post(ctx context.Context, r *resource) error {
	switch {
	case r.level == atOutbox:
		return c.askFreeBusy(ctx)
	case r.level == atObject && r.kind == calendar.Calendar:
		return c.changeAttachment(ctx, r)
	case r.level != atCollection:
		return dav.ErrMethod
	case strings.Contains(c.Header.Get("Content-Type"), "/xml"):
		return c.subscribe(ctx, r)
	}
	return c.importFile(ctx, r)
}

func (c *call) delete(ctx context.Context, r *resource) error {
	if r.level < atCollection {
		return dav.ErrDenied
	} else if r.level == atObject {
		return c.done(false, r.collection.Remove(ctx, r.name, c.conditions()))
	}
	if err := c.Check(exportTag(r.collection.Title(), r.collection)); err != nil {
		return err
	}
	return c.done(false, r.collection.Delete(ctx))
}

// move is RFC 4918 §9.9, for entries.
func (c *call) move(ctx context.Context, r *resource) error {
	path, overwrite, err := c.Destination()
	if err != nil {
		return err
	}
	to, err := c.resolve(ctx, path)
	switch {
	case err != nil:
		return err
	case r.level != atObject || to.level != atObject:
		return forbid(nil, "Only entries can be moved.")
	case to.missing():
		return errNoCollection
	}
	return explain(c.done(r.collection.Move(ctx, r.name, c.conditions(), to.collection, to.name, overwrite)), to)
}
