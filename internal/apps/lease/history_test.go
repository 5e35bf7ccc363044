package lease

import (
	"context"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"grange/internal/lib/id"
	"grange/internal/store"
)

type callKind int

const (
	acquireCall callKind = iota
	useCall              // a renewal that was granted, or a write that was accepted
	releaseCall
)

// leaseCall is a call that succeeded. A failed one may or may not have had an effect, and the model needs none.
type leaseCall struct {
	kind  callKind
	token uint64
}

type leaseModelState struct {
	token uint64
	held  bool
}

// leaseModel says that tokens grow, and that only the newest one works, until it is released.
var leaseModel = porcupine.Model{
	Init: func() any { return leaseModelState{} },
	Step: func(state, input, _ any) (bool, any) {
		s, call := state.(leaseModelState), input.(leaseCall)
		current := s.held && s.token == call.token
		switch call.kind {
		case acquireCall:
			return call.token > s.token || current, leaseModelState{call.token, true}
		case useCall:
			return current, s
		default:
			return true, leaseModelState{s.token, s.held && !current}
		}
	},
}

type leaseHistory struct {
	t     *testing.T
	order atomic.Int64

	mu    sync.Mutex
	calls []porcupine.Operation
	// promised is until when each token's holder may run, and granted when each token was first returned.
	promised, granted map[uint64]time.Time
	released          map[uint64]bool
}

// record runs a call, and adds it to the history if it reports success.
func (h *leaseHistory) record(kind callKind, call func() (token uint64, ok bool)) bool {
	began := h.order.Add(1)
	token, ok := call()
	h.mu.Lock()
	defer h.mu.Unlock()
	if ok {
		h.calls = append(h.calls, porcupine.Operation{Input: leaseCall{kind, token}, Call: began, Return: h.order.Add(1)})
	}
	return ok
}

func (h *leaseHistory) note(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

// hold acts as a careless holder: it pauses at random, also within a write, and goes on as if nothing had happened.
func (h *leaseHistory) hold(ctx context.Context, s *site, g *HolderGrant, random *rand.Rand) {
	pause := func() {
		if random.IntN(6) == 0 {
			time.Sleep(time.Duration(random.Int64N(int64(3 * MinTTL))))
		}
	}
	for held := true; held && ctx.Err() == nil && random.IntN(8) > 0; time.Sleep(MinTTL / 4) {
		sent := time.Now()
		held = h.record(useCall, func() (uint64, bool) {
			result, _ := s.Renew(ctx, pads, RenewalRequest{Token: g.Token})
			return g.Token, result.Held
		})
		if held {
			h.note(func() { h.promised[g.Token] = sent.Add(MinTTL) })
		}
		pause()
		request := s.node.Store.Begin(ctx, store.RequestOptions{})
		identify := func() (any, error) { return request.Identity(ctx, g.AccessKeyID, "") }
		var err error
		if random.IntN(2) == 0 {
			_, err = store.Attempt(request, identify, nil)
		} else {
			_, err = identify()
		}
		bucket, noBucket := request.Bucket(ctx, g.Bucket)
		pause()
		if err == nil && noBucket == nil {
			h.record(useCall, func() (uint64, bool) {
				_, err := request.PutObject(ctx, bucket, store.PutOptions{Key: "k", Body: strings.NewReader("x"), Size: 1})
				return g.Token, err == nil
			})
		}
		request.End()
	}
	h.note(func() { h.released[g.Token] = time.Now().Before(h.promised[g.Token]) })
	h.record(releaseCall, func() (uint64, bool) {
		return g.Token, s.Release(ctx, pads, ReleaseRequest{Runner: s.request.Runner, Token: g.Token}) == nil
	})
}

func (h *leaseHistory) compete(ctx context.Context, s *site, random *rand.Rand) {
	s.request.TTLMillis = MinTTL.Milliseconds()
	for ; ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
		var grant *HolderGrant
		h.record(acquireCall, func() (uint64, bool) {
			result, _ := s.Acquire(ctx, pads, s.request)
			grant = result.Grant
			if grant == nil {
				return 0, false
			}
			return grant.Token, true
		})
		if grant != nil {
			h.note(func() {
				if h.granted[grant.Token].IsZero() {
					h.granted[grant.Token] = time.Now()
				}
			})
			h.hold(ctx, s, grant, random)
		}
	}
}

// checkPromises fails if a lease passed while its holder still counted on it, and returns how many leases expired.
func (h *leaseHistory) checkPromises() (expired int) {
	for token, until := range h.promised {
		if h.released[token] {
			continue
		}
		expired++
		for later, at := range h.granted {
			if later > token && at.Before(until) {
				h.t.Errorf("token %d was granted %v before the time of token %d ended", later, until.Sub(at), token)
			}
		}
	}
	return expired
}

func TestHistoriesOfCarelessHoldersAreLinearizable(t *testing.T) {
	seed := rand.Uint64N(math.MaxUint32)
	t.Logf("seed %d", seed)
	h := &leaseHistory{
		t: t, promised: map[uint64]time.Time{}, granted: map[uint64]time.Time{}, released: map[uint64]bool{},
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		sites := newSites(t)
		var running sync.WaitGroup
		for i, s := range sites {
			s.node.Member.Delay(func(id.Group, bool) { time.Sleep(rand.N(40 * time.Millisecond)) })
			running.Go(func() { h.compete(ctx, s, rand.New(rand.NewPCG(seed, uint64(i)))) })
		}
		for random := rand.New(rand.NewPCG(seed, 9)); ctx.Err() == nil; time.Sleep(2 * MinTTL) {
			cut := sites[random.IntN(len(sites))].node.Member
			cut.Hang(true)
			time.Sleep(time.Duration(random.Int64N(int64(2 * MinTTL))))
			cut.Hang(false)
		}
		running.Wait()
	})
	if !porcupine.CheckOperations(leaseModel, h.calls) {
		t.Errorf("the history is not linearizable: %+v", h.calls)
	}
	expired := h.checkPromises()
	t.Logf("%d calls, %d grants, %d expired", len(h.calls), len(h.granted), expired)
	if expired < 3 {
		t.Error("too few leases expired to show anything")
	}
}
