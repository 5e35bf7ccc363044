package files

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/phrase"
)

// This file plans the restore of a folder to an earlier time. A restore changes nothing outside the folder, where other
// people may read, and takes nothing from there, whose changes it does not know. So what was moved in goes to the
// trash, and what was moved out stays where it is.

// maxRewindChanges is how many entries of the journal a restore looks through.
const maxRewindChanges = 200_000

var (
	// ErrTooEarly reports a time before the journal of a folder starts.
	ErrTooEarly = phrase.NewError(phrase.Invalid, "files.too-early", "files: the journal does not reach so far back")
	// ErrMovedOut reports an item that has left the folder since.
	ErrMovedOut = phrase.NewError(phrase.Invalid, "files.moved-out", "files: the item was moved out of the folder")
	// ErrNotKept reports an item or a content that was thinned out, or purged from the trash.
	ErrNotKept = phrase.NewError(phrase.Invalid, "files.not-kept", "files: that state is not kept any more")
)

// RewindItem is a file or a folder that has changed since the time.
type RewindItem struct {
	// Kind is what the restore does: object.Deleted, Restored, Moved or Updated.
	Kind object.ChangeKind
	Path string
	// Obstacle is ErrMovedOut or ErrNotKept for an item that the restore leaves as it is.
	Obstacle error

	node object.NodeID
	// successors are the files that this one may have been moved onto. Each has got its last version of that moment.
	successors []*RewindItem
	// holders are the files, by their ids in the journal, among whose versions its content may be.
	holders   []object.NodeID
	lastPath  string
	etag      string // of the content that it had; "": it has not changed
	didExist  bool
	doesExist bool
	isOlder   bool // it was made before the time, and may have been in the trash then
	hasLeft   bool // the folder, maybe to come back
	isPresent bool // as a current file
}

// Rewind is what a restore would do. It holds for the moment at which it was planned.
type Rewind struct {
	Items []*RewindItem
	// Latest is when the last change was made. A restore to that time undoes this one.
	Latest time.Time

	entries []object.JournalEntry // to be undone, without updates
	edited  []*RewindItem         // whose content may differ
	byNode  map[object.NodeID]*RewindItem
}

// rewindPlanner reads the journal backwards.
type rewindPlanner struct {
	Rewind
	takenOut map[uint64][]*RewindItem // as in journalUndoer
	later    object.JournalEntry      // the entry that was read last
}

// PlanRewind finds the changes below a folder since a time. The errors are ErrDenied, ErrTooEarly and ErrTooMany.
func (t *Tree) PlanRewind(ctx context.Context, folder string, to time.Time) (*Rewind, error) {
	if kept, err := t.HasTrash(ctx); !kept || !t.Writable() {
		return nil, cmp.Or(err, ErrDenied)
	}
	p := &rewindPlanner{Rewind: Rewind{byNode: map[object.NodeID]*RewindItem{}}, takenOut: map[uint64][]*RewindItem{}}
	start, err := t.eachChange(ctx, folder, to, maxRewindChanges, p.add)
	if err == nil && to.Before(start) {
		err = ErrTooEarly
	}
	if err != nil {
		return nil, err
	}
	if err := t.findObstacles(ctx, folder, p.Items); err != nil {
		return nil, err
	}
	p.entries = slices.DeleteFunc(p.entries, func(e object.JournalEntry) bool {
		item := p.byNode[e.Node]
		return item.Obstacle != nil || !e.IsFolder && !item.isOlder && !item.doesExist
	})
	p.edited = slices.DeleteFunc(slices.Clone(p.Items), func(item *RewindItem) bool {
		return !item.isEdited() || item.Obstacle != nil
	})
	p.Items = slices.DeleteFunc(p.Items, func(item *RewindItem) bool { return !item.classify() })
	slices.SortFunc(p.Items, func(a, b *RewindItem) int { return strings.Compare(a.Path, b.Path) })
	return &p.Rewind, nil
}

func (p *rewindPlanner) add(scoped *scopedEntry) error {
	e := scoped.JournalEntry
	if scoped.enters {
		e.Kind = object.Added
		e.From = ""
	}
	p.Latest = cmp.Or(p.Latest, e.Time)
	item := p.byNode[e.Node]
	if item == nil {
		item = &RewindItem{node: e.Node, lastPath: e.Path, doesExist: e.Kind != object.Deleted}
		p.byNode[e.Node] = item
		p.Items = append(p.Items, item)
	}
	item.Path = cmp.Or(e.From, e.Path)
	item.etag = cmp.Or(e.PreviousETag, item.etag)
	item.didExist = e.Kind != object.Added && e.Kind != object.Restored
	item.isOlder = e.Kind != object.Added
	item.hasLeft = item.hasLeft || scoped.leaves
	if e.Kind == object.Restored && e.Deletion != 0 {
		p.takenOut[e.Deletion] = append(p.takenOut[e.Deletion], item)
	} else if e.Kind == object.Deleted {
		for _, file := range p.takenOut[e.Deletion] {
			file.didExist = true
		}
		if p.later.Number == e.Number+1 && p.later.Time.Equal(e.Time) { // one command may have made both
			item.successors = append(item.successors, p.byNode[p.later.Node])
		}
	}
	if e.Kind != object.Updated {
		p.entries = append(p.entries, e)
	}
	p.later = e
	return nil
}

func (item *RewindItem) isEdited() bool {
	return item.etag != "" && item.isOlder && !IsFolder(item.Path)
}

// listHolders returns the file and its successors, also indirect ones.
func (item *RewindItem) listHolders() (nodes []object.NodeID) {
	const maxHolders = 100
	for left := []*RewindItem{item}; len(left) > 0 && len(nodes) < maxHolders; left = left[1:] {
		if !slices.Contains(nodes, left[0].node) {
			nodes = append(nodes, left[0].node)
			left = append(left, left[0].successors...)
		}
	}
	return nodes
}

// findObstacles looks the items up as they are now.
func (t *Tree) findObstacles(ctx context.Context, folder string, items []*RewindItem) error {
	ids := make([]object.NodeID, len(items))
	for i, item := range items {
		ids[i] = item.node
	}
	nodes, err := findNodes(ctx, t.store.Store, t.Bucket, ids)
	if err != nil {
		return err
	}
	return together(ctx, len(items), func(ctx context.Context, i int) error {
		item := items[i]
		n := nodes[item.node]
		item.holders = item.listHolders()
		item.isPresent = n != nil && n.Deleted == nil
		switch {
		case item.hasLeft, n != nil && !within(n.Path, t.Key(folder)):
			item.Obstacle = ErrMovedOut
		case item.isEdited():
			_, err := t.findContent(ctx, item)
			if !errors.Is(err, ErrNotKept) {
				return err
			}
			item.Obstacle = err
		}
		return nil
	})
}

// findContent returns the version with the content that a file had, or ErrNotKept.
func (t *Tree) findContent(ctx context.Context, item *RewindItem) (version *object.ListEntry, _ error) {
	for _, node := range slices.Compact(append([]object.NodeID{item.node}, item.holders...)) { // it may have a new id
		n, err := t.currentNode(ctx, node)
		if err == nil {
			err = t.walkVersions(ctx, n.Path, "", func(e *object.ListEntry) error {
				if e.DeleteMarker || e.FileID != node || e.ETag != item.etag {
					return nil
				}
				version = e
				return errEnough
			})
		}
		if err = unlessGone(err); err != nil || version != nil {
			return version, err
		}
	}
	return nil, ErrNotKept
}

// classify sets the kind, and reports whether the preview names the item.
func (item *RewindItem) classify() bool {
	switch {
	case !item.didExist:
		item.Kind, item.Path = object.Deleted, item.lastPath
		return item.doesExist && item.Obstacle == nil
	case !item.doesExist:
		item.Kind = object.Restored
	case item.Path != item.lastPath:
		item.Kind = object.Moved
	default:
		item.Kind = object.Updated
		return item.etag != "" || item.Obstacle != nil
	}
	return true
}
