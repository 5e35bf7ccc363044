package site

import (
	"context"
	"errors"
	"time"

	"grange/internal/cluster/catalog"
)

// trashed is why a site in the trash is not shown. Older programs know no trash, and take it for a frozen one.
const trashed = "it was deleted"

// Trash says that a site was deleted, and can still be brought back.
type Trash struct {
	Until time.Time `json:"until"`
	Seq   uint64    `json:"seq"` // the last write of the bucket then
}

// Trash stops showing a site. Tidy deletes it when it has waited for as long as releases are kept.
func (s *Sites) Trash(ctx context.Context, name string, now time.Time) (*Site, error) {
	return s.change(ctx, name, func(one *Site) error {
		state, err := s.o.Store.State(ctx, one.Bucket)
		one.Frozen, one.Trash = trashed, &Trash{now.AddDate(0, 0, keepDays), state.Seq}
		return err
	})
}

// Undelete takes a site out of the trash. One that an operator has frozen stays so.
func (s *Sites) Undelete(ctx context.Context, name string) (*Site, error) {
	return s.change(ctx, name, func(one *Site) error {
		if one.Trash == nil || one.Frozen == deleting {
			return ErrNoSite
		}
		frozen, err := s.o.Catalog.View().Setting(frozenSetting + name)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		one.Frozen, one.Trash = string(frozen.Value), nil
		return nil
	})
}

// errWanted reports a site that is not to be deleted after all.
var errWanted = errors.New("site: still wanted")

// Tidy deletes the sites whose time in the trash is over. One that somebody has written to meanwhile stays there.
func (s *Sites) Tidy(ctx context.Context, now time.Time) error {
	over := func(one *Site) error {
		if one.Trash == nil || now.Before(one.Trash.Until) {
			return errWanted
		}
		state, err := s.o.Store.State(ctx, one.Bucket)
		if err == nil && state.Seq != one.Trash.Seq && one.Frozen != deleting {
			return errWanted
		}
		return err
	}
	all, err := s.All(ctx, nil)
	for _, one := range all {
		if one.Trash == nil {
			continue
		}
		if failed := s.deleteIf(ctx, one.Bucket.Name, over); !errors.Is(failed, errWanted) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
