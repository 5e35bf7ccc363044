package files

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

func (w *world) sorted(folder string, order SortOrder) string {
	listing, err := w.tree().ListSorted(w.Context(), folder, "", order)
	w.is(err, nil)
	var paths []string
	for _, e := range listing.Entries {
		paths = append(paths, e.Path)
	}
	return strings.Join(paths, " ")
}

func (w *world) equal(got, want any) {
	w.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("got %v, want %v", got, want)
	}
}

func (w *world) batch(b Batch) *BatchResult {
	w.Helper()
	b.Into = w.tree()
	result, err := w.tree().TransferBatch(w.Context(), b)
	w.is(err, nil)
	return result
}

func TestNamesSortAsInFileManagers(t *testing.T) {
	want := []string{
		"_draft", "0.jpg", "1.jpg", "02.jpg", "2.jpg", "10.jpg", "99999999999999999998", "100000000000000000000",
		"apple", "Banana", "cote", "Cote", "côte", "e\u0301cole", "Éléphant", "ete", "été", "minutes 2", "Minutes 10",
		"Œuvre", "Olive", "v1.0.9", "v1.0.10", "v1.2", "Zebra", "Αθήνα", "Москва", "東京",
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortFunc(got, CompareNames)
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestListingSortsByTheDatesThatFilesCameWithAndCopiesKeepThem(t *testing.T) {
	w, ctx := newWorld(t, "z/keep", "b10", "b9"), t.Context()
	w.is(w.tree().Put(ctx, Source{Path: "old", Size: 1, Modified: time.Unix(1e9, 0)}, strings.NewReader("x")), nil)
	_, err := w.o.Store.PutObject(ctx, w.tree().Bucket, store.PutOptions{
		Key: "rclone", Meta: object.Meta{User: map[string]string{"mtime": "900000000.123456789"}},
	})
	w.is(err, nil)
	w.equal(w.sorted("", SortOrder{}), "z/ b9 b10 old rclone")
	w.equal(w.sorted("", SortOrder{Key: SortByName, Descending: true}), "z/ rclone old b10 b9")
	w.equal(w.sorted("", SortOrder{Key: SortBySize, Descending: true}), "z/ b10 b9 old rclone")
	w.equal(w.sorted("", SortOrder{Key: SortByDate})[:13], "z/ rclone old")

	before, err := w.tree().Stat(ctx, "b9")
	w.is(err, nil)
	w.batch(Batch{Paths: []string{"b9"}, Folder: "z/"})
	w.batch(Batch{Paths: []string{"old"}, Folder: "z/", Move: true})
	listing, err := w.tree().ListSorted(ctx, "z/", "", SortOrder{})
	w.is(err, nil)
	w.equal(listing.Entries[0].Modified.UnixMilli(), before.Modified.UnixMilli())
	w.equal(listing.Entries[2].Modified.Unix(), int64(1e9))
	w.equal(fmt.Sprintln(listing.Neighbors("z/keep")), "z/b9 z/old\n")
}

func TestFolderPastTheMemoryBoundComesInSortedParts(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	tree := w.tree()
	put := func(ctx context.Context, i int) error {
		return tree.Put(ctx, Source{Path: fmt.Sprint(i), Modified: time.Unix(1e9+int64(i), 0)}, nil)
	}
	w.is(together(ctx, listingBatch+5, put), nil)
	whole, err := w.tree().ListSorted(ctx, "", "", SortOrder{})
	w.is(err, nil)
	w.equal(whole.Entries[999].undated, true) // the last by its bytes
	dated := slices.Clone(whole.Entries)
	w.is(w.tree().ReadOwnDates(ctx, dated), nil)
	for i, e := range dated {
		w.equal(e.Path, i)
		w.equal(e.Modified.Unix()-1e9, i)
	}
	byDate, err := w.tree().ListSorted(ctx, "", "", SortOrder{Key: SortByDate})
	w.is(err, nil)
	w.equal(byDate.Entries[999].Path, 999)
	again, err := w.tree().ListSorted(ctx, "", "", SortOrder{Key: SortByDate})
	w.equal([]any{again == byDate, err}, []any{true, nil})
	w.is(w.tree().SetProperties(ctx, "999", Description{Modified: time.Unix(1, 0)}), nil)
	again, err = w.tree().ListSorted(ctx, "", "", SortOrder{Key: SortByDate})
	w.is(err, nil)
	w.equal(again.Entries[0].Path, 999)
	first, err := w.tree().listSorted(ctx, "", "", SortOrder{}, 1)
	w.is(err, nil)
	rest, err := w.tree().listSorted(ctx, "", first.Next, SortOrder{}, 1)
	w.is(err, nil)
	w.equal([]any{len(whole.Entries), len(first.Entries), len(rest.Entries), rest.Next}, []any{2005, 2000, 5, ""})
}

func TestBatchAsksBeforeItTouchesATakenName(t *testing.T) {
	w := newWorld(t, "a.txt", "b.txt", "to/a.txt")
	move := Batch{Paths: []string{"a.txt", "b.txt"}, Folder: "to/", Move: true}
	asked := w.batch(move)
	w.equal([]any{asked.Clashes, asked.Replaceable, asked.Done}, "[[a.txt] true 0]")
	w.holds(w.tree(), "a.txt=a.txt b.txt=b.txt to/a.txt=to/a.txt")

	move.Clash = Skip
	w.equal(w.batch(move).Skipped, 1)
	w.holds(w.tree(), "a.txt=a.txt to/a.txt=to/a.txt to/b.txt=b.txt")
	w.batch(Batch{Paths: []string{"a.txt"}, Folder: "to/", Clash: KeepBoth})
	w.batch(Batch{Paths: []string{"a.txt"}, Folder: "to/", Clash: Replace, Move: true})
	w.holds(w.tree(), "to/a (2).txt=a.txt to/a.txt=a.txt to/b.txt=b.txt")
	versions, err := w.tree().Versions(t.Context(), "to/a.txt")
	w.is(err, nil)
	w.equal(len(versions), 1)
}

func TestBatchNeverReplacesAFolderOrAnItemOfItsOwn(t *testing.T) {
	w := newWorld(t, "x/n", "y/n", "n", "to/x/kept")
	for _, b := range []Batch{
		{Paths: []string{"x/"}, Folder: "to/"},
		{Paths: []string{"x/n", "y/n"}, Folder: "to/"},
		{Paths: []string{"x/n", "n"}, Folder: "", Move: true},
	} {
		b.Clash = Replace
		result := w.batch(b)
		w.equal([]any{len(result.Clashes), result.Replaceable}, "[1 false]")
	}
	w.batch(Batch{Paths: []string{"x/", "x/n", "y/n", "n"}, Folder: "to/", Clash: KeepBoth})
	w.batch(Batch{Paths: []string{"n"}})
	w.holds(w.tree(), "n=n n (2)=n to/n=n to/n (2)=y/n to/x (2)/n=x/n to/x/kept=to/x/kept x/n=x/n y/n=y/n")
	for want, b := range map[error]Batch{
		ErrIntoItself: {Paths: []string{"n", "to/"}, Folder: "to/x/"},
		ErrSameFolder: {Paths: []string{"n"}, Move: true},
		ErrNotFound:   {Paths: []string{"n"}, Folder: "gone/"},
		ErrPath:       {Paths: []string{""}, Folder: "to/"},
	} {
		b.Into = w.tree()
		w.is(second(w.tree().TransferBatch(t.Context(), b)), want)
	}
}

func TestBatchGoesOnAfterAFailureAndNamesIt(t *testing.T) {
	w := newWorld(t, "locked", "free", "to/x")
	w.is(w.tree().Lock(t.Context(), &Lock{Key: "locked"}, time.Minute), nil)
	result := w.batch(Batch{Paths: []string{"free", "gone", "locked"}, Folder: "to/", Move: true})
	w.equal([]int{result.Done, len(result.Failures)}, "[1 2]")
	w.is(result.Failures[0].Err, ErrNotFound)
	w.is(result.Failures[1].Err, store.ErrFileLocked)
}

func TestUndoRestoresOnlyWhatThatDeletionTook(t *testing.T) {
	w, ctx := newWorld(t, "f/earlier", "f/now", "again", "later"), t.Context()
	w.is(w.tree().Delete(ctx, "f/earlier"), nil)
	result, deletion, err := w.tree().DeleteBatch(ctx, []string{"f/", "again"})
	w.is(err, nil)
	w.equal(result.Done, 2)
	w.is(w.tree().Delete(ctx, "later"), nil)
	w.is(w.put(w.tree(), "again", "new"), nil)
	w.is(w.tree().UndoDeletion(ctx, []string{""}, deletion), nil)
	w.holds(w.tree(), "again=new f/now=f/now")

	_, deletion, err = w.tree().DeleteBatch(ctx, []string{"again"})
	w.is(err, nil)
	w.is(w.tree().EmptyTrash(ctx), nil)
	w.is(w.tree().UndoDeletion(ctx, []string{"again"}, deletion), ErrNotFound)
}

func TestRenameTakesNoNameOfAFileOrFolder(t *testing.T) {
	w := newWorld(t, "a", "b", "f/x")
	for name, want := range map[string]error{"b": ErrExists, "f": ErrExists, "f/y": ErrPath, "..": ErrPath, "": ErrPath} {
		w.is(second(w.tree().RenameEntry(t.Context(), "a", name)), want)
	}
	w.is(second(w.tree().RenameEntry(t.Context(), "f/", "a")), ErrExists)
	w.is(second(w.tree().RenameEntry(t.Context(), "a", "A")), nil)
	w.holds(w.tree(), "A=a b=b f/x=f/x")
}

func TestUploadCheckProposesNamesThatTheUploadDoesNotUse(t *testing.T) {
	w := newWorld(t, "a.tar.gz", ".profile")
	checks, err := w.tree().CheckUploads(t.Context(), []Source{
		{Path: "a.tar.gz"}, {Path: "a (2).tar.gz"}, {Path: ".profile"},
	})
	w.is(err, nil)
	w.equal(checks, "[{false a (3).tar.gz} {false } {false .profile (2)}]")
}

func TestArchiveOfASelectionHasNothingElse(t *testing.T) {
	w, ctx := newWorld(t, "a", "ab", "f/x", "g/y", "g/z"), t.Context()
	key, err := SelectionKey([]string{"a", "f/", "g/z"})
	w.is(err, nil)
	archive, err := w.tree().ArchiveSelection(ctx, "", key, func(int) error { return nil })
	w.is(err, nil)
	var raw bytes.Buffer
	w.is(archive.Write(ctx, &raw), nil)
	read, err := zip.NewReader(bytes.NewReader(raw.Bytes()), archive.Size)
	w.is(err, nil)
	var names []string
	for _, f := range read.File {
		names = append(names, f.Name)
	}
	w.equal(names, "[a f/x g/z]")
	w.is(second(w.tree().ArchiveSelection(ctx, "g/", key, nil)), ErrNotFound)
}
