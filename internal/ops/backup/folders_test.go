package backup_test

import (
	"fmt"
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/seal"
	"grange/internal/ops/backup"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// describeTree adds the ids of the folders and the trash to what describeBucket shows.
func (w *world) describeTree(name string) map[string]string {
	ctx, all := w.t.Context(), map[string]string{}
	b, err := w.Store.Bucket(ctx, name)
	w.must(err)
	w.describeBucket(b, all)
	for _, path := range []string{"later/", "later/moved/"} {
		folder, err := w.Folder(ctx, b, path)
		w.must(err)
		all[path] = fmt.Sprint(folder.ID, folder.Objects, folder.Bytes)
	}
	trash, err := w.Trash(ctx, b, 0, 10)
	w.must(err)
	for i, n := range trash {
		all[fmt.Sprint("trash ", i)] = fmt.Sprint(n.ID, n.Path, n.Bytes, *n.Deleted)
	}
	return all
}

func (w *world) treeWithAPast() {
	ctx, b := w.t.Context(), w.Parts.Bucket(w.t, "tree")
	w.must(w.SetVersioning(ctx, b, engine.Enabled))
	w.put(b, "first/converted", content(1, 100_000))
	w.multipart(b, "first/parts", &customer)
	_, err := w.ConvertStep(ctx, b)
	w.must(err)
	for i, key := range []string{"draft", "final", "gone/early", "gone/late", "later/file"} {
		w.put(b, key, content(uint64(i), 30_000))
	}
	w.remove(b, "final")
	w.remove(b, "gone/early")
	_, err = w.DeleteFolder(ctx, b, object.DeleteFolder{Path: "gone/"})
	w.must(err)
	w.put(b, "gone/late", []byte("a namesake"))
	for from, to := range map[string]string{"draft": "final", "first/": "later/moved/"} {
		_, err = w.Move(ctx, b, object.Move{From: from, To: to})
		w.must(err)
	}
}

func TestTreeComesBackWithItsIDsAndItsTrash(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	from := newWorld(t, storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey()))), dir).init()
	from.treeWithAPast()
	want := from.describeTree("tree")
	from.backup()
	_, err := from.job().Clear(ctx)
	from.must(err)

	to := empty(t, dir, storetest.WithRing(seal.NewRing(seal.NewKey())))
	if got := to.restore(backup.RestoreOptions{}); got.Lost != 0 || len(got.LostNames) > 0 {
		t.Errorf("got %+v", got)
	}
	compare(t, want, to.describeTree("tree"))
}

func TestMovedAndDeletedFilesAreRewrapped(t *testing.T) {
	ctx, older, newer := t.Context(), seal.NewKey(), seal.NewKey()
	w := newWorld(t, storetest.New(t, storetest.WithRing(seal.NewRing(older))), t.TempDir())
	w.treeWithAPast()
	want := w.describeTree("tree")
	both := w.Beside(func(o *store.Options) { o.Ring = seal.NewRing(newer, older) })
	pass, err := both.NewRewrapPass(ctx)
	w.must(err)
	for !pass.Finished() {
		w.must(pass.Step(ctx))
	}
	w.Store = w.Beside(func(o *store.Options) { o.Ring = seal.NewRing(newer) })
	compare(t, want, w.describeTree("tree"))
}
