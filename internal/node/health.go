package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
	"grange/internal/ops/health"
	tlsnet "grange/internal/raft/transport/tls"
)

const (
	healthEvery   = 2 * time.Second // between two looks
	healthTimeout = 2 * time.Second // of one
	// healthGrace is how long nothing can be agreed on before a load balancer hears of it: requests wait for that
	// long, while the voters choose a new leader.
	healthGrace = 6 * time.Second
	// healthOld is how old the last look may be: a node that does not get round to it serves nobody well.
	healthOld = 15 * time.Second
)

// readinessCheck is whether requests should be sent to this node. It looks by itself, so that the answer takes no time.
type readinessCheck struct {
	n      *node
	looked atomic.Int64 // when the last look ended, in Unix nanoseconds
	why    atomic.Pointer[error]
	lost   time.Time // since when nothing can be agreed on; zero: it can
	served bool      // it could, once
}

// run looks until ctx ends.
func (h *readinessCheck) run(ctx context.Context) error {
	tick := cadence.NewTicker(healthEvery)
	defer tick.Stop()
	for {
		h.n.rotation.Watch.ScanSecrets(ctx)
		err := cmp.Or(h.look(ctx), h.n.rotation.Watch.Unusable())
		h.looked.Store(time.Now().UnixNano())
		h.why.Store(&err)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// errNoMajority is why requests are refused.
var errNoMajority = errors.New("no majority of the voting nodes can be reached from here, and requests are refused " +
	"until it can")

// errFull is why no writes are taken.
var errFull = errors.New("too many disks are full, while reads go on")

// look asks the cluster for something that takes its majority.
func (h *readinessCheck) look(ctx context.Context) error {
	if h.n.membership.expelled() {
		return errors.New(expelled.Text)
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	_, err := h.n.catalog.Read(ctx)
	if err == nil {
		err = h.leaderless(ctx)
	}
	switch {
	case err == nil:
		h.lost, h.served = time.Time{}, true
		return nil
	case h.lost.IsZero():
		h.lost = time.Now()
	}
	if h.served && time.Since(h.lost) < healthGrace {
		return nil
	}
	return errNoMajority
}

// leaderless tells that most of the groups here have no leader.
func (h *readinessCheck) leaderless(ctx context.Context) error {
	groups, without := h.n.groups.Groups(), 0
	for _, g := range groups {
		if s, err := h.n.groups.Status(ctx, g); err == nil && s.Leader == 0 {
			without++
		}
	}
	if without > len(groups)/2 {
		return errNoMajority
	}
	return nil
}

// ready tells why no requests are served, and why none that write; nil: they are.
func (n *node) ready() (served, written error) {
	if err := n.state.Err(); err != nil {
		return err, err
	}
	if err := n.meta.Err(); err != nil {
		return err, err
	}
	if n.membership.expelled() {
		err := errors.New(expelled.Text)
		return err, err
	}
	why := n.health.why.Load()
	if why == nil {
		return runstate.ErrStarting, runstate.ErrStarting
	}
	if *why != nil {
		return *why, *why
	}
	if age := time.Since(time.Unix(0, n.health.looked.Load())); age > healthOld {
		err := fmt.Errorf("the node is overloaded: it has not looked after itself for %s", health.Span(age))
		return err, err
	}
	if n.shortages.RefusesWrites() || n.shortages.ContentFull() {
		return nil, errFull
	}
	return nil, nil
}

var expelled = health.Found(health.Critical, "expelled").Advise("do.join-anew")

// expulsionWatch notices that this node was expelled. It may never hear of it by the catalog, of which it gets nothing
// more.
type expulsionWatch struct {
	n   *node
	out atomic.Bool // what expelled said last
	mu  struct {
		sync.Mutex
		refused map[id.Node]bool // members that do not accept this node
		listed  bool             // the catalog here has named this node
		told    bool
	}
}

// met notes what came of the line to a member: nil, it accepts this node.
func (m *expulsionWatch) met(other id.Node, err error) {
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
	if !m.expelled() {
		return
	}
	m.mu.Lock()
	news := !m.mu.told
	m.mu.told = true
	m.mu.Unlock()
	if news {
		m.n.log.LogAttrs(context.Background(), slog.LevelError, "this node was expelled from the cluster",
			slog.String("remedy", expelled.Remedy))
	}
}

// expelled tells whether this node is no member any more: the catalog here says so, or somebody refuses it and nobody
// else accepts it.
func (m *expulsionWatch) expelled() bool {
	s := m.n.members.State()
	_, listed := s.Nodes[m.n.dir.Node]
	m.mu.Lock()
	m.mu.listed = m.mu.listed || listed // a newcomer's catalog may be a moment behind
	gone, refused := m.mu.listed && !listed || s.Expelled(m.n.dir.Node), len(m.mu.refused) > 0
	m.mu.Unlock()
	out := gone || refused
	for other := range s.Nodes {
		out = out && (gone || other == m.n.dir.Node || !m.n.rpc.Up(other))
	}
	m.out.Store(out)
	return out
}

// only refuses clients at once when this node was expelled, so that they go elsewhere: nobody will ever answer it.
func (m *expulsionWatch) only(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !m.out.Load() {
			h.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprintf(w,
			"<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error><Code>ServiceUnavailable</Code><Message>%s</Message></Error>",
			expelled.Text)
	})
}

func (m *expulsionWatch) findings() []health.Finding {
	return []health.Finding{expelled}
}
