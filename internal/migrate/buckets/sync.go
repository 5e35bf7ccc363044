package buckets

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"grange/internal/admin"
	"grange/internal/migrate"
)

const (
	// maxParallelBuckets is how many accounts, keys or buckets are worked on at a time.
	maxParallelBuckets = 8
	// maxTransfers is how many objects or partitions are on their way at a time, over all buckets.
	maxTransfers = 16
)

var (
	errNotFound = &admin.Error{Code: admin.NotFound}
	errExists   = &admin.Error{Code: admin.Exists}
	errInUse    = &admin.Error{Code: admin.InUse}
)

// syncer is one run over one source.
type syncer struct {
	run       *migrate.Run
	source    *bucketSource
	transfers *semaphore.Weighted
	// records are those of the ledger when the run began, by table and ID.
	records map[string]map[string]*ledgerRecord
	// accountIDs turns the source's canonical account IDs in a policy into those of this cluster.
	accountIDs *strings.Replacer
	// movedAccounts has the same pairs, for access control lists.
	movedAccounts map[string]string
	// blocked holds the "account NAME" and "key ID" that did not move, or are somebody else's here. Nothing is given to
	// them. "aliases of ID" are the local aliases of a key that the source has deleted.
	blocked sync.Map
}

func newSyncer(run *migrate.Run, source *bucketSource) *syncer {
	return &syncer{
		run: run, source: source, transfers: semaphore.NewWeighted(maxTransfers),
		records: map[string]map[string]*ledgerRecord{},
	}
}

// syncInventory works in the order in which things refer to each other.
func (s *syncer) syncInventory(ctx context.Context, listed *inventory) (err error) {
	for _, table := range []string{accountRecords, userRecords, keyRecords, bucketRecords} {
		if s.records[table], err = loadRecords(ctx, s.run.Target, table); err != nil {
			return err
		}
	}
	if err := s.syncAccounts(ctx, listed.Accounts); err != nil {
		return fmt.Errorf("move the accounts: %w", err)
	}
	if err := s.syncKeys(ctx, listed.Keys); err != nil {
		return fmt.Errorf("move the access keys: %w", err)
	}
	if err := s.syncBuckets(ctx, listed.Buckets); err != nil {
		return fmt.Errorf("move the buckets: %w", err)
	}
	return nil
}

// forEach works on all things, limit at a time, until one fails.
func forEach[T any](ctx context.Context, limit int, all []T, work func(context.Context, *T) error) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	for i := range all {
		if groupCtx.Err() != nil {
			break
		}
		group.Go(func() error { return work(groupCtx, &all[i]) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// forEachTransfer is forEach within the limit that all buckets share.
func forEachTransfer[T any](
	ctx context.Context, transfers *semaphore.Weighted, all []T, work func(context.Context, *T) error,
) error {
	return forEach(ctx, maxTransfers, all, func(ctx context.Context, one *T) error {
		if err := transfers.Acquire(ctx, 1); err != nil {
			return err
		}
		defer transfers.Release(1)
		return work(ctx, one)
	})
}

// reportFailure names an item that could not be moved. It returns only an error that ends the run.
func (s *syncer) reportFailure(item string, err error) error {
	switch {
	case err == nil || migrate.IsFatal(err):
		return err
	case errors.Is(err, errExists), errors.Is(err, errInUse):
		s.run.Conflict(item, err.Error())
	default:
		s.run.Omit(item, err.Error())
	}
	return nil
}

// keepLocalChange names an item that was "changed" or "deleted" here and not at the source.
func (s *syncer) keepLocalChange(item, how string) {
	if s.run.Mode == migrate.Verify {
		s.run.Differ(item, "it was "+how+" here")
	} else {
		s.run.Notice(item, "it was "+how+" here after it was moved, and stays so")
	}
}

// conflict is an error that reportFailure names as one.
func conflict(format string, args ...any) error {
	return &admin.Error{Code: admin.Exists, Message: fmt.Sprintf(format, args...)}
}

func (s *syncer) block(item string) { s.blocked.Store(item, true) }

func (s *syncer) isBlocked(item string) bool {
	_, ok := s.blocked.Load(item)
	return ok
}

// creation is an account, user, key or bucket that the cluster lacks.
type creation struct {
	kind, item string // for the report
	table, id  string // of its record
	name       string // of a bucket
	create     func() error
}

// createMissing makes a thing if the run applies and nobody deleted it here. It returns the record of what it made, or
// nil.
func (s *syncer) createMissing(ctx context.Context, c creation) (*ledgerRecord, error) {
	record := s.records[c.table][c.id]
	switch {
	case record != nil && !record.Pending:
		s.block(c.item)
		s.keepLocalChange(c.item, "deleted")
		return nil, nil //nolint:nilnil // see above
	case s.run.Mode == migrate.Verify:
		s.block(c.item)
		s.run.Differ(c.item, "it is missing")
		return nil, nil //nolint:nilnil // see above
	case s.run.Mode == migrate.Preview:
		s.run.Count(c.kind, migrate.Created, 1, 0)
		return nil, nil //nolint:nilnil // see above
	}
	record = &ledgerRecord{Pending: true, Name: c.name}
	if err := s.saveRecord(ctx, c.table, c.id, record); err != nil {
		return nil, err
	}
	// Exists is also the answer to a repeated call, so the caller looks at what is there.
	if err := c.create(); err != nil && !errors.Is(err, errExists) {
		if migrate.IsFatal(err) {
			return nil, err
		}
		return nil, errors.Join(err, s.writeLedger(ctx, c.table, []admin.Item{ledgerEntry(c.id, "")}))
	}
	return record, nil
}

// countMerged counts a thing whose facts were merged.
func (s *syncer) countMerged(kind string, isNew, changed bool) {
	switch {
	case isNew:
		s.run.Count(kind, migrate.Created, 1, 0)
	case changed:
		s.run.Count(kind, migrate.Updated, 1, 0)
	default:
		s.run.Count(kind, migrate.Unchanged, 1, 0)
	}
}
