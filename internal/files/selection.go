package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/access"
)

var (
	// ErrIntoItself reports a folder that is to be moved or copied to a place below itself.
	ErrIntoItself = phrase.NewError(phrase.Invalid, "files.into-itself", "files: the destination is inside the source")
	// ErrSameFolder reports a move to the folder in which everything is already.
	ErrSameFolder = phrase.NewError(phrase.Invalid, "files.same-folder", "files: the destination is the source")
)

// ClashPolicy says what a Batch does with an item whose name is taken in the destination.
type ClashPolicy string

// The policies. With any other value, a Batch that meets a clash changes nothing.
const (
	KeepBoth ClashPolicy = "keep"
	Skip     ClashPolicy = "skip"
	// Replace makes a file the next version of the file with its name. It applies only if BatchResult.Replaceable.
	Replace ClashPolicy = "replace"
)

// Batch is a move or copy of selected files and folders into one folder.
type Batch struct {
	Paths  []string
	Into   *Tree
	Folder string
	Move   bool
	Clash  ClashPolicy
	// Wait is how long to wait for a move to another top-level folder; 0: until it ends.
	Wait time.Duration
}

// Failure is an item of a selection that an operation failed for. Of a folder, a part may have been done.
type Failure struct {
	Path string
	Err  error
}

// BatchResult tells what became of a selection.
type BatchResult struct {
	Done, Skipped int
	Failures      []Failure
	// Clashes are the paths whose names are taken, if the policy does not settle them. Nothing was changed then.
	Clashes []string
	// Replaceable says that all clashes are between two files, and that the destination keeps earlier versions.
	Replaceable bool
	// IsUnfinished says that the move has not ended within Batch.Wait, or has failed half-way. Files.Moves tells more.
	IsUnfinished bool
}

// outermost sorts paths, and drops repetitions and what is inside a folder among them.
func outermost(paths []string) (kept []string) {
	for _, path := range slices.Sorted(slices.Values(paths)) {
		if len(kept) == 0 || !within(path, kept[len(kept)-1]) {
			kept = append(kept, path)
		}
	}
	return kept
}

// TransferBatch moves or copies a selection. An error means that nothing was changed, or that an outage holds up
// the job of a move. It replaces only what the policy says, also if a file appears in the destination meanwhile.
func (t *Tree) TransferBatch(ctx context.Context, b Batch) (*BatchResult, error) {
	transfers, err := t.planBatch(ctx, b)
	if err != nil {
		return nil, err
	}
	result := &BatchResult{}
	transfers, err = t.settleClashes(ctx, b, transfers, result)
	if err != nil || len(result.Clashes) > 0 {
		return result, err
	}
	paths := make([]string, len(transfers))
	for i, x := range transfers {
		paths[i] = x.From
	}
	if b.Move && b.Into.Bucket.ID != t.Bucket.ID && t.files.o.People.HasFormat(format.Six) {
		err = t.moveBatchByJob(ctx, transfers, paths, b.Wait, result)
	} else {
		result.Failures = forEachPath(ctx, paths, func(ctx context.Context, i int) error {
			return t.Transfer(ctx, transfers[i])
		})
	}
	result.Done = len(transfers) - len(result.Failures)
	return result, err
}

// moveBatchByJob makes one job of the transfers that pass their checks.
func (t *Tree) moveBatchByJob(
	ctx context.Context, transfers []*Transfer, paths []string, wait time.Duration, result *BatchResult,
) error {
	isReady := make([]bool, len(transfers))
	result.Failures = forEachPath(ctx, paths, func(ctx context.Context, i int) error {
		_, err := t.prepareTransfer(ctx, transfers[i])
		if err == nil && IsFolder(paths[i]) {
			err = t.keepFolder(ctx, paths[i])
		}
		isReady[i] = err == nil
		return err
	})
	var ready []*Transfer
	for i, x := range transfers {
		if isReady[i] {
			ready = append(ready, x)
		}
	}
	if len(ready) == 0 {
		return nil
	}
	failures, isListed, err := t.moveByJob(ctx, rand.Text(), ready, wait)
	result.IsUnfinished = isListed
	if !isListed {
		result.Failures = append(result.Failures, failures...)
	}
	return err
}

// planBatch checks the destination, and makes a transfer for each item. Its Replace is what has the name there.
func (t *Tree) planBatch(ctx context.Context, b Batch) (transfers []*Transfer, _ error) {
	if !IsFolder(b.Folder) || slices.Contains(b.Paths, "") {
		return nil, ErrPath
	}
	if err := b.Into.May(access.PutObject, b.Folder); err != nil {
		return nil, err
	}
	if found, err := b.Into.Stat(ctx, b.Folder); found == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	for _, tree := range []*Tree{t, b.Into} { // read once, before the transfers share them
		if _, err := tree.Locks(ctx); err != nil {
			return nil, fmt.Errorf("read the locks: %w", err)
		}
	}
	for _, path := range outermost(b.Paths) {
		folder, _ := Split(path)
		x := &Transfer{From: path, Into: b.Into, To: b.Folder + path[len(folder):], Move: b.Move}
		switch {
		case t.Bucket.ID == b.Into.Bucket.ID && within(b.Into.root+b.Folder, t.root+path):
			return nil, ErrIntoItself
		case !b.Move || !t.staysInPlace(x):
			transfers = append(transfers, x)
		}
	}
	if len(transfers) == 0 {
		return nil, ErrSameFolder
	}
	return transfers, together(ctx, len(transfers), func(ctx context.Context, i int) (err error) {
		x := transfers[i]
		if x.To, err = b.Into.MatchSpelling(ctx, x.To); err == nil {
			x.Replace, err = b.Into.Stat(ctx, strings.TrimSuffix(x.To, "/"))
		}
		return err
	})
}

func (t *Tree) staysInPlace(x *Transfer) bool {
	return t.Bucket.ID == x.Into.Bucket.ID && t.root+x.From == x.Into.root+x.To
}

// settleClashes applies the policy, and returns the transfers that remain. If the policy does not apply, it fills in
// result.Clashes. A copy beside its original gets a number without a question.
func (t *Tree) settleClashes(
	ctx context.Context, b Batch, transfers []*Transfer, result *BatchResult,
) ([]*Transfer, error) {
	reserved := map[string]bool{} // search results from several folders can have the same name
	selected := map[string]bool{} // keys that must not be replaced
	for _, path := range b.Paths {
		selected[t.root+path] = t.Bucket.ID == b.Into.Bucket.ID
	}
	clashing := map[*Transfer]bool{}
	var clashes []string
	replaceable := true
	for _, x := range transfers {
		name := strings.TrimSuffix(x.To, "/")
		if !t.staysInPlace(x) && (x.Replace != nil || reserved[name]) {
			clashing[x] = true
			clashes = append(clashes, x.From)
			replaceable = replaceable && !reserved[name] && !IsFolder(x.From) && !IsFolder(x.Replace.Path) &&
				!selected[b.Into.root+x.To]
		}
		reserved[name] = true
	}
	if len(clashes) > 0 {
		keepsVersions, err := b.Into.HasTrash(ctx)
		if err != nil {
			return nil, fmt.Errorf("read the destination's rules: %w", err)
		}
		result.Replaceable = replaceable && keepsVersions
		if b.Clash != KeepBoth && b.Clash != Skip && (b.Clash != Replace || !result.Replaceable) {
			result.Clashes = clashes
			return nil, nil
		}
	}
	var remaining []*Transfer
	for _, x := range transfers {
		switch {
		case clashing[x] && b.Clash == Skip:
			result.Skipped++
			continue
		case clashing[x] && b.Clash == Replace:
			x.Condition = x.Replace.Unchanged()
		case clashing[x] || t.staysInPlace(x):
			free, err := b.Into.freePath(ctx, x.To, reserved)
			if err != nil {
				return nil, err
			}
			reserved[strings.TrimSuffix(free, "/")] = true
			x.To = free
			x.Replace = nil
		}
		remaining = append(remaining, x)
	}
	return remaining, nil
}

// forEachPath calls do for each path and collects the failures. Files go side by side, folders one after the other.
// Once the store is unavailable, the remaining paths fail without a try.
func forEachPath(ctx context.Context, paths []string, do func(ctx context.Context, i int) error) (failures []Failure) {
	errs := make([]error, len(paths))
	finished := make([]bool, len(paths))
	var outage atomic.Pointer[error]
	try := func(i int) {
		if cause := outage.Load(); cause != nil {
			errs[i] = *cause
		} else if err := ctx.Err(); err != nil {
			errs[i] = err
		} else {
			errs[i] = do(ctx, i)
		}
		if errors.Is(errs[i], store.ErrUnavailable) || errors.Is(errs[i], quorum.ErrNoMajority) {
			outage.CompareAndSwap(nil, &errs[i])
		}
		finished[i] = true
	}
	panicked := together(ctx, len(paths), func(_ context.Context, i int) error {
		if !IsFolder(paths[i]) {
			try(i)
		}
		return nil
	})
	for i, path := range paths {
		if IsFolder(path) {
			try(i)
		}
		if !finished[i] {
			errs[i] = panicked
		}
		if errs[i] != nil {
			failures = append(failures, Failure{path, errs[i]})
		}
	}
	return failures
}

// Deletion is the stretch of a bucket's writes in which DeleteBatch made its delete markers: after From, up to To.
type Deletion struct{ From, To uint64 }

// DeleteBatch moves a selection to the trash. The Deletion is zero if it cannot be told.
func (t *Tree) DeleteBatch(ctx context.Context, paths []string) (*BatchResult, Deletion, error) {
	if _, err := t.Locks(ctx); err != nil { // read once, before the deletions share them
		return nil, Deletion{}, fmt.Errorf("read the locks: %w", err)
	}
	before, err := t.store.State(ctx, t.Bucket)
	if err != nil {
		return nil, Deletion{}, fmt.Errorf("read the bucket's state: %w", err)
	}
	if slices.Contains(paths, "") {
		return nil, Deletion{}, ErrPath
	}
	paths = outermost(paths)
	result := &BatchResult{}
	result.Failures = forEachPath(ctx, paths, func(ctx context.Context, i int) error {
		if err := t.May(access.DeleteObject, paths[i]); err != nil {
			return err
		}
		return t.Unlink(ctx, paths[i], object.Condition{})
	})
	result.Done = len(paths) - len(result.Failures)
	after, err := t.files.o.Store.State(barrier.Unshared(ctx), t.Bucket)
	if err != nil || before.Seq == 0 {
		return result, Deletion{}, nil //nolint:nilerr // the files are in the trash, and can be restored there
	}
	return result, Deletion{From: before.Seq, To: after.Seq}, nil
}

// UndoDeletion restores what a DeleteBatch deleted at or below paths. What was in the trash before stays there, and a
// file that was written since stays the present version; in a bucket with ids a selected one comes back beside it. It
// is ErrNotFound if there was nothing to restore.
func (t *Tree) UndoDeletion(ctx context.Context, paths []string, d Deletion) error {
	paths, count, err := t.undeleteAtOnce(ctx, outermost(paths), d)
	if err != nil {
		return err
	}
	var restored atomic.Int64
	restored.Store(count)
	failures := forEachPath(ctx, paths, func(ctx context.Context, i int) error {
		if err := t.May(access.PutObject, paths[i]); err != nil {
			return err
		}
		var marker *Entry // waits for the version below it, which shows that the trash was not emptied
		return inBatches(ctx, t, paths[i], func(e *object.ListEntry) (Entry, bool) {
			previous := marker
			marker = nil
			if e.Latest && e.DeleteMarker && d.From < e.ID.Seq() && e.ID.Seq() <= d.To {
				marker = new(t.entry(e))
			}
			if previous == nil || e.Latest || e.DeleteMarker {
				return Entry{}, false
			}
			return *previous, true
		}, func(markers []Entry) error {
			restored.Add(int64(len(markers)))
			return t.asManager().delete(ctx, access.DeleteObjectVersion, markers)
		})
	})
	t.files.logFailure(ctx, "update shares", t.refreshSharesAt(ctx, ""))
	switch {
	case len(failures) > 0:
		return failures[0].Err
	case restored.Load() == 0:
		return ErrNotFound
	}
	return nil
}

// RenameEntry gives a file or folder another name in its folder, and returns the new path. It replaces nothing: that
// is ErrExists.
func (t *Tree) RenameEntry(ctx context.Context, path, name string) (string, error) {
	if name == "" || strings.Contains(name, "/") {
		return "", ErrPath
	}
	folder, oldName := Split(path)
	if name == oldName {
		return path, nil
	}
	to := folder + name
	if found, err := t.statAnySpelling(ctx, to); found != nil && found.Path != path || err != nil {
		return "", cmp.Or(err, ErrExists)
	}
	if IsFolder(path) {
		to += "/"
	}
	return to, t.Transfer(ctx, &Transfer{From: path, Into: t, To: to, Move: true})
}
