package remote

import (
	"context"
	"slices"
	"sync"

	"grange/internal/lib/id"
)

// gate shares a number of bytes of memory between nodes. Nodes that wait take turns, each with its oldest request, so
// that one that asks for much does not keep the others out; and none may hold more than half.
type gate struct {
	total int64
	mu    struct {
		sync.Mutex
		free  int64
		nodes map[id.Node]*share
		turns []id.Node // those with requests that wait, the next in turn first
	}
}

// share is what one node holds and waits for. A node with neither has none.
type share struct {
	held    int64
	waiting []*claim
}

// claim is a request that waits.
type claim struct {
	size    int64
	granted chan struct{} // closed under the lock when the memory is the claim's
}

func newGate(total int64) *gate {
	g := &gate{total: total}
	g.mu.free = total
	g.mu.nodes = map[id.Node]*share{}
	return g
}

// acquire waits for size bytes, at most half of the total. After a success the caller calls release.
func (g *gate) acquire(ctx context.Context, from id.Node, size int64) error {
	c := &claim{size: size, granted: make(chan struct{})}
	g.mu.Lock()
	s := g.mu.nodes[from]
	if s == nil {
		s = &share{}
		g.mu.nodes[from] = s
	}
	s.waiting = append(s.waiting, c)
	if len(s.waiting) == 1 {
		g.mu.turns = append(g.mu.turns, from)
	}
	g.grantLocked()
	g.mu.Unlock()
	select {
	case <-c.granted:
		return nil
	case <-ctx.Done():
		g.abandon(from, c)
		return ctx.Err()
	}
}

// abandon takes a claim back, whether it was granted meanwhile or not.
func (g *gate) abandon(from id.Node, c *claim) {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-c.granted:
		g.releaseLocked(from, c.size)
		return
	default:
	}
	s := g.mu.nodes[from]
	s.waiting = slices.DeleteFunc(s.waiting, func(other *claim) bool { return other == c })
	if len(s.waiting) == 0 {
		g.mu.turns = slices.DeleteFunc(g.mu.turns, func(n id.Node) bool { return n == from })
	}
	g.forgetLocked(from)
	g.grantLocked()
}

func (g *gate) release(from id.Node, size int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.releaseLocked(from, size)
}

func (g *gate) releaseLocked(from id.Node, size int64) {
	g.mu.free += size
	g.mu.nodes[from].held -= size
	g.forgetLocked(from)
	g.grantLocked()
}

func (g *gate) forgetLocked(from id.Node) {
	if s := g.mu.nodes[from]; s.held == 0 && len(s.waiting) == 0 {
		delete(g.mu.nodes, from)
	}
}

// grantLocked gives memory to the claims whose turn it is. A node that holds its half is passed over; a claim that is
// only too large for what is free just now is waited for, or small ones would overtake it for ever.
func (g *gate) grantLocked() {
	for i := 0; i < len(g.mu.turns); {
		node := g.mu.turns[i]
		s := g.mu.nodes[node]
		c := s.waiting[0]
		if s.held+c.size > g.total/2 {
			i++
			continue
		}
		if c.size > g.mu.free {
			return
		}
		g.mu.free -= c.size
		s.held += c.size
		close(c.granted)
		s.waiting = s.waiting[1:]
		g.mu.turns = slices.Delete(g.mu.turns, i, i+1)
		if len(s.waiting) > 0 {
			g.mu.turns = append(g.mu.turns, node)
		}
		i = 0
	}
}

// held is how many bytes are given out.
func (g *gate) held() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.total - g.mu.free
}
