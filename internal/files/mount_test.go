package files

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

// folder makes a top-level folder as ada, and returns its ID.
func (w *world) folder(account id.Account, name string) string {
	w.Helper()
	folderID, err := w.CreateFolder(w.Context(), w.ada, account, name)
	w.is(err, nil)
	return folderID
}

// syncMounts are the buckets of a person's sync view, by their prefixes.
func (w *world) syncMounts(p *people.Person) map[string]id.Bucket {
	w.Helper()
	v, err := w.OpenSyncView(w.Context(), p, Request{})
	w.is(err, nil)
	defer v.Close()
	mounts, err := v.Mounts(w.Context())
	w.is(err, nil)
	all := map[string]id.Bucket{"/": v.home.Bucket.ID}
	for _, m := range mounts {
		all[m.Prefix] = m.Folder.Bucket.ID
	}
	w.equal(len(all), len(mounts)+1)
	return all
}

func TestNoEventGivesAPathToAnotherFolder(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test runs it")
	}
	w, ctx, random := newWorld(t), t.Context(), rand.New(rand.NewPCG(1, 0))
	bob := w.person("bob")
	groups := []*people.Group{w.group("choir"), w.group("board")}
	names := []string{"Documents", "documents", "scans", "Documents (choir)", "Photos"}
	meant := map[string]id.Bucket{}
	observe := func(path string, b id.Bucket) {
		if before, seen := meant[path]; seen && before != b {
			t.Fatalf("%q was bucket %d and is %d", path, before, b)
		}
		meant[path] = b
	}
	for range 200 {
		g, name := groups[random.IntN(2)], names[random.IntN(len(names))]
		hers, err := w.TopFolders(ctx, w.ada)
		w.is(err, nil)
		event := random.IntN(10)
		var tree *Tree
		if len(hers) == 0 {
			event = 9
		} else {
			tree = w.openAs(w.ada, hers[random.IntN(len(hers))].ID)
		}
		switch event {
		case 0:
			err = w.o.People.Join(ctx, operator, bob.ID, g.ID, false)
		case 1:
			err = w.o.People.Leave(ctx, operator, bob.ID, g.ID)
		case 2:
			err = tree.Rename(ctx, name)
		case 3:
			_, err = tree.ShareWith(ctx, operator, "", []Recipient{{Person: bob}}, ReadAccess)
		case 4:
			err = errors.Join(w.o.Store.EraseBucket(ctx, tree.Bucket), w.Tidy(ctx))
		case 5:
			err = w.o.Catalog.TransferBucket(ctx, tree.Bucket.ID, tree.Bucket.Account, bob.Account)
		case 6:
			_, err = w.CreateFolder(ctx, bob, bob.Account, name)
		case 7:
			_, err = w.EnsureHome(ctx, w.ada)
		default:
			_, err = w.CreateFolder(ctx, w.ada, g.Account, name)
		}
		if !errors.Is(err, ErrExists) && !errors.Is(err, people.ErrNotFound) {
			w.is(err, nil)
		}
		for path := range meant {
			if opened, err := w.OpenNamed(ctx, bob, path, Request{}); err == nil {
				observe(path, opened.Bucket.ID)
				opened.Close()
			}
		}
		for prefix, b := range w.syncMounts(bob) {
			observe(prefix, b)
		}
		his, err := w.TopFolders(ctx, bob)
		w.is(err, nil)
		for _, top := range his {
			observe(top.Name, top.Bucket.ID)
		}
	}
	if log, err := readMountLog(w.o.Catalog.View(), bob.ID); err != nil || log.lastPage == 0 {
		t.Errorf("the events did not fill a page of claims (%v)", err)
	}
}

func TestStoredNamesBeginWithThoseOfFormatFive(t *testing.T) {
	w, ctx := newWorldOn(t, storetest.NewAtFormat(t, format.Five)), t.Context()
	bob := w.person("bob")
	choir, board := w.group("choir"), w.group("board", bob)
	w.folder(choir.Account, "Documents")
	w.folder(board.Account, "Documents")
	w.hasFolders(bob, "Documents")
	w.is(second(mountPages.Get(w.o.Catalog.View(), bob.ID+"/0")), db.ErrNotFound)

	w.is(w.o.Catalog.UpdateNode(ctx, id.Node{1}, catalog.NodeUpdate{Format: new(format.Six)}), nil)
	w.is(w.o.Catalog.RaiseFormat(ctx, format.Six), nil)
	w.is(w.StoreMountNames(ctx), nil)
	w.is(w.o.People.Join(ctx, operator, bob.ID, choir.ID, false), nil)
	w.hasFolders(bob, "Documents|Documents (choir)")
	w.is(w.o.People.Leave(ctx, operator, bob.ID, board.ID), nil)
	w.hasFolders(bob, "Documents (choir)")
	w.is(w.CreateOnDrive(ctx, bob, "Documents"), ErrExists)
	w.is(w.o.People.Join(ctx, operator, bob.ID, board.ID, false), nil)
	w.hasFolders(bob, "Documents|Documents (choir)")
}

func TestAMemberCanMakeHerDeletedFolderAgain(t *testing.T) {
	w := newWorld(t)
	for range 2 {
		made := w.openAs(w.ada, w.folder(w.ada.Account, "Old Letters"))
		w.equal(w.syncMounts(w.ada)["Old Letters/"], made.Bucket.ID)
		w.hasFolders(w.ada, "My files|adas|Old Letters")
		w.is(made.Remove(t.Context()), nil)
		w.is(w.Tidy(t.Context()), nil)
	}
	log, err := readMountLog(w.o.Catalog.View(), w.ada.ID)
	if err != nil || strings.Contains(fmt.Sprint(log.claims), "Old Letters") {
		t.Errorf("the name of a deleted folder is kept: %v, %v", log, err)
	}
}

func TestAReturningMountLeavesItsPathToWhatTheHomeHasThere(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.person("bob")
	choir := w.group("choir", bob)
	w.folder(choir.Account, "scores")
	scores := w.syncMounts(bob)["scores/"]
	w.is(w.o.People.Leave(ctx, operator, bob.ID, choir.ID), nil)
	w.syncMounts(bob)
	w.is(w.put(w.openAs(bob, "bob-files"), "scores/private", "x"), nil)
	w.is(w.o.People.Join(ctx, operator, bob.ID, choir.ID, false), nil)
	w.equal(w.syncMounts(bob)["scores (choir)/"], scores)
}

func TestASyncAppCannotTakeTheNameOfAMountThatIsAway(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.person("bob")
	choir := w.group("choir", bob)
	w.folder(choir.Account, "scores")
	own, err := w.CreateFolder(ctx, bob, bob.Account, "drafts")
	w.is(err, nil)
	scores := w.syncMounts(bob)["scores/"]
	w.is(w.o.People.Leave(ctx, operator, bob.ID, choir.ID), nil)
	w.is(w.openAs(bob, own).Remove(ctx), nil)
	resolve := func(path string) error {
		v, err := w.OpenSyncView(ctx, bob, Request{})
		w.is(err, nil)
		defer v.Close()
		_, _, err = v.Resolve(ctx, path)
		return err
	}
	w.is(resolve("scores"), ErrFormerMount)
	w.is(resolve("scores/unsynced.txt"), ErrFormerMount)
	w.is(resolve("drafts/new.txt"), nil)
	w.is(w.o.People.Join(ctx, operator, bob.ID, choir.ID, false), nil)
	w.equal(w.syncMounts(bob)["scores/"], scores)

	w.is(w.o.People.Leave(ctx, operator, bob.ID, choir.ID), nil)
	w.is(w.put(w.openAs(bob, "bob-files"), "scores/private", "x"), nil)
	w.is(resolve("scores/private"), nil)
}

func TestNoFolderIsListedOrMadeAndNoLinkDeletedDuringARestore(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	link := w.share(w.tree(), NewLink{Lasts: time.Hour})
	w.is(w.o.Store.EraseBucket(ctx, w.tree().Bucket), nil) // as if it were yet to come
	w.is(db.RawSetting(store.RestoreSetting).Set(ctx, w.o.Catalog, "", &[]byte{1}), nil)
	w.is(second(w.OpenSyncView(ctx, w.ada, Request{})), store.ErrUnavailable)
	w.is(second(w.EnsureHome(ctx, w.ada)), store.ErrUnavailable)
	w.is(w.Tidy(ctx), nil)
	w.is(second(w.Link(ctx, link.Code)), nil)
}
