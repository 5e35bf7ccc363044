package repair

import (
	"context"
	"log/slog"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/cadence"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

const (
	provingEvery = time.Second      // between looks, in memory, at what repair found
	provenEvery  = 20 * time.Second // the same, when the catalog knows that all is here
	proveTimeout = 10 * time.Second
	settleAgain  = time.Minute // after a round that could not begin as a proof for others must
)

// Prover tells the catalog whether this node has all blocks that the layout gives it. When all holders of a partition
// do, those who held it before are not needed there any more.
type Prover struct {
	o     ProverOptions
	again time.Time // not before, another round is asked for
	until time.Time // nothing new is expected before
	epoch uint64    // of the layout of the last look
}

// ProverOptions connect a Prover to its node.
type ProverOptions struct {
	Self    id.Node
	Repair  *Repair
	Catalog *catalog.Client
	// Layout returns the layout and the cluster's format as this node knows them.
	Layout func() (catalog.Layout, uint32)
	Logger *slog.Logger
}

// NewProver returns a Prover that reports once it runs.
func NewProver(o ProverOptions) *Prover { return &Prover{o: o} }

// Run reports to the catalog until ctx ends.
func (p *Prover) Run(ctx context.Context) error {
	tick := cadence.NewTicker(provingEvery)
	defer tick.Stop()
	for {
		if err := p.look(ctx); err != nil && ctx.Err() == nil {
			p.o.Logger.LogAttrs(ctx, slog.LevelDebug, "the catalog could not be told of the copies here", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (p *Prover) look(ctx context.Context) error {
	layout, clusterFormat := p.o.Layout()
	own := p.o.Repair
	told := layout.HasProven(p.o.Self)
	if clusterFormat < format.Two || told && layout.Epoch == p.epoch && time.Now().Before(p.until) ||
		!layout.Holds(p.o.Self) {
		return nil
	}
	p.epoch, p.until = layout.Epoch, time.Now().Add(provenEvery)
	report := own.Report()
	switch complete := report.Proven() && report.Epoch == layout.Epoch; {
	case told && report.Epoch == layout.Epoch && report.Missing.Blocks > 0:
		return p.tell(ctx, &layout, false)
	case told || !complete || report.Suspects > 0:
		return nil
	case report.Proof.Settled:
		return p.tell(ctx, &layout, true)
	case report.Phase == Resting && time.Now().After(p.again):
		p.again = time.Now().Add(settleAgain)
		own.Trigger(ReasonLayout)
	}
	return nil
}

func (p *Prover) tell(ctx context.Context, l *catalog.Layout, complete bool) error {
	ctx, cancel := context.WithTimeout(ctx, proveTimeout)
	defer cancel()
	return p.o.Catalog.ProveLayout(ctx, p.o.Self, l.Epoch, complete)
}
