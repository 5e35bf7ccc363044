package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/store/lifecycle"
)

const (
	lifecycleScan  = 2000 // buckets that one step looks at for rules
	lifecyclePage  = 1000 // versions or uploads that one step judges
	lifecycleBatch = 200  // of them that one command ends
)

// LifecycleOptions are what the lifecycle worker of a node works with.
type LifecycleOptions struct {
	// Groups lists the groups of which this node has replicas; they may change at any time.
	Groups   func() []id.Group
	Calendar lifecycle.Calendar
	// Places is where the node keeps how far it came with each bucket. Losing it costs walking twice.
	Places kv.Store
	// Expired, if set, is told of all that was ended, after it was. It must not block.
	Expired func(LifecycleEvent)
}

// LifecycleEvent is the end of a version or an upload by a rule.
type LifecycleEvent struct {
	Bucket *catalog.Bucket
	Key    string
	Kind   object.ExpiryKind
	Rule   string // its id
	// Version is what was removed, or the delete marker that was made; zero for an upload. It comes without Bucket, Key,
	// Lock and Meta.
	Version object.Version
}

// LifecycleProgress tells how far a round is, in versions and uploads. Total is what the index counts in the buckets
// with rules.
type LifecycleProgress struct {
	Done, Total int64
	Ended       int64 // by the rules
	Idle        bool  // there is nothing to do for now
}

// Lifecycle ends what the lifecycle rules of the buckets say has had its time. It works in rounds, driven by Step: it
// looks for buckets with rules in the groups that this node leads, and walks through the versions and the uploads of
// each, once a day and whenever its rules changed. What it judges it reads from the replica here, which may be behind.
// So each judgement is checked again where it is carried out, in the command: see index.Expire.
//
// Rules that were replaced or taken away bind no step that begins later: each step asks the catalog first. What a step
// that is under way has judged may still be carried out, for as long as one page takes.
//
// Its time is that of the locks (Options.LockClock): while too few clocks are known, nothing has had its time.
type Lifecycle struct {
	store *Store
	o     LifecycleOptions
	round *round
	last  LifecycleProgress // of the round before
}

// round is a look through all groups.
type round struct {
	day     int64
	groups  []id.Group // still to be searched, the first from bucket on
	bucket  id.Bucket
	errands []errand // found, not begun
	walk    *walk    // under way
	LifecycleProgress
}

// errand is a bucket to walk through.
type errand struct {
	group  id.Group
	bucket id.Bucket
	count  int64 // of versions and uploads
}

// NewLifecycle is the lifecycle worker of this node.
func (s *Store) NewLifecycle(o LifecycleOptions) *Lifecycle {
	if o.Expired == nil {
		o.Expired = func(LifecycleEvent) {}
	}
	return &Lifecycle{store: s, o: o}
}

// Rest is how long the worker may wait when there is nothing to do: rules that are new are found after it.
func (w *Lifecycle) Rest() time.Duration {
	day := w.o.Calendar.Day
	if day <= 0 {
		day = 24 * time.Hour
	}
	return min(max(day/288, 100*time.Millisecond), 5*time.Minute)
}

// Step does a bounded piece of work: it looks at so many buckets, or judges a page of one. A bucket that cannot be
// worked on is left until the next round.
func (w *Lifecycle) Step(ctx context.Context) (LifecycleProgress, error) {
	now := w.store.lockNow()
	if now.IsZero() {
		return LifecycleProgress{Idle: true}, nil
	}
	if w.round == nil {
		w.begin(now)
	}
	r := w.round
	var err error
	switch {
	case len(r.groups) > 0:
		err = w.search(ctx)
	case r.walk != nil:
		if err = w.advance(ctx, now); err != nil {
			err = fmt.Errorf("lifecycle of bucket %d: %w", r.walk.bucket, err)
			r.walk = nil
		}
	case len(r.errands) > 0:
		r.walk, r.errands = newWalk(r.errands[0]), r.errands[1:]
	default:
		err = w.end()
	}
	if w.round == nil {
		return w.last, err
	}
	return r.LifecycleProgress, err
}

func (w *Lifecycle) begin(now time.Time) {
	w.round = &round{day: w.o.Calendar.Number(now)}
	for _, g := range w.o.Groups() {
		if g >= id.FirstIndexGroup && w.store.leads(g) {
			w.round.groups = append(w.round.groups, g)
		}
	}
}

// end forgets the places of buckets that had no errand for long: they are gone, or have no rules, or are another
// node's.
func (w *Lifecycle) end() error {
	w.last, w.last.Idle = w.round.LifecycleProgress, true
	day := w.round.day
	w.round = nil
	return w.places().forgetBefore(day - 1)
}

func (w *Lifecycle) places() places { return places{w.o.Places} }

// search looks for buckets with rules that were not walked through today.
func (w *Lifecycle) search(ctx context.Context) error {
	r := w.round
	g := r.groups[0]
	rules, err := w.store.replicas.ReadCatalog(ctx)
	if err != nil {
		return err
	}
	v := w.store.replicas.Local(g)
	defer v.Close()
	seen, last := 0, id.Bucket(0)
	var failed error
	err = v.EachBucket(r.bucket, func(b id.Bucket, stats engine.BucketStats) bool {
		if seen == lifecycleScan {
			return false
		}
		seen, last = seen+1, b
		if stats.Sealed || stats.Versions+stats.Uploads == 0 {
			return true
		}
		due, err := w.isDue(rules, g, b)
		if due {
			e := errand{g, b, stats.Versions + stats.Uploads}
			r.errands = append(r.errands, e)
			r.Total += e.count
		}
		failed = errors.Join(failed, err)
		return true
	})
	if r.bucket = last + 1; seen < lifecycleScan || err != nil {
		r.groups, r.bucket = r.groups[1:], 0
	}
	return errors.Join(err, failed)
}

// isDue tells whether a bucket has rules by which it was not walked through to the end today.
func (w *Lifecycle) isDue(v catalog.View, g id.Group, b id.Bucket) (bool, error) {
	found, err := v.Bucket(b)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	text, ok := found.Config[lifecycle.Document]
	if !ok {
		return false, nil
	}
	p, err := w.places().load(g, b)
	return !p.done || p.day != w.round.day || p.rules != digestOf(text), err
}
