package searchindex

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/files/thumbnail"
	"grange/internal/identity/userdata"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// reviewInterval is how often the indexes of unchanged buckets are looked at, for damage and for what is due.
	reviewInterval = time.Hour
	// compareInterval is how often a busy Indexer looks for further buckets that have changed.
	compareInterval = 10 * time.Second
	// maxStepTime bounds a step whose store does not answer.
	maxStepTime = 10 * time.Minute
	// retryDelay is the pause for a bucket after a failure.
	retryDelay = 30 * time.Second
	// maxFailures is how many steps may fail in a row before files that cannot be read are passed over.
	maxFailures = 5
)

// IndexerOptions are the parts of an Indexer. All but Applied are needed.
type IndexerOptions struct {
	Thumbnails *thumbnail.Service
	// Describe returns a file's own date and its media type.
	Describe func(*object.Version) (modified time.Time, mediaType string)
	// Applied returns a number that changes with each change in an index group; 0: another node indexes that group's
	// buckets. Default: this node indexes all buckets, and looks at each in each round.
	Applied func(context.Context, id.Group) uint64
	Now     func() time.Time
}

// Indexer keeps the indexes up to date, a step at a time. It is for one goroutine. Several nodes may run one for the
// same bucket, at the price of wasted work.
//
// A round asks only the groups in which something has changed for the state of their buckets, and reads an index only
// if its bucket has changed.
type Indexer struct {
	indexes *Indexes
	o       IndexerOptions

	lastBucket id.Bucket                     // of the catalog when buckets were listed
	generation catalog.Generation            // the same
	buckets    map[id.Group][]*watchedBucket // all that clients can have
	applied    map[id.Group]uint64           // when the group's buckets were last compared
	compared   time.Time                     // zero: the caller has rested since
	reviewed   time.Time
	queue      []*watchedBucket // of this round
	unfinished []*watchedBucket // for the next round
}

type watchedBucket struct {
	bucket   catalog.Bucket // only the id and the ranges
	mark     *bucketMark    // when it was last queued; nil: look at its index
	isQueued bool
	failures int
	failedAt time.Time
}

// NewIndexer returns an Indexer that has seen no bucket yet.
func (x *Indexes) NewIndexer(o IndexerOptions) *Indexer { return &Indexer{indexes: x, o: o} }

// Step works for a few seconds on one index, and reports whether there is more to do now. Buckets take turns. It does
// nothing before format 6, nor during a full restore.
func (ix *Indexer) Step(ctx context.Context) (more bool, err error) {
	if len(ix.queue) == 0 {
		if err := ix.beginRound(ctx); err != nil || len(ix.queue) == 0 {
			ix.compared = time.Time{}
			return false, err
		}
	}
	w := ix.queue[0]
	ix.queue = ix.queue[1:]
	unfinished := false
	err = panics.Do("file indexer", func() (err error) {
		unfinished, err = ix.updateBucket(ctx, w)
		return err
	})
	switch {
	case errors.Is(err, catalog.ErrNotFound) || errors.Is(err, store.ErrNoBucket) || err == nil && !unfinished:
		w.isQueued = false
		w.failures = 0
		return true, nil
	case err == nil:
		w.failures = 0
	default:
		w.failures++
		w.failedAt = ix.o.Now()
	}
	ix.unfinished = append(ix.unfinished, w)
	if err != nil && !errors.Is(err, errOvertaken) && !errors.Is(err, errMoved) {
		return true, fmt.Errorf("index bucket %s: %w", w.bucket.ID, err)
	}
	return true, nil
}

// beginRound queues the buckets that have changed, and those whose work is not finished.
func (ix *Indexer) beginRound(ctx context.Context) error {
	var waiting []*watchedBucket
	for _, w := range ix.unfinished {
		if w.failures > 1 && ix.o.Now().Sub(w.failedAt).Abs() < retryDelay {
			waiting = append(waiting, w)
		} else {
			ix.queue = append(ix.queue, w)
		}
	}
	ix.unfinished = waiting
	if ix.o.Now().Sub(ix.compared).Abs() < compareInterval {
		return nil
	}
	ix.compared = ix.o.Now()
	if err := ix.listBuckets(); err != nil {
		return err
	}
	var failed error
	for group := range ix.buckets {
		applied := ix.appliedIn(ctx, group)
		if applied == 0 || applied == ix.applied[group] {
			continue
		}
		err := ix.queueChanged(ctx, group)
		if err == nil {
			ix.applied[group] = applied
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (ix *Indexer) appliedIn(ctx context.Context, group id.Group) uint64 {
	if ix.o.Applied == nil {
		return ix.applied[group] + 1
	}
	return ix.o.Applied(ctx, group)
}

// listBuckets reads this node's replica of the catalog when a bucket was made, and for each review. A restore or a
// recovery starts a review.
func (ix *Indexer) listBuckets() error {
	v := ix.indexes.catalog.View()
	if present, err := v.Format(); err != nil || present < format.Six || store.CheckNoRestore(v) != nil {
		*ix = Indexer{indexes: ix.indexes, o: ix.o}
		return err
	}
	generation, err := v.Generation()
	if err != nil {
		return err
	}
	last, err := v.LastBucket()
	isReview := ix.o.Now().Sub(ix.reviewed).Abs() >= reviewInterval || generation != ix.generation
	if err != nil || last == ix.lastBucket && !isReview {
		return err
	}
	known := map[id.Bucket]*watchedBucket{}
	for _, group := range ix.buckets {
		for _, w := range group {
			known[w.bucket.ID] = w
		}
	}
	all := map[id.Group][]*watchedBucket{}
	for page, more := (catalog.Page{}), true; more; more = page.After != "" {
		buckets, next, err := v.Buckets(page)
		if err != nil {
			return fmt.Errorf("list buckets: %w", err)
		}
		for i := range buckets {
			b, w := &buckets[i], known[buckets[i].ID]
			if !userdata.ClientBuckets.Matches(b.Name) {
				continue
			}
			if w == nil {
				w = &watchedBucket{bucket: catalog.Bucket{ID: b.ID, Ranges: b.Ranges}}
			}
			if isReview {
				w.mark = nil
			}
			all[b.Group("")] = append(all[b.Group("")], w)
		}
		page.After = next
	}
	ix.buckets = all
	ix.lastBucket = last
	ix.generation = generation
	ix.applied = map[id.Group]uint64{}
	if isReview {
		ix.reviewed = ix.o.Now()
	}
	return nil
}

func (ix *Indexer) queueChanged(ctx context.Context, group id.Group) error {
	request := ix.indexes.store.Begin(ctx, store.RequestOptions{}) // one barrier for all
	defer request.End()
	for _, w := range ix.buckets[group] {
		state, err := request.State(ctx, &w.bucket)
		if errors.Is(err, store.ErrNoBucket) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read the state of bucket %s: %w", w.bucket.ID, err)
		}
		if mark := markOf(&state); state.Tree.Stage == engine.Tree && (w.mark == nil || *w.mark != mark) {
			w.mark = &mark
			if !w.isQueued {
				w.isQueued = true
				ix.queue = append(ix.queue, w)
			}
		}
	}
	return nil
}

func (ix *Indexer) updateBucket(ctx context.Context, w *watchedBucket) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxStepTime)
	defer cancel()
	if ix.appliedIn(ctx, w.bucket.Group("")) == 0 {
		w.mark = nil
		return false, nil
	}
	s := ix.indexes.store
	v, err := s.Catalog(ctx)
	if err == nil {
		err = store.CheckNoRestore(v)
	}
	if err != nil {
		return false, err
	}
	u := &update{indexer: ix, now: ix.o.Now(), isLenient: w.failures >= maxFailures, batch: newBatch()}
	if u.bucket, err = v.Bucket(w.bucket.ID); err != nil {
		return false, err
	}
	p, err := db.SystemPartition(ctx, s, Bucket, partitionKey(w.bucket.ID))
	if err != nil {
		return false, fmt.Errorf("open the system bucket: %w", err)
	}
	if u.storedIndex, err = ix.indexes.read(ctx, p); err != nil {
		return false, err
	}
	u.store = s.Begin(ctx, store.RequestOptions{})
	defer u.store.End()
	if u.state, err = u.store.State(ctx, u.bucket); err != nil {
		return false, err
	}
	more, err = u.run(ctx)
	return more, u.noteDamage(ctx, err)
}
