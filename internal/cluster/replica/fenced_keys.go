package replica

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
)

// ErrKeyRevoked reports that the request's fenced access key was disabled or deleted after the request began.
var ErrKeyRevoked = errors.New("store: the access key was revoked during the request")

// RequireKey makes all later commands of the request depend on a fenced access key (see catalog.NewFencedKey). It has
// no effect outside a request.
func (r *Request) RequireKey(keyID string) {
	if !r.begun {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fencedKey = keyID
}

// RequiredKey returns the fenced access key of the request, or "".
func (r *Request) RequiredKey() string {
	if !r.begun {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fencedKey
}

// proposeForKey proposes a command whose basis is a revision of the catalog at which the key was valid. If the group's
// fence is past that revision, it updates the catalog and checks the key again. The deadline of ctx bounds the loop.
func (r *Request) proposeForKey(
	ctx context.Context, g id.Group, from engine.Origin, c index.Command, keyID string,
) (index.Result, error) {
	var refused uint64
	for {
		basis, err := keyBasis(r.o.Catalog.View(), keyID)
		if err != nil {
			return index.Result{}, err
		}
		// A fence is a revision that the catalog has had, unless disaster recovery rolled the catalog back. Then no basis
		// passes, and the check of the key has to do.
		if basis == refused {
			basis = 0
		}
		result, err := r.send(ctx, g, from, basis, c)
		if err != nil || result.Code != engine.OldBasis {
			return result, err
		}
		refused = basis
		if _, err := r.o.Catalog.Read(ctx); err != nil {
			return index.Result{}, Unavailable(ctx, fmt.Errorf("read catalog: %w", err))
		}
	}
}

// keyBasis returns a revision at or after which the key was valid, or ErrKeyRevoked.
func keyBasis(v catalog.View, keyID string) (uint64, error) {
	revision, err := v.Revision() // first, because the view moves on
	if err != nil {
		return 0, err
	}
	key, err := v.AccessKey(keyID)
	if errors.Is(err, catalog.ErrNotFound) || err == nil && key.Disabled {
		return 0, ErrKeyRevoked
	}
	return revision, err
}
