package files

import (
	"cmp"
	"context"
	"errors"

	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

// OwnOverwrite returns the version that the person has replaced by the present one, or nil. She could read that, so she
// may bring it back although the history of a share is not hers.
func (t *Tree) OwnOverwrite(ctx context.Context, current *store.Object, path string) (*id.Version, error) {
	if t.link != nil || current.Tree.Author != t.person.Name || t.May(access.PutObject, path) != nil {
		return nil, nil //nolint:nilerr // she has nothing to undo
	}
	versions, err := t.asManager().Versions(ctx, path)
	if len(versions) == 0 || errors.Is(err, ErrDenied) {
		return nil, unlessGone(err)
	}
	return &versions[0].Version, err
}

// UndoOverwrite restores what OwnOverwrite finds, or is ErrNotFound.
func (t *Tree) UndoOverwrite(ctx context.Context, path string) error {
	current, err := t.File(ctx, path, nil)
	if err != nil {
		return err
	}
	defer current.Close()
	version, err := t.OwnOverwrite(ctx, current, path)
	if version == nil {
		return cmp.Or(err, ErrNotFound)
	}
	return t.asManager().Restore(ctx, path, *version)
}
