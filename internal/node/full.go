package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"grange/internal/cluster/block/disk"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

const (
	methodFull = "node/full" // asks, as programs did before nodes told of a shortage by themselves
	// tells: the id of the node, a byte for the shortage, and 1 where no disk takes content
	methodShortage = "node/shortage"
	shortageEvery  = 2 * time.Second // between two words of it
	shortageValid  = 3 * shortageEvery
)

// shortages are the full disks of the cluster, as far as they matter for metadata. A node whose disk runs full tells
// the others; so nobody asks while all is well.
//
// One full disk is less than a lost zone, and no reason to refuse a write. When a majority cannot be had without the
// full ones, what adds to the metadata is refused everywhere, and deletions too once these disks are at their floor.
type shortages struct {
	n  *node
	mu struct {
		sync.RWMutex
		told map[id.Node]told
	}
}

// errShortage reports a word of a shortage that is malformed, or of a node that is no member.
var errShortage = errors.New("node: malformed word of a shortage")

type told struct {
	word
	at time.Time
}

// word is what a node tells of its disks.
type word struct {
	shortage shortage
	content  bool // no disk takes content
}

func (w word) encode(n id.Node) []byte {
	b := append(slices.Clone(n[:]), byte(w.shortage), 0)
	if w.content {
		b[len(b)-1] = 1
	}
	return b
}

var _ raftgroup.Shortage = (*shortages)(nil)

func newShortages(n *node) *shortages {
	s := &shortages{n: n}
	s.mu.told = map[id.Node]told{}
	return s
}

// Takes implements raftgroup.Shortage.
func (s *shortages) Takes(g id.Group, bytes int) bool { return s.n.room.takes(g, bytes) }

// Deaf implements raftgroup.Shortage.
func (s *shortages) Deaf(n id.Node, g id.Group) bool {
	return g != id.SystemGroup && s.of(n) == deaf
}

// Refuses implements raftgroup.Shortage. The catalog stays open: a new node may be what brings room.
func (s *shortages) Refuses(g id.Group) bool { return g != id.SystemGroup && s.majority(halted) }

// refuse tells whether what adds to the metadata must be refused.
func (s *shortages) refuse() bool { return s.majority(full) }

// of is what a node is known to be short of.
func (s *shortages) of(n id.Node) shortage {
	if n == s.n.dir.node {
		return s.n.room.shortage()
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t, ok := s.mu.told[n]; ok && time.Since(t.at) < shortageValid {
		return t.shortage
	}
	return roomy
}

// majority tells whether no majority of the zones that vote can be had without a disk with such a shortage.
func (s *shortages) majority(at shortage) bool {
	s.mu.RLock()
	quiet := len(s.mu.told) == 0
	s.mu.RUnlock()
	if quiet && s.n.room.shortage() < at {
		return false // the ordinary case, for each write
	}
	state := s.n.members.State()
	there, has := map[string]bool{}, map[string]bool{}
	zones := map[string]bool{}
	for _, m := range state.Groups[id.SystemGroup].Members {
		if m.Learner {
			continue
		}
		zone := state.Nodes[m.Node].Zone
		zones[zone] = true
		if m.Node == s.n.dir.node || s.n.rpc.Up(m.Node) {
			there[zone] = true
			has[zone] = has[zone] || s.of(m.Node) < at
		}
	}
	with := 0
	for _, ok := range has {
		if ok {
			with++
		}
	}
	if len(zones) == 0 { // before the cluster is known
		return s.n.room.shortage() >= at
	}
	return with <= len(zones)/2 && len(there) > len(zones)/2 // else it is no shortage, but an outage
}

// contentFull tells whether a majority of the copies of a block cannot be had without a full disk. It is asked by who
// looks at the health.
func (s *shortages) contentFull() bool {
	state := s.n.members.State()
	if len(state.Layout().Partitions) == 0 {
		return s.n.takesNoContent()
	}
	there, has := map[string]bool{}, map[string]bool{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for n, member := range state.Nodes {
		own := n == s.n.dir.node
		if member.Capacity == 0 || !own && !s.n.rpc.Up(n) {
			continue
		}
		there[member.Zone] = true
		if t := s.mu.told[n]; own && !s.n.takesNoContent() || !own && (!t.content || time.Since(t.at) >= shortageValid) {
			has[member.Zone] = true
		}
	}
	l := state.Layout()
	need := l.UsualCopies()/2 + 1
	return len(has) < need && len(there) >= need
}

// takesNoContent tells whether this node stores blocks and has no disk that takes more.
func (n *node) takesNoContent() bool {
	blocks := n.opened.Load()
	if blocks == nil {
		return false
	}
	disks := blocks.Stats()
	return len(disks) > 0 && !slices.ContainsFunc(disks, func(d disk.DirStats) bool { return d.State == disk.StateOK })
}

// handlers hear what other nodes tell.
func (s *shortages) handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodFull: func(context.Context, id.Node, []byte) ([]byte, error) {
			if s.n.room.isFull() {
				return []byte{1}, nil
			}
			return []byte{0}, nil
		},
		methodShortage: func(_ context.Context, _ id.Node, b []byte) ([]byte, error) {
			if len(b) < nodeSize+2 || !s.n.members.Has(id.Node(b[:nodeSize])) {
				return nil, errShortage
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			// Who called may only have passed it on.
			if from, what := id.Node(b[:nodeSize]), (word{shortage(b[nodeSize]), b[nodeSize+1] != 0}); what != (word{}) {
				s.mu.told[from] = told{what, time.Now()}
			} else {
				delete(s.mu.told, from)
			}
			return nil, nil
		},
	}
}

// run tells the others while this node's disk is short, and once when it is not any more.
func (s *shortages) run(ctx context.Context) error {
	look := time.NewTicker(shortageEvery / 4)
	defer look.Stop()
	var last told
	for {
		now := word{s.n.room.shortage(), s.n.takesNoContent()}
		if now != last.word || now != (word{}) && time.Since(last.at) >= shortageEvery {
			last = told{now, time.Now()}
			s.tell(ctx, now)
		}
		if now.shortage >= halted {
			s.handOver(ctx)
		}
		s.forget()
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
		}
	}
}

func (s *shortages) tell(ctx context.Context, what word) {
	ctx, cancel := context.WithTimeout(ctx, shortageEvery)
	defer cancel()
	var wait sync.WaitGroup
	for _, n := range s.n.members.Members() {
		if n != s.n.dir.node && s.n.rpc.Up(n) {
			// Who does not hear it hears it again, and an older program has no use for it.
			wait.Go(func() { _, _ = s.n.rpc.Call(ctx, n, methodShortage, what.encode(s.n.dir.node)) })
		}
	}
	wait.Wait()
}

// forget drops what is too old to count, so that the ordinary case is the quick one again.
func (s *shortages) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, t := range s.mu.told {
		if time.Since(t.at) >= shortageValid {
			delete(s.mu.told, n)
		}
	}
}

// handOver gives the leadership of groups to voters whose disks have room.
func (s *shortages) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, shortageEvery)
	defer cancel()
	for _, g := range s.n.groups.Groups() {
		status, err := s.n.groups.Status(ctx, g)
		if err != nil || !status.Leading {
			continue
		}
		status.Members = slices.DeleteFunc(status.Members, func(m core.Member) bool { return s.of(m.Node) >= halted })
		if to := status.Successor(); to != 0 {
			if err := s.n.groups.Transfer(ctx, g, to); err != nil {
				s.n.log.LogAttrs(ctx, slog.LevelDebug, "leadership could not be handed over", slog.Uint64("group", uint64(g)),
					slog.Any("error", err))
			}
		}
	}
}
