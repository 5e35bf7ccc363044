package replica

import (
	"context"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
)

// A request that reads, or writes little, is decided by what this node remembers of the catalog: see package catalog,
// "Decisions without asking". What goes wrong then may go wrong because that is old. So the request is carried out
// again, this time behind the catalog's barrier, unless a command of it was carried out: that one was decided rightly,
// and its answer counts.

// ErrOldCatalog ends a request that has to be carried out again; see Request.Speculate.
var ErrOldCatalog = fmt.Errorf("%w: what this node remembers of the catalog may be old", ErrUnavailable)

// Speculate lets a request that has read nothing yet be decided by this node's copy of the catalog. If it then fails,
// the caller asks Doubtful.
func (r *Request) Speculate() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trusting = r.begun
}

// Doubtful ends the speculation of a request that failed, and tells whether it has to be carried out again.
func (r *Request) Doubtful() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	doubtful := r.trusting && r.basis > 0
	r.trusting = false
	if doubtful {
		r.basis = 0
	}
	return doubtful
}

// Repeatable tells whether the request may have to be carried out again, so that its body must be kept.
func (r *Request) Repeatable() bool {
	if !r.begun {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.trusting && r.basis > 0
}

// trust tells whether the request may look at the catalog as it is here. What it reads or changes in an index after
// that carries the basis.
func (r *Request) trust() (bool, error) {
	if !r.begun {
		return false, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !r.trusting:
		return false, nil
	case r.basis > 0:
		return true, nil
	case r.barrierTook.Load() < int64(r.o.SlowBarrier): // or it was not measured yet
		r.trusting = false
		return false, nil
	}
	basis, ok, err := r.o.Catalog.View().Basis()
	r.trusting = ok && err == nil
	if !r.trusting {
		return false, err
	}
	r.basis = basis
	return true, nil
}

// basisNow is the revision that the request was decided by, if that is what this node remembers; else 0.
func (r *Request) basisNow() uint64 {
	if !r.begun {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.basis
}

// done notes that a command with a basis was carried out, or may have been: the request cannot be carried out again.
func (r *Request) done(basis uint64) {
	if basis == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trusting = false
}

// ChangeCatalog carries out a change of the catalog. It is ErrOldCatalog for a request that is decided by what this
// node remembers of it.
func (r *Request) ChangeCatalog(ctx context.Context, change func(context.Context) error) error {
	if r.Repeatable() {
		return ErrOldCatalog
	}
	defer r.changed(id.SystemGroup)
	ctx, cancel := r.Hold(ctx)
	defer cancel()
	return Unavailable(ctx, change(ctx))
}

// ReadNewCatalog is ReadCatalog, but never from what this node remembers.
func (r *Request) ReadNewCatalog(ctx context.Context) (catalog.View, error) {
	if r.basisNow() == 0 {
		return r.ReadCatalog(ctx)
	}
	ctx, cancel := r.Hold(ctx)
	defer cancel()
	v, err := r.o.Catalog.Read(ctx)
	return v, Unavailable(ctx, err)
}

// KeepCatalog is the catalog as it is now, and stays. The caller ends it with done.
func (r *Request) KeepCatalog(ctx context.Context) (v catalog.View, done func(), err error) {
	if v, err = r.ReadNewCatalog(ctx); err != nil {
		return catalog.View{}, nil, err
	}
	snapshot := r.o.State.Snapshot()
	return v.At(snapshot), func() { _ = snapshot.Close() }, nil
}

// judge looks at the answer to a command with a basis.
func (r *Request) judge(basis uint64, c engine.Code) error {
	if basis == 0 || isRepeated(c) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c == engine.OldBasis || r.trusting && mayBeOutdated(c) {
		return ErrOldCatalog
	}
	r.trusting = false
	return nil
}

// Fence is the catalog.Fence of the index groups.
func Fence(revision uint64) []byte { return index.Encode(engine.Fence{Revision: revision}) }
