package rebalance

import (
	"context"
	"sync"

	"grange/internal/cluster/block"
)

// Local is the store of this node's own copies.
type Local interface {
	block.Store
	// Verify is that of repair.Verifier.
	Verify(ctx context.Context, addr block.Address) error
}

// Keeper is the store of this node's own copies as all others use it: it keeps what they rely on from being deleted as
// surplus.
type Keeper struct {
	Local
	mu struct {
		sync.Mutex
		epoch uint64 // of the newest layout by which this node counts its copies
		watch *watch // nil: nothing is being deleted
	}
}

// NewKeeper is a Keeper of the store.
func NewKeeper(local Local) *Keeper { return &Keeper{Local: local} }

// Put implements block.Store.
func (k *Keeper) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	k.claim(addr)
	return k.Local.Put(ctx, addr, epoch, data)
}

// Stat implements block.Store. Who is told of a copy may not send the content.
func (k *Keeper) Stat(ctx context.Context, addr block.Address) (block.Info, error) {
	k.claim(addr)
	return k.Local.Stat(ctx, addr)
}

// Adopt returns when no copy is deleted any more by a layout before that of the epoch.
func (k *Keeper) Adopt(epoch uint64) {
	k.mu.Lock()
	k.mu.epoch = max(k.mu.epoch, epoch)
	w := k.mu.watch
	k.mu.Unlock()
	if w != nil && w.epoch < epoch {
		w.end()
	}
}

// claim returns when the copy is not being deleted, and will not be by the present watch.
func (k *Keeper) claim(a block.Address) {
	k.mu.Lock()
	w := k.mu.watch
	k.mu.Unlock()
	if w == nil {
		return
	}
	if wanted := w.copies[a]; wanted != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		*wanted = true
	}
}

// watch is about some copies that are to be deleted.
type watch struct {
	epoch  uint64
	copies map[block.Address]*bool // whether somebody came for the copy since; the map does not change
	mu     sync.Mutex              // held while copies are deleted; guards what the map leads to
	ended  bool
}

// begin watches copies, for a layout that may have changed already.
func (k *Keeper) begin(epoch uint64, copies []block.Info) *watch {
	w := &watch{epoch: epoch, copies: make(map[block.Address]*bool, len(copies))}
	for _, c := range copies {
		w.copies[c.Address] = new(bool)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	w.ended = epoch < k.mu.epoch
	k.mu.watch = w
	return w
}

// end ends the deletions: it returns when there are none.
func (w *watch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
}

// delete deletes watched copies as they were looked at, but those for which somebody came. It tells which are gone.
func (k *Keeper) delete(ctx context.Context, w *watch, copies []block.Info) (gone []block.Info, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return nil, nil
	}
	for _, c := range copies {
		if *w.copies[c.Address] {
			continue
		}
		if err := k.Local.Delete(ctx, c.Address, c.Epoch+1); err != nil {
			return gone, err
		}
		gone = append(gone, c)
	}
	return gone, nil
}
