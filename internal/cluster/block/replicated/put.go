package replicated

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/pool"
	"grange/internal/cluster/block/remote"
	"grange/internal/lib/id"
	"grange/internal/lib/trace"
)

const (
	lookAgain  = 50 * time.Millisecond // how often a Put that waits looks for links and layouts
	retryFirst = 100 * time.Millisecond
	retryMax   = 2 * time.Second

	lingerMin  = 50 * time.Millisecond
	lingerMax  = 2 * time.Second
	lingerStep = 10 * time.Millisecond
)

// put is one Put under way. Its own goroutine decides; transfers report to it.
type put struct {
	s       *Store
	ctx     context.Context //nolint:containedctx // of the one call that the put lives for
	addr    block.Address
	epoch   block.Epoch
	size    int
	content *content
	likely  bool // this node has the block already, so that the others probably do
	begun   time.Time
	reports chan *transfer
	over    chan struct{} // closed when nobody takes reports any more
	holders []block.Holder
	// trustees may keep copies in trust for holders that are away.
	trustees []block.Trustee
	tries    map[id.Node]*try
	fatal    error
}

// try is where the put stands with one node.
type try struct {
	node    id.Node
	running *transfer
	stored  bool
	err     error // of the last transfer
	fails   int
	next    time.Time // not to be tried again before
}

// Put implements block.Store; see the package comment.
func (s *Store) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(data) > block.SizeMax {
		return fmt.Errorf("put block %s: %d bytes are more than a block may have", addr.Hash, len(data))
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.wait.Done()
	ctx, span := trace.Start(ctx, "block put")
	p := &put{
		s: s, ctx: ctx, addr: addr, epoch: epoch, size: len(data), content: &content{data: data}, begun: time.Now(),
		reports: make(chan *transfer), over: make(chan struct{}), tries: map[id.Node]*try{},
	}
	err := p.run()
	p.tell(span)
	span.End(err)
	if err != nil {
		s.count.putsFailed.Add(1)
		return fmt.Errorf("put block %s: %w", addr.Hash, err)
	}
	s.count.puts.Add(1)
	return nil
}

// run tries until there is a majority, or there will be none.
func (p *put) run() error {
	p.look()
	if p.s.local != nil && len(p.holders) > 1 {
		_, err := p.s.local.Stat(p.ctx, p.addr)
		p.likely = err == nil
	}
	for held := false; ; p.look() {
		zones := p.tally()
		p.tallyTrust(&zones)
		switch {
		case zones.majority(), zones.enough():
			p.settle()
			return nil
		case p.fatal != nil:
			p.abort(p.fatal)
			return p.fatal
		case p.s.isClosed():
			p.abort(ErrClosed)
			return ErrClosed
		}
		if err := zones.hopeless(); err != nil {
			p.abort(err)
			return err
		}
		idle := p.start(&zones)
		entrusted := zones.trust.stored + zones.trust.running + p.entrust(&zones)
		if !held && zones.expect+entrusted < zones.needed() {
			held = true
			p.s.count.putsHeld.Add(1)
		}
		if err := p.await(idle); err != nil {
			p.abort(err)
			return err
		}
	}
}

// await waits for a report; with idle holders no longer than until they should be looked at again.
func (p *put) await(idle bool) error {
	var again <-chan time.Time
	if idle {
		timer := time.NewTimer(lookAgain)
		defer timer.Stop()
		again = timer.C
	}
	select {
	case t := <-p.reports:
		p.take(t)
	case <-again:
	case <-p.ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, p.ctx.Err())
	}
	return nil
}

// look reads the holders anew: the layout may have changed.
func (p *put) look() {
	p.holders, p.trustees = p.s.placement.Holders(p.addr), p.s.trustees(p.addr)
	known := func(n id.Node) {
		if p.tries[n] == nil {
			p.tries[n] = &try{node: n}
		}
	}
	for _, h := range p.holders {
		known(h.Node)
	}
	for _, h := range p.trustees {
		known(h.Node)
	}
}

// zones counts the zones that are to hold the block, by what can be said of them.
type zones struct {
	total  int
	stored int
	expect int   // stored, or a transfer is under way
	full   int   // the last word was that there is no space
	broken int   // the last word was another lasting failure
	err    error // one of these failures
	trust  trust
}

func (z zones) majority() bool { return z.total > 0 && z.stored >= z.needed() }

func (z zones) needed() int { return z.total/2 + 1 }

// hopeless tells why there will be no majority, however long one waits; nil while there may be one.
func (z zones) hopeless() error {
	switch {
	case z.total == 0:
		return nil
	case z.total-z.full < z.needed():
		return fmt.Errorf("%w in %d of %d zones", block.ErrNoSpace, z.full, z.total)
	case z.trust.full():
		return fmt.Errorf("%w where copies could be kept in trust for %d zones that are away", block.ErrNoSpace, z.trust.away)
	case z.total-z.full-z.broken < z.needed() && !z.trust.helps(z.total-z.full-z.broken, z.total):
		return z.err
	}
	return nil
}

// best is how far each zone is that is to hold the block. With several holders in one, the best counts.
func (p *put) best() map[string]*try {
	best := map[string]*try{}
	for _, h := range p.holders {
		t := p.tries[h.Node]
		if b := best[h.Zone]; b == nil || t.stored || t.running != nil && !b.stored {
			best[h.Zone] = t
		}
	}
	return best
}

// tally looks at the zones that are to hold the block.
func (p *put) tally() (z zones) {
	best := p.best()
	z.total = len(best)
	for _, t := range best {
		switch {
		case t.stored:
			z.stored++
			z.expect++
		case t.running != nil:
			z.expect++
		case errors.Is(t.err, block.ErrNoSpace):
			z.full++
		case t.err != nil && lasting(t.err):
			z.broken++
			z.err = t.err
		}
	}
	return z
}

// lasting tells whether a failure stays until somebody does something about the node's disks.
func lasting(err error) bool {
	return errors.Is(err, block.ErrReadOnly) || errors.As(err, new(*localError))
}

// localError is any failure of this node's own store.
type localError struct{ err error }

// Error is that of the store.
func (e *localError) Error() string { return e.err.Error() }

// Unwrap is the error of the store.
func (e *localError) Unwrap() error { return e.err }

// start begins what transfers it should. It tells whether a holder is left that has neither the block nor a transfer.
func (p *put) start(z *zones) (idle bool) {
	for _, reluctant := range []bool{false, true} {
		for _, h := range p.holders {
			t := p.tries[h.Node]
			if t.stored || t.running != nil {
				continue
			}
			needed := z.expect < z.needed()
			if !p.ready(h.Node, t) || reluctant && !needed || !reluctant && !p.s.willing(h.Node, p.size) {
				continue
			}
			p.begin(h.Node, t)
			z.expect++
		}
	}
	for _, h := range p.holders {
		t := p.tries[h.Node]
		idle = idle || !t.stored && t.running == nil
	}
	return idle || len(p.holders) == 0
}

// ready tells whether a node can be tried now. One that was down is tried as soon as it is up again.
func (p *put) ready(n id.Node, t *try) bool {
	if !p.s.up(n) {
		t.fails, t.next = 0, time.Time{}
		return false
	}
	return !time.Now().Before(t.next)
}

func (p *put) begin(n id.Node, t *try) {
	t.running = &transfer{
		node: n, addr: p.addr, epoch: p.epoch, size: p.size, content: p.content, likely: p.likely,
		report: func(t *transfer) {
			select {
			case p.reports <- t:
			case <-p.over:
			}
		},
	}
	p.s.begin(p.ctx, t.running)
}

// take notes what became of a transfer.
func (p *put) take(t *transfer) {
	_, err := t.outcome()
	try := p.tries[t.node]
	try.running = nil
	if err == nil {
		try.stored, try.err = true, nil
		return
	}
	if t.node == p.s.self && p.s.local != nil {
		err = &localError{err}
	}
	if errors.Is(err, remote.ErrMismatch) && blake3.Sum256(p.content.data) != p.addr.Hash {
		p.fatal = fmt.Errorf("%w: the content has changed in this node's memory", block.ErrCorrupt)
	}
	if errors.Is(err, ErrClosed) {
		p.fatal = ErrClosed
	}
	try.err = err
	pause := min(retryFirst<<min(try.fails, 10), retryMax)
	try.next = time.Now().Add(pause/2 + rand.N(pause/2))
	try.fails++
}

// settle ends a put that has its majority: slower transfers are left behind, and hints are written for what else is
// missing.
func (p *put) settle() {
	p.awaitLocal()
	weight := pool.Size(p.size)
	slower := p.slower()
	room := len(slower) == 0 || p.s.memory.TryAcquire(weight)
	if !room {
		for patience := p.patience(); !room && p.linger(patience); {
			slower = p.slower()
			room = len(slower) == 0 || p.s.memory.TryAcquire(weight)
		}
	}
	close(p.over)
	current := map[id.Node]bool{}
	for _, h := range p.holders {
		current[h.Node] = true
		if t := p.tries[h.Node]; !t.stored && t.running == nil {
			p.s.hint(h.Node, p.addr, p.epoch, p.size)
		}
	}
	for n, t := range p.tries {
		if t.running != nil && !current[n] {
			t.running.cancel(errFinished) // of an older layout
		}
	}
	switch {
	case len(slower) == 0:
		p.content.cut()
	case room:
		p.s.leaveBehind(p.content, slower, weight)
	default:
		p.s.giveUp(p.content, slower)
	}
}

// slower lists the transfers to holders that are still under way.
func (p *put) slower() (transfers []*transfer) {
	for _, h := range p.holders {
		if t := p.tries[h.Node]; t.running != nil {
			transfers = append(transfers, t.running)
		}
	}
	return transfers
}

// patience ends when a put should not wait any longer for memory to leave slower copies behind. Giving them up would
// waste what was sent already; waiting as long as the majority took lets a holder keep up that is only a little slower.
func (p *put) patience() <-chan time.Time {
	return time.After(min(max(time.Since(p.begun), lingerMin), lingerMax))
}

// linger waits until something may have changed. It returns false when there is no more time.
func (p *put) linger(patience <-chan time.Time) bool {
	select {
	case t := <-p.reports:
		p.take(t)
	case <-time.After(lingerStep):
	case <-patience:
		return false
	case <-p.ctx.Done():
		return false
	}
	return true
}

// awaitLocal waits for the node's own copy if it is under way: it is written from the caller's memory.
func (p *put) awaitLocal() {
	own := p.tries[p.s.self]
	if own == nil || p.s.local == nil {
		return
	}
	done := p.ctx.Done()
	for own.running != nil {
		select {
		case t := <-p.reports:
			p.take(t)
		case <-done:
			own.running.cancel(p.ctx.Err())
			done = nil
		}
	}
}

// abort ends a put that has failed.
func (p *put) abort(reason error) {
	for _, t := range p.tries {
		if t.running != nil {
			t.running.cancel(reason)
		}
	}
	p.awaitLocal()
	close(p.over)
	p.content.cut()
}

// hint writes down that a node lacks a copy.
func (s *Store) hint(n id.Node, addr block.Address, epoch block.Epoch, size int) {
	s.count.hints.Add(1)
	if err := s.hints.add(hint{node: n, addr: addr, epoch: epoch, size: size}); err != nil {
		s.events.Unwritten(n, addr, err)
	}
}
