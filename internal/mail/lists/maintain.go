package lists

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// purgeAfter lets requests end that began before a list was deleted.
	purgeAfter = time.Hour
	// orphanAfter is longer than any request takes from storing content to committing its row.
	orphanAfter = day
)

// Maintain sends the digests that are due and the approved messages that a failure left behind. It deletes what has
// expired, and the data of deleted lists. Several nodes may run it at once.
func (s *Service) Maintain(ctx context.Context) error {
	all, err := listSettings.List(s.o.Catalog.View())
	if len(all) == 0 {
		return err
	}
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return fmt.Errorf("read catalog: %w", err)
	}
	all, err = listSettings.List(v)
	if err != nil {
		return err
	}
	var failures []error
	for _, stored := range all {
		l, err := s.openStored(ctx, v, stored)
		if err != nil {
			return err
		}
		if err := panics.Do("mailing list maintenance", func() error { return l.maintain(ctx) }); err != nil {
			failures = append(failures, fmt.Errorf("list %s: %w", l.ID, err))
		}
	}
	rates, err := db.SystemPartition(ctx, s.o.Store, Bucket, ratePartition)
	if err == nil {
		today := s.o.Now().UTC().Format(time.DateOnly)
		err = rateTable.DeleteWhere(ctx, rates, func(key string, _ *int) bool { return key < today })
	}
	return errors.Join(append(failures, err)...)
}

func (l *openList) maintain(ctx context.Context) error {
	if !l.Deleted.IsZero() {
		return l.purge(ctx)
	}
	return errors.Join(
		l.maintainHeld(ctx), l.sendDigests(ctx), l.deleteOrphans(ctx),
		requestTable.DeleteExpired(ctx, l.items, l.now()),
		postTable.DeleteExpired(ctx, l.items, l.now()), sentIDTable.DeleteExpired(ctx, l.items, l.now()),
	)
}

func (l *openList) maintainHeld(ctx context.Context) error {
	all, err := l.held(ctx, l.items)
	for _, h := range all {
		var failure error
		if h.Approved {
			failure = l.sendApproved(ctx, h)
		} else if l.now().Sub(h.Received) > HeldFor {
			failure = l.dropHeld(ctx, h)
		}
		if !errors.Is(failure, ErrNotFound) { // else a moderator was first
			err = errors.Join(err, failure)
		}
	}
	return err
}

// deleteContents deletes the list's objects below a prefix for which unused holds.
func (l *openList) deleteContents(
	ctx context.Context, prefix string, unused func(name string, stored time.Time) bool,
) error {
	for o, more := (store.ListOptions{Prefix: l.ID + "/" + prefix, Max: 1000}), true; more; {
		page, err := l.s.o.Store.List(ctx, l.items.Bucket, o)
		if err != nil {
			return fmt.Errorf("list stored messages: %w", err)
		}
		for _, e := range page.Entries {
			if name := strings.TrimPrefix(e.Key, l.ID+"/"); unused(name, e.Modified) {
				if err := l.deleteContent(ctx, name); err != nil {
					return fmt.Errorf("delete stored message: %w", err)
				}
			}
		}
		o.After, more = page.Next, page.Truncated
	}
	return nil
}

// deleteOrphans deletes held and digest contents that a crash or a repeated request left without a row.
func (l *openList) deleteOrphans(ctx context.Context) error {
	began, used := l.now(), map[string]bool{}
	held, err := l.held(ctx, l.items)
	for _, h := range held {
		used[h.Object] = true
	}
	err = errors.Join(err, digestTable.Scan(ctx, l.items, "", func(_ string, item *digestItem) error {
		used[item.Object] = true
		return nil
	}))
	if err != nil {
		return err
	}
	unused := func(name string, stored time.Time) bool { return !used[name] && began.Sub(stored) > orphanAfter }
	return errors.Join(l.deleteContents(ctx, "held/", unused), l.deleteContents(ctx, "digest/", unused))
}

// purge deletes all data of a deleted list, and last its record.
func (l *openList) purge(ctx context.Context) error {
	if l.now().Sub(l.Deleted) < purgeAfter {
		return nil
	}
	if err := l.deleteContents(ctx, "", func(string, time.Time) bool { return true }); err != nil {
		return err
	}
	if err := l.items.DeleteAll(ctx); err != nil {
		return fmt.Errorf("delete rows: %w", err)
	}
	return listSettings.Set(ctx, l.s.o.Catalog, l.ID, nil)
}
