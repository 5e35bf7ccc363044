package shell

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/lib/admission"
	"grange/internal/netx/content"
)

// TextField is what was typed into a field of several.
func (c *Request) TextField(name string) string {
	return strings.TrimSpace(strings.ReplaceAll(c.Field(name), "\r", ""))
}

const (
	MaxFormBytes = 64 << 10 // bytes; what a device answers for a passkey takes a few KB
	formIdle     = 30 * time.Second
)

// readForm reads what a form has sent. Its bytes are taken from the share.
func (c *Request) readForm() error {
	if c.HTTP.Method != http.MethodPost || c.Route.Streams {
		return nil
	}
	in := content.NewIncoming(http.NewResponseController(c.Writer), formIdle)
	var body []byte
	err := c.Budget.FromStranger(func() (err error) {
		body, err = io.ReadAll(c.Budget.Reader(in.From(http.MaxBytesReader(c.Writer, c.HTTP.Body, MaxFormBytes))))
		return err
	})
	if errors.Is(err, admission.ErrBusy) {
		return err
	}
	values, broken := url.ParseQuery(string(body))
	if err != nil || broken != nil {
		return ErrForm
	}
	c.HTTP.PostForm = values
	return nil
}

func (c *Request) Field(name string) string { return c.HTTP.PostForm.Get(name) }

const Gigabyte = 1e9

// zoneCookie is the time zone of the browser, which calendar.js tells.
const zoneCookie = "grange-zone"

// TimeZone is that in which a form was shown, else that of the browser, else UTC.
func (c *Request) TimeZone() *time.Location {
	name := c.Field("zone")
	if told, err := c.HTTP.Cookie(zoneCookie); err == nil {
		name = cmp.Or(name, told.Value)
	}
	if zone, err := ical.Zone(fmt.Sprintf("%.40s", name)); err == nil {
		return zone
	}
	return time.UTC
}

func (c *Request) Param(name string) string { return c.HTTP.URL.Query().Get(name) }

// ConfirmName refuses a step that cannot be undone, unless a field repeats the name of what it is about.
func (c *Request) ConfirmName(field, name string) error {
	if strings.TrimSpace(c.Field(field)) != strings.TrimSpace(name) {
		c.InvalidField = field
		return Refusal("ops.confirm.wrong")
	}
	return nil
}

func (c *Request) TrimmedField(field string) string { return strings.TrimSpace(c.Field(field)) }

// ParseUint32 is 0 for what is no number.
func ParseUint32(text string) uint32 {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return uint32(n)
}

// OffsetParam is a number of the query that counts letters or parts.
func (c *Request) OffsetParam(name string) int {
	return int(min(ParseUint32(c.Param(name)), maxOffset))
}

// maxOffset bounds OffsetParam. No list has more entries.
const maxOffset = 500_000
