// Package search finds, sorts and threads the messages of a mailbox, for IMAP, JMAP and the webmail.
//
// A search asks the entries and the full-text index first, then the summaries of the messages that are still undecided,
// and opens only what is undecided after that. So a message that is not indexed yet is found all the same.
package search

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/words"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/fulltext"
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
	search  *Search
	entry   *mailbox.Entry
	summary *message.Summary // nil: not read yet
	root    *message.Part    // nil: not opened yet
	err     error
	// wantsSummary is set by a criterion that a summary could decide.
	wantsSummary bool
}

// header has all fields of a name, if they are known yet.
func (c *candidate) header(summarized bool) (h message.Header, known bool) {
	switch {
	case c.root != nil:
		return c.root.Header, true
	case c.summary != nil && summarized && !c.summary.Truncated:
		return c.summary.Header, true
	}
	c.wantsSummary = c.wantsSummary || summarized
	return nil, false
}

// Criterion is a condition on a message. It may keep state, and is for one search at a time.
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
	return indexed(fulltext.HasAttachment, func(c *candidate) verdict {
		if c.summary == nil {
			c.wantsSummary = true
			return undecided
		}
		return verdictOf(c.summary.HasAttachment)
	})
}

// sentDate is the Date field, or else the internal date (RFC 5256, 2.2).
func sentDate(e *mailbox.Entry, h message.Header) time.Time { return cmp.Or(h.Date(), e.Received()) }

// Sent is a condition on when a message was written.
func Sent(holds func(time.Time) bool) Criterion {
	return func(c *candidate) verdict {
		if c.summary == nil {
			c.wantsSummary = true
			return undecided
		}
		return verdictOf(holds(sentDate(c.entry, c.summary.Header)))
	}
}

// Header holds if a field of the name has the text as a substring, in any case. Every field has the empty text.
func Header(name, text string) Criterion {
	text, summarized := Fold(text), message.Indexed(name)
	hasAddresses := slices.Contains([]string{"from", "to", "cc", "bcc"}, strings.ToLower(name))
	return func(c *candidate) verdict {
		h, known := c.header(summarized)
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

// Body holds if the text is a substring of a part that is text, or of the header of an attached message. Case, accents
// and HTML markup do not count: BODY and TEXT may match flexibly (RFC 9051, 6.4.4).
func Body(text string) Criterion {
	text = words.Fold(text)
	scan := anyPart(func(p *message.Part) (bool, error) {
		switch {
		case p.Message != nil:
			return headerContains(p.Message.Header, text), nil
		case p.Type == "text", p.Type == "message":
			return partContains(p, text)
		}
		return text == "", nil
	})
	condition := fulltext.BodyContains(text)
	if condition == nil {
		return scan
	}
	lookUp := indexed(condition, scan)
	allowed := false
	return func(c *candidate) verdict {
		allowed = allowed || c.search.allowIndexScan()
		if allowed {
			return lookUp(c)
		}
		return scan(c)
	}
}

// Text holds if the text is in the Body or, by the same rules, in any header.
func Text(text string) Criterion {
	folded := words.Fold(text)
	return Or(anyPart(func(p *message.Part) (bool, error) { return headerContains(p.Header, folded), nil }), Body(text))
}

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
		if strings.Contains(words.Fold(f.Name()+": "+f.Text()), folded) {
			return true
		}
	}
	return false
}
