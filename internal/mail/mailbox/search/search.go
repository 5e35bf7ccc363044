// Package search finds, sorts and threads the messages of a mailbox, for IMAP, JMAP and the webmail.
//
// There is no index of words: it would have to be written at delivery, without the person's key. A search asks the
// entries first, then the summaries of those that are still undecided, and opens only what is undecided after that.
package search

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// verdict is ordered so that "and" is the minimum, and "not" the negative.
type verdict int8

const (
	no verdict = iota - 1
	undecided
	yes
)

func verdictOf(b bool) verdict {
	if b {
		return yes
	}
	return no
}

// candidate is what is known of a message so far.
type candidate struct {
	ctx     context.Context
	entry   *mailbox.Entry
	summary *message.Summary // nil: not read yet
	root    *message.Part    // nil: not opened yet
	err     error
}

// header has all fields of a name, if they are known yet.
func (c *candidate) header(indexed bool) (h message.Header, known bool) {
	switch {
	case c.root != nil:
		return c.root.Header, true
	case c.summary != nil && indexed && !c.summary.Truncated:
		return c.summary.Header, true
	}
	return nil, false
}

// Criterion is a condition on a message. Texts match as substrings, in any case of their letters.
type Criterion func(*candidate) verdict

// And holds if all do, also if there are none.
func And(all ...Criterion) Criterion {
	return func(c *candidate) verdict {
		v := yes
		for i := 0; i < len(all) && v != no; i++ {
			v = min(v, all[i](c))
		}
		return v
	}
}

// Or holds if any does.
func Or(all ...Criterion) Criterion {
	var negated []Criterion
	for _, one := range all {
		negated = append(negated, Not(one))
	}
	return Not(And(negated...))
}

// Not holds if the other does not.
func Not(other Criterion) Criterion { return func(c *candidate) verdict { return -other(c) } }

// Entry is a condition on flags, size, UID and the like.
func Entry(holds func(*mailbox.Entry) bool) Criterion {
	return func(c *candidate) verdict { return verdictOf(holds(c.entry)) }
}

// Flags holds for entries that have all of them.
func Flags(f mailbox.Flags) Criterion {
	return Entry(func(e *mailbox.Entry) bool { return e.Flags&f == f })
}

// HasAttachment holds for messages that have one.
func HasAttachment() Criterion {
	return func(c *candidate) verdict {
		if c.summary == nil {
			return undecided
		}
		return verdictOf(c.summary.HasAttachment)
	}
}

// sentDate is the Date field, or else the internal date (RFC 5256, 2.2).
func sentDate(e *mailbox.Entry, h message.Header) time.Time { return cmp.Or(h.Date(), e.Received()) }

// Sent is a condition on when a message was written.
func Sent(holds func(time.Time) bool) Criterion {
	return func(c *candidate) verdict {
		if c.summary == nil {
			return undecided
		}
		return verdictOf(holds(sentDate(c.entry, c.summary.Header)))
	}
}

// Header holds if a field of the name has the text. Every field has the empty text.
func Header(name, text string) Criterion {
	text, indexed := Fold(text), message.Indexed(name)
	hasAddresses := slices.Contains([]string{"from", "to", "cc", "bcc"}, strings.ToLower(name))
	return func(c *candidate) verdict {
		h, known := c.header(indexed)
		if !known || c.ctx.Err() != nil {
			return undecided
		}
		for f := range h.Fields() {
			if f.Is(name) && (strings.Contains(Fold(f.Text()), text) || hasAddresses && addressContains(f, text)) {
				return yes
			}
		}
		return no
	}
}

// addressContains looks at addresses that are written with comments or spaces in them.
func addressContains(f message.Field, folded string) bool {
	if !bytes.ContainsAny(f, `(\`) && !bytes.Contains(f, []byte(" @")) && !bytes.Contains(f, []byte("@ ")) {
		return false
	}
	return slices.ContainsFunc(message.Header(f).Addresses(f.Name()), func(a message.Address) bool {
		return strings.Contains(Fold(a.Name+" <"+a.Email()+">"), folded)
	})
}

// Body holds if the text is in a part that is text, or in the header of an attached message.
func Body(text string) Criterion {
	text = Fold(text)
	return anyPart(func(p *message.Part) (bool, error) {
		switch {
		case p.Message != nil:
			return headerContains(p.Message.Header, text), nil
		case p.Type == "text", p.Type == "message":
			return streamContains(p.Text(), text)
		}
		return text == "", nil
	})
}

// Text holds if the text is in the Body or in any header.
func Text(text string) Criterion {
	folded := Fold(text)
	return Or(anyPart(func(p *message.Part) (bool, error) { return headerContains(p.Header, folded), nil }), Body(text))
}

// Words is what people type into a search box: each word, or phrase in quotes, has to match by one.
func Words(query string, one func(text string) Criterion) Criterion {
	var all []Criterion
	for _, term := range Terms(query) {
		all = append(all, one(term))
	}
	return And(all...)
}

const maxTerms = 32

// Terms splits a query into words and phrases.
func Terms(query string) (terms []string) {
	for i, piece := range strings.Split(query, `"`) {
		if i%2 == 0 {
			terms = append(terms, strings.Fields(piece)...)
		} else if piece != "" {
			terms = append(terms, piece)
		}
	}
	return terms[:min(len(terms), maxTerms)]
}

// Envelope holds if the text is in the subject, the sender or the recipients. It needs summaries only.
func Envelope(text string) Criterion {
	return Or(Header("Subject", text), Header("From", text), Header("To", text), Header("Cc", text), Header("Bcc", text))
}

// Visible holds if the text is in the Envelope or the Body.
func Visible(text string) Criterion { return Or(Envelope(text), Body(text)) }

func anyPart(holds func(*message.Part) (bool, error)) Criterion {
	return func(c *candidate) verdict {
		if c.root == nil {
			return undecided
		}
		for p := range c.root.All() {
			if c.err = cmp.Or(c.err, c.ctx.Err()); c.err != nil {
				break
			}
			var found bool
			if found, c.err = holds(p); found {
				return yes
			}
		}
		return no
	}
}

func headerContains(h message.Header, folded string) bool {
	for f := range h.Fields() {
		if strings.Contains(Fold(f.Name()+": "+f.Text()), folded) {
			return true
		}
	}
	return false
}

// Find gives those of the entries for which a criterion holds, in their order.
func Find(
	ctx context.Context, m *mailbox.Mailbox, entries []*mailbox.Entry, holds Criterion,
) ([]*mailbox.Entry, error) {
	var found, open []*mailbox.Entry
	var places []int // of the open ones in found
	c := &candidate{ctx: ctx}
	for _, c.entry = range entries {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		v := holds(c)
		if v == undecided {
			open, places = append(open, c.entry), append(places, len(found))
		}
		if v != no {
			found = append(found, c.entry)
		}
	}
	if len(open) == 0 {
		return found, nil
	}
	reader, err := m.Reader(ctx)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	c.summary = new(message.Summary)
	err = m.Summaries(ctx, open, func(e *mailbox.Entry, s message.Summary) error {
		c.entry, *c.summary, c.root = e, s, nil
		v := holds(c)
		if v == undecided {
			v = c.open(reader, holds)
		}
		if v != yes {
			found[places[0]] = nil
		}
		places = places[1:]
		return cmp.Or(c.err, ctx.Err())
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(e *mailbox.Entry) bool { return e == nil }), nil
}

// open decides with the whole message.
func (c *candidate) open(reader *mailbox.Reader, holds Criterion) verdict {
	content, err := reader.Open(c.ctx, c.entry)
	if err != nil {
		if !errors.Is(err, mailbox.ErrNoMessage) {
			c.err = err
		}
		return no
	}
	defer content.Close()
	if c.root, c.err = message.Parse(content); c.err != nil {
		return no
	}
	return holds(c)
}
