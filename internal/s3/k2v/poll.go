package k2v

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

// How long a request waits for a change.
const (
	waitUsual = 300 * time.Second
	waitMax   = 600 * time.Second
)

// poll is a request that waits for a change. It implements longpoll.Request.
type poll struct {
	*call
	watch  *store.ItemWatch
	until  time.Time
	page   *store.ItemPage             // what there is to answer
	err    error                       // instead of it
	answer func(*store.ItemPage) error // a page without items says that nothing changed
}

// wait answers with the changes of a range behind a revision, or after so many seconds at most. If there are none yet,
// the request has c.poll when it returns, and goes on with that.
func (c *call) wait(seconds uint64, w *store.ItemWatch, answer func(*store.ItemPage) error) error {
	w.By, w.Permitted = c.reader(), c.permitAgain
	page, err := c.store.WatchItems(c.ctx, c.bucket, w)
	if err != nil || len(page.Items) > 0 || seconds == 0 {
		w.Close()
		if err != nil {
			return err
		}
		return answer(page)
	}
	select {
	case c.server.watchers <- struct{}{}:
	default:
		w.Close()
		return refuse(ServiceUnavailable, "Too many requests wait for changes.")
	}
	until := time.Now().Add(min(time.Duration(min(seconds, 1<<20))*time.Second, waitMax))
	c.poll = &poll{call: c, watch: w, until: until, page: page, answer: answer}
	return nil
}

// Wait implements longpoll.Request.
func (p *poll) Wait(wake func()) { p.watch.Wait(p.until, wake) }

// Ready implements longpoll.Request.
func (p *poll) Ready(ctx context.Context) bool {
	if !time.Now().Before(p.until) {
		return true
	}
	ctx, cancel := context.WithDeadline(quorum.Begin(ctx, quorum.Read), p.until)
	defer cancel()
	p.ctx = ctx
	err := p.guard(func() error {
		page, err := p.server.o.Store.LookAgain(ctx, p.bucket, p.watch)
		if err == nil {
			p.page = page
		}
		return err
	})
	if ctx.Err() != nil {
		return true // the time was over while it asked
	}
	p.err = err
	return err != nil || len(p.page.Items) > 0
}

// Answer implements longpoll.Request.
func (p *poll) Answer(w http.ResponseWriter) {
	p.watch.Close()
	<-p.server.watchers
	p.answerTo(w)
	p.end(p.guard(func() error {
		if p.err != nil {
			return p.err
		}
		return p.answer(p.page)
	}))
}

// permitAgain decides anew, for a request that waited: its key may have been taken away since.
func (c *call) permitAgain(s *store.Store) error {
	who, err := c.server.signatures.Again(c.ctx, s, c.r, c.signed)
	if err != nil {
		return err
	}
	c.who = who
	return c.permit(s)
}

func pollItem(c *call) error {
	key, err := c.sortKey()
	if err != nil {
		return err
	}
	wanted, err := wantedForm(c.r.Header.Get("Accept"))
	if err != nil {
		return err
	}
	since, err := parseToken(c.signed.Query.Get("causality_token"), c.key, key)
	if err != nil {
		return err
	}
	seconds := uint64(waitUsual / time.Second)
	if text := c.signed.Query.Get("timeout"); text != "" {
		if seconds, err = strconv.ParseUint(text, 10, 64); err != nil {
			return refuse(InvalidRequest, "The timeout %q is no number of seconds.", text)
		}
	}
	w := &store.ItemWatch{Changes: item.Changes{Partition: c.key, Since: since}, Key: &key}
	return c.wait(seconds, w, func(page *store.ItemPage) error {
		if len(page.Items) == 0 {
			return c.send(http.StatusNotModified, nil)
		}
		return c.sendItem(wanted, &page.Items[0])
	})
}

func pollRange(c *call) error {
	var q struct {
		Prefix  *string `json:"prefix"`
		Start   *string `json:"start"`
		End     *string `json:"end"`
		Timeout *uint64 `json:"timeout"`
		Marker  *string `json:"seenMarker"`
	}
	if err := c.decode(&q); err != nil {
		return err
	}
	if err := checkKeys(c.key, ""); err != nil {
		return err
	}
	f := filter{Prefix: q.Prefix, Start: q.Start, End: q.End}
	span, err := f.span()
	if err != nil {
		return err
	}
	changes := item.Changes{Partition: c.key, Span: span, Limit: limitUsual}
	if q.Marker == nil { // who begins gets all there is, at once
		page, err := c.store.ChangedItems(c.ctx, c.bucket, changes, c.reader())
		if err != nil {
			return err
		}
		return c.sendChanges(span, page)
	}
	if changes.Since, changes.Began, err = parseMarker(*q.Marker, c.key, span); err != nil {
		return err
	}
	seconds := uint64(waitUsual / time.Second)
	if q.Timeout != nil {
		seconds = *q.Timeout
	}
	return c.wait(seconds, &store.ItemWatch{Changes: changes}, func(page *store.ItemPage) error {
		if len(page.Items) == 0 {
			return c.send(http.StatusNotModified, nil)
		}
		return c.sendChanges(span, page)
	})
}

// sendChanges answers with what changed in a range, and the marker to go on from.
func (c *call) sendChanges(span item.Span, page *store.ItemPage) error {
	answer := struct {
		Items  []entry `json:"items"`
		Marker string  `json:"seenMarker"`
	}{Items: []entry{}}
	for i := range page.Items {
		answer.Items = append(answer.Items, entryOf(&page.Items[i]))
	}
	answer.Marker = markerOf(c.key, span, page.Revision, page.Began)
	c.sendJSON(http.StatusOK, answer)
	return nil
}
