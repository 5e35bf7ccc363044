package imap

import (
	"context"
	"time"

	"grange/internal/mail/mailbox"
)

// pipeline is FETCH commands that came together, as programs send them to copy a mailbox. They share one look at the
// mailbox and one reader: between homes these take most of the time. That is linearizable, since all of the commands
// had been sent before the look.
type pipeline struct {
	reads  int // of the connection, before the look
	began  time.Time
	view   *mailbox.View
	reader *mailbox.Reader // nil: none was needed yet
}

// pipelineLasts bounds how long a slow client can use one check of its login.
const pipelineLasts = time.Second

// joinPipeline is poll, unless the command has come together with the last one.
func (c *conn) joinPipeline(ctx context.Context) error {
	p, s := &c.pipeline, c.selected
	if p.view == s.view && p.reads == c.reads && time.Since(p.began) < pipelineLasts && len(s.expunged) == 0 {
		return nil
	}
	p.end()
	err := c.poll(ctx)
	if err == nil {
		*p = pipeline{reads: c.reads, began: time.Now(), view: s.view}
	}
	return err
}

func (p *pipeline) openReader(ctx context.Context, box *mailbox.Mailbox) (_ *mailbox.Reader, err error) {
	if p.reader == nil {
		p.reader, err = box.Reader(ctx)
	}
	return p.reader, err
}

// messageSource opens the messages of one FETCH.
type messageSource struct {
	pipeline *pipeline
	box      *mailbox.Mailbox
	// all is set if each of these entries is going to be opened, in this order. They are then read ahead.
	all   []*mailbox.Entry
	ahead *mailbox.ReadAhead
}

func (s *messageSource) open(ctx context.Context, e *mailbox.Entry) (*mailbox.Content, error) {
	reader, err := s.pipeline.openReader(ctx, s.box)
	if err != nil {
		return nil, err
	}
	if s.all == nil {
		return reader.Open(ctx, e)
	}
	if s.ahead == nil {
		s.ahead = reader.ReadAhead(s.all)
	}
	return s.ahead.Next(ctx)
}

func (s *messageSource) close() {
	if s.ahead != nil {
		s.ahead.Close()
	}
}

func (p *pipeline) end() {
	if p.reader != nil {
		p.reader.Close()
	}
	*p = pipeline{}
}
