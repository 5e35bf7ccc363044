package files

import (
	"errors"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// onBothKinds runs a test with a flat bucket and with a tree. The store's clock is that of the world.
func onBothKinds(t *testing.T, test func(*world), paths ...string) {
	t.Parallel()
	for name, clusterFormat := range map[string]uint32{"flat": format.Five, "tree": format.Six} {
		t.Run(name, func(t *testing.T) {
			var w *world
			parts := storetest.NewAtFormat(t, clusterFormat, func(o *storetest.Options) {
				o.Clock = func() time.Time {
					if w == nil {
						return time.Now()
					}
					return time.Now().Add(w.passed)
				}
			})
			w = newWorldOn(t, parts, paths...)
			test(w)
		})
	}
}

func (w *world) raiseFormat() {
	w.is(w.o.Catalog.UpdateNode(w.Context(), id.Node{1}, catalog.NodeUpdate{Format: new(format.Six)}), nil)
	w.is(w.o.Catalog.RaiseFormat(w.Context(), format.Six), nil)
}

func (w *world) linkHolds(l *Link, want string) {
	w.Helper()
	shared, err := w.visit(l)
	w.is(err, nil)
	w.holds(shared, want)
}

func (w *world) hasEarlierVersions(path string, want int) {
	w.Helper()
	if earlier, err := w.tree().Versions(w.Context(), path); len(earlier) != want || err != nil {
		w.Errorf("%s has %d earlier versions (%v), want %d", path, len(earlier), err, want)
	}
}

func TestVersionsLinksAndSharesFollowAMove(t *testing.T) {
	w, ctx := newWorld(t, "a/b/x", "a/b/x", "file"), t.Context()
	bob := w.person("bob")
	link, folderID := w.share(w.tree(), NewLink{Path: "a/b/"}), w.shareWith(bob, "a/b/", ReadAccess)
	w.shareWith(bob, "file", ReadAccess)
	for _, move := range [][2]string{
		{"a/", "moved/"}, {"moved/b/", "moved/c/"}, {"moved/c/x", "moved/c/y"}, {"file", "renamed"},
	} {
		w.is(w.tree().Move(ctx, move[0], move[1]), nil)
	}
	w.is(errors.Join(w.put(w.tree(), "a/b/x", "secret"), w.put(w.tree(), "file", "secret")), nil)

	w.hasFolders(bob, "c|renamed")
	w.holds(w.openAs(bob, folderID), "y=a/b/x")
	w.linkHolds(link, "y=a/b/x")
	w.hasEarlierVersions("moved/c/y", 1)
	w.hasEarlierVersions("a/b/x", 0)
}

func TestRestoredFolderHasItsAccessAndNotWhatWasDeletedBefore(t *testing.T) {
	w, ctx := newWorld(t, "trip/passport", "trip/plan"), t.Context()
	bob := w.person("bob")
	w.is(w.tree().Delete(ctx, "trip/passport"), nil)
	link, folderID := w.share(w.tree(), NewLink{Path: "trip/"}), w.shareWith(bob, "trip/", ReadAccess)

	w.is(w.tree().Delete(ctx, "trip/"), nil)
	w.hasFolders(bob, "")
	w.is(second(w.visit(link)), ErrNoLink)

	w.is(w.tree().Undelete(ctx, "trip/", 0), nil)
	w.hasFolders(bob, "trip")
	w.holds(w.openAs(bob, folderID), "plan=trip/plan")
	w.linkHolds(link, "plan=trip/plan")
	w.lists("trip/passport")(w.tree().Trash(ctx, "", ""))
}

func TestLaterFileOfTheSameNameInheritsNothing(t *testing.T) {
	w := newWorld(t, "secret")
	bob, s3 := w.person("bob"), s3Client{w}
	for way, write := range map[string]func(){
		"PutObject":               func() { s3.put("a/x", "secret") },
		"CopyObject":              func() { s3.copy("secret", "a/x") },
		"CompleteMultipartUpload": func() { s3.upload("a/x") },
		"a move of the folder above": func() {
			s3.put("b/x", "secret")
			w.is(w.tree().Move(t.Context(), "b/", "a/"), nil)
		},
	} {
		s3.put("a/x", "public")
		links := []*Link{w.share(w.tree(), NewLink{Path: "a/x"}), w.share(w.tree(), NewLink{Path: "a/"})}
		shares := []string{w.shareWith(bob, "a/x", ReadAccess), w.shareWith(bob, "a/", ReadAccess)}
		s3.delete("a/")
		s3.delete("a/x")
		write()
		for i := range links {
			if _, err := w.visit(links[i]); !errors.Is(err, ErrNoLink) {
				t.Errorf("after %s, link %d gives %v", way, i, err)
			}
			if _, err := w.Open(t.Context(), bob, shares[i], Request{}); !errors.Is(err, ErrNotFound) {
				t.Errorf("after %s, share %d gives %v", way, i, err)
			}
		}
		w.hasFolders(bob, "")
	}
}

func TestConversionKeepsVersionsSharesAndLiveLinks(t *testing.T) {
	w, ctx := newFlatWorld(t, "a/x", "a/x", "gone", "old/y"), t.Context()
	bob := w.person("bob")
	live, dead := w.share(w.tree(), NewLink{Path: "a/"}), w.share(w.tree(), NewLink{Path: "gone"})
	folderID := w.shareWith(bob, "a/", ReadAccess)
	w.is(second(w.o.Store.DeleteObject(ctx, w.tree().Bucket, store.DeleteOptions{Key: "gone"})), nil)
	w.is(w.tree().Delete(ctx, "old/"), nil)
	if w.is(w.ConvertFolders(ctx), nil); HasIDs(w.tree().Bucket) {
		t.Fatal("a bucket is converted before format 6")
	}

	w.raiseFormat()
	w.is(w.ConvertFolders(ctx), nil)
	w.is(w.tree().Move(ctx, "a/", "b/"), nil)
	w.hasEarlierVersions("b/x", 1)
	w.holds(w.openAs(bob, folderID), "x=a/x")
	w.linkHolds(live, "x=a/x")

	w.is(errors.Join(w.tree().Undelete(ctx, "gone", 0), w.tree().Undelete(ctx, "old/", 0)), nil)
	w.holds(w.tree(), "b/= b/x=a/x gone=gone old/y=old/y")
	w.is(second(w.visit(dead)), ErrNoLink)
}
