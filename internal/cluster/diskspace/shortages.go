package diskspace

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"grange/internal/cluster/membership"
	"grange/internal/cluster/relay"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

const (
	methodFull = "node/full" // asks, as programs did before nodes told of a shortage by themselves
	// MethodShortage tells: the id of the node, a byte for the shortage, and 1 where no disk takes content
	MethodShortage = "node/shortage"
	shortageEvery  = 2 * time.Second // between two words of it
	shortageValid  = 3 * shortageEvery
	nodeSize       = len(id.Node{})
)

// Cluster are the full disks of the cluster, as far as they matter for metadata. A node whose disk runs full tells
// the others; so nobody asks while all is well.
//
// One full disk is less than a lost zone, and no reason to refuse a write. When a majority cannot be had without the
// full ones, what adds to the metadata is refused everywhere, and deletions too once these disks are at their floor.
type Cluster struct {
	o  ClusterOptions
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
	shortage Level
	content  bool // no disk takes content
}

func (w word) encode(n id.Node) []byte {
	b := append(slices.Clone(n[:]), byte(w.shortage), 0)
	if w.content {
		b[len(b)-1] = 1
	}
	return b
}

var _ raftgroup.Shortage = (*Cluster)(nil)

// ClusterOptions connect a Cluster to its node.
type ClusterOptions struct {
	Self    id.Node
	Local   *Monitor
	Members *membership.Directory
	Network *relay.Network
	// Groups returns the host of the consensus groups, which is built after the Cluster.
	Groups func() *raftgroup.Host
	// BlocksFull reports that this node stores blocks and has no disk that takes more.
	BlocksFull func() bool
	Logger     *slog.Logger
}

// NewCluster returns a Cluster that knows of no full disk yet.
func NewCluster(o ClusterOptions) *Cluster {
	s := &Cluster{o: o}
	s.mu.told = map[id.Node]told{}
	return s
}

// Takes implements raftgroup.Shortage.
func (s *Cluster) Takes(g id.Group, bytes int) bool { return s.o.Local.takes(g, bytes) }

// Deaf implements raftgroup.Shortage.
func (s *Cluster) Deaf(n id.Node, g id.Group) bool {
	return g != id.SystemGroup && s.of(n) == Deaf
}

// Refuses implements raftgroup.Shortage. The catalog stays open: a new node may be what brings room.
func (s *Cluster) Refuses(g id.Group) bool { return g != id.SystemGroup && s.majority(Halted) }

// RefusesWrites tells whether what adds to the metadata must be refused.
func (s *Cluster) RefusesWrites() bool { return s.majority(Full) }

// of is what a node is known to be short of.
func (s *Cluster) of(n id.Node) Level {
	if n == s.o.Self {
		return s.o.Local.Level()
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t, ok := s.mu.told[n]; ok && time.Since(t.at) < shortageValid {
		return t.shortage
	}
	return Enough
}

// majority tells whether no majority of the zones that vote can be had without a disk with such a shortage.
func (s *Cluster) majority(at Level) bool {
	s.mu.RLock()
	quiet := len(s.mu.told) == 0
	s.mu.RUnlock()
	if quiet && s.o.Local.Level() < at {
		return false // the ordinary case, for each write
	}
	state := s.o.Members.State()
	there, has := map[string]bool{}, map[string]bool{}
	zones := map[string]bool{}
	for _, m := range state.Groups[id.SystemGroup].Members {
		if m.Learner {
			continue
		}
		zone := state.Nodes[m.Node].Zone
		zones[zone] = true
		if m.Node == s.o.Self || s.o.Network.Up(m.Node) {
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
		return s.o.Local.Level() >= at
	}
	return with <= len(zones)/2 && len(there) > len(zones)/2 // else it is no shortage, but an outage
}

// ContentFull tells whether a majority of the copies of a block cannot be had without a full disk. It is asked by who
// looks at the health.
func (s *Cluster) ContentFull() bool {
	state := s.o.Members.State()
	if len(state.Layout().Partitions) == 0 {
		return s.o.BlocksFull()
	}
	there, has := map[string]bool{}, map[string]bool{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for n, member := range state.Nodes {
		own := n == s.o.Self
		if member.Capacity == 0 || !own && !s.o.Network.Up(n) {
			continue
		}
		there[member.Zone] = true
		if t := s.mu.told[n]; own && !s.o.BlocksFull() || !own && (!t.content || time.Since(t.at) >= shortageValid) {
			has[member.Zone] = true
		}
	}
	l := state.Layout()
	need := l.UsualCopies()/2 + 1
	return len(has) < need && len(there) >= need
}

// Handlers hear what other nodes tell.
func (s *Cluster) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodFull: func(context.Context, id.Node, []byte) ([]byte, error) {
			if s.o.Local.IsFull() {
				return []byte{1}, nil
			}
			return []byte{0}, nil
		},
		MethodShortage: func(_ context.Context, _ id.Node, b []byte) ([]byte, error) {
			if len(b) < nodeSize+2 || !s.o.Members.Has(id.Node(b[:nodeSize])) {
				return nil, errShortage
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			// Who called may only have passed it on.
			if from, what := id.Node(b[:nodeSize]), (word{Level(b[nodeSize]), b[nodeSize+1] != 0}); what != (word{}) {
				s.mu.told[from] = told{what, time.Now()}
			} else {
				delete(s.mu.told, from)
			}
			return nil, nil
		},
	}
}

// Run tells the others while this node's disk is short, and once when it is not any more.
func (s *Cluster) Run(ctx context.Context) error {
	look := cadence.NewTicker(shortageEvery / 4)
	defer look.Stop()
	var last told
	for {
		now := word{s.o.Local.Level(), s.o.BlocksFull()}
		if now != last.word || now != (word{}) && time.Since(last.at) >= shortageEvery {
			last = told{now, time.Now()}
			s.tell(ctx, now)
		}
		if now.shortage >= Halted {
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

func (s *Cluster) tell(ctx context.Context, what word) {
	ctx, cancel := context.WithTimeout(ctx, shortageEvery)
	defer cancel()
	var wait sync.WaitGroup
	for _, n := range s.o.Members.Members() {
		if n != s.o.Self && s.o.Network.Up(n) {
			// Who does not hear it hears it again, and an older program has no use for it.
			wait.Go(func() { _, _ = s.o.Network.Call(ctx, n, MethodShortage, what.encode(s.o.Self)) })
		}
	}
	wait.Wait()
}

// forget drops what is too old to count, so that the ordinary case is the quick one again.
func (s *Cluster) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, t := range s.mu.told {
		if time.Since(t.at) >= shortageValid {
			delete(s.mu.told, n)
		}
	}
}

// handOver gives the leadership of groups to voters whose disks have room.
func (s *Cluster) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, shortageEvery)
	defer cancel()
	for _, g := range s.o.Groups().Groups() {
		status, err := s.o.Groups().Status(ctx, g)
		if err != nil || !status.Leading {
			continue
		}
		status.Members = slices.DeleteFunc(status.Members, func(m core.Member) bool { return s.of(m.Node) >= Halted })
		if to := status.Successor(); to != 0 {
			if err := s.o.Groups().Transfer(ctx, g, to); err != nil {
				s.o.Logger.LogAttrs(ctx, slog.LevelDebug, "leadership could not be handed over", slog.Uint64("group", uint64(g)),
					slog.Any("error", err))
			}
		}
	}
}
