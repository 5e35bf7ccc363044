package replicated

import (
	"context"
	"fmt"
	"sync"

	"grange/internal/cluster/block"
	"grange/internal/lib/bandwidth"
)

// readKey is what reads must have in common to share a request. With the class, none waits behind background work.
type readKey struct {
	addr   block.Address
	offset int64
	length int
	class  bandwidth.Class
}

// sharedReads lets simultaneous reads of one range cross the uplink once. A post to a list is read by hundreds of
// members before this node's replica has arrived.
type sharedReads struct {
	mu      sync.Mutex
	running map[readKey]*sharedRead
}

// sharedRead is a request that further readers wait for. They may read n and err once done is closed.
type sharedRead struct {
	done    chan struct{}
	waiting map[*[]byte]struct{} // their buffers; guarded by sharedReads.mu
	n       int
	err     error
}

// do fills dst by read, or from a call of it that is under way. Only content is shared: a block may have been written
// since that call began, so after a failure each reader asks for itself.
func (s *sharedReads) do(ctx context.Context, key readKey, dst []byte, read func() (int, error)) (int, error) {
	s.mu.Lock()
	shared := s.running[key]
	if shared == nil {
		shared = &sharedRead{done: make(chan struct{}), waiting: map[*[]byte]struct{}{}, err: ErrUnavailable}
		s.running[key] = shared
		s.mu.Unlock()
		defer s.finish(key, shared, dst)
		shared.n, shared.err = read()
		return shared.n, shared.err
	}
	shared.waiting[&dst] = struct{}{}
	s.mu.Unlock()
	select {
	case <-shared.done:
		if shared.err == nil {
			return shared.n, nil
		}
		return read()
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(shared.waiting, &dst)
		return 0, fmt.Errorf("read block %s: %w: %w", key.addr.Hash, ErrUnavailable, ctx.Err())
	}
}

func (s *sharedReads) finish(key readKey, shared *sharedRead, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, key)
	for dst := range shared.waiting {
		copy(*dst, content[:shared.n])
	}
	close(shared.done)
}
