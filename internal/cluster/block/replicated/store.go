package replicated

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/cluster/block"
	"grange/internal/lib/admission"
	"grange/internal/lib/bandwidth"
	"grange/internal/lib/id"
)

// Store is the block store of the cluster, as one node sees it.
type Store struct {
	self      id.Node
	local     block.Store // nil on a node that keeps no blocks
	client    Client
	placement block.Placement
	trustees  func(block.Address) []block.Trustee
	renew     func(context.Context) error
	links     Links
	events    Events
	set       Settings
	hints     *hintQueue
	memory    *semaphore.Weighted // of BackgroundBytes
	pace      func(ctx context.Context, bytes int) error
	puts      gauge // of the node's own copies
	reads     gauge
	shared    sharedReads
	latency   latencies
	rounds    rounds // of deliveries
	count     counters
	wait      sync.WaitGroup // everything that the store has begun
	mu        struct {
		sync.Mutex
		closed bool
		live   map[*transfer]struct{}                   // all copies under way
		behind map[block.Address]map[*transfer]struct{} // those whose Put has returned
		lag    map[id.Node]lag                          // and how much that is, by node
		// nodes that lately said that they had no space, until when that is believed
		full map[id.Node]time.Time
		// the SendBytes of each node
		windows map[id.Node]*admission.FairPool[bandwidth.Flow]
	}
}

// lag is what is on its way to a node after Put has returned.
type lag struct {
	copies int
	bytes  int64
}

const (
	lagCopiesMax = 12               // to one node: leaves most streaming calls to those who wait for them
	lagSmall     = 64 << 10         // a copy of at most this size is sent however many bytes are on their way
	fullFor      = 30 * time.Second // how long a node is thought to be full
)

var _ block.Store = (*Store)(nil)

// New makes a store. It reads the hints.
func New(o Options) (*Store, error) {
	set := o.Settings.withDefaults()
	s := &Store{
		self: o.Self, local: o.Local, client: o.Client, placement: o.Placement, trustees: o.Trustees, renew: o.Renew,
		links: o.Links,
		pace:  o.Pace, events: o.Events.withDefaults(), set: set, memory: semaphore.NewWeighted(set.BackgroundBytes),
	}
	if s.trustees == nil {
		s.trustees = func(block.Address) []block.Trustee { return nil }
	}
	if s.renew == nil {
		s.renew = func(context.Context) error { return nil }
	}
	s.shared.running = map[readKey]*sharedRead{}
	s.mu.live = map[*transfer]struct{}{}
	s.mu.behind = map[block.Address]map[*transfer]struct{}{}
	s.mu.lag = map[id.Node]lag{}
	s.mu.full = map[id.Node]time.Time{}
	s.mu.windows = map[id.Node]*admission.FairPool[bandwidth.Flow]{}
	var err error
	if s.hints, err = openQueue(o.DB, set.HintsMax); err != nil {
		return nil, err
	}
	return s, nil
}

// Close ends what is under way, writes hints for the copies that were not finished, and waits. Calls that are running
// end with ErrClosed or with what they have.
func (s *Store) Close() {
	s.mu.Lock()
	s.mu.closed = true
	for t := range s.mu.live {
		t.cancel(ErrClosed)
	}
	s.mu.Unlock()
	s.wait.Wait()
}

// enter counts a call, unless the store is closed. The caller calls wait.Done.
func (s *Store) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return ErrClosed
	}
	s.wait.Add(1)
	return nil
}

// Each implements block.Store: it lists the node's own copies.
func (s *Store) Each(ctx context.Context, from id.Hash, f func(block.Info) bool) error {
	if s.local == nil {
		return ctx.Err()
	}
	return s.local.Each(ctx, from, f)
}

const (
	deletesAtOnce = 8
	deleteTimeout = 10 * time.Second
)

// Delete implements block.Store. It asks all nodes that may have a copy and can be reached. What another node answers
// is no reason to fail: a copy that stays there is found by its own sweep, and waiting for it would hold up all garbage
// behind one broken disk. Hints below that epoch go too, and copies of it under way end first.
func (s *Store) Delete(ctx context.Context, addr block.Address, condemned block.Epoch) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.wait.Done()
	if err := s.stopBehind(ctx, addr, condemned); err != nil {
		return err
	}
	if err := s.hints.drop(addr, condemned); err != nil {
		return err
	}
	var wg sync.WaitGroup
	slots := make(chan struct{}, deletesAtOnce)
	for _, n := range s.candidates(addr) {
		if n == s.self || !s.links.Up(n) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
			defer cancel()
			if err := s.client.Delete(ctx, n, addr, condemned); err != nil {
				s.count.deletesMissed.Add(1)
			}
		})
	}
	var err error
	if s.local != nil {
		err = s.local.Delete(ctx, addr, condemned)
	}
	wg.Wait()
	if err == nil {
		err = ctx.Err()
	}
	return err
}

var errDeleted = errors.New("block/replicated: the block was deleted")

// stopBehind waits for the transfers of a condemned block whose Put has returned, so that they do not arrive after its
// deletion. Cancelling is not enough: the receiver may have all the bytes, and store them anyway. A transfer that takes
// longer than deleteTimeout is cancelled nevertheless, and a copy that it leaves is found by the receiver's sweep.
func (s *Store) stopBehind(ctx context.Context, addr block.Address, condemned block.Epoch) error {
	s.mu.Lock()
	var running []*transfer
	for t := range s.mu.behind[addr] {
		if t.epoch < condemned {
			running = append(running, t)
		}
	}
	s.mu.Unlock()
	if len(running) == 0 {
		return nil
	}
	timeout := time.AfterFunc(deleteTimeout, func() {
		for _, t := range running {
			t.cancel(errDeleted)
		}
	})
	defer timeout.Stop()
	for _, t := range running {
		select {
		case <-t.ended:
		case <-ctx.Done():
			return fmt.Errorf("delete block %s: %w", addr.Hash, ctx.Err())
		}
	}
	return nil
}

// up tells whether a node can be asked.
func (s *Store) up(n id.Node) bool { return n == s.self || s.links.Up(n) }

// gauge tells whether operations of the node's own store are stuck, so that others are not made to wait for a disk that
// hangs.
type gauge struct {
	mu struct {
		sync.Mutex
		next  uint64
		begun map[uint64]time.Time // of the operations under way
	}
}

// stuckAfter is how old the oldest operation of a store is that is stuck: longer than a busy disk takes.
const stuckAfter = 3 * time.Second

// begin counts an operation until the function that it returns is called.
func (g *gauge) begin() (end func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.begun == nil {
		g.mu.begun = map[uint64]time.Time{}
	}
	n := g.mu.next
	g.mu.next++
	g.mu.begun[n] = time.Now()
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.mu.begun, n)
	}
}

func (g *gauge) stuck() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, t := range g.mu.begun {
		if time.Since(t) > stuckAfter {
			return true
		}
	}
	return false
}
