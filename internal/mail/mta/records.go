package mta

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/store"
	"grange/internal/store/record"
)

// series is records that expire together. Each period has a partition, named by its first day.
type series struct {
	name   string
	period time.Duration
	keep   int // periods, with the present one
}

var (
	traces      = series{"trace", day, 14}
	greylisted  = series{"greylist", 7 * day, 2}
	reputations = series{"reputation", 30 * day, 2}
	rejections  = series{"rejected", day, 1}
	tlsSessions = series{"tls-out", day, 4} // ours with other servers, until they are reported
	tlsReported = series{"tls-in", day, 4}  // those of others with us
)

func (s series) at(t time.Time) string {
	return s.name + "/" + t.UTC().Truncate(s.period).Format(time.DateOnly)
}

// all are the partitions that are kept, the present one first.
func (s series) all(now time.Time) (partitions []string) {
	for i := range s.keep {
		partitions = append(partitions, s.at(now.Add(-time.Duration(i)*s.period)))
	}
	return partitions
}

// expire deletes the partitions that are not kept any more.
func (m *MTA) expire(ctx context.Context) error {
	b, err := m.o.Store.SystemBucket(ctx, Bucket)
	if err != nil {
		return err
	}
	for _, s := range []series{traces, greylisted, reputations, rejections, tlsSessions, tlsReported} {
		old, failure := m.o.Store.ItemPartitions(ctx, b, item.Partitions{
			Span: item.Span{From: s.name + "/", To: s.all(m.o.Now())[s.keep-1], Bounded: true}, Limit: 1000,
		})
		err = errors.Join(err, failure)
		for _, p := range old.Partitions {
			err = errors.Join(err, m.o.Store.DeleteItems(ctx, b, p.Key))
		}
	}
	return err
}

func (m *MTA) items(ctx context.Context, partition string) (record.Partition, error) {
	b, err := m.o.Store.SystemBucket(ctx, Bucket)
	return record.Partition{Store: m.o.Store, Bucket: b, Key: partition}, err
}

// read gives a record and its revision; the zero value and 0 if there is none.
func read[T any](ctx context.Context, m *MTA, partition, key string) (*T, uint64, error) {
	p, err := m.items(ctx, partition)
	if err != nil {
		return nil, 0, err
	}
	one, revision, err := record.Read[T](ctx, p, key)
	if errors.Is(err, record.ErrNotFound) {
		return new(T), 0, nil
	}
	return one, revision, err
}

// update writes what change makes of a record, if it returns true. It is called again when others came before.
func update[T any](ctx context.Context, m *MTA, partition, key string, change func(*T) bool) error {
	p, err := m.items(ctx, partition)
	if err != nil {
		return err
	}
	for {
		one, revision, err := read[T](ctx, m, partition, key)
		if err != nil || !change(one) {
			return err
		}
		if err := p.Change(ctx, record.Put(key, one, record.AsRead(revision))); !errors.Is(err, store.ErrPrecondition) {
			return err
		}
	}
}

// sweep visits the records of a partition, and deletes those for which visit returns true.
func sweep[T any](ctx context.Context, m *MTA, partition string, visit func(key string, one *T) bool) error {
	p, err := m.items(ctx, partition)
	if err != nil {
		return err
	}
	return record.Each(ctx, p, "", func(key string, one *T) error {
		if !visit(key, one) {
			return nil
		}
		return p.Change(ctx, store.ItemWrite{Key: key, Deleted: true})
	})
}

// counters are a record of numbers that all nodes add to.
type counters map[string]int64

const (
	bufferMax   = 5000 // events, and as many counters; more are dropped
	countersMax = 50   // of one record
)

// buffer has the events and counts that are not written yet. No message waits for them, and a crash loses them.
type buffer struct {
	flushing sync.Mutex
	mu       sync.Mutex
	events   []Event
	counts   map[counter]int64
}

type counter struct{ partition, key, name string }

func (m *MTA) count(s series, key, name string, n int64) {
	c, b := counter{s.at(m.o.Now()), key, name}, &m.buffer
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.counts == nil {
		b.counts = map[counter]int64{}
	}
	if len(b.counts) < bufferMax {
		b.counts[c] += n
	}
}

// sum adds up the counters of a key over all periods.
func (m *MTA) sum(ctx context.Context, s series, key string) (counters, error) {
	total := counters{}
	for _, partition := range s.all(m.o.Now()) {
		c, _, err := read[counters](ctx, m, partition, key)
		if err != nil {
			return nil, err
		}
		for name, n := range *c {
			total[name] += n
		}
	}
	return total, nil
}

// flush writes the buffer.
func (m *MTA) flush(ctx context.Context) error {
	b := &m.buffer
	b.flushing.Lock() // who asks for a trace waits for what is on its way
	defer b.flushing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	b.mu.Lock()
	events, counts := b.events, b.counts
	b.events, b.counts = nil, nil
	b.mu.Unlock()

	for partition, writes := range m.traceWrites(events) {
		p, err := m.items(ctx, partition)
		for some := range slices.Chunk(writes, 200) {
			if err == nil {
				err = p.Change(ctx, some...)
			}
		}
		if err != nil {
			return err
		}
	}
	for c, n := range counts {
		err := update(ctx, m, c.partition, c.key, func(all *counters) bool {
			if *all == nil {
				*all = counters{}
			}
			(*all)[c.name] += n
			return len(*all) <= countersMax
		})
		if err != nil {
			return err
		}
	}
	return nil
}
