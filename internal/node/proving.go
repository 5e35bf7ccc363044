package node

import (
	"context"
	"log/slog"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/repair"
	"grange/internal/lib/format"
)

const (
	provingEvery  = time.Second      // between looks, in memory, at what repair found
	provenEvery   = 20 * time.Second // the same, when the catalog knows that all is here
	proveTimeout  = 10 * time.Second
	settleTimeout = 10 * time.Second
	settleAgain   = time.Minute // after a round that could not begin as a proof for others must
)

// proving tells the catalog whether this node has all blocks that the layout gives it. When all holders of a partition
// do, those who held it before are not needed there any more.
type proving struct {
	n     *node
	again time.Time // not before, another round is asked for
	until time.Time // nothing new is expected before
	epoch uint64    // of the layout of the last look
}

func (p *proving) run(ctx context.Context) error {
	tick := time.NewTicker(provingEvery)
	defer tick.Stop()
	for {
		if err := p.look(ctx); err != nil && ctx.Err() == nil {
			p.n.log.LogAttrs(ctx, slog.LevelDebug, "the catalog could not be told of the copies here", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (p *proving) look(ctx context.Context) error {
	s := p.n.members.State()
	layout, own := s.Layout(), p.n.repair.Load()
	told := layout.HasProven(p.n.dir.node)
	if s.Cluster.Format < format.Two || told && layout.Epoch == p.epoch && time.Now().Before(p.until) ||
		!layout.Holds(p.n.dir.node) {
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
	case report.Phase == repair.Resting && time.Now().After(p.again):
		p.again = time.Now().Add(settleAgain)
		own.Trigger(repair.ReasonLayout)
	}
	return nil
}

func (p *proving) tell(ctx context.Context, l *catalog.Layout, complete bool) error {
	ctx, cancel := context.WithTimeout(ctx, proveTimeout)
	defer cancel()
	return p.n.catalog.ProveLayout(ctx, p.n.dir.node, l.Epoch, complete)
}

// settle makes the index refuse records whose blocks were placed by an older layout: see repair.Options.
func (n *node) settle(ctx context.Context, epoch uint64) bool {
	n.keeper.Adopt(epoch)
	if n.members.State().Cluster.Format < format.Two {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	err := n.store.RequireLayout(ctx, epoch)
	if err != nil && ctx.Err() == nil {
		n.log.LogAttrs(ctx, slog.LevelDebug, "uploads may still place blocks by an older layout", slog.Any("error", err))
	}
	return err == nil
}
