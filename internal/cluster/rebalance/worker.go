package rebalance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
	"grange/internal/lib/worker"
)

const (
	copiesAtOnce = 256 // that are looked at between two questions to the catalog
	asksAtOnce   = 16  // copies about which the holders are asked at a time
	askTimeout   = 10 * time.Second
	lookEvery    = 5 * time.Second  // between looks, in memory, for a reason to begin a round
	restMin      = 10 * time.Second // after a round, without such a reason
	restMax      = 20 * time.Minute
	// cleanFor is how long a partition of which this node holds a part is not looked through again for what is too
	// much, without a reason. Others are empty then, which costs nothing to see.
	cleanFor = 24 * time.Hour
)

// Options are the parts of a Worker.
type Options struct {
	Self   id.Node
	Keeper *Keeper
	// Known is the cluster's layout as this node remembers it. Newest is at least as new as the call.
	Known  func() catalog.Layout
	Newest func(ctx context.Context) (catalog.Layout, error)
	// Up tells whether a node can be asked, from memory. Raise is that of remote.Client.
	Up    func(id.Node) bool
	Raise func(ctx context.Context, at id.Node, addr block.Address, epoch block.Epoch) (held bool, err error)
	// Patience is how long copies are kept that may go, since the layout could change back. 0: the room is needed.
	Patience func() time.Duration
	// Deleted is told what is gone after each round in which something went.
	Deleted func(copies int, bytes int64)
}

// Worker deletes what this node has and does not have to hold.
type Worker struct {
	o     Options
	since map[int]given     // by partition
	clean map[int]time.Time // when a partition of which this node holds a part had nothing too much in it
	next  int               // partition of this round; 0: between two rounds
	from  id.Hash           // in it
	rest  time.Duration
	until time.Time // no round before, but for a reason
	last  reason
	gone  tally // in this round
}

type tally struct {
	copies int
	bytes  int64
}

// given is since when this node does not hold all blocks of a partition, as far as it knows.
type given struct {
	at    time.Time
	epoch uint64 // of the layout, where the node still holds some of them
}

// reason is what makes a round due when it changes.
type reason struct {
	epoch  uint64
	proven int
	up     int // of the nodes that have proven
	urgent bool
}

// New makes a worker that begins a round.
func New(o Options) *Worker {
	return &Worker{o: o, since: map[int]given{}, clean: map[int]time.Time{}, rest: restMin}
}

// Step looks at some copies. It is the step of a worker; its progress counts partitions.
func (w *Worker) Step(ctx context.Context) (worker.Progress, error) {
	l, patience := w.o.Known(), w.o.Patience()
	now := reason{epoch: l.Epoch, proven: len(l.Proven), urgent: patience == 0}
	for _, n := range l.Proven {
		if w.o.Up(n) {
			now.up++
		}
	}
	if now != w.last {
		w.tell()
		w.last, w.next, w.from, w.rest, w.until, w.clean = now, 0, id.Hash{}, restMin, time.Time{}, map[int]time.Time{}
	}
	if time.Now().Before(w.until) {
		return worker.Progress{Idle: true, Rest: lookEvery}, nil
	}
	for w.next < len(l.Partitions) {
		var copies []block.Info
		if w.due(&l, patience) {
			var err error
			if copies, err = w.list(ctx, &l); err != nil {
				return worker.Progress{}, err
			}
			if len(copies) == 0 && w.from == (id.Hash{}) {
				w.clean[w.next] = time.Now()
			}
		}
		if len(copies) == 0 {
			w.next, w.from = w.next+1, id.Hash{}
			continue
		}
		if err := w.clear(ctx, &l, copies); err != nil {
			return worker.Progress{}, err
		}
		w.from = after(copies[len(copies)-1].Hash)
		return worker.Progress{Done: int64(w.next), Total: int64(len(l.Partitions))}, nil
	}
	w.tell()
	w.next, w.until = 0, time.Now().Add(w.rest)
	w.rest = min(2*w.rest, restMax)
	return worker.Progress{Idle: true, Rest: lookEvery}, nil
}

// tell reports what went in a round.
func (w *Worker) tell() {
	if w.gone.copies > 0 {
		w.o.Deleted(w.gone.copies, w.gone.bytes)
	}
	w.gone = tally{}
}

// due tells whether it is time to look at the copies in a partition. Unless room is needed, the holders are only asked
// when they have proven that they have everything: that saves most questions that would be answered with no.
func (w *Worker) due(l *catalog.Layout, patience time.Duration) bool {
	holders := l.Partitions[w.next]
	place := slices.Index(holders, w.o.Self)
	if len(holders) == 0 || place >= 0 && place < l.FewestCopies() {
		delete(w.since, w.next)
		return false
	}
	epoch := uint64(0)
	if place >= 0 {
		if time.Since(w.clean[w.next]) < cleanFor {
			return false
		}
		epoch = l.Epoch // which may have taken another bucket from this node
	}
	since, known := w.since[w.next]
	if !known || since.epoch != epoch {
		since = given{time.Now(), epoch}
		w.since[w.next] = since
	}
	return time.Since(since.at) >= patience && (patience == 0 || l.AllProven(w.next)) &&
		!slices.ContainsFunc(holders, func(h id.Node) bool { return h != w.o.Self && !w.o.Up(h) })
}

// list is the next copies that this node need not hold, of the partition that is looked at. All of one hash are among
// them.
func (w *Worker) list(ctx context.Context, l *catalog.Layout) (copies []block.Info, err error) {
	partitions, from := len(l.Partitions), w.from
	if from == (id.Hash{}) {
		from = layout.First(w.next, partitions)
	}
	err = w.o.Keeper.Each(ctx, from, func(i block.Info) bool {
		if layout.Partition(i.Hash, partitions) != w.next || len(copies) >= copiesAtOnce &&
			copies[len(copies)-1].Hash != i.Hash {
			return false
		}
		if slices.Contains(l.HoldersOf(i.Bucket, w.next), w.o.Self) {
			return true
		}
		copies = append(copies, i)
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list the copies here: %w", err)
	}
	return copies, nil
}

// clear deletes those of the copies that all holders have.
func (w *Worker) clear(ctx context.Context, known *catalog.Layout, copies []block.Info) error {
	watched := w.o.Keeper.begin(known.Epoch, copies)
	now, err := w.o.Newest(ctx)
	if err != nil || now.Epoch != known.Epoch {
		return ctx.Err() // nobody can say that they may go
	}
	had := make([]bool, len(copies))
	var asks errgroup.Group
	asks.SetLimit(asksAtOnce)
	for i, c := range copies {
		asks.Go(func() error {
			had[i] = w.allHave(ctx, now.HoldersOf(c.Bucket, w.next), c)
			return nil
		})
	}
	_ = asks.Wait() // no function fails
	var surplus []block.Info
	for i, c := range copies {
		if had[i] {
			surplus = append(surplus, c)
		}
	}
	if len(surplus) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	gone, err := w.o.Keeper.delete(ctx, watched, surplus)
	for _, c := range gone {
		w.gone.copies, w.gone.bytes = w.gone.copies+1, w.gone.bytes+c.StoredSize
	}
	if err != nil {
		return fmt.Errorf("delete copies that others have taken over: %w", err)
	}
	return nil
}

// allHave asks the holders for a block. It is false where there are none, or this node is one.
func (w *Worker) allHave(ctx context.Context, holders []id.Node, c block.Info) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if len(holders) == 0 || slices.Contains(holders, w.o.Self) {
		return false
	}
	for _, h := range holders {
		if held, err := w.o.Raise(ctx, h, c.Address, c.Epoch); err != nil || !held {
			return false
		}
	}
	return true
}

// after is the next hash.
func after(h id.Hash) id.Hash {
	for i := len(h) - 1; i >= 0; i-- {
		if h[i]++; h[i] != 0 {
			break
		}
	}
	return h
}
