package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/store/notify"
)

const (
	noticePage    = 100              // events that are taken out of an outbox at once
	noticeAtOnce  = 8                // of them that are told at the same time
	noticeTurn    = 10 * time.Second // how long a target is told before it is looked what else there is
	noticeRetry   = time.Second      // after the first failure, and twice as long after each that follows
	noticeRest    = 5 * time.Minute  // at most
	noticeBoxesIn = 10_000           // outboxes of a group that one step looks at
)

// Notifier tells targets of the events that wait in the outboxes of the groups that this node leads.
//
// An event is told at least once. It is taken out of its outbox, by a command, after its target said that it has it;
// when the node or its leadership ends between the two, the next leader tells it again. Events of one key are told in
// their order, one after the other; those of different keys of an outbox up to eight at a time. An event that is not
// taken holds up those behind it, and is tried again, in the end every five minutes. Targets do not wait for each
// other.
type Notifier struct {
	store  *Store
	groups func() []id.Group
	wait   sync.WaitGroup // for the turns of targets
	mu     struct {
		sync.Mutex
		couriers map[string]*courier // by the name of the target
		report   NotifierReport
	}
}

// courier is what is known of a target.
type courier struct {
	busy     bool
	turns    int
	failures int // since the last event that was taken
	due      time.Time
	err      error
}

// NotifierReport is how telling goes, in the groups that this node leads.
type NotifierReport struct {
	Waiting uint64 // events
	Lost    uint64 // events that were dropped untold, ever
	Told    uint64 // events, since the start of this node
	Refused uint64 // attempts that failed, since the start of this node
	Failing []FailingTarget
}

// FailingTarget is one that did not take the last event that it was told.
type FailingTarget struct {
	Name string
	Err  error
}

// waitingBox is an outbox with its group.
type waitingBox struct {
	engine.Outbox
	group id.Group
}

func (b *waitingBox) isBarredFrom(t *notify.Target) bool {
	serves, known := t.Serves(b.Owner)
	return known && !serves
}

// NewNotifier is the notifier of this node. groups lists those of which it has replicas; they may change at any time.
func (s *Store) NewNotifier(groups func() []id.Group) *Notifier {
	n := &Notifier{store: s, groups: groups}
	n.mu.couriers = make(map[string]*courier)
	return n
}

// Report tells how it goes.
func (n *Notifier) Report() NotifierReport {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.mu.report
	for name, c := range n.mu.couriers {
		if c.err != nil {
			r.Failing = append(r.Failing, FailingTarget{name, c.err})
		}
	}
	slices.SortFunc(r.Failing, func(a, b FailingTarget) int { return cmp.Compare(a.Name, b.Name) })
	return r
}

// Wait returns when nothing is told any more, after the context of the last Step has ended.
func (n *Notifier) Wait() { n.wait.Wait() }

// Step looks what waits, and lets each target that is due have its turn beside it. A turn ends with ctx.
func (n *Notifier) Step(ctx context.Context) error {
	boxes := map[string][]waitingBox{}
	var report NotifierReport
	for _, g := range n.groups() {
		if g < id.FirstIndexGroup || !n.store.leads(g) {
			continue
		}
		waiting, lost, err := n.look(g, boxes)
		if err != nil {
			return err
		}
		report.Waiting += waiting
		report.Lost += lost
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.report.Waiting, n.mu.report.Lost = report.Waiting, report.Lost
	maps.DeleteFunc(n.mu.couriers, func(name string, c *courier) bool { return !c.busy && len(boxes[name]) == 0 })
	for name, list := range boxes {
		c := n.mu.couriers[name]
		if c == nil {
			c = &courier{}
			n.mu.couriers[name] = c
		}
		if !c.busy && !time.Now().Before(c.due) {
			c.busy = true
			c.turns++
			first := c.turns % len(list) // so that one event which is never taken does not keep those of other buckets for ever
			n.wait.Go(func() { n.turn(ctx, name, c, slices.Concat(list[first:], list[:first])) })
		}
	}
	return nil
}

// look adds the outboxes of a group to boxes, by target.
func (n *Notifier) look(g id.Group, boxes map[string][]waitingBox) (waiting, lost uint64, err error) {
	v := n.store.replicas.Local(g)
	defer v.Close()
	if waiting, lost, err = v.Waiting(); err != nil || waiting == 0 {
		return waiting, lost, err
	}
	seen := 0
	return waiting, lost, v.EachOutbox(func(o engine.Outbox) bool {
		boxes[o.Target] = append(boxes[o.Target], waitingBox{o, g})
		seen++
		return seen < noticeBoxesIn
	})
}

// turn tells a target what waits for it.
func (n *Notifier) turn(ctx context.Context, name string, c *courier, boxes []waitingBox) {
	var told int
	err := panics.Do("webhook delivery", func() (err error) {
		told, err = n.serve(ctx, name, boxes)
		return err
	})
	n.mu.Lock()
	defer n.mu.Unlock()
	c.busy = false
	n.mu.report.Told += uint64(told)
	if told > 0 {
		c.failures = 0
	}
	if c.err = err; err == nil || ctx.Err() != nil {
		return
	}
	n.mu.report.Refused++
	c.due = time.Now().Add(min(noticeRetry<<min(c.failures, 16), noticeRest))
	c.failures++
}

// serve goes round the outboxes, a page of each, until they are empty or the turn is over.
func (n *Notifier) serve(ctx context.Context, name string, boxes []waitingBox) (told int, err error) {
	t, err := n.store.target(ctx, name)
	if errors.Is(err, ErrNoTarget) {
		return 0, n.giveUp(ctx, boxes)
	}
	if err != nil {
		return 0, err
	}
	barred := func(b waitingBox) bool { return b.isBarredFrom(t) }
	for i := range boxes {
		if barred(boxes[i]) {
			if err := n.giveUp(ctx, boxes[i:i+1]); err != nil {
				return 0, err
			}
		}
	}
	boxes = slices.DeleteFunc(boxes, barred)
	for began := time.Now(); time.Since(began) < noticeTurn; {
		before := told
		for i := range boxes {
			some, err := n.page(ctx, &boxes[i])
			if told += some; err != nil {
				return told, err
			}
		}
		if told == before {
			break
		}
	}
	return told, nil
}

// giveUp drops what waits for a target that an operator has removed, or taken from the account.
func (n *Notifier) giveUp(ctx context.Context, boxes []waitingBox) error {
	for i := range boxes {
		for left := boxes[i].Waiting; left > 0; left -= min(left, engine.DeliveredMax) {
			if err := n.takeOut(ctx, &boxes[i], ^uint64(0), true); err != nil {
				return err
			}
		}
	}
	return nil
}

// page tells the oldest events of an outbox, and takes out those of them behind which none is left.
func (n *Notifier) page(ctx context.Context, box *waitingBox) (told int, err error) {
	if !n.store.leads(box.group) {
		return 0, nil
	}
	v := n.store.replicas.Local(box.group)
	events, err := v.Events(box.Bucket, box.Target, box.First-1, noticePage)
	v.Close()
	if err != nil || len(events) == 0 {
		return 0, err
	}
	// The target is read after the events, so that it gets none that happened after it was taken from the account. The
	// next turn drops those.
	t, err := n.store.target(ctx, box.Target)
	if errors.Is(err, ErrNoTarget) || err == nil && box.isBarredFrom(t) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	told, err = n.tell(ctx, t, &box.Outbox, events)
	if told == 0 {
		return 0, err
	}
	through := events[told-1].Seq
	box.First = through + 1
	return told, errors.Join(err, n.takeOut(ctx, box, through, false))
}

func (n *Notifier) takeOut(ctx context.Context, box *waitingBox, through uint64, lost bool) error {
	_, err := n.store.propose(ctx, box.group, engine.Delivered{
		Bucket: box.Bucket, Target: box.Target, Through: through,
		Lost: lost,
	})
	return err
}

// tell tells events, those of a key in their order. It returns how many were taken before the first that was not.
func (n *Notifier) tell(
	ctx context.Context, t *notify.Target, box *engine.Outbox, events []engine.Event,
) (told int, err error) {
	var keys []string
	of := map[string][]int{}
	for i := range events {
		if of[events[i].Key] == nil {
			keys = append(keys, events[i].Key)
		}
		of[events[i].Key] = append(of[events[i].Key], i)
	}
	taken := make([]bool, len(events))
	var failed atomic.Bool
	var some errgroup.Group
	some.SetLimit(noticeAtOnce)
	for _, key := range keys {
		some.Go(func() (err error) {
			defer panics.Recover("webhook delivery", &err)
			for _, i := range of[key] {
				if failed.Load() {
					return nil
				}
				if err := n.store.teller.Tell(ctx, t, box, &events[i]); err != nil {
					failed.Store(true)
					return err
				}
				taken[i] = true
			}
			return nil
		})
	}
	err = some.Wait()
	if told = slices.Index(taken, false); told < 0 {
		told = len(events)
	}
	return told, err
}
