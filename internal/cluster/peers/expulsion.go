package peers

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"grange/internal/cluster/membership"
	"grange/internal/cluster/relay"
	"grange/internal/lib/id"
	tlsnet "grange/internal/raft/transport/tls"
)

// ExpulsionOptions connect an Expulsion to its node.
type ExpulsionOptions struct {
	Self    id.Node
	Members *membership.Directory
	Network *relay.Network
	// Remedy is logged with the news.
	Remedy string
	Logger *slog.Logger
}

// Expulsion notices that this node was expelled. It may never hear of it by the catalog, of which it gets nothing
// more.
type Expulsion struct {
	o   ExpulsionOptions
	out atomic.Bool // what Expelled said last
	mu  struct {
		sync.Mutex
		refused map[id.Node]bool // members that do not accept this node
		listed  bool             // the catalog here has named this node
		told    bool
	}
}

// NewExpulsion returns an Expulsion that has seen no refusal yet.
func NewExpulsion(o ExpulsionOptions) *Expulsion { return &Expulsion{o: o} }

// Noticed is the last answer of Expelled. It takes no lock, and is for each request.
func (m *Expulsion) Noticed() bool { return m.out.Load() }

// Met notes what came of the line to a member: nil, it accepts this node.
func (m *Expulsion) Met(other id.Node, err error) {
	m.mu.Lock()
	if m.mu.refused == nil {
		m.mu.refused = map[id.Node]bool{}
	}
	if err == nil {
		delete(m.mu.refused, other)
	} else if errors.Is(err, tlsnet.ErrNotWelcome) || errors.Is(err, tlsnet.ErrExpelled) ||
		errors.Is(err, tlsnet.ErrStranger) {
		m.mu.refused[other] = true
	}
	m.mu.Unlock()
	if !m.Expelled() {
		return
	}
	m.mu.Lock()
	news := !m.mu.told
	m.mu.told = true
	m.mu.Unlock()
	if news {
		m.o.Logger.LogAttrs(context.Background(), slog.LevelError, "this node was expelled from the cluster",
			slog.String("remedy", m.o.Remedy))
	}
}

// Expelled tells whether this node is no member any more: the catalog here says so, or somebody refuses it and nobody
// else accepts it.
func (m *Expulsion) Expelled() bool {
	s := m.o.Members.State()
	_, listed := s.Nodes[m.o.Self]
	m.mu.Lock()
	m.mu.listed = m.mu.listed || listed // a newcomer's catalog may be a moment behind
	gone, refused := m.mu.listed && !listed || s.Expelled(m.o.Self), len(m.mu.refused) > 0
	m.mu.Unlock()
	out := gone || refused
	for other := range s.Nodes {
		out = out && (gone || other == m.o.Self || !m.o.Network.Up(other))
	}
	m.out.Store(out)
	return out
}
