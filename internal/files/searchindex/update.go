package searchindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/inverted"
	"grange/internal/store"
)

// This file decides what a step of the indexer does, and which nodes it looks at.

const (
	// pageEntries is how many entries of a journal, a listing or a segment a step looks at.
	pageEntries = 1000
	// maxScans bounds manifest.Scans. Beyond it the whole bucket is scanned.
	maxScans = 64
	// The journal does not tell when a deleted folder leaves the trash for good, or a folder ends with its last file. So
	// a sweep follows each deletion of a folder after sweepSoon, and each other deletion or move after sweepLater.
	sweepSoon  = time.Hour
	sweepLater = 7 * 24 * time.Hour
	// rescanDelay is when files are tried again whose content was not available.
	rescanDelay = 24 * time.Hour
	// maxUnusedNumbers is how many document numbers may be unused before an index is rebuilt, besides eight for each
	// document. Each takes a bit in the sets of a search.
	maxUnusedNumbers = 1 << 22
)

// errMoved reports that a node is no longer where it was just found. The next step finds it again.
var errMoved = errors.New("searchindex: a file has moved meanwhile")

// update is one step on the index of a bucket.
type update struct {
	*storedIndex
	indexer *Indexer
	store   *store.Store
	bucket  *catalog.Bucket
	state   store.State // read after the manifest
	now     time.Time
	// isLenient leaves to a later scan the content that is not available, and the files that keep moving.
	isLenient bool
	batch
}

// run reports whether there is more to do. What was written during the step waits for a later round, so that a stream
// of uploads is indexed in batches.
func (u *update) run(ctx context.Context) (more bool, err error) {
	switch {
	case u.Version > version:
		return false, nil // a node with the newer program does it
	case !u.fits(u.bucket, &u.state) || u.hasSpentItsNumbers():
		return true, u.restart(ctx)
	}
	if deletions := u.expiredGarbage(); len(deletions) > 0 {
		return true, u.save(ctx, deletions...)
	}
	if from, to := u.nextMerge(); from < to {
		return true, u.merge(ctx, from, to)
	}
	if u.missesImport(&u.state) || u.isDue(u.RescanAt, rescanDelay) {
		u.Scans = []folderScan{{}}
		u.RescanAt = 0
	}
	u.Seen = markOf(&u.state)
	switch {
	case u.Cursor < u.state.Tree.JournalLast:
		err = u.followJournal(ctx)
	case len(u.Scans) > 0:
		err = u.scan(ctx)
	case u.SweepFrom != 0 || u.isDue(u.SweepAt, sweepLater):
		err = u.sweep(ctx)
	default:
		return false, nil
	}
	if err == nil || errors.Is(err, errMoved) {
		err = cmp.Or(u.commit(ctx), err)
	}
	from, to := u.nextMerge()
	return from < to || u.Cursor < u.state.Tree.JournalLast || len(u.Scans) > 0 || u.SweepFrom != 0 ||
		u.isDue(u.SweepAt, sweepLater), err
}

// isDue also holds for a time that is further ahead than it can be, as after a wrong clock.
func (u *update) isDue(at int64, maxDelay time.Duration) bool {
	left := time.Unix(at, 0).Sub(u.now)
	return at != 0 && (left <= 0 || left > 2*maxDelay)
}

func (u *update) hasSpentItsNumbers() bool {
	documents := 0
	for _, r := range u.Segments {
		documents += r.Documents
	}
	return int(u.LastDocument) > maxUnusedNumbers+8*documents
}

// restart replaces whatever the partition has by an empty index, with a scan of the whole bucket before it.
func (u *update) restart(ctx context.Context) error {
	if u.revision != 0 {
		u.History = "" // so that nobody uses what is left if the deletion breaks off
		if err := u.save(ctx); err != nil {
			return err
		}
	}
	if err := u.partition.DeleteAll(ctx); err != nil {
		return fmt.Errorf("delete a stale search index: %w", err)
	}
	u.revision = 0
	u.manifest = manifest{
		Version: version, History: historyOf(u.bucket), Cursor: u.state.Tree.JournalLast, Seen: markOf(&u.state),
		Scans: []folderScan{{}},
	}
	return u.save(ctx)
}

func (u *update) followJournal(ctx context.Context) error {
	count := min(u.state.Tree.JournalLast-u.Cursor, pageEntries)
	entries, _, err := u.store.Journal(ctx, u.bucket, u.Cursor+count+1, int(count))
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	if len(entries) != int(count) {
		return errMoved // they were dropped meanwhile, which the next step sees
	}
	ids := make([]object.NodeID, len(entries))
	for i := range entries {
		ids[i] = entries[i].Node
	}
	current, err := u.currentNodes(ctx, ids)
	if err != nil {
		return err
	}
	for i := len(entries) - 1; i >= 0 && !u.isFull(); i-- {
		e := &entries[i]
		if n := current[e.Node]; n != nil {
			err = u.indexNode(ctx, n.ID, n.Path)
		} else {
			err = u.remove(ctx, e.Node)
		}
		if err != nil {
			return err
		}
		u.planFor(e)
		u.Cursor = e.Number
	}
	return nil
}

func (u *update) indexNode(ctx context.Context, node object.NodeID, key string) error {
	err := u.indexPath(ctx, node, key)
	if u.isLenient && errors.Is(err, errMoved) {
		u.planRescan()
		return nil
	}
	return err
}

func (u *update) planRescan() { u.RescanAt = cmp.Or(u.RescanAt, u.now.Add(rescanDelay).Unix()) }

// currentNodes leaves out what is gone or in the trash.
func (u *update) currentNodes(ctx context.Context, ids []object.NodeID) (map[object.NodeID]*object.Node, error) {
	nodes, err := u.store.Nodes(ctx, u.bucket, ids...)
	if err != nil {
		return nil, fmt.Errorf("find files by their ids: %w", err)
	}
	current := map[object.NodeID]*object.Node{}
	for i := range nodes {
		if n := &nodes[i]; n.Deleted == nil && (!n.IsFolder || n.Objects > 0) {
			current[n.ID] = n
		}
	}
	return current, nil
}

// planFor notes the scan or the sweep that an entry of the journal calls for.
func (u *update) planFor(e *object.JournalEntry) {
	if u.needsScan(e) {
		u.Scans = append(u.Scans, folderScan{Folder: e.Node})
	}
	if len(u.Scans) > maxScans {
		u.Scans = []folderScan{{}}
	}
	if e.Kind != object.Deleted && e.Kind != object.Moved {
		return
	}
	at := u.now.Add(sweepLater).Unix()
	if e.IsFolder && e.Kind == object.Deleted {
		at = u.now.Add(sweepSoon).Unix()
	}
	if u.SweepAt == 0 || at < u.SweepAt {
		u.SweepAt = at
	}
}

// scan indexes the next files of the first folder in Scans.
func (u *update) scan(ctx context.Context) error {
	scan, prefix := &u.Scans[0], ""
	if scan.Folder != 0 {
		current, err := u.currentNodes(ctx, []object.NodeID{scan.Folder})
		if err != nil {
			return err
		}
		if current[scan.Folder] == nil {
			u.Scans = u.Scans[1:]
			return nil
		}
		prefix = current[scan.Folder].Path
	}
	query := store.ListOptions{Prefix: prefix, Max: pageEntries}
	if len(scan.After) > 0 {
		query.After = prefix + string(scan.After)
	}
	page, err := u.store.List(ctx, u.bucket, query)
	if err != nil {
		return fmt.Errorf("list files: %w", err)
	}
	listed, err := u.store.State(ctx, u.bucket)
	if err != nil {
		return fmt.Errorf("read the end of the journal: %w", err)
	}
	u.ScannedUntil = listed.Tree.JournalLast
	for i := range page.Entries {
		e := &page.Entries[i]
		if u.isFull() {
			return nil
		}
		if err := u.indexNode(ctx, e.FileID, e.Key); err != nil {
			return err
		}
		scan.After = []byte(e.Key[len(prefix):])
	}
	if !page.Truncated {
		u.Scans = u.Scans[1:]
	}
	return nil
}

// sweep removes the next documents whose nodes are gone or in the trash.
func (u *update) sweep(ctx context.Context) error {
	if u.SweepFrom == 0 {
		u.SweepAt = 0
		u.SweepFrom = 1
	}
	i := slices.IndexFunc(u.Segments, func(r segmentRecord) bool { return r.Last >= u.SweepFrom })
	if i < 0 {
		u.SweepFrom = 0
		return nil
	}
	first := max(u.SweepFrom, u.Segments[i].First)
	hits, err := u.documentsFrom(ctx, &u.Segments[i], first, maxTextWrites)
	if err != nil {
		return err
	}
	ids := make([]object.NodeID, len(hits))
	for n := range hits {
		ids[n] = hits[n].Node
	}
	current, err := u.currentNodes(ctx, ids)
	for n := 0; err == nil && n < len(ids); n++ {
		if current[ids[n]] == nil {
			err = u.remove(ctx, ids[n])
		}
	}
	u.SweepFrom = u.Segments[i].Last + 1
	if len(hits) == maxTextWrites {
		u.SweepFrom = uint32(hits[len(hits)-1].Position) + 1
	}
	return err
}

// documentsFrom returns up to limit documents of a segment, ascending, dead ones included.
func (s *storedIndex) documentsFrom(ctx context.Context, r *segmentRecord, first uint32, limit int) ([]Hit, error) {
	segment, err := s.open(ctx, r)
	if err != nil {
		return nil, err
	}
	hits := make([]Hit, 0, min(limit, r.Documents))
	c := segment.Scan([]byte(documentPrefix), documentKeyPrefix(first))
	for len(hits) < limit && c.Next() {
		h, ok := parseDocumentKey(c.Key())
		if !ok {
			return nil, inverted.ErrDamaged
		}
		hits = append(hits, h)
	}
	return hits, c.Err()
}
