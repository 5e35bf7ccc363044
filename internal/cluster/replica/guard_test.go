package replica_test

import (
	"context"
	"errors"
	"testing"

	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

// cutProposer loses its majority as soon as it is asked, and never answers.
type cutProposer struct {
	monitor  *quorum.Monitor
	proposed int
}

func (p *cutProposer) Barrier(ctx context.Context, g id.Group) error {
	for !p.monitor.Lost(g) {
		p.monitor.Observe(map[id.Group]quorum.Sample{g: {Voters: 3, Reachable: 1, Silence: quorum.LeaderSilentFor}})
	}
	<-ctx.Done()
	return ctx.Err()
}

func (p *cutProposer) Propose(ctx context.Context, g id.Group, _ []byte) ([]byte, error) {
	p.proposed++
	return nil, p.Barrier(ctx, g)
}

func TestGuardTellsARefusedCommandFromOneWithAnUnknownOutcome(t *testing.T) {
	p := &cutProposer{monitor: quorum.NewMonitor(quorum.Options{})}
	for _, sent := range []bool{true, false} {
		ctx := quorum.Begin(t.Context(), quorum.Write)
		_, err := replica.Guard(p, p.monitor).Propose(ctx, id.FirstIndexGroup, nil)
		if !errors.Is(err, replica.ErrUnavailable) || errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want ErrUnavailable alone", err)
		}
		if quorum.MayHaveWritten(ctx) != sent || p.proposed != 1 {
			t.Errorf("sent %v: may have written is %v after %d proposals", sent, quorum.MayHaveWritten(ctx), p.proposed)
		}
	}
}

func TestReadThatWaitsBecomesStaleAndCannotWriteAfterwards(t *testing.T) {
	p := &cutProposer{monitor: quorum.NewMonitor(quorum.Options{MemberReads: true})}
	guarded, ctx := replica.Guard(p, p.monitor), quorum.Begin(t.Context(), quorum.MemberRead)
	if err := guarded.Barrier(ctx, id.FirstIndexGroup); err != nil || !quorum.IsStale(ctx) {
		t.Fatalf("got %v, want a stale read", err)
	}
	p.monitor.Observe(nil)
	if _, err := guarded.Propose(ctx, id.FirstIndexGroup, nil); err == nil || p.proposed > 0 {
		t.Errorf("got %v after %d proposals, want a refusal", err, p.proposed)
	}
}
