package barrier_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

func TestWhenABarrierIsShared(t *testing.T) {
	key := barrier.Key{Group: id.FirstIndexGroup}
	type request struct {
		ctx context.Context
		key barrier.Key
		end func()
	}
	for name, c := range map[string]struct {
		between func(*request)
		shared  bool
	}{
		"within the request":     {func(*request) {}, true},
		"another group's change": {func(r *request) { barrier.Forget(r.ctx, id.SystemGroup) }, true},
		"another group's write":  {func(r *request) { barrier.NoteWrite(r.ctx, id.SystemGroup) }, true},
		"forgotten":              {func(r *request) { barrier.Forget(r.ctx, key.Group) }, false},
		"unshared":               {func(r *request) { r.ctx = barrier.Unshared(r.ctx) }, false},
		"another era":            {func(r *request) { r.key.Era[1]++ }, false},
		"after the request":      {func(r *request) { r.end() }, false},
		"after a second":         {func(*request) { time.Sleep(time.Second) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &request{key: key}
			r.ctx, r.end = barrier.Share(t.Context())
			defer r.end()
			crossed := 0
			cross := func(context.Context) error { crossed++; return nil }
			barrier.Start(r.ctx, key, cross)
			_ = barrier.Cross(r.ctx, key, cross)
			c.between(r)
			_ = barrier.Cross(r.ctx, r.key, cross)
			if shared := crossed == 1; shared != c.shared {
				t.Errorf("%s: %d barriers", name, crossed)
			}
		})
	}
}

func TestABarrierThatProvedNothingIsNotShared(t *testing.T) {
	cutOff := quorum.NewMonitor(quorum.Options{MemberReads: true})
	for range quorum.UnreachableFor / quorum.SampleInterval {
		cutOff.Observe(map[id.Group]quorum.Sample{id.SystemGroup: {Voters: 3, Reachable: 1, Silence: time.Hour}})
	}
	refused := errors.New("no leader")
	fail := func(context.Context) error { return refused }
	for name, first := range map[string]barrier.CrossFunc{
		"failed": fail,
		"stale":  func(ctx context.Context) error { cutOff.ReadStale(ctx, id.SystemGroup); return nil },
	} {
		ctx, end := barrier.Share(quorum.Begin(t.Context(), quorum.MemberRead))
		_ = barrier.Cross(ctx, barrier.Key{}, first)
		if err := barrier.Cross(ctx, barrier.Key{}, fail); !errors.Is(err, refused) {
			t.Errorf("%s: the next read got %v", name, err)
		}
		end()
	}
}

func TestShareUntilWriteKeepsOnlyTheBarrierOfTheWrittenGroup(t *testing.T) {
	ctx, end := barrier.ShareUntilWrite(t.Context())
	defer end()
	crossed := map[id.Group]int{}
	readBothTwice := func() {
		for _, g := range []id.Group{id.SystemGroup, id.FirstIndexGroup, id.SystemGroup, id.FirstIndexGroup} {
			_ = barrier.Cross(ctx, barrier.Key{Group: g}, func(context.Context) error { crossed[g]++; return nil })
		}
	}
	readBothTwice()
	barrier.NoteWrite(ctx, id.FirstIndexGroup)
	readBothTwice()
	if crossed[id.SystemGroup] != 2 || crossed[id.FirstIndexGroup] != 1 {
		t.Errorf("got barriers %v, want 2 of the system group and 1 of the other", crossed)
	}
}
