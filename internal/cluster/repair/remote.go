package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

// callTimeout bounds one question to one node.
const callTimeout = 30 * time.Second

// remoteSource asks the nodes that have a replica of the group. It belongs to one goroutine at a time.
type remoteSource struct {
	caller transport.Caller
	group  id.Group
	share  *Share
	nodes  []id.Node // the best one first; a node that fails goes to the end
}

func (s *remoteSource) local() bool { return false }

// ask calls one node after the other until one of them answers.
func (s *remoteSource) ask(ctx context.Context, method string, request []byte, read func(answer []byte) error) error {
	if len(s.nodes) == 0 {
		return fmt.Errorf("group %s: %w", s.group, ErrNoReplica)
	}
	var errs []error
	for range s.nodes {
		err := s.askOne(ctx, s.nodes[0], method, request, read)
		if err == nil || ctx.Err() != nil {
			return err
		}
		errs = append(errs, err)
		s.nodes = append(s.nodes[1:], s.nodes[0])
	}
	return fmt.Errorf("group %s: %w", s.group, errors.Join(errs...))
}

func (s *remoteSource) askOne(
	ctx context.Context, n id.Node, method string, request []byte, read func([]byte) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer, err := s.caller.Call(ctx, n, method, request)
	if err != nil {
		return err
	}
	if err := read(answer); err != nil {
		return fmt.Errorf("answer of node %s to %s: %w", n.Short(), method, err)
	}
	return nil
}

func (s *remoteSource) digests(ctx context.Context, spans []span) (out []digest, err error) {
	for len(out) < len(spans) {
		want := spans[len(out):]
		want = want[:min(len(want), spansMax)]
		err := s.ask(ctx, methodDigest, encodeDigestRequest(s.group, s.share, want), func(answer []byte) error {
			some, err := decodeDigestAnswer(answer, len(want))
			out = append(out, some...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (s *remoteSource) each(ctx context.Context, spans []span, f func(named) bool) error {
	for some := range slices.Chunk(spans, spansMax) {
		if more, err := s.list(ctx, beginOf(some), f); err != nil || !more {
			return err
		}
	}
	return nil
}

// list calls f for what is in a place, page by page. It tells whether f wants more.
func (s *remoteSource) list(ctx context.Context, want place, f func(named) bool) (goOn bool, err error) {
	for more := true; more; {
		var page []named
		err := s.ask(ctx, methodList, encodeListRequest(s.group, s.share, want), func(answer []byte) (err error) {
			page, more, err = decodeListAnswer(answer, want)
			return err
		})
		if err != nil {
			return false, err
		}
		for _, n := range page {
			if !f(n) {
				return false, nil
			}
		}
		if more {
			want = want.behind(page[len(page)-1].Address)
		}
	}
	return true, nil
}

func (s *remoteSource) check(
	ctx context.Context, blocks []block.Address,
) (sizes []uint64, epoch block.Epoch, err error) {
	err = s.ask(ctx, methodCheck, encodeCheckRequest(s.group, blocks), func(answer []byte) (err error) {
		sizes, epoch, err = decodeCheckAnswer(answer, len(blocks))
		return err
	})
	return sizes, epoch, err
}
