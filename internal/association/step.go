package association

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/record"
)

const (
	bucketName = catalog.SystemBucket + "association"
	// Affairs is the partition of the register, the circles and the books.
	Affairs = "affairs"
	// WritesMax is how many records one step can write.
	WritesMax = item.WritesMax - 1

	// rootKey is written by every step of a partition.
	rootKey = "root"
)

// Step reads and writes the records of a partition as if nobody else did meanwhile, at any node.
type Step struct {
	Settings *Settings
	Now      time.Time
	Today    Day

	s       *Service
	items   record.Partition
	written map[string][]byte // nil deletes
	changed []string          // the parties of which the journal is to hear
	outbox  string            // the key of that note
}

// Change stores all that f writes, or nothing. f is called again when another node came first, so it must have no other
// effect. It may call View, but not Change.
func (s *Service) Change(ctx context.Context, partition string, f func(*Step) error) error {
	var last *Step
	err := s.turns.Do(ctx, partition, func() error {
		return record.Retry(ctx, func() (bool, error) {
			return s.attempt(ctx, partition, true, func(t *Step) error {
				last = t
				return f(t)
			})
		})
	})
	if err == nil && last.outbox != "" {
		s.afterStep(ctx, func(ctx context.Context) error { return s.deliver(ctx, last.outbox) })
	}
	return err
}

// Pace refuses a person who makes changes faster than hands do. It comes before each that takes no office: any change
// makes the steps of others start again, so one script could keep a treasurer from ever finishing.
func (s *Service) Pace(p *people.Person) error {
	const atOnce, thenEvery = 40, 20 * time.Second
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paces[p.ID] == nil {
		s.paces[p.ID] = rate.NewLimiter(rate.Every(thenEvery), atOnce)
	}
	if !s.paces[p.ID].AllowN(s.Now(), 1) {
		return Refuse(phrase.New("affairs.too-fast"))
	}
	return nil
}

// paced is a Change of Affairs that takes no office.
func (s *Service) paced(ctx context.Context, by *people.Person, f func(*Step) error) error {
	if err := s.Pace(by); err != nil {
		return err
	}
	return s.Change(ctx, Affairs, f)
}

// View has f read as of one moment. f is called again if something changed while it read. What it writes is dropped.
func (s *Service) View(ctx context.Context, partition string, f func(*Step) error) error {
	return record.Retry(ctx, func() (bool, error) { return s.attempt(ctx, partition, false, f) })
}

// Peek is View without the one moment: f is called once, and each record is as new as those read before it, or newer.
// It is for pages of a partition that many write at once, where View would start again until they are done.
func (s *Service) Peek(ctx context.Context, partition string, f func(*Step) error) error {
	_, err := s.attempt(ctx, partition, false, f)
	return err
}

// Used tells whether the affairs may have stored anything. Unlike a step, it does not make their bucket.
func (s *Service) Used(ctx context.Context) (bool, error) {
	_, err := s.Store.Bucket(ctx, bucketName)
	if errors.Is(err, store.ErrNoBucket) {
		return false, nil
	}
	return err == nil, err
}

func (s *Service) attempt(
	ctx context.Context, partition string, stores bool, f func(*Step) error,
) (again bool, _ error) {
	b, err := s.Store.SystemBucket(ctx, bucketName)
	if err != nil {
		return false, err
	}
	request := s.Store.Begin(ctx, store.RequestOptions{})
	defer request.End()
	t := &Step{s: s, items: record.Partition{Store: request, Bucket: b, Key: partition}, written: map[string][]byte{}}
	before, err := t.revision(ctx)
	if err == nil {
		t.Settings, err = s.Settings()
	}
	if err != nil {
		return false, err
	}
	t.Now, t.Today = s.Now().UTC(), s.Today(t.Settings)
	if err = f(t); err == nil && len(t.written) > WritesMax {
		err = Refuse(phrase.New("affairs.too-many"))
	}
	if err != nil || !stores || len(t.written) == 0 {
		after, failure := t.revision(ctx)
		return failure == nil && after != before, cmp.Or(err, failure)
	}
	writes := []store.ItemWrite{record.Put(rootKey, &struct{}{}, record.AsRead(before))}
	for _, key := range slices.Sorted(maps.Keys(t.written)) {
		writes = append(writes, store.ItemWrite{Key: key, Data: t.written[key], Deleted: t.written[key] == nil})
	}
	err = t.items.Change(ctx, writes...)
	return errors.Is(err, store.ErrPrecondition), err
}

func (t *Step) revision(ctx context.Context) (uint64, error) {
	_, revision, err := record.Read[struct{}](ctx, t.items, rootKey)
	if errors.Is(err, record.ErrNotFound) {
		return 0, nil
	}
	return revision, err
}

// Get reads a record, or is ErrNotFound. Like Each, it sees what the step has written.
func Get[T any](ctx context.Context, t *Step, key string) (*T, error) {
	raw, written := t.written[key]
	switch {
	case raw != nil:
		return record.Decode[T](raw, key)
	case written || len(key) > item.KeyMax:
		return nil, ErrNotFound
	}
	found, _, err := record.Read[T](ctx, t.items, key)
	if errors.Is(err, record.ErrNotFound) {
		return nil, ErrNotFound
	}
	return found, err
}

// Each visits the records whose keys begin with a prefix, in their order, and last those that the step has written.
func Each[T any](ctx context.Context, t *Step, prefix string, visit func(key string, record *T) error) error {
	written := map[string][]byte{}
	for key, raw := range t.written {
		if strings.HasPrefix(key, prefix) {
			written[key] = raw
		}
	}
	err := record.Each(ctx, t.items, prefix, func(key string, one *T) error {
		if _, replaced := written[key]; replaced {
			return nil
		}
		return visit(key, one)
	})
	for _, key := range slices.Sorted(maps.Keys(written)) {
		if err == nil && written[key] != nil {
			var one *T
			if one, err = record.Decode[T](written[key], key); err == nil {
				err = visit(key, one)
			}
		}
	}
	return err
}

// Put writes a record of at most item.ValueMax bytes. nil deletes.
func Put[T any](t *Step, key string, one *T) {
	if t.written[key] = nil; one != nil {
		t.written[key] = record.Encode(one)
	}
}
