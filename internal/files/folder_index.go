package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files/searchindex"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/access"
)

// This file turns the hits of the search index, which knows neither paths nor rights, into what a person may see.

const (
	// hitBatch is how many hits are looked up at a time.
	hitBatch = 64
	// statLanes is how many goroutines read the files of a batch. Each read is a call at a node without a replica; with
	// one, it costs less than a new goroutine's stack.
	statLanes = 8
	// maxLookups is how many hits a FolderIndex looks up.
	maxLookups = 50_000
	// maxMembers is up to how many files of a subfolder are listed, so that hits outside it need no lookup.
	maxMembers = 50_000
	// memberCacheBytes bounds those lists on a node.
	memberCacheBytes = 2 << 20
)

// memberKey names a state of a folder.
type memberKey struct {
	bucket  id.Bucket
	folder  object.NodeID
	changed uint64
	history string
}

func newMemberCache() *lru.Cache[memberKey, []object.NodeID] {
	return &lru.Cache[memberKey, []object.NodeID]{
		MaxCost: memberCacheBytes, Cost: func(_ memberKey, ids []object.NodeID) int64 { return int64(128 + 8*cap(ids)) },
	}
}

// SearchIndexes are those of all folders. f may be nil, for the declaration of their kinds.
func (f *Files) SearchIndexes() *searchindex.Indexes {
	if f == nil {
		return nil
	}
	return f.indexes
}

// NewIndexer returns the worker that keeps the search indexes up to date. It fills in Describe and Now.
func (f *Files) NewIndexer(o searchindex.IndexerOptions) *searchindex.Indexer {
	o.Now = f.o.Now
	o.Describe = func(v *object.Version) (time.Time, string) { return Changed(v), MediaTypeOf(v.Key, &v.Meta) }
	return f.indexes.NewIndexer(o)
}

// FolderIndex finds what is at any depth of a folder without listing it, for one request. Its methods visit only what
// the person may list, until the visit function returns fs.SkipAll. They are ErrTooMany after maxLookups hits together.
type FolderIndex struct {
	tree    *Tree
	view    *searchindex.View
	folder  string
	node    *object.Node    // of the folder, unless that is the whole bucket
	members []object.NodeID // the files in node, sorted; nil: not listed
	lookups int
	outside int    // how many of those were outside the folder
	reached uint64 // the Position of the last hit that was dealt with
}

// OpenIndex returns nil if the folder must be listed: its bucket is flat, or its index is not complete.
func (t *Tree) OpenIndex(ctx context.Context, folder string) (*FolderIndex, error) {
	x, err := t.openIndex(ctx, folder)
	if x == nil || !x.hasNames() {
		return nil, err
	}
	return x, nil
}

// hasNames is false for a share of one file, whose listing is quicker.
func (x *FolderIndex) hasNames() bool { return x.view.IsComplete && x.tree.top.File == "" }

func (t *Tree) openIndex(ctx context.Context, folder string) (*FolderIndex, error) {
	if err := t.May(access.ListBucket, folder); err != nil || !IsFolder(folder) {
		return nil, err
	}
	view, err := t.files.indexes.Open(ctx, t.store.Store, t.Bucket)
	if err != nil || view == nil {
		return nil, err
	}
	x := &FolderIndex{tree: t, view: view, folder: folder}
	if t.Key(folder) == "" {
		return x, nil
	}
	node, err := t.store.Folder(ctx, t.Bucket, t.Key(folder))
	if errors.Is(err, store.ErrNoObject) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("find a folder: %w", err)
	}
	x.node = &node
	x.members, _ = t.files.members.Get(x.memberKey())
	return x, nil
}

func (x *FolderIndex) memberKey() memberKey {
	return memberKey{x.tree.Bucket.ID, x.node.ID, x.node.Changed, string(store.HistoryMark(x.tree.Bucket))}
}

// listMembers fills in members, unless the folder is the whole bucket or too large.
func (x *FolderIndex) listMembers(ctx context.Context) error {
	if x.node == nil || x.members != nil || x.node.Objects > maxMembers {
		return nil
	}
	t, members := x.tree, make([]object.NodeID, 0, x.node.Objects)
	for o, more := (store.ListOptions{Prefix: t.Key(x.folder), Max: listMax}), true; more; {
		page, err := t.store.Store.List(ctx, t.Bucket, o)
		if err != nil {
			return fmt.Errorf("list files: %w", err)
		}
		for i := range page.Entries {
			members = append(members, page.Entries[i].FileID)
		}
		o.After, more = page.Next, page.Truncated
	}
	slices.Sort(members)
	x.members = members
	t.files.members.Put(x.memberKey(), members)
	return nil
}

func (x *FolderIndex) mayContain(h searchindex.Hit) bool {
	_, isMember := slices.BinarySearch(x.members, h.Node)
	return isMember || x.members == nil || h.IsFolder
}

// hitSource passes hits to a function.
type hitSource func(func(searchindex.Hit) error) error

// foundEntry is a hit as it is now.
type foundEntry struct {
	searchindex.Hit
	entry *object.ListEntry
}

// resolve visits the hits that are in the folder now, may be listed, and have a path that matches.
func (x *FolderIndex) resolve(
	ctx context.Context, hits hitSource, match func(path string) bool, visit func(foundEntry) error,
) error {
	var batch []searchindex.Hit
	flush := func() error {
		found, err := x.lookUp(ctx, batch, match)
		for i := 0; err == nil && i < len(found); i++ {
			x.reached = found[i].Position
			if found[i].entry != nil {
				err = visit(found[i])
			}
		}
		batch = batch[:0]
		if err == nil && x.node != nil && int64(x.outside) > x.node.Objects/4 { // a lookup costs as much as four listed
			err = x.listMembers(ctx)
		}
		return err
	}
	err := hits(func(h searchindex.Hit) error {
		if x.mayContain(h) {
			batch = append(batch, h)
		}
		if len(batch) < hitBatch {
			return nil
		}
		if err := flush(); err != nil || x.lookups < maxLookups {
			return err
		}
		return ErrTooMany
	})
	if err == nil && len(batch) > 0 {
		err = flush()
	}
	if errors.Is(err, fs.SkipAll) {
		return nil
	}
	return err
}

// lookUp returns one result for each hit, without an entry if it is not to be shown.
func (x *FolderIndex) lookUp(
	ctx context.Context, hits []searchindex.Hit, match func(path string) bool,
) ([]foundEntry, error) {
	t, ids, found := x.tree, make([]object.NodeID, len(hits)), make([]foundEntry, len(hits))
	for i, h := range hits {
		ids[i] = h.Node
		found[i].Hit = h
	}
	x.lookups += len(hits)
	nodes, err := findNodes(ctx, t.store.Store, t.Bucket, ids)
	if err != nil {
		return nil, err
	}
	var files []*foundEntry
	for i := range found {
		n := nodes[ids[i]]
		if n == nil || n.Deleted != nil || n.IsFolder && n.Objects == 0 || !strings.HasPrefix(n.Path, t.Key(x.folder)) {
			x.outside++
			continue
		}
		path := n.Path[len(t.root):]
		if parent, _ := Split(path); path == x.folder || !match(path) || t.May(access.ListBucket, parent) != nil {
			continue
		}
		found[i].entry = &object.ListEntry{Key: n.Path}
		if n.IsFolder {
			found[i].entry.Folder = n
		} else {
			files = append(files, &found[i])
		}
	}
	return found, togetherUpTo(ctx, statLanes, min(statLanes, len(files)), func(ctx context.Context, lane int) error {
		for i := lane; i < len(files); i += statLanes {
			f := files[i]
			page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: f.entry.Key, Max: 1, Meta: true})
			if err != nil {
				return fmt.Errorf("look up a file: %w", err)
			}
			f.entry = nil
			if len(page.Entries) > 0 && page.Entries[0].FileID == f.Node {
				f.entry = &page.Entries[0]
			}
		}
		return nil
	})
}

func (x *FolderIndex) matching(
	ctx context.Context, q searchindex.Query, how searchindex.Match, before uint64,
) hitSource {
	return func(yield func(searchindex.Hit) error) error { return x.view.EachMatch(ctx, q, how, before, yield) }
}

// EachNamed visits the files and folders whose names have all terms of a query, which has at least one.
func (x *FolderIndex) EachNamed(ctx context.Context, q searchindex.Query, visit func(*Info) error) error {
	return x.resolve(ctx, x.matching(ctx, q, searchindex.InName, math.MaxUint64),
		func(path string) bool { return q.IsIn(baseName(path)) },
		func(f foundEntry) error { return visit(x.tree.info(f.entry)) })
}

func baseName(path string) string {
	_, name := Split(path)
	return name
}

// EachFresh visits the files that were written or moved so recently that EachByTime lacks them.
func (x *FolderIndex) EachFresh(ctx context.Context, match func(name string) bool, visit func(*Info) error) error {
	isFile := func(path string) bool { return !IsFolder(path) && match(baseName(path)) }
	hits := func(yield func(searchindex.Hit) error) error { return x.view.EachFresh(isFile, yield) }
	return x.resolve(ctx, hits, isFile, func(f foundEntry) error { return visit(x.tree.info(f.entry)) })
}

// EachByTime visits files in an order, each with its time there in seconds since 1970.
func (x *FolderIndex) EachByTime(
	ctx context.Context, o searchindex.Order, p searchindex.Period, visit func(i *Info, at int64) error,
) error {
	hits := func(yield func(searchindex.Hit) error) error { return x.view.EachByTime(ctx, o, p, yield) }
	return x.resolve(ctx, hits, func(string) bool { return true },
		func(f foundEntry) error { return visit(x.tree.info(f.entry), f.Time) })
}

// EachMonth visits the months of the photographs, in no order, and some repeatedly. It may include those of pictures in
// folders that were just deleted. It visits none for a subfolder with more than maxMembers files.
func (x *FolderIndex) EachMonth(ctx context.Context, visit func(searchindex.Month)) error {
	if x.node == nil {
		return x.view.EachMonth(ctx, visit)
	}
	if err := x.listMembers(ctx); err != nil || x.members == nil {
		return err
	}
	add := func(h searchindex.Hit) error {
		if x.mayContain(h) {
			visit(searchindex.MonthOf(h.Time))
		}
		return nil
	}
	return cmp.Or(x.view.EachByTime(ctx, searchindex.PhotosByTaken, searchindex.AllTime(), add),
		x.view.EachByTime(ctx, searchindex.PhotosByModified, searchindex.AllTime(), add))
}
