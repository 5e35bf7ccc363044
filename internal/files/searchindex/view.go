package searchindex

import (
	"context"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/db"
)

// maxTail is how many entries of the journal a View reads behind the index.
const maxTail = 2 * pageEntries

// Hit is a node that may be what is looked for. It may be anywhere in the bucket, in the trash, or gone.
type Hit struct {
	Node     object.NodeID
	IsFolder bool
	// Position falls from hit to hit of a search. It is 0 in an Order.
	Position uint64
	// Time is the file's place in an Order, in seconds since 1970.
	Time int64
}

// View is the index of one bucket for one request. It is for one goroutine. Its methods end with the error of their
// visit function.
type View struct {
	// IsComplete says that the index and the tail of the journal have all current names. If not, only texts are found.
	IsComplete bool

	index   *storedIndex
	bucket  *catalog.Bucket
	tail    []object.JournalEntry  // the latest first
	changed map[object.NodeID]bool // the nodes of the tail, whose documents may be stale
}

// Open returns the index of a bucket, which was read with its documents, through the store of a request. It is nil if
// the bucket has no usable index.
func (x *Indexes) Open(ctx context.Context, request *store.Store, b *catalog.Bucket) (*View, error) {
	system := request.RememberedBucket(Bucket)
	if system == nil {
		return nil, nil
	}
	index, err := x.read(ctx, db.Partition{Store: request, Bucket: system, Key: partitionKey(b.ID)})
	if err != nil || index.revision == 0 {
		return nil, err
	}
	state, err := request.State(ctx, b)
	if err == nil && state.Tree.JournalLast < index.Cursor { // the request's barrier is older than the index
		request.ExpectChange(ctx, b, "")
		state, err = request.State(ctx, b)
	}
	if err != nil || state.Tree.Stage != engine.Tree || !index.fits(b, &state) {
		return nil, err
	}
	v := &View{index: index, bucket: b, changed: map[object.NodeID]bool{}}
	if len(index.Scans) > 0 || index.missesImport(&state) || state.Tree.JournalLast-index.Cursor > maxTail {
		return v, nil
	}
	return v, v.readTail(ctx, state.Tree.JournalLast)
}

func (v *View) readTail(ctx context.Context, last uint64) error {
	for last > v.index.Cursor {
		page, _, err := v.index.partition.Store.Journal(ctx, v.bucket, last+1, int(min(last-v.index.Cursor, pageEntries)))
		if err != nil {
			return fmt.Errorf("read the journal: %w", err)
		}
		if len(page) == 0 {
			return nil
		}
		for i := range page {
			if v.index.needsScan(&page[i]) {
				return nil
			}
			v.changed[page[i].Node] = true
		}
		v.tail = append(v.tail, page...)
		last = page[len(page)-1].Number - 1
	}
	v.IsComplete = true
	return nil
}

// Text returns the indexed text of a file's version; "": there is none.
func (v *View) Text(ctx context.Context, o *store.Object) (string, error) {
	if !mayDerive(o) {
		return "", nil
	}
	return v.index.readText(ctx, &o.Version)
}

// EachFresh visits the files that have changed since they were indexed, and whose keys then matched.
func (v *View) EachFresh(match func(key string) bool, visit func(Hit) error) error {
	seen := map[object.NodeID]bool{}
	for i := range v.tail {
		e := &v.tail[i]
		if !seen[e.Node] && !e.IsFolder && e.Kind != object.Deleted && match(e.Path) {
			if err := visit(Hit{Node: e.Node}); err != nil {
				return err
			}
		}
		seen[e.Node] = true
	}
	return nil
}
