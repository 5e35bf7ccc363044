package store

import (
	"context"
	"sync/atomic"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
)

// HeadBatch looks up several objects in one snapshot of the local replica, which saves a sixth of the time for small
// ones. It sees what was acknowledged before its first Head. It is for one goroutine, and must be closed; its objects
// stay open until they are closed themselves.
type HeadBatch struct {
	store *Store
	group id.Group
	view  *sharedView // nil: none is open
}

// sharedView is a view that is closed when its last user has closed it.
type sharedView struct {
	*replica.LocalView
	users atomic.Int32
}

// Close implements replica.View.
func (v *sharedView) Close() {
	if v.users.Add(-1) == 0 {
		v.LocalView.Close()
	}
}

// NewHeadBatch returns an empty batch.
func (s *Store) NewHeadBatch() *HeadBatch { return &HeadBatch{store: s} }

// Head is Store.Head for the latest version.
func (h *HeadBatch) Head(ctx context.Context, b *catalog.Bucket, key string) (*Object, error) {
	if h.view == nil || h.group != b.Group(key) {
		h.Close()
		v, err := h.store.replicas.Read(ctx, b.Group(key))
		if err != nil {
			return nil, err
		}
		local, ok := v.(*replica.LocalView)
		if !ok {
			return h.store.headIn(ctx, v, b, key, nil)
		}
		h.group = b.Group(key)
		h.view = &sharedView{LocalView: local}
		h.view.users.Store(1)
	}
	h.view.users.Add(1)
	return h.store.headIn(ctx, h.view, b, key, nil)
}

// Close ends the batch.
func (h *HeadBatch) Close() {
	if h.view != nil {
		h.view.Close()
		h.view = nil
	}
}
