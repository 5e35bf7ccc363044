package files

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/format"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

// world is ada with a bucket "adas", and a clock that the test moves.
type world struct {
	*testing.T
	*Files
	ada    *people.Person
	passed time.Duration
	// tick is called whenever Files look at the clock, as they do before each thing that they ask leave for.
	tick func()
}

var (
	operator = people.Actor{Name: "test"}
	visitor  = netip.MustParseAddr("127.0.0.9")
)

func newWorld(t *testing.T, paths ...string) *world { return newWorldOn(t, storetest.New(t), paths...) }

// newFlatWorld is at format 5, where buckets have no ids.
func newFlatWorld(t *testing.T, paths ...string) *world {
	return newWorldOn(t, storetest.NewAtFormat(t, format.Five), paths...)
}

func newWorldOn(t *testing.T, parts *storetest.Parts, paths ...string) *world {
	t.Parallel()
	return newSerialWorld(t, parts, paths...)
}

func newSerialWorld(t *testing.T, parts *storetest.Parts, paths ...string) *world {
	w, hasher := &world{T: t, tick: func() {}}, password.NewInsecureHasher()
	now := func() time.Time { return time.Now().Add(w.passed) }
	w.Files = New(Options{
		Store: parts.Store, Catalog: parts.Catalog, Passwords: hasher, Now: func() time.Time { w.tick(); return now() },
		People: people.New(people.Options{Store: parts.Store, Catalog: parts.Catalog, Passwords: hasher, Now: now}),
	})
	var err error
	w.ada, _, err = w.o.People.Create(t.Context(), operator, people.NewPerson{Name: "ada"})
	w.is(err, nil)
	w.is(w.Create(t.Context(), w.ada, w.ada.Account, "adas"), nil)
	for _, path := range paths {
		w.is(w.put(w.tree(), path, path), nil)
	}
	return w
}

func (w *world) is(got, want error) {
	w.Helper()
	if !errors.Is(got, want) {
		w.Fatalf("got %v, want %v", got, want)
	}
}

func second[T any](_ T, err error) error { return err }

func (w *world) tree() *Tree {
	t, err := w.Open(w.Context(), w.ada, "adas", Request{})
	w.is(err, nil)
	w.Cleanup(t.Close)
	return t
}

func (w *world) put(t *Tree, path, text string) error {
	return t.Put(w.Context(), Source{Path: path, Size: int64(len(text))}, strings.NewReader(text))
}

// holds compares all files of a tree, as "path=content", by way of its archive.
func (w *world) holds(t *Tree, want string) {
	w.Helper()
	var raw bytes.Buffer
	a, err := t.Archive(w.Context(), "", func(int) error { return nil })
	w.is(err, nil)
	if w.is(a.Write(w.Context(), &raw), nil); int64(raw.Len()) != a.Size {
		w.Errorf("the archive has %d bytes, and announced %d", raw.Len(), a.Size)
	}
	archive, err := zip.NewReader(bytes.NewReader(raw.Bytes()), int64(raw.Len()))
	w.is(err, nil)
	var all []string
	for _, f := range archive.File {
		r, _ := f.Open()
		text, _ := io.ReadAll(r)
		all = append(all, f.Name+"="+string(text))
	}
	if got := strings.Join(all, " "); got != want {
		w.Errorf("got %q, want %q", got, want)
	}
}

func (w *world) lists(want string) func(Page, error) {
	return func(p Page, err error) {
		w.Helper()
		var all []string
		for _, e := range p.Entries {
			all = append(all, e.Path)
		}
		if got := strings.Join(all, " "); got != want || err != nil {
			w.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func (w *world) share(t *Tree, n NewLink) *Link {
	n.Lasts = time.Hour
	l, err := t.Share(w.Context(), n)
	w.is(err, nil)
	return l
}

func (w *world) visit(l *Link) (*Tree, error) {
	l, err := w.Link(w.Context(), l.Code)
	if err != nil {
		return nil, err
	}
	pass, err := w.Admit(w.Context(), l, "", visitor)
	if err != nil {
		return nil, err
	}
	t, _, err := w.Visit(w.Context(), l, pass, Request{})
	if err == nil {
		w.Cleanup(t.Close)
	}
	return t, err
}

func TestFoldersComeFirstAndSearchIgnoresAccents(t *testing.T) {
	w := newWorld(t, "Zebra", "apple", "trips/Été.jpg", "trips/hiver.jpg")
	w.lists("trips/ apple Zebra")(w.tree().List(t.Context(), "", ""))
	w.lists("trips/Été.jpg")(w.tree().Search(t.Context(), "", "JPG ete", ""))
}

func TestNoPathLeadsOutOfItsFolder(t *testing.T) {
	w := newWorld(t)
	for _, path := range []string{"", ".", "/a", "..", "a/../b", "a//b", "a\n", "\xff", "a/", strings.Repeat("a", 1025)} {
		w.is(w.put(w.tree(), path, "x"), ErrPath)
	}
	w.is(second(w.o.Store.PutObject(t.Context(), w.tree().Bucket, store.PutOptions{Key: `/../..\a`})), nil)
	w.is(w.put(w.tree(), "été/", ""), nil)
	w.holds(w.tree(), "_/_../.._a= été/=")
}

func TestDeletedFilesComeBackUntilTheTrashIsEmptied(t *testing.T) {
	w, ctx := newWorld(t, "a", "ab", "d/1", "d/2"), t.Context()
	for _, path := range []string{"a", "a", "ab", "d/", "never"} {
		w.is(w.tree().Delete(ctx, path), nil)
	}
	w.lists("d/ ab a")(w.tree().Trash(ctx, "", ""))
	w.is(w.tree().Remove(ctx), store.ErrNotEmpty)
	w.is(w.tree().Undelete(ctx, "a", 0), nil)
	w.is(w.tree().EmptyTrash(ctx), nil)
	w.lists("")(w.tree().Trash(ctx, "", ""))
	w.is(w.tree().Undelete(ctx, "d/", 0), ErrNotFound)
	w.holds(w.tree(), "a=a")
	w.is(errors.Join(w.tree().Delete(ctx, "a"), w.tree().EmptyTrash(ctx), w.tree().Remove(ctx)), nil)
}

// Either of the two comes in the midst of the other, at each of its steps in turn.
func TestRestoreThatWasAcknowledgedOutlastsEmptyingTheTrash(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	var restored error
	both := []func(*Tree){
		func(t *Tree) { w.is(t.EmptyTrash(ctx), nil) },
		func(t *Tree) { restored = t.Undelete(ctx, "a", 0) },
	}
	for outer := range both {
		for step, left := 1, 0; left <= 0; step++ {
			w.is(errors.Join(w.put(w.tree(), "a", "a"), w.tree().EmptyTrash(ctx), w.tree().Delete(ctx, "a")), nil)
			left, w.tick = step, func() {
				if left--; left == 0 {
					both[1-outer](w.tree())
				}
			}
			both[outer](w.tree())
			if w.tick = func() {}; left <= 0 && restored == nil {
				w.holds(w.tree(), "a=a")
			} else if left <= 0 {
				w.is(restored, ErrNotFound)
			}
		}
	}
}

func TestEmptyingTheTrashTakesVersionsWithTagsAndWithoutIDs(t *testing.T) {
	w, ctx := newWorld(t, "b"), t.Context()
	s, b := w.o.Store, w.tree().Bucket
	tagged := store.PutOptions{Key: "c", Meta: object.Meta{Tags: []object.Tag{{Key: "k", Value: "v"}}}}
	w.is(errors.Join(second(s.PutObject(ctx, b, tagged)), w.put(w.tree(), "c", "3")), nil)
	w.is(s.SetVersioning(ctx, b, engine.Suspended), nil)
	w.is(errors.Join(w.put(w.tree(), "a", "0"), w.tree().Delete(ctx, "b"), w.tree().KeepDeleted(ctx)), nil)
	w.is(errors.Join(w.put(w.tree(), "a", "1"), w.tree().EmptyTrash(ctx)), nil)
	w.holds(w.tree(), "a=1 c=3")
	if stats, err := s.Stats(ctx, b); stats.Versions != 3 || err != nil {
		t.Errorf("got %d versions, %v, want two files and a marker", stats.Versions, err)
	}
}

func TestFolderOfManyPagesGoesAndComesBackWhole(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	const many = listMax + 50
	tree := w.tree()
	for i := range many {
		w.is(w.put(tree, fmt.Sprint("d/", i), "x"), nil)
	}
	count := func(list func(ctx context.Context, folder, after string) (Page, error)) (n int) {
		for after := ""; ; {
			p, err := list(ctx, "d/", after)
			w.is(err, nil)
			if n, after = n+len(p.Entries), p.Next; after == "" {
				return n
			}
		}
	}
	w.is(tree.Delete(ctx, "d/"), nil)
	left, trashed := count(tree.List), count(tree.Trash)
	w.is(tree.Undelete(ctx, "d/", 0), nil)
	if back := count(tree.List); left != 0 || trashed != many || back != many {
		t.Errorf("of %d, %d were left, %d in the trash, and %d came back", many, left, trashed, back)
	}
}

func TestRestoreAndMoveReplaceNothingForGood(t *testing.T) {
	w, ctx := newWorld(t, "a", "d/b"), t.Context()
	w.is(w.put(w.tree(), "a", "newer"), nil)
	earlier, err := w.tree().Versions(ctx, "a")
	w.is(err, nil)
	w.is(w.tree().Restore(ctx, "a", earlier[0].Version), nil)
	if earlier, _ = w.tree().Versions(ctx, "a"); len(earlier) != 2 {
		t.Errorf("earlier versions: %v", earlier)
	}
	w.is(w.tree().Move(ctx, "a", "d/b"), ErrExists)
	w.is(w.tree().Move(ctx, "d/", "d/d/"), ErrPath)
	w.is(w.tree().Move(ctx, "d/", "e/"), nil)
	w.is(w.tree().Move(ctx, "a", "e/a"), nil)
	w.holds(w.tree(), "e/a=a e/b=d/b")
}

func TestUploadGoesOnOnlyWithTheSameFile(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	s := Source{Path: "film", Size: partSizeMin + 1, Modified: time.UnixMilli(1_700_000_000_123)}
	u, err := w.tree().Begin(ctx, s)
	w.is(err, nil)
	w.is(w.tree().PutPart(ctx, s.Path, u.ID, 2, strings.NewReader("x"), 1), nil)
	w.is(w.tree().Complete(ctx, s, u.ID), store.ErrSizeMismatch)
	edited := Source{s.Path, s.Size, s.Modified.Add(time.Millisecond)}
	other, _ := w.tree().Begin(ctx, edited)
	again, _ := w.tree().Begin(ctx, s)
	if other.ID == u.ID || again.ID != u.ID || fmt.Sprint(again.Stored) != "[2]" {
		t.Fatalf("first %v, edited %v, again %v", u, other, again)
	}
	w.is(w.tree().PutPart(ctx, s.Path, u.ID, 1, bytes.NewReader(make([]byte, u.PartSize)), u.PartSize), nil)
	w.is(errors.Join(w.tree().Complete(ctx, s, u.ID), w.tree().Complete(ctx, s, u.ID)), nil)
	if there, _ := w.tree().Has(ctx, []Source{s, edited}); !there[0] || there[1] {
		t.Errorf("there: %v", there)
	}
}

func TestPolicyHoldsForTheOwnerAndHerLinks(t *testing.T) {
	w, ctx := newWorld(t, "closed/a"), t.Context()
	l := w.share(w.tree(), NewLink{Path: "closed/"})
	w.is(w.o.Store.SetDocument(ctx, w.tree().Bucket, access.PolicyDocument, []byte(`{"Version":"2012-10-17",
		"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::adas/closed/*"}]}`)), nil)
	w.is(w.tree().Delete(ctx, "closed/"), ErrDenied)
	w.is(w.tree().Move(ctx, "closed/a", "a"), ErrDenied)
	w.is(w.put(w.tree(), "closed/b", "x"), ErrDenied)
	shared, err := w.visit(l)
	w.is(err, nil)
	w.is(second(shared.File(ctx, "a", nil)), ErrDenied)
}

func TestLinkShowsItsFolderAsItIsAndNoMore(t *testing.T) {
	w, ctx := newWorld(t, "d/a", "d/a", "diary"), t.Context()
	shared, err := w.visit(w.share(w.tree(), NewLink{Path: "d/"}))
	w.is(err, nil)
	w.holds(shared, "a=d/a")
	earlier, _ := w.tree().Versions(ctx, "d/a")
	w.is(second(shared.File(ctx, "../diary", nil)), ErrNotFound)
	for _, err := range []error{
		second(shared.File(ctx, "a", &earlier[0].Version)), second(shared.Trash(ctx, "", "")), w.put(shared, "b", "x"),
		shared.Delete(ctx, "a"), second(shared.Links(ctx)), second(shared.Share(ctx, NewLink{})),
	} {
		w.is(err, ErrDenied)
	}
}

func TestLinkEnds(t *testing.T) {
	for how, end := range map[string]func(*world) error{
		"in time":       func(w *world) error { w.passed = 2 * time.Hour; return nil },
		"with its file": func(w *world) error { return w.tree().Delete(w.Context(), "d/") },
		"with its maker": func(w *world) error {
			return second(w.o.People.SetState(w.Context(), operator, w.ada.ID, people.Suspended))
		},
		"when its bucket becomes a site": func(w *world) error {
			return w.o.Store.SetDocument(w.Context(), w.tree().Bucket, "website", []byte("<WebsiteConfiguration/>"))
		},
		"and is forgotten": func(w *world) error {
			w.passed = 2 * time.Hour
			defer func() { w.passed = 0 }()
			return w.Tidy(w.Context())
		},
	} {
		t.Run(how, func(t *testing.T) {
			w := newWorld(t, "d/a")
			l := w.share(w.tree(), NewLink{Path: "d/a"})
			w.is(errors.Join(w.Tidy(t.Context()), second(w.visit(l)), end(w)), nil)
			w.is(second(w.visit(l)), ErrNoLink)
		})
	}
}

func TestLinkWithoutIDsEndsWhenItsFileMoves(t *testing.T) {
	w := newFlatWorld(t, "d/a", "d/b")
	for from, to := range map[string]string{"d/a": "a", "d/b": "d/b.bak"} {
		l := w.share(w.tree(), NewLink{Path: from})
		w.is(errors.Join(second(w.visit(l)), w.tree().Move(t.Context(), from, to)), nil)
		w.is(second(w.visit(l)), ErrNoLink)
	}
}

func TestLinkIntoAGroupFolderEndsWhenItsMakerIsOnlyAMember(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	g, err := w.o.People.CreateGroup(ctx, operator, people.NewGroup{Name: "choir", Account: true})
	w.is(err, nil)
	w.is(w.o.People.Join(ctx, operator, w.ada.ID, g.ID, true), nil)
	w.ada, _ = w.o.People.Person(ctx, w.ada.ID)
	w.is(w.Create(ctx, w.ada, g.Account, "scores"), nil)
	scores, err := w.Open(ctx, w.ada, "scores", Request{})
	w.is(err, nil)
	defer scores.Close()
	l := w.share(scores, NewLink{})
	w.is(w.o.People.Join(ctx, operator, w.ada.ID, g.ID, false), nil)
	w.is(second(w.visit(l)), ErrNoLink)
	w.is(w.o.People.Leave(ctx, operator, w.ada.ID, g.ID), nil)
	w.is(second(w.Open(ctx, w.ada, "scores", Request{})), ErrNotFound)
}

func TestGuessingThePasswordOfALinkIsSlowed(t *testing.T) {
	w := newWorld(t)
	l := w.share(w.tree(), NewLink{Password: "sesame"})
	for range 20 {
		_, err := w.visit(l)
		if _, slowed := errors.AsType[*people.SlowError](err); slowed {
			w.is(second(w.Admit(t.Context(), l, "sesame", visitor.Next())), nil)
			return
		}
		w.is(err, ErrPassword)
	}
	t.Error("all were looked at")
}

func TestVisitorsSendUpToTheLimitAndSeeNothing(t *testing.T) {
	w, ctx := newWorld(t, "in/a"), t.Context()
	l := w.share(w.tree(), NewLink{Path: "in/", UploadMax: 350_000})
	var taken atomic.Int64
	var all sync.WaitGroup
	for range 8 {
		shared, err := w.visit(l)
		w.is(err, nil)
		w.is(second(shared.List(ctx, "", "")), ErrDenied)
		w.is(second(shared.File(ctx, "a", nil)), ErrDenied)
		all.Go(func() {
			if w.put(shared, "a", strings.Repeat("x", 100_000)) == nil {
				taken.Add(1)
			}
		})
	}
	all.Wait()
	shared, _ := w.visit(l)
	w.is(shared.Put(ctx, Source{Path: "endless", Size: -1}, bytes.NewReader(make([]byte, 1<<20))), ErrLinkFull)
	if page, _ := w.tree().List(ctx, "in/", ""); taken.Load() != 3 || len(page.Entries) != 4 {
		t.Errorf("%d were taken, want 3, each in a folder beside what was there: %v", taken.Load(), page.Entries)
	}
}

// From 4 GiB on, sizes and offsets take more bytes.
func TestLengthOfAHugeArchiveIsKnown(t *testing.T) {
	a := &Archive{entries: []Entry{{Path: "film", Size: 4 << 30}, {Path: "more", Size: 1 << 20}}}
	var want counter
	archive := zip.NewWriter(&want)
	for _, e := range a.entries {
		w, _ := archive.CreateHeader(&zip.FileHeader{Name: e.Path, Modified: time.Now()})
		for range e.Size >> 20 {
			w.Write(filler[:])
		}
	}
	if err := errors.Join(archive.Close(), a.measure()); err != nil || a.Size != int64(want) {
		t.Errorf("got %d bytes, %v, want %d", a.Size, err, want)
	}
}

func TestBodiesThatBreakOffUseUpTheLink(t *testing.T) {
	w := newWorld(t)
	shared, err := w.visit(w.share(w.tree(), NewLink{UploadMax: 250_000}))
	w.is(err, nil)
	for _, want := range []error{store.ErrSizeMismatch, store.ErrSizeMismatch, ErrLinkFull} {
		w.is(shared.Put(t.Context(), Source{Path: "a", Size: 100_000}, bytes.NewReader(make([]byte, 99_999))), want)
	}
}

func TestOneLinkLeavesPlacesToOthers(t *testing.T) {
	w := newWorld(t)
	popular := w.share(w.tree(), NewLink{})
	for range visitsMax {
		w.is(second(w.visit(popular)), nil)
	}
	w.is(second(w.visit(popular)), admission.ErrBusy)
	w.is(second(w.visit(w.share(w.tree(), NewLink{}))), nil)
}

func TestVisitorReplacesNotEvenHerOwnFile(t *testing.T) {
	w := newWorld(t)
	shared, err := w.visit(w.share(w.tree(), NewLink{UploadMax: 1e6}))
	w.is(err, nil)
	for _, text := range []string{"cat", "horse", "horse"} { // the last is a repetition
		s := Source{"image.jpg", int64(len(text)), time.UnixMilli(1)}
		w.is(shared.Put(t.Context(), s, strings.NewReader(text)), nil)
	}
	w.is(second(shared.Begin(t.Context(), Source{Path: "image.jpg", Size: 1})), ErrExists)
	w.holds(w.tree(), shared.root+"image (2).jpg=horse "+shared.root+"image.jpg=cat")
}

func TestUploadIsNotStoredWhenItsLinkEndsMeanwhile(t *testing.T) {
	w := newWorld(t)
	shared, err := w.visit(w.share(w.tree(), NewLink{UploadMax: 1e6}))
	w.is(err, nil)
	body, sending := io.Pipe()
	own := w.tree()
	go func() {
		sending.Write([]byte("x"))
		sending.CloseWithError(own.Revoke(t.Context(), func(*Link) bool { return true }))
	}()
	w.is(shared.Put(t.Context(), Source{Path: "late", Size: 1}, body), ErrNoLink)
	w.holds(w.tree(), "")
}
