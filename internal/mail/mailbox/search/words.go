package search

import (
	"cmp"
	"context"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/fulltext"
	"grange/internal/mail/message/analysis"
)

// Query holds for the messages that a search box should find. hasFlag makes the condition for a system flag. Dates are
// compared with the internal date.
func Query(q analysis.Query, hasFlag func(mailbox.Flags) Criterion) Criterion {
	var all []Criterion
	add := func(holds Criterion, wanted bool) {
		if !wanted {
			holds = Not(holds)
		}
		all = append(all, holds)
	}
	for _, t := range q.Terms {
		add(hasTerm(t), !t.Excluded)
	}
	if q.HasAttachment != nil {
		add(HasAttachment(), *q.HasAttachment)
	}
	if !q.After.IsZero() || !q.Before.IsZero() {
		add(Entry(func(e *mailbox.Entry) bool { return q.InPeriod(e.Received()) }), true)
	}
	if q.Unread != nil {
		add(hasFlag(mailbox.Seen), !*q.Unread)
	}
	if q.Starred != nil {
		add(hasFlag(mailbox.Flagged), *q.Starred)
	}
	return And(all...)
}

// hasTerm holds if the term occurs, whether or not it is excluded.
func hasTerm(t analysis.Term) Criterion {
	terms := []analysis.Term{t}
	inHeaderOnly := t.Fields&^analysis.HeaderFields == 0
	return indexed(fulltext.HasTerm(t), func(c *candidate) verdict {
		header, known := c.header(inHeaderOnly)
		if !known || c.ctx.Err() != nil {
			return undecided
		}
		matcher := analysis.NewMatcher(terms)
		if inHeaderOnly {
			analysis.WalkHeader(header, matcher.Add)
		} else {
			err := analysis.Walk(c.root, func(p analysis.Passage) bool { return matcher.Add(p) && c.ctx.Err() == nil })
			if err == nil && !matcher.Found(0) && t.Fields&analysis.AttachmentText != 0 {
				err = c.search.attachments.spend(c.ctx, func(ctx context.Context) error {
					return analysis.WalkAttachments(ctx, c.root, matcher.Add)
				})
			}
			c.err = cmp.Or(c.err, err)
		}
		return verdictOf(matcher.Found(0))
	})
}

// indexed asks the full-text index, once for each search, and leaves to scan what the index does not know.
func indexed(condition fulltext.Condition, scan Criterion) Criterion {
	var owner *Search
	var hits *fulltext.Hits
	return func(c *candidate) verdict {
		if owner != c.search {
			looked, err := c.search.lookUp(c.ctx, condition)
			if err != nil {
				c.err = err
				return no
			}
			owner, hits = c.search, looked
		}
		if found, known := hits.Get(uint32(c.entry.Message)); known {
			return verdictOf(found)
		}
		return scan(c)
	}
}
