package queue

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"grange/internal/lib/panics"
)

const (
	// lease is how long a claim lasts that is not renewed.
	lease = 45 * time.Second
	// stopGrace is how long a node that stops still tries to write how an attempt ended.
	stopGrace = 10 * time.Second
)

// Claim is the right to work on an entry. Its holder changes Job, and then calls Save, Release or Done.
type Claim[Job any] struct {
	Entry[Job] // as it was claimed
	q          *Queue[Job]
}

// try claims an entry if it is due, and has it worked on.
func (q *Queue[Job]) try(ctx context.Context, key string) error {
	c := &Claim[Job]{q: q}
	err := q.update(ctx, key, func(e *Entry[Job]) action {
		if q.o.Store.TimeConfirmed() {
			e.redate(q.o.Now())
		}
		if e.Due.After(q.o.Now()) {
			return leave
		}
		e.Token, e.Node, e.Due = rand.Text(), q.o.Node, q.o.Now().Add(lease)
		c.Entry = *e
		return write
	})
	if err != nil {
		return err
	}
	var renewing sync.WaitGroup
	defer renewing.Wait()
	ctx, lost := context.WithCancel(ctx)
	defer lost()
	renewing.Go(func() {
		defer lost()
		defer panics.Recover("mail queue", nil)
		for pause(ctx, lease/3) {
			if errors.Is(c.change(ctx, write, func(e *Entry[Job]) { c.extend(e, lease) }), ErrLost) {
				lost()
			}
		}
	})
	err = panics.Do("mail queue", func() error { return q.o.Work(ctx, c) })
	if panics.Is(err) { // the job in memory may be half changed, so the stored one stays
		return errors.Join(err, c.change(ctx, write, setAside))
	}
	return err
}

// pause waits, and is false if the context ended first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *Claim[Job]) extend(e *Entry[Job], by time.Duration) {
	if until := c.q.o.Now().Add(by); until.After(e.Due) {
		e.Due = until
	}
}

// change writes only while the claim is still the present one.
func (c *Claim[Job]) change(ctx context.Context, a action, edit func(*Entry[Job]), more ...*Entry[Job]) error {
	return c.q.update(ctx, c.Key, func(e *Entry[Job]) action {
		if e.Token != c.Token {
			return leave
		}
		edit(e)
		return a
	}, more...)
}

// Split makes another entry for the same message, of the same age, in another share, to be tried after a while. The
// holder then takes that job out of its own. If it dies first, the next holder splits again under the same name, and so
// replaces the entry: jobs that are split must be safe to do twice.
func (c *Claim[Job]) Split(ctx context.Context, name, share string, j Job, after time.Duration) error {
	e := c.Entry
	e.Key, e.Share, e.Job, e.Token, e.Due = c.Key+"/"+name, share, j, "", c.q.o.Now().Add(after)
	// The content is kept as long as the claimed entry is there: so that is written, too.
	return c.change(ctx, write, func(*Entry[Job]) {}, &e)
}

// Fence succeeds only if a majority confirms that nobody else has claimed the entry. Nobody will for so long.
func (c *Claim[Job]) Fence(ctx context.Context, hold time.Duration) error {
	return c.change(ctx, write, func(e *Entry[Job]) {
		e.Fenced = true
		c.extend(e, hold)
	})
}

// settle writes how an attempt ended. What is not written is done again, so it insists: as long as the node runs, and
// a little longer.
func (c *Claim[Job]) settle(ctx context.Context, a action, edit func(*Entry[Job])) error {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, cancel) })()
	for {
		err := c.change(lasting, a, func(e *Entry[Job]) {
			e.Job, e.Fenced = c.Job, false
			edit(e)
		})
		if err == nil || errors.Is(err, ErrLost) || !pause(lasting, time.Second) {
			return err
		}
	}
}

// Save writes the job, and keeps the claim.
func (c *Claim[Job]) Save(ctx context.Context) error {
	return c.settle(ctx, write, func(e *Entry[Job]) { e.Due = c.q.o.Now().Add(lease) })
}

// Release writes the job, and has it tried again later.
func (c *Claim[Job]) Release(ctx context.Context, after time.Duration) error {
	return c.settle(ctx, write, func(e *Entry[Job]) { e.Token, e.Due = "", c.q.o.Now().Add(after) })
}

// Done removes the entry.
func (c *Claim[Job]) Done(ctx context.Context) error {
	return c.settle(ctx, remove, func(*Entry[Job]) {})
}
