package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"grange/internal/lib/panics"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/message/analysis"
)

const (
	// excerptBytes is how much of a message is read for its snippets. What follows is usually attachments.
	excerptBytes = 512 << 10
	// excerptWorkers is how many messages are open at a time.
	excerptWorkers = 4
	// maxKeptHeaderBytes bounds Excerpt.Header.
	maxKeptHeaderBytes = 8 << 10
	// subjectLead is how much of a subject may stand before its first match, in bytes.
	subjectLead = 200
)

// Excerpt shows why a message was found.
type Excerpt struct {
	// Subject and Body are nil where nothing matches.
	Subject, Body analysis.Snippet
	// Header is set if it and Body are all that a list shows: the message has no attachment. It saves reading a summary.
	Header message.Header
	// Gone says that the message has been forgotten.
	Gone bool
}

// Excerpts returns one for each entry.
func Excerpts(
	ctx context.Context, m *mailbox.Mailbox, entries []*mailbox.Entry, terms []analysis.Term,
) ([]Excerpt, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	reader, err := m.Reader(ctx)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	all := make([]Excerpt, len(entries))
	var budget attachmentBudget
	workers, ctx := errgroup.WithContext(ctx)
	for first := range min(excerptWorkers, len(entries)) {
		workers.Go(func() (err error) {
			defer panics.Recover("search snippets", &err)
			for i := first; i < len(entries); i += excerptWorkers {
				if all[i], err = readExcerpt(ctx, reader, entries[i], terms, &budget); err != nil {
					return fmt.Errorf("make a snippet of message %d: %w", entries[i].Message, err)
				}
			}
			return nil
		})
	}
	if err := workers.Wait(); err != nil {
		return nil, err
	}
	return all, nil
}

func readExcerpt(
	ctx context.Context, reader *mailbox.Reader, e *mailbox.Entry, terms []analysis.Term, budget *attachmentBudget,
) (excerpt Excerpt, _ error) {
	content, err := reader.Open(ctx, e)
	if errors.Is(err, mailbox.ErrNoMessage) {
		return Excerpt{Gone: true}, nil
	}
	if err != nil {
		return excerpt, err
	}
	defer content.Close()
	root, err := message.Parse(io.NewSectionReader(content, 0, min(content.Size(), excerptBytes)))
	if err != nil {
		return excerpt, err
	}
	excerpt.Subject = analysis.TextSnippet(root.Header.Text("Subject"), analysis.Subject, terms, subjectLead)
	if excerpt.Body, err = analysis.BodySnippet(root, terms); err != nil {
		return excerpt, err
	}
	if excerpt.Body != nil && content.Size() <= excerptBytes && len(root.Header) <= maxKeptHeaderBytes &&
		len(message.Split(root).Attachments) == 0 {
		excerpt.Header = root.Header
	}
	inAttachments := func(t analysis.Term) bool { return t.Fields&analysis.AttachmentText != 0 }
	if excerpt.Subject != nil || excerpt.Body != nil || !slices.ContainsFunc(terms, inAttachments) {
		return excerpt, nil
	}
	err = budget.spend(ctx, func(ctx context.Context) error {
		whole, err := message.Parse(content)
		if err == nil {
			excerpt.Body, err = analysis.AttachmentSnippet(ctx, whole, terms)
		}
		return err
	})
	return excerpt, err
}
