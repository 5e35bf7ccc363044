package replica

import (
	"context"
	"sync"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index"
	"grange/internal/lib/id"
)

// epochKeep is how long the epoch of a group that is not here is remembered. A writer with an old one stores its blocks
// as ever; only if one of them was condemned meanwhile the record is refused, and the block put again with the epoch
// that the refusal tells.
const epochKeep = 5 * time.Second

// epochs remembers epochs of groups of which this node has no replica: at most one for each group.
type epochs struct {
	mu      sync.Mutex
	byGroup map[id.Group]knownEpoch
}

type knownEpoch struct {
	at    time.Time
	epoch block.Epoch
}

func (e *epochs) get(g id.Group) (block.Epoch, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	k, ok := e.byGroup[g]
	return k.epoch, ok && time.Since(k.at) < epochKeep
}

func (e *epochs) put(g id.Group, k knownEpoch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byGroup == nil {
		e.byGroup = make(map[id.Group]knownEpoch)
	}
	e.byGroup[g] = k
}

// Epoch is what a writer passes with its blocks; see package block.
func (gs *Groups) Epoch(ctx context.Context, g id.Group) (block.Epoch, error) {
	if gs.o.Holds(g) {
		v := gs.Local(g)
		defer v.Close()
		return v.Epoch()
	}
	if epoch, ok := gs.epochs.get(g); ok {
		return epoch, nil
	}
	asked := time.Now()
	a, _, err := gs.askReplicas(ctx, index.Question{Group: g, Query: index.EpochQuery{}})
	if err != nil {
		return 0, err
	}
	gs.epochs.put(g, knownEpoch{asked, a.Epoch})
	return a.Epoch, nil
}
