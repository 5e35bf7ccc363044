package repair

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

const (
	rumoursMax = 256
	// peerGone is how long a node must have been away for its return to be a reason to compare: it, or this node, may
	// have missed something.
	peerGone = 10 * time.Second
)

// Reporter tells nodes that a copy of theirs was found bad or missing. What the queue cannot take is found by a
// comparison.
type Reporter struct {
	caller transport.Caller
	log    *slog.Logger
	queue  chan rumour
	mu     struct {
		sync.Mutex
		gone map[id.Node]time.Time
	}
}

type rumour struct {
	node id.Node
	addr block.Address
}

// NewReporter returns a Reporter that sends once it runs.
func NewReporter(caller transport.Caller, log *slog.Logger) *Reporter {
	r := &Reporter{caller: caller, log: log, queue: make(chan rumour, rumoursMax)}
	r.mu.gone = map[id.Node]time.Time{}
	return r
}

// Run sends the queued reports until ctx ends.
func (r *Reporter) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case x := <-r.queue:
			err := Client{Caller: r.caller}.Suspect(ctx, x.node, []block.Address{x.addr})
			if err != nil {
				r.log.LogAttrs(ctx, slog.LevelDebug, "node could not be told that a copy of it is damaged", slog.String("node",
					x.node.Short()),
					slog.Any("error", err))
			}
		}
	}
}

// Report queues a report that a node's copy of a block is bad or missing. It never blocks.
func (r *Reporter) Report(node id.Node, addr block.Address) {
	select {
	case r.queue <- rumour{node, addr}:
	default:
	}
}

// PeerDown records since when a node is unreachable, and reports whether that is new.
func (r *Reporter) PeerDown(node id.Node) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.mu.gone[node]
	if !known {
		r.mu.gone[node] = time.Now()
	}
	return !known
}

// PeerUp reports whether a node was unreachable for so long that writes may have been missed.
func (r *Reporter) PeerUp(node id.Node) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	since, known := r.mu.gone[node]
	delete(r.mu.gone, node)
	return known && time.Since(since) > peerGone
}
