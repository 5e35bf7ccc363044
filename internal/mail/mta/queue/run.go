package queue

import (
	"context"
	"errors"
	"sync"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// headStart lets another node make the next attempt: its line may be the better one.
	headStart = 3 * time.Second
	// rest is how long this node leaves an entry alone after it has tried, unless the entry changes.
	rest = 5 * time.Second
)

// Backlog tells how many entries wait, and since when, as far as Run has seen.
func (q *Queue[Job]) Backlog() (entries int, oldest time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.mu.schedule.slots {
		if oldest.IsZero() || s.created.Before(oldest) {
			oldest = s.created
		}
	}
	return len(q.mu.schedule.slots), oldest
}

// Run works on entries that are due until ctx ends, and waits for the attempts that are under way.
func (q *Queue[Job]) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for again := true; again; again = pause(ctx, rest) {
			q.report(ctx, panics.Do("mail queue", func() error { return q.follow(ctx) }))
		}
	})
	var lastThorough time.Time
	for {
		var keys []string
		waiting, thorough := true, time.Since(lastThorough) >= time.Second
		if thorough {
			lastThorough = time.Now()
		}
		panics.Run("mail queue", func() { keys, waiting = q.pick(thorough) })
		for _, key := range keys {
			running.Go(func() {
				q.report(ctx, panics.Do("mail queue", func() error { return q.try(ctx, key) }))
				q.endWork(key)
				signal(q.wake)
			})
		}
		var tick <-chan time.Time
		if waiting {
			tick = time.After(time.Second)
		}
		select {
		case <-q.wake:
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (q *Queue[Job]) report(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrLost) {
		q.o.Failed(err)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// follow reads all entries into the schedule, and keeps that up to date until something fails.
func (q *Queue[Job]) follow(ctx context.Context) error {
	p, err := q.items(ctx)
	if err != nil {
		return err
	}
	w := &store.ItemWatch{
		Changes:   item.Changes{Partition: partition, Span: item.WithPrefix(entryPrefix), Limit: 200},
		Permitted: func(*store.Store) error { return nil },
	}
	defer w.Close()
	q.mu.Lock()
	q.mu.schedule = newSchedule()
	q.mu.Unlock()
	page, err := p.Store.WatchItems(ctx, p.Bucket, w)
	for err == nil {
		if len(page.Items) > 0 {
			q.report(ctx, q.learn(page.Items))
			w.Since, w.Began = page.Revision, page.Began
			page, err = p.Store.WatchItems(ctx, p.Bucket, w)
			continue
		}
		changed := make(chan struct{}, 1)
		w.Wait(time.Now().Add(time.Hour), func() { signal(changed) }) //nolint:contextcheck // Close ends it
		select {
		case <-changed:
			page, err = p.Store.LookAgain(ctx, p.Bucket, w)
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// learn takes changes into the schedule. An entry of a newer program is left to that.
func (q *Queue[Job]) learn(changed []store.Item) (failure error) {
	defer signal(q.wake)
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, i := range changed {
		q.mu.schedule.remove(i.Key)
		last := i.Values[len(i.Values)-1]
		if last.Deleted {
			continue
		}
		e, err := db.Decode[Entry[struct{}]](last.Data, i.Key)
		if err != nil {
			failure = err
			continue
		}
		e.redate(q.o.Now())
		if e.Node == q.o.Node {
			e.Due = e.Due.Add(headStart)
		}
		s := &slot{
			groupKey: groupKey{
				exit: e.Exit, share: e.Share, local: e.Destination == "", background: e.Background, bulk: e.Bulk,
			},
			key: i.Key, message: e.Message, destination: e.Destination, created: e.Created, due: e.Due, size: e.Size,
		}
		q.mu.schedule.add(s)
		if _, busy := q.mu.working[i.Key]; !busy {
			q.mu.schedule.wait(s, s.due)
		}
	}
	return failure
}
