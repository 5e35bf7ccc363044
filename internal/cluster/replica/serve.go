package replica

import (
	"context"
	"errors"
	"sync"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
)

const (
	sessionsMax     = 256             // states kept for other nodes
	nodeSessionsMax = 64              // … for one of them
	sessionIdle     = 5 * time.Minute // after which a state is kept no longer
	sessionLook     = 30 * time.Second
)

// errNoSession reports a state that is not kept any more: the caller asks for the content as it is now.
var errNoSession = errors.New("replica: session is over")

// Handlers serves the questions of other nodes: "index/read" and "index/read-stale" (docs/formats/index.md),
// "readers/advance" and "readers/ended" of garbage collection, "watch/since" and "watch/answer".
func (gs *Groups) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodRead:      gs.readHandler(methodRead),
		methodReadStale: gs.readHandler(methodReadStale),
		methodAdvance:   gs.serveAdvance,
		methodEnded:     gs.serveEnded,
		methodWatch:     gs.serveWatch,
		methodAhead:     gs.serveAhead,
	}
}

// ErrorCodes are the errors of [Groups.Handlers] that keep their kind between nodes.
func ErrorCodes() transport.ErrorCodes {
	return transport.ErrorCodes{
		transport.Sentinel("index/no-session", errNoSession),
		transport.Sentinel("index/corrupt", engine.ErrCorrupt),
		transport.Sentinel("index/format", engine.ErrFormat),
	}
}

// Run keeps what other nodes need while they read. It returns nil when ctx is done. While it does not run, no states
// are kept for others, and their reads of large objects may break off when these are deleted.
func (gs *Groups) Run(ctx context.Context) error {
	gs.sessions.start()
	defer gs.sessions.stop()
	defer gs.followers.run(ctx)()
	tick := time.NewTicker(sessionLook)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			gs.sessions.expire(time.Now().Add(-sessionIdle))
		}
	}
}

func (gs *Groups) readHandler(method string) transport.Handler {
	return func(ctx context.Context, from id.Node, request []byte) ([]byte, error) {
		return gs.serveRead(ctx, method, from, request)
	}
}

func (gs *Groups) serveRead(ctx context.Context, method string, from id.Node, request []byte) ([]byte, error) {
	q, err := index.DecodeQuestion(request)
	if err != nil {
		return nil, err
	}
	for _, session := range q.Closed {
		gs.sessions.end(from, session)
	}
	a, err := gs.answer(ctx, method, from, q)
	if err != nil {
		return nil, err
	}
	return index.EncodeAnswer(&a), nil
}

// answer answers a question from this node's replica.
func (gs *Groups) answer(ctx context.Context, method string, from id.Node, q index.Question) (index.Answer, error) {
	if q.Session != 0 {
		return gs.sessions.ask(from, q)
	}
	if !gs.o.Holds(q.Group) || q.Group < id.FirstIndexGroup {
		return index.Answer{}, raftgroup.ErrUnknownGroup
	}
	if _, old := q.Query.(index.EpochQuery); !old && method != methodReadStale && !gs.o.Changes.Told(q.Told) {
		if err := gs.o.Proposer.Barrier(ctx, q.Group); err != nil {
			return index.Answer{}, err
		}
	}
	v := gs.Local(q.Group)
	if old, err := v.fenced(q.Basis); old || err != nil {
		v.Close()
		return index.Answer{Err: index.ErrOldBasis}, err
	}
	a, err := v.View.Ask(q.Query)
	if err == nil && a.Err == nil && wantsState(q.Query, &a) {
		if a.Session = gs.sessions.begin(from, v); a.Session != 0 {
			return a, nil
		}
	}
	v.Close()
	return a, err
}

// sessions are the states that other nodes read from. The zero sessions keep none until start.
type sessions struct {
	mu     sync.Mutex
	open   bool
	byID   map[uint64]*session
	byNode map[id.Node]int
}

type session struct {
	node  id.Node
	view  *LocalView
	used  time.Time
	busy  int  // questions that are being answered
	ended bool // and closed by the last of them
}

func (c *sessions) start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open, c.byID, c.byNode = true, make(map[uint64]*session), make(map[id.Node]int)
}

// stop ends all sessions; those that answer a question are closed by it.
func (c *sessions) stop() {
	c.mu.Lock()
	c.open = false
	c.mu.Unlock()
	c.expire(time.Now())
}

// begin keeps the view for a node, and returns 0 when there are too many.
func (c *sessions) begin(n id.Node, v *LocalView) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.open || len(c.byID) >= sessionsMax || c.byNode[n] >= nodeSessionsMax {
		return 0
	}
	number := randomNumber()
	c.byID[number] = &session{node: n, view: v, used: time.Now()}
	c.byNode[n]++
	return number
}

func (c *sessions) ask(from id.Node, q index.Question) (index.Answer, error) {
	s := c.enter(from, q.Session)
	if s == nil {
		return index.Answer{}, errNoSession
	}
	defer c.leave(s)
	return s.view.View.Ask(q.Query)
}

func (c *sessions) enter(from id.Node, number uint64) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.byID[number]
	if s == nil || s.node != from {
		return nil
	}
	s.busy++
	return s
}

func (c *sessions) leave(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.used = time.Now()
	if s.busy--; s.ended && s.busy == 0 {
		s.view.Close()
	}
}

func (c *sessions) end(from id.Node, number uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.byID[number]; s != nil && s.node == from {
		c.endLocked(number, s)
	}
}

func (c *sessions) endLocked(number uint64, s *session) {
	delete(c.byID, number)
	if c.byNode[s.node]--; c.byNode[s.node] == 0 {
		delete(c.byNode, s.node)
	}
	if s.ended = true; s.busy == 0 {
		s.view.Close()
	}
}

// expire ends the sessions that were used last at or before a time.
func (c *sessions) expire(before time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for number, s := range c.byID {
		if !s.used.After(before) {
			c.endLocked(number, s)
		}
	}
}
