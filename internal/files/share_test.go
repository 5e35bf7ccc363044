package files

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

func (w *world) person(name string) *people.Person {
	p, _, err := w.o.People.Create(w.Context(), operator, people.NewPerson{Name: name})
	w.is(err, nil)
	return p
}

// group makes a group that ada manages.
func (w *world) group(name string, members ...*people.Person) *people.Group {
	g, err := w.o.People.CreateGroup(w.Context(), operator, people.NewGroup{Name: name, Account: true})
	w.is(err, nil)
	w.is(w.o.People.Join(w.Context(), operator, w.ada.ID, g.ID, true), nil)
	for _, p := range members {
		w.is(w.o.People.Join(w.Context(), operator, p.ID, g.ID, false), nil)
	}
	w.ada, err = w.o.People.Person(w.Context(), w.ada.ID)
	w.is(err, nil)
	return g
}

// shareWith shares a path of "adas", and returns the folder ID.
func (w *world) shareWith(p *people.Person, path string, level Access) string {
	w.Helper()
	result, err := w.tree().ShareWith(w.Context(), operator, path, []Recipient{{Person: p}}, level)
	w.is(err, nil)
	return result.FolderID
}

func (w *world) openAs(p *people.Person, folderID string) *Tree {
	w.Helper()
	t, err := w.Open(w.Context(), p, folderID, Request{Drive: true})
	w.is(err, nil)
	w.Cleanup(t.Close)
	return t
}

// hasFolders expects the names of a person's top-level folders, separated by "|".
func (w *world) hasFolders(p *people.Person, want string) {
	w.Helper()
	all, err := w.TopFolders(w.Context(), p)
	w.is(err, nil)
	var names []string
	for _, top := range all {
		names = append(names, top.Name)
		named, err := w.OpenNamed(w.Context(), p, top.Name, Request{})
		w.is(err, nil)
		if named.ID() != top.ID {
			w.Errorf("%q opens %s, want %s", top.Name, named.ID(), top.ID)
		}
		named.Close()
	}
	if got := strings.Join(names, "|"); got != want {
		w.Errorf("%s has %q, want %q", p.Name, got, want)
	}
}

func TestFolderNamesAreEachMembersOwn(t *testing.T) {
	w, ctx := newWorld(t, "Photos/a"), t.Context()
	bob := w.person("bob")
	choir := w.group("choir", bob)
	w.shareWith(bob, "Photos/", ReadAccess)
	for _, name := range []string{"Photos", "adas", " Été 2026 ", "写真", "xn--a", "1.2.3.4"} {
		w.is(second(w.CreateFolder(ctx, bob, bob.Account, name)), nil)
	}
	for _, account := range []id.Account{w.ada.Account, choir.Account} {
		w.is(second(w.CreateFolder(ctx, w.ada, account, "Photos")), nil)
	}
	w.hasFolders(bob, "1.2.3.4|adas|Été 2026|Photos|xn--a|写真|Photos (choir)|Photos (ada)")
	w.is(second(w.CreateFolder(ctx, bob, bob.Account, "e\u0301te\u0301 2026")), ErrExists)
	w.is(second(w.CreateFolder(ctx, bob, choir.Account, "Mine")), people.ErrNotFound)
	for _, name := range []string{"", " ", "..", "a/b", "a\x00b", "\xff", strings.Repeat("é", 101)} {
		w.is(second(w.CreateFolder(ctx, bob, bob.Account, name)), ErrFolderName)
	}
	w.is(w.tree().Rename(ctx, "photos"), ErrExists)
	w.is(w.tree().Rename(ctx, "Papers"), nil)
	w.hasFolders(w.ada, "Papers|Photos|Photos (choir)")
	old, err := w.OpenNamed(ctx, w.ada, "adas", Request{})
	w.is(err, nil)
	old.Close()
}

func TestHomeIsMadeOnceInHerLanguage(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.is(w.Create(ctx, w.ada, w.ada.Account, "bob-files"), nil)
	bob := w.person("bob")
	bob.Language = "fr"
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			if home, err := w.EnsureHome(ctx, bob); err != nil || !home.Home {
				t.Errorf("got %+v, %v", home, err)
			}
		})
	}
	all.Wait()
	w.hasFolders(bob, "Mes fichiers")

	w.is(w.Create(ctx, w.ada, w.ada.Account, "ada-files"), nil)
	w.is(w.put(w.openAs(w.ada, "ada-files"), "migrated", "x"), nil)
	w.is(second(w.EnsureHome(ctx, w.ada)), nil)
	w.is(second(w.o.People.Update(ctx, operator, w.ada.ID, people.PersonUpdate{Name: new("lovelace")})), nil)
	w.hasFolders(w.ada, "ada-files|adas|bob-files")
	if home, err := w.EnsureHome(ctx, w.ada); home.ID != "ada-files" {
		t.Errorf("after her rename the home is %q, %v", home.ID, err)
	}
}

func TestGroupBucketFromBeforeStaysClosedUntilManagersDecide(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.person("bob")
	choir := w.group("choir", bob)
	b, err := w.o.Store.CreateBucket(ctx, store.BucketOptions{Name: "old", Who: w.ada.Principal(choir.Account)})
	w.is(err, nil)
	w.hasFolders(bob, "")
	if !w.openAs(w.ada, "old").Top().Undecided {
		t.Error("the manager is not asked")
	}
	w.is(w.openAs(w.ada, "old").SetMembersAccess(ctx, operator, WriteAccess), nil)
	w.hasFolders(bob, "old")
	w.is(w.openAs(bob, "old").SetMembersAccess(ctx, operator, NoAccess), ErrDenied)

	// A copy that is restored under another name has the documents of the original.
	original := w.openAs(bob, "old").Bucket
	restored, err := w.o.Store.CreateBucket(ctx, store.BucketOptions{Name: "copy", Who: w.ada.Principal(choir.Account)})
	w.is(err, nil)
	w.is(w.o.Store.SetDocument(ctx, restored, folderDocument, original.Config[folderDocument]), nil)
	w.hasFolders(bob, "old")

	w.is(w.o.Store.SetDocument(ctx, b, websiteDocument, []byte("<WebsiteConfiguration/>")), nil)
	w.hasFolders(bob, "")
}

func TestShareShowsNothingBesideIt(t *testing.T) {
	w, ctx := newWorld(t, "a/x", "a/x2", "a/x/y", "a/old", "ab", "b"), t.Context()
	bob := w.person("bob")
	w.is(w.tree().Delete(ctx, "a/old"), nil)
	w.is(w.tree().Lock(ctx, &Lock{Key: "b"}, time.Minute), nil)
	w.is(w.tree().Lock(ctx, &Lock{Key: "a/x2"}, time.Minute), nil)

	folder := w.openAs(bob, w.shareWith(bob, "a/", WriteAccess))
	w.holds(folder, "x=a/x x/y=a/x/y x2=a/x2")
	w.lists("")(folder.Search(ctx, "", "b", ""))
	w.is(second(folder.File(ctx, "../b", nil)), ErrNotFound)
	w.is(w.put(folder, "../b", "x"), ErrPath)
	w.is(w.put(folder, "x2", "x"), store.ErrFileLocked)
	if locks, _ := folder.Locks(ctx); len(locks) != 1 || locks[0].Key != "x2" {
		t.Errorf("the recipient sees the locks %+v", locks)
	}
	w.is(folder.Delete(ctx, ""), ErrPath)
	for _, err := range []error{
		second(folder.Trash(ctx, "", "")), second(folder.Versions(ctx, "x")), folder.Undelete(ctx, "old", 0),
		folder.EmptyTrash(ctx), folder.KeepDeleted(ctx), folder.Remove(ctx), folder.Rename(ctx, "mine"),
		second(folder.Links(ctx)), second(folder.Share(ctx, NewLink{Lasts: time.Hour})), second(folder.Shares()),
		second(folder.ShareWith(ctx, operator, "", []Recipient{{Person: w.ada}}, ReadAccess)),
		folder.Unlock(ctx, func(*Lock) bool { return true }),
	} {
		w.is(err, ErrDenied)
	}

	file := w.openAs(bob, w.shareWith(bob, "a/x", WriteAccess))
	w.holds(file, "x=a/x")
	w.lists("x")(file.List(ctx, "", ""))
	w.lists("x")(file.Search(ctx, "", "x", ""))
	w.lists("")(file.List(ctx, "x/", ""))
	for _, neighbour := range []string{"x2", "x/y", "absent"} {
		if found, err := file.Stat(ctx, neighbour); found != nil || err != nil {
			t.Errorf("stat of %s: %v, %v", neighbour, found, err)
		}
		w.is(second(file.File(ctx, neighbour, nil)), ErrDenied)
		w.is(w.put(file, neighbour, "x"), ErrDenied)
	}
	w.is(file.Delete(ctx, "x"), ErrDenied)
	w.is(w.put(file, "x", "new"), nil)
}

func TestRecipientDestroysNothingAndUsesTheOwnersQuota(t *testing.T) {
	w, ctx := newWorld(t, "a/x", "a/sub/y"), t.Context()
	bob := w.person("bob")
	w.is(w.Create(ctx, bob, bob.Account, "bobs"), nil)
	link := w.share(w.tree(), NewLink{Path: "a/x"})
	folderID := w.shareWith(bob, "a/", WriteAccess)
	subID := w.shareWith(bob, "a/sub/", WriteAccess)
	inside := &Transfer{From: "sub/", Into: w.openAs(bob, subID), To: "again/", Move: true}
	w.is(w.openAs(bob, folderID).Transfer(ctx, inside), ErrPath)

	out := &Transfer{From: "x", Into: w.openAs(bob, "bobs"), To: "x", Move: true}
	w.is(w.openAs(bob, folderID).Transfer(ctx, out), nil)
	w.lists("a/x")(w.tree().Trash(ctx, "a/", ""))
	w.is(second(w.visit(link)), ErrNoLink)

	w.is(w.o.Catalog.SetLimits(ctx, w.tree().Bucket.ID, catalog.Limits{Bytes: 100}), nil)
	w.is(w.put(w.openAs(bob, folderID), "large", strings.Repeat("x", 200)), store.ErrQuota)
}

func TestShareWithoutIDsFollowsItsFolderAndEndsWithIt(t *testing.T) {
	w, ctx := newFlatWorld(t, "a/b/x", "file", "other", "third"), t.Context()
	bob := w.person("bob")
	folderID := w.shareWith(bob, "a/b/", ReadAccess)
	w.shareWith(bob, "file", ReadAccess)
	w.is(w.tree().Move(ctx, "a/", "moved/"), nil)
	w.is(w.tree().Move(ctx, "moved/b/", "moved/c/"), nil)
	w.is(w.tree().Move(ctx, "file", "renamed"), nil)
	w.is(w.put(w.tree(), "a/b/secret", "x"), nil)
	w.hasFolders(bob, "c|renamed")
	w.holds(w.openAs(bob, folderID), "x=a/b/x")

	w.is(w.tree().Delete(ctx, "moved/"), nil)
	w.is(w.tree().Undelete(ctx, "moved/", 0), nil)
	replaced, err := w.tree().Stat(ctx, "other")
	w.is(err, nil)
	over := &Transfer{From: "renamed", Into: w.tree(), To: "other", Move: true, Replace: replaced}
	w.is(w.tree().Transfer(ctx, over), nil)
	w.hasFolders(bob, "")

	// S3 clients delete without knowing of shares.
	for _, next := range []func() error{
		func() error { return w.put(w.tree(), "third", "secret") },
		func() error { return w.Tidy(ctx) },
	} {
		w.shareWith(bob, "third", ReadAccess)
		w.is(second(w.o.Store.DeleteObject(ctx, w.tree().Bucket, store.DeleteOptions{Key: "third"})), nil)
		w.is(next(), nil)
		w.hasFolders(bob, "")
	}
	w.passed += 2 * hintGracePeriod
	w.is(w.Tidy(ctx), nil)
	if hints, err := sharerHints.List(w.o.Catalog.View()); len(hints) > 0 || err != nil {
		t.Errorf("hints are left: %v, %v", hints, err)
	}
}

func TestShareOfAFileOutlivesAnEditorsSave(t *testing.T) {
	onBothKinds(t, testShareOfAFileOutlivesAnEditorsSave, "doc")
}

func testShareOfAFileOutlivesAnEditorsSave(w *world) {
	ctx := w.Context()
	bob := w.person("bob")
	folderID := w.shareWith(bob, "doc", ReadAccess)
	open := func() *Tree { return w.openAs(w.ada, "adas") }
	save := func() {
		saving := &Saving{Source: Source{Path: "doc", Size: 3}}
		w.is(open().MaySave(ctx, saving), nil)
		w.is(second(open().Save(ctx, saving, strings.NewReader("new"))), nil)
	}
	w.is(w.openAs(w.ada, "adas").Move(ctx, "doc", "doc~"), nil)
	save()
	w.passed += 2 * saveLasts
	w.holds(w.openAs(bob, folderID), "doc=new")

	w.is(w.openAs(w.ada, "adas").Move(ctx, "doc", "doc.bak"), nil)
	w.passed += 2 * saveLasts
	save()
	w.hasFolders(bob, "")
}

func TestHighestGrantCountsAndLeavingIsPersonal(t *testing.T) {
	w, ctx := newWorld(t, "a/x"), t.Context()
	bob, cleo := w.person("bob"), w.person("cleo")
	choir := w.group("choir", bob, cleo)
	folderID := w.shareWith(bob, "a/", ReadAccess)
	w.is(second(w.tree().ShareWith(ctx, operator, "a/", []Recipient{{Group: choir}}, WriteAccess)), nil)
	w.hasFolders(w.ada, "adas")
	w.hasFolders(bob, "a")
	w.is(w.openAs(bob, folderID).May(access.PutObject, "y"), nil)
	w.is(w.openAs(bob, folderID).LeaveShare(ctx, operator), nil)
	w.hasFolders(bob, "")
	w.hasFolders(cleo, "a")
	w.shareWith(bob, "a/", ReadAccess)
	w.is(w.openAs(bob, folderID).May(access.PutObject, "y"), ErrDenied)

	for path, want := range map[string]error{"absent": ErrNotFound, "a": ErrNotFound, "a/x/": ErrNotFound} {
		w.is(second(w.tree().ShareWith(ctx, operator, path, []Recipient{{Person: bob}}, ReadAccess)), want)
	}
	w.is(second(w.tree().ShareWith(ctx, operator, "a/", []Recipient{{Person: bob}}, ManageAccess)), ErrDenied)
	w.is(second(w.tree().ShareWith(ctx, operator, "a/", []Recipient{{Person: w.ada}}, ReadAccess)), ErrOwnShare)

	w.is(second(w.o.People.SetState(ctx, operator, bob.ID, people.Leaving)), nil)
	w.is(w.o.People.Erase(ctx, operator, bob.ID), nil)
	w.is(w.Tidy(ctx), nil)
	record, err := db.Decode[folderRecord](w.tree().Bucket.Config[folderDocument], "")
	w.is(err, nil)
	if slices.ContainsFunc(record.Shares[0].Grants, func(g shareGrant) bool { return g.Recipient == bob.ID }) {
		t.Error("the grant of an erased person is kept")
	}
}

func TestMemberUsesTheTrashAndCannotEmptyIt(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.person("bob")
	w.is(w.Create(ctx, w.ada, w.group("choir", bob).Account, "scores"), nil)
	scores := w.openAs(bob, "scores")
	w.is(w.put(scores, "x", "one"), nil)
	w.is(scores.Unlink(ctx, "x", object.Condition{}), nil)
	w.is(scores.EmptyTrash(ctx), ErrDenied)
	w.is(scores.Undelete(ctx, "x", 0), nil)
	w.is(second(scores.Links(ctx)), ErrDenied)
	w.is(w.openAs(w.ada, "scores").SetMembersAccess(ctx, operator, ReadAccess), nil)
	w.is(scores.Recheck(ctx), ErrDenied)
	w.is(w.put(scores, "late", "x"), ErrDenied)
	w.is(second(w.openAs(bob, "scores").Trash(ctx, "", "")), ErrDenied)
}

func TestNothingIsSharedOrNamedBeforeFormatFive(t *testing.T) {
	w, ctx := newWorldOn(t, storetest.NewAtFormat(t, format.Four), "a"), t.Context()
	bob := w.person("bob")
	w.is(w.Create(ctx, w.ada, w.group("choir", bob).Account, "scores"), nil)
	w.is(second(w.EnsureHome(ctx, bob)), nil)
	w.hasFolders(bob, "bob-files")
	for _, err := range []error{
		second(w.CreateFolder(ctx, bob, bob.Account, "Photos")), w.tree().Rename(ctx, "Papers"),
		second(w.tree().ShareWith(ctx, operator, "a", []Recipient{{Person: bob}}, ReadAccess)),
		w.openAs(w.ada, "scores").SetMembersAccess(ctx, operator, ReadAccess),
		second(w.OpenSyncView(ctx, bob, Request{})),
	} {
		w.is(err, format.ErrNotYet)
	}
	for _, b := range []*catalog.Bucket{w.openAs(w.ada, "scores").Bucket, w.openAs(bob, "bob-files").Bucket} {
		if b.Config[folderDocument] != nil {
			t.Errorf("%s has a folder record", b.Name)
		}
	}
}

func TestSharingDoesNotTellAnUnlistedName(t *testing.T) {
	w := newWorld(t)
	eve, _, err := w.o.People.Create(w.Context(), operator, people.NewPerson{Name: "eve", Title: "Evelyne Martin"})
	w.is(err, nil)
	w.shareWith(eve, "", ReadAccess)
	wantLabel := func(want string) {
		if shares, err := w.tree().Shares(); err != nil || shares[0].Label != want {
			t.Errorf("got %+v, %v, want %s", shares, err, want)
		}
	}
	wantLabel("eve")
	w.group("choir", eve)
	wantLabel("Evelyne Martin")
}

func TestAShareOfAPartDoesNotNameTheFolderAroundIt(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.person("bob")
	private := w.openAs(w.ada, w.folder(w.ada.Account, "Divorce"))
	w.is(w.put(private, "Recipes/soup", "leeks"), nil)
	shared, err := private.ShareWith(ctx, operator, "Recipes/", []Recipient{{Person: bob}}, ReadAccess)
	w.is(err, nil)
	his, err := w.TopFolders(ctx, bob)
	w.is(err, nil)
	if strings.Contains(shared.FolderID, "divorce") || his[0].ID != shared.FolderID {
		t.Errorf("the share has the ID %q, and is listed as %q", shared.FolderID, his[0].ID)
	}
	earlierLink := private.Bucket.Name + "~" + his[0].shareKey()
	w.equal(w.openAs(bob, earlierLink).Name(), "Recipes")
	w.equal(w.openAs(bob, shared.FolderID).Name(), "Recipes")
	w.equal(w.rememberedMount(bob, "Recipes").ID, shared.FolderID)
	whole, _, _ := strings.Cut(shared.FolderID, "~")
	for _, folderID := range []string{whole, whole + "~", "N1~" + his[0].shareKey(), "N~"} {
		w.is(second(w.Open(ctx, bob, folderID, Request{})), ErrNotFound)
	}

	w.is(private.Rename(ctx, "Papers"), nil)
	grants, err := w.shareGrants(ctx, w.ada)
	w.is(err, nil)
	w.equal(grants[0].PrivateLabel(), "Papers → bob Recipes/")
}
