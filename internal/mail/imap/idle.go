package imap

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"grange/internal/lib/quorum"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// idle is IDLE (RFC 2177). The waiting is that between commands, so it takes no place of any.
func (c *conn) idle(ctx context.Context, p *imapwire.Parser) error {
	if err := p.End(); err != nil {
		return err
	}
	c.w.Raw("+ Waiting.\r\n")
	if err := c.poll(ctx); err != nil {
		return err
	}
	c.more = func(ctx context.Context, line string) error {
		if !strings.EqualFold(line, "DONE") {
			return bad("Expected DONE.")
		}
		return c.poll(ctx)
	}
	return nil
}

// pushesSelected says whether the client is told of changes in its folder while the server waits for it.
func (c *conn) pushesSelected() bool {
	if c.notifier != nil {
		return c.selected != nil && c.notifier.selected.added
	}
	return c.selected != nil && c.more != nil
}

// watched are the mailboxes of which the client wants to hear, each with what it knows.
func (c *conn) watched() map[*mailbox.Mailbox]uint64 {
	modSeqs := map[*mailbox.Mailbox]uint64{}
	if c.notifier != nil {
		maps.Copy(modSeqs, c.notifier.modSeqs)
	}
	if s := c.selected; c.pushesSelected() {
		modSeqs[s.box] = min(s.view.ModSeq, cmp.Or(modSeqs[s.box], s.view.ModSeq))
	}
	return modSeqs
}

// push tells what has changed.
func (c *conn) push(ctx context.Context) (err error) {
	if c.pushesSelected() {
		c.byUID, c.keepNumbers = c.notifier != nil, c.more == nil && c.notifier.selected.filter != "SELECTED"
		err = c.poll(ctx)
	}
	return cmp.Or(err, c.tellEvents(ctx), c.w.Flush())
}

// watch serves IDLE and NOTIFY until stop is called. A failure wakes the connection, and stop gives it.
func (c *conn) watch(ctx context.Context) (stop func() error) {
	if c.notifier == nil && !c.pushesSelected() {
		return func() error { return nil }
	}
	ctx = quorum.Begin(ctx, c.watchAccess())
	waiting, cancel := context.WithCancel(ctx)
	failed := make(chan error, 1)
	go func() {
		defer close(failed)
		defer c.survive(ctx)
		var err error
		for err == nil {
			if err = mailbox.WaitAny(waiting, c.watched()); waiting.Err() != nil {
				return
			}
			if err == nil && c.notifier != nil { // it may fetch messages
				err = c.work(ctx, func() error { return c.push(ctx) })
			} else if err == nil {
				err = c.push(ctx)
			}
		}
		failed <- err
		c.Wake()
	}()
	return func() error {
		cancel()
		return <-failed
	}
}
