package repair

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

const (
	listTimeout    = 30 * time.Second
	barrierTimeout = 5 * time.Second // for one barrier of a replica
	groupsParallel = 16              // groups that are asked at a time
	avoidFor       = 30 * time.Second
)

// session is one look at the index: what all groups named at some moment after it was opened. It is used for seconds.
type session struct {
	r       *Repair
	share   *Share // of this node: comparisons are about it
	groups  []id.Group
	snap    kv.Snapshot
	sources map[id.Group]source
	mu      struct {
		sync.Mutex
		failed map[id.Group]avoided
	}
}

// open begins a session. A group that cannot be asked is known to have failed; when none can be, that is an error.
func (r *Repair) open(ctx context.Context, share *Share) (*session, error) {
	groups, err := r.listGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the index groups: %w", err)
	}
	s := &session{r: r, share: share, groups: groups, sources: make(map[id.Group]source, len(groups))}
	s.mu.failed = map[id.Group]avoided{}
	here := s.barriers(ctx, groups)
	s.snap = r.o.State.Snapshot()
	// Those whose replica was removed before the snapshot fail now; see Server.read.
	here = s.barriers(ctx, here)
	for _, g := range groups {
		if slices.Contains(here, g) {
			here := newLocalSource(s.snap, g)
			here.share = share
			s.sources[g] = here
			continue
		}
		nodes := slices.DeleteFunc(slices.Clone(r.o.Router.Replicas(g)), func(n id.Node) bool { return n == r.o.Self })
		s.sources[g] = &remoteSource{caller: r.o.Caller, group: g, share: share, nodes: nodes}
	}
	for g, a := range r.avoided {
		if time.Since(a.at) < avoidFor && !slices.Contains(here, g) {
			s.mu.failed[g] = a
		}
	}
	if err := ctx.Err(); err != nil {
		_ = s.snap.Close() // was not read
		return nil, err
	}
	return s, nil
}

func (r *Repair) listGroups(ctx context.Context) ([]id.Group, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return r.o.Directory.Groups(ctx)
}

// barriers are the groups whose local replica is as new as the call.
func (s *session) barriers(ctx context.Context, groups []id.Group) (passed []id.Group) {
	ok := make([]bool, len(groups))
	var work errgroup.Group
	work.SetLimit(groupsParallel)
	for i, g := range groups {
		work.Go(func() error {
			ok[i] = barrier(ctx, s.r.o.Groups, g) == nil
			return nil
		})
	}
	_ = work.Wait() // no function fails
	for i, g := range groups {
		if ok[i] {
			passed = append(passed, g)
		}
	}
	return passed
}

// fail notes that a group could not be asked; it is left alone for a while.
func (s *session) fail(g id.Group, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.failed[g] = avoided{time.Now(), err}
}

func (s *session) failure(g id.Group) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failed[g].err
}

// each calls f for every group that can be asked, several at a time. A group for which f fails has failed.
func (s *session) each(ctx context.Context, f func(g id.Group, src source) error) error {
	var work errgroup.Group
	work.SetLimit(groupsParallel)
	for _, g := range s.groups {
		if s.failure(g) != nil {
			continue
		}
		work.Go(func() error {
			if err := f(g, s.sources[g]); err != nil {
				s.fail(g, err)
			}
			return nil
		})
	}
	_ = work.Wait() // no function fails
	return ctx.Err()
}

// blind is an error when there are no groups to ask, or none of them can be asked: then nothing was compared.
func (s *session) blind() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.groups) == 0 {
		return fmt.Errorf("%w: no index group is known", ErrNoReplica)
	}
	if len(s.mu.failed) < len(s.groups) {
		return nil
	}
	return fmt.Errorf("no index group can be asked: %w", s.mu.failed[s.groups[0]].err)
}

// noteUndecided adds the groups that failed.
func (s *session) noteUndecided(to map[id.Group]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range s.mu.failed {
		to[g] = true
	}
}

// close ends the session. What failed in it is passed on to the next sessions, and told of once.
func (s *session) close() {
	_ = s.snap.Close() // was only read
	s.mu.Lock()
	defer s.mu.Unlock()
	for g, a := range s.mu.failed {
		if _, known := s.r.avoided[g]; !known {
			s.r.o.Events.Undecided(g, a.err)
		}
	}
	s.r.avoided = s.mu.failed
}

// avoided is a group that could not be asked.
type avoided struct {
	at  time.Time
	err error
}

// checked is a block of which the index was asked.
type checked struct {
	named
	epoch block.Epoch // of the group at that moment
}

// check tells which of the blocks are named now, and at which epoch. unsure are those whose groups could not be asked.
func (s *session) check(ctx context.Context, blocks []named) (still []checked, unsure []block.Address, err error) {
	byGroup := make(map[id.Group][]block.Address)
	for _, b := range blocks {
		groups := []id.Group{b.group}
		if b.group == 0 {
			if groups, err = s.r.o.Directory.GroupsOf(b.Bucket); err != nil {
				return nil, nil, fmt.Errorf("look up bucket %s: %w", b.Bucket, err)
			}
		}
		for _, g := range groups {
			byGroup[g] = append(byGroup[g], b.Address)
		}
	}
	var mu sync.Mutex // guards still and unsure
	var work errgroup.Group
	work.SetLimit(groupsParallel)
	for g, list := range byGroup {
		work.Go(func() error {
			for part := range slices.Chunk(list, checkMax) {
				some, err := s.checkGroup(ctx, g, part)
				mu.Lock()
				if err != nil {
					unsure = append(unsure, part...)
				}
				still = append(still, some...)
				mu.Unlock()
			}
			return nil
		})
	}
	_ = work.Wait() // no function fails
	slices.SortFunc(still, func(a, b checked) int {
		return cmp.Or(compareAddresses(a.Address, b.Address), cmp.Compare(b.epoch, a.epoch))
	})
	still = slices.CompactFunc(still, func(a, b checked) bool { return a.Address == b.Address })
	return still, unsure, ctx.Err()
}

func (s *session) checkGroup(ctx context.Context, g id.Group, blocks []block.Address) (still []checked, err error) {
	src := s.sources[g]
	if src == nil {
		return nil, fmt.Errorf("group %s is not listed: %w", g, ErrNoReplica)
	}
	if err := s.failure(g); err != nil {
		return nil, err
	}
	sizes, epoch, err := src.check(ctx, blocks)
	if err != nil {
		s.fail(g, err)
		return nil, err
	}
	for i, a := range blocks {
		if sizes[i] > 0 {
			still = append(still, checked{named{a, int(sizes[i] - 1), g}, epoch})
		}
	}
	return still, nil
}
