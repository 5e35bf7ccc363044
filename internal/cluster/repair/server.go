package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/index"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
)

// The methods of calls between nodes.
const (
	methodDigest  = "repair/digest"
	methodList    = "repair/list"
	methodCheck   = "repair/check"
	methodSuspect = "repair/suspect"
	methodReport  = "repair/report"
)

// serveMax is how many questions a Server works on at a time; others wait. A barrier is no work: it waits for other
// nodes.
const serveMax = 2

// Server tells other nodes what the groups name of which this node has a replica. Every node has one, those without
// blocks too.
type Server struct {
	state  kv.Store
	groups Groups
	slots  chan struct{}
}

// NewServer makes a server over the state of this node's replicas.
func NewServer(state kv.Store, groups Groups) *Server {
	return &Server{state: state, groups: groups, slots: make(chan struct{}, serveMax)}
}

// Handlers are the calls that the server takes.
func (s *Server) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodDigest: s.serveDigest, methodList: s.serveList, methodCheck: s.serveCheck,
	}
}

func (s *Server) serveDigest(ctx context.Context, _ id.Node, request []byte) (answer []byte, err error) {
	g, share, spans, err := decodeDigestRequest(request)
	if err != nil {
		return nil, err
	}
	err = s.read(ctx, g, func(src localSource) error {
		src.share = share
		digests, err := src.someDigests(ctx, spans, digestMax)
		answer = encodeDigestAnswer(digests)
		return err
	})
	return answer, err
}

func (s *Server) serveList(ctx context.Context, _ id.Node, request []byte) (answer []byte, err error) {
	g, share, want, err := decodeListRequest(request)
	if err != nil {
		return nil, err
	}
	err = s.read(ctx, g, func(src localSource) error {
		src.share = share
		page, more, err := src.page(ctx, want)
		answer = encodeListAnswer(page, more)
		return err
	})
	return answer, err
}

func (s *Server) serveCheck(ctx context.Context, _ id.Node, request []byte) (answer []byte, err error) {
	g, blocks, err := decodeCheckRequest(request)
	if err != nil {
		return nil, err
	}
	err = s.read(ctx, g, func(src localSource) error {
		sizes, epoch, err := src.check(ctx, blocks)
		answer = encodeCheckAnswer(sizes, epoch)
		return err
	})
	return answer, err
}

// read calls f with the group's state as it is now.
func (s *Server) read(ctx context.Context, g id.Group, f func(localSource) error) error {
	if g < id.FirstIndexGroup {
		return invalid("group %s holds no objects", g)
	}
	if err := barrier(ctx, s.groups, g); err != nil {
		return err
	}
	snap := s.state.Snapshot()
	defer func() { _ = snap.Close() }() // was only read
	// A replica that was removed between the barrier and the snapshot may have left an empty state there. Such a one
	// fails now.
	still := make(chan error, 1)
	go func() { still <- barrier(ctx, s.groups, g) }()
	err := s.work(ctx, func() error { return f(newLocalSource(snap, g)) })
	return cmp.Or(<-still, err)
}

// work calls f when a slot is free.
func (s *Server) work(ctx context.Context, f func() error) error {
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-s.slots }()
	return f()
}

func newLocalSource(r kv.Reader, g id.Group) localSource {
	return localSource{view: index.NewView(raftgroup.StateSpace(g), r)}
}

// barrier is Groups.Barrier within barrierTimeout, and with ErrNoReplica for what another node can do.
func barrier(ctx context.Context, groups Groups, g id.Group) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	err := groups.Barrier(ctx, g)
	if errors.Is(err, raftgroup.ErrUnknownGroup) || errors.Is(err, raftgroup.ErrQuarantined) ||
		errors.Is(err, raftgroup.ErrStopped) {
		return fmt.Errorf("%w: %w", ErrNoReplica, err)
	}
	return err
}
