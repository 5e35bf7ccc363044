package ldap

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/crypto/cryptobyte/asn1"

	"grange/internal/lib/admission"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
)

// operation is one of the protocol.
type operation struct {
	name     string
	response asn1.Tag // 0: there is no answer
	do       func(*call, context.Context) error
	open     bool // does not depend on who has bound
	paged    bool // can be answered in pages
}

// The tags of an operation that is named elsewhere, too.
const (
	tagExtendedResponse asn1.Tag = 0x78
	tagResponseName     asn1.Tag = 0x8a
	tagResponseValue    asn1.Tag = 0x8b
	tagControls         asn1.Tag = 0xa0
)

// operations are found by their tags (RFC 4511, 4.2 and following).
var operations = map[asn1.Tag]operation{
	0x60: {"bind", 0x61, (*call).bind, true, false},
	0x42: {"unbind", 0, (*call).unbind, true, false},
	0x63: {"search", 0x65, (*call).search, false, true},
	0x66: {"modify", 0x67, (*call).change, false, false},
	0x68: {"add", 0x69, (*call).change, false, false},
	0x4a: {"delete", 0x6b, (*call).change, false, false},
	0x6c: {"rename", 0x6d, (*call).change, false, false},
	0x6e: {"compare", 0x6f, (*call).compare, false, false},
	0x50: {"abandon", 0, (*call).abandon, true, false},
	0x77: {"extended", tagExtendedResponse, (*call).extended, false, false},
}

// The controls that requests may have.
const (
	pagedResults = "1.2.840.113556.1.4.319"
	manageDsaIT  = "2.16.840.1.113730.3.4.2" // about referrals, of which there are none
)

// call is one request.
type call struct {
	conn     *conn
	share    *admission.Share
	id       int
	op       operation
	body     decoder
	tail     decoder // what follows the body
	controls map[string][]byte
	entries  int     // that were sent
	page     *page   // of the answer; nil: it is none of a paged search
	value    *string // of the answer to an extended request
}

// What ends the connection.
var (
	errUnbound = errors.New("ldap: the client has said goodbye")
	errLeft    = refuse(StrongerAuthRequired, "The password does not hold any more, or the person has left: bind again.")
)

// answer does a request. An error ends the connection.
func (c *conn) answer(ctx context.Context, packet []byte, share *admission.Share) error {
	if !c.server.draining.Load() {
		c.server.early.Add(1)
		defer c.server.early.Add(-1)
	}
	r := &call{conn: c, share: share}
	if err := r.parse(packet); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(quorum.Begin(ctx, quorum.Read), c.server.o.RequestTimeout)
	defer cancel()
	began := time.Now()
	err := r.guard(ctx)
	if errors.Is(err, errUnbound) {
		return err
	}
	r.end(ctx, err, began)
	if errors.Is(err, errLeft) {
		return err
	}
	return c.broken
}

// parse reads what all requests have in common.
func (c *call) parse(packet []byte) error {
	d := decoder{rest: packet}
	c.id = d.number(tagInteger)
	tag, content := d.next()
	c.op, c.body, c.tail = operations[tag], decoder{rest: content}, decoder{rest: d.rest}
	if d.err == nil && c.op.do == nil {
		d.fail("there is no operation with the tag %#x", uint8(tag))
	}
	return d.err
}

// guard does the request. A panic is an error of it.
func (c *call) guard(ctx context.Context) (err error) {
	defer panics.Recover("ldap request", &err)
	if c.op.response != 0 {
		if err := c.readControls(); err != nil {
			if c.op.open {
				c.conn.reader = nil // a bind that fails leaves nobody signed in
			}
			return err
		}
	}
	if c.conn.reader != nil && !c.op.open {
		if err := c.again(ctx); err != nil {
			return err
		}
	}
	return c.op.do(c, ctx)
}

// again asks whether the one who has bound may still do so.
func (c *call) again(ctx context.Context) error {
	r, err := c.conn.server.o.Directory.Again(ctx, *c.conn.reader)
	if errors.Is(err, ErrRefused) {
		return errLeft
	}
	if err == nil {
		*c.conn.reader = r
		c.share.Permit(ctx)
	}
	return err
}

// readControls reads what follows the operation (RFC 4511, 4.1.11).
func (c *call) readControls() error {
	list, some := c.tail.optional(tagControls)
	if !some {
		return c.tail.err
	}
	c.controls = map[string][]byte{}
	for d := (&decoder{rest: list}); d.more(); {
		one := d.inside()
		name, critical := one.text(), false
		if one.more() && asn1.Tag(one.rest[0]) == tagBoolean {
			critical = one.boolean()
		}
		value, _ := one.optional(tagString)
		switch {
		case one.err != nil:
			return one.err
		case name == pagedResults && c.op.paged, name == manageDsaIT:
			c.controls[name] = value
		case critical:
			return refuse(UnavailableCriticalExtension, "The control %.100q is not available for this.", name)
		}
	}
	return nil
}

// end answers with the result, and tells of it. It is the one place where errors become results, and where internal
// ones are logged.
func (c *call) end(ctx context.Context, err error, began time.Time) {
	e := &Error{}
	if err != nil {
		e = fromDomain(err)
	}
	s, person := c.conn.server, ""
	if c.conn.reader != nil {
		person = c.conn.reader.Name
	}
	if e.Code == Other {
		s.o.Logger.LogAttrs(ctx, slog.LevelError, "request failed", slog.String("operation", c.op.name),
			slog.String("person", person), slog.Any("error", err))
	}
	if c.op.response != 0 {
		c.sendResult(e)
	}
	if s.o.Events.RequestEnded != nil {
		s.o.Events.RequestEnded(RequestEnd{
			Operation: c.op.name, Code: e.Code, Person: person, Entries: c.entries, Duration: time.Since(began),
		})
	}
}

func (c *call) sendResult(e *Error) {
	var controls func(*encoder)
	if c.page != nil {
		controls = func(b *encoder) {
			b.AddASN1(tagSequence, func(b *encoder) {
				addText(b, tagString, pagedResults)
				b.AddASN1OctetString(c.page.control())
			})
		}
	}
	c.conn.write(c.id, c.op.response, func(b *encoder) {
		addResult(b, e)
		if c.value != nil {
			addText(b, tagResponseValue, *c.value)
		}
	}, controls)
}

// addResult writes what all results have (RFC 4511, 4.1.9).
func addResult(b *encoder, e *Error) {
	b.AddASN1Enum(int64(e.Code))
	addText(b, tagString, e.matched)
	addText(b, tagString, e.Message)
}
