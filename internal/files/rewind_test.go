package files_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/store"
)

type rewindWorld struct{ *filestest.World }

func (w rewindWorld) put(path, text string) {
	w.Helper()
	w.Must(w.Tree().Put(w.Context(), files.Source{Path: path, Size: int64(len(text))}, strings.NewReader(text)))
}

// mark returns a time between the changes before and after it.
func (w rewindWorld) mark() time.Time {
	at := time.Now().Add(time.Duration(w.Passed.Add(int64(time.Second))))
	w.Passed.Add(int64(time.Second))
	return at
}

// contents are all files by their paths.
func (w rewindWorld) contents() map[string]string {
	t, all := w.Tree(), map[string]string{}
	_, err := t.WalkFiles(w.Context(), 1000, func(string) bool { return true }, func(entries []files.Entry) error {
		for _, e := range entries {
			o, err := t.File(w.Context(), e.Path, nil)
			w.Must(err)
			body, err := o.Open(w.Context(), 0, o.Size)
			w.Must(err)
			text, err := io.ReadAll(body)
			w.Must(errors.Join(err, body.Close()))
			o.Close()
			all[e.Path] = string(text)
		}
		return nil
	})
	w.Must(err)
	return all
}

func (w rewindWorld) rewind(folder string, to time.Time, want map[string]string) {
	w.Helper()
	plan, err := w.Tree().PlanRewind(w.Context(), folder, to)
	w.Must(err)
	failures, err := w.Tree().Rewind(w.Context(), plan)
	if got := w.contents(); !maps.Equal(got, want) || len(failures) > 0 || err != nil {
		w.Fatalf("got %v (%v, %v), want %v", got, failures, err, want)
	}
}

// change does something at random, as a member or as an S3 client.
func (w rewindWorld) change(random *rand.Rand, text string) {
	folder := func() string { return []string{"a/", "b/", "a/c/", "b/c/"}[random.IntN(4)] }
	file := func() string { return folder() + []string{"x", "y"}[random.IntN(2)] }
	t, ctx := w.Tree(), w.Context()
	var err error
	switch random.IntN(10) {
	case 0:
		err = t.Move(ctx, file(), file())
	case 1:
		err = t.Move(ctx, folder(), folder())
	case 2:
		err = t.Delete(ctx, folder())
	case 3:
		_, err = w.Parts.DeleteObject(ctx, t.Bucket, store.DeleteOptions{Key: file()})
	case 5:
		to := file()
		if there, _ := t.Stat(ctx, to); there != nil {
			err = t.Transfer(ctx, &files.Transfer{From: file(), Into: t, To: to, Move: true, Replace: there})
		}
	case 4:
		err = t.Undelete(ctx, []string{file(), folder()}[random.IntN(2)], 0)
	default:
		w.put(file(), text)
	}
	if !errors.Is(err, files.ErrNotFound) && !errors.Is(err, files.ErrExists) && !errors.Is(err, files.ErrPath) {
		w.Must(err)
	}
}

func TestRewindReachesEveryEarlierStateAndIsUndoneByAnother(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			w, random := rewindWorld{filestest.New(t)}, rand.New(rand.NewPCG(seed, 0))
			var times []time.Time
			var states []map[string]string
			for round := range 6 {
				for i := range 12 {
					w.change(random, fmt.Sprint(round, ".", i))
				}
				times, states = append(times, w.mark()), append(states, w.contents())
				if round >= 2 {
					target := random.IntN(round)
					w.rewind("", times[target], states[target])
					w.rewind("", times[round], states[round])
				}
			}
		})
	}
}

func TestRewindUndoesRansomwareInARenamedFolderOnly(t *testing.T) {
	t.Parallel()
	w, ctx := rewindWorld{filestest.New(t)}, t.Context()
	for _, path := range []string{"work/a", "work/sub/b", "work/c", "other"} {
		w.put(path, "good")
	}
	tuesday := w.mark()
	w.put("work/a", "bad")
	w.Must(w.Tree().Move(ctx, "work/a", "work/a.locked"))
	w.put("work/ransom", "pay")
	w.Must(w.Tree().Delete(ctx, "work/sub/"))
	w.Must(w.Tree().Move(ctx, "work/", "job/"))
	w.put("job/c", "bad")
	w.put("other", "newer")

	plan, err := w.Tree().PlanRewind(ctx, "job/", tuesday)
	w.Must(err)
	var preview []string
	for _, item := range plan.Items {
		preview = append(preview, fmt.Sprint(item.Path, "=", item.Kind))
	}
	want := fmt.Sprintf("job/a=%d job/c=%d job/ransom=%d job/sub/=%d",
		object.Moved, object.Updated, object.Deleted, object.Restored)
	if got := strings.Join(preview, " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	changes, _, err := w.Tree().Activity(ctx, "job/", 0)
	w.Must(err)
	if len(changes) != 8 || changes[0].Path != "job/c" || changes[0].Author != "ada" ||
		slices.ContainsFunc(changes, func(c files.Change) bool { return c.Path == "other" }) {
		t.Errorf("the activity is %+v", changes)
	}
	w.rewind("job/", tuesday, map[string]string{"job/a": "good", "job/sub/b": "good", "job/c": "good", "other": "newer"})

	beforeLoss := w.mark()
	w.put("job/c", "bad")
	w.Must(w.Tree().EmptyTrash(ctx))
	plan, err = w.Tree().PlanRewind(ctx, "job/", beforeLoss)
	w.Must(err)
	if failures, err := w.Tree().Rewind(ctx, plan); len(failures) != 1 || failures[0].Path != "job/c" || err != nil {
		t.Errorf("a version that is gone: got %v, %v", failures, err)
	}
	if !errors.Is(plan.Items[0].Obstacle, files.ErrNotKept) {
		t.Errorf("the preview promises %+v", plan.Items[0])
	}
	changes, _, err = w.Tree().Activity(ctx, "job/", 0)
	if slices.ContainsFunc(changes, func(c files.Change) bool { return c.Path == "job/ransom" }) || err != nil {
		t.Errorf("a purged file is in the activity: %+v, %v", changes, err)
	}

	w.Passed.Add(int64(2 * object.JournalLasts))
	w.put("job/c", "late")
	if _, err := w.Tree().PlanRewind(ctx, "job/", tuesday.Add(-time.Hour)); !errors.Is(err, files.ErrTooEarly) {
		t.Errorf("before the journal: %v", err)
	}
}

func TestRewindNeitherTakesFromOtherFoldersNorGivesToThem(t *testing.T) {
	t.Parallel()
	w, ctx := rewindWorld{filestest.New(t)}, t.Context()
	for _, path := range []string{"open/list", "open/sub/a", "open/back", "open/stays", "closed/own"} {
		w.put(path, "public")
	}
	tuesday := w.mark()
	w.put("open/sub/late", "public")
	for _, name := range []string{"list", "sub/", "back"} {
		w.Must(w.Tree().Move(ctx, "open/"+name, "closed/"+name))
	}
	for _, path := range []string{"closed/list", "closed/sub/new", "closed/back"} {
		w.put(path, "secret")
	}
	w.Must(w.Tree().Move(ctx, "closed/back", "open/private/back"))
	want := w.contents()

	plan, err := w.Tree().PlanRewind(ctx, "open/", tuesday)
	w.Must(err)
	failures, err := w.Tree().Rewind(ctx, plan)
	movedOut := []files.Failure{
		{Path: "open/back", Err: files.ErrMovedOut},
		{Path: "open/list", Err: files.ErrMovedOut},
		{Path: "open/sub/", Err: files.ErrMovedOut},
	}
	if got := w.contents(); !maps.Equal(got, want) || !slices.Equal(failures, movedOut) || err != nil {
		t.Errorf("got %v (%v, %v), want %v", got, failures, err, want)
	}
	w.rewind("closed/", tuesday, map[string]string{
		"open/private/back": "secret", "open/stays": "public", "closed/own": "public",
	})
}

func TestWhatIsMovedToAnotherTopFolderComesBackAsItWas(t *testing.T) {
	t.Parallel()
	w, ctx := rewindWorld{filestest.New(t)}, t.Context()
	w.put("d/once", "only")
	w.put("d/twice", "draft")
	w.put("d/twice", "final")
	want, before := w.contents(), w.mark()
	more, err := w.Files.Open(ctx, w.Ada, "more", files.Request{})
	w.Must(err)
	defer more.Close()
	w.Must(w.Tree().Transfer(ctx, &files.Transfer{From: "d/", Into: more, To: "d/", Move: true}))
	after := w.mark()
	w.rewind("", before, want)
	w.rewind("", after, map[string]string{})
	w.Must(w.Tree().Undelete(ctx, "d/", 0))
	if got := w.contents(); !maps.Equal(got, want) {
		t.Errorf("the trash gives %v, want %v", got, want)
	}
}

func TestRecipientUndoesOnlyHerOwnOverwriteAndSeesNoHistory(t *testing.T) {
	t.Parallel()
	w, ctx := rewindWorld{filestest.New(t)}, t.Context()
	w.put("secret", "x")
	w.put("shared/a", "private draft")
	w.put("shared/a", "final")
	bob, err := w.People.PersonByName(ctx, "bob")
	w.Must(err)
	to := []files.Recipient{{Person: bob}}
	share, err := w.Tree().ShareWith(ctx, filestest.Operator, "shared/", to, files.WriteAccess)
	w.Must(err)
	bobs, err := w.Files.Open(ctx, bob, share.FolderID, files.Request{})
	w.Must(err)
	defer bobs.Close()
	if err := bobs.UndoOverwrite(ctx, "a"); !errors.Is(err, files.ErrNotFound) {
		t.Errorf("the owner's overwrite: %v", err)
	}
	w.Must(bobs.Put(ctx, files.Source{Path: "a", Size: 4}, strings.NewReader("oops")))
	w.Must(bobs.UndoOverwrite(ctx, "a"))
	if got := w.contents()["shared/a"]; got != "final" {
		t.Errorf("got %q", got)
	}
	if _, _, err := bobs.Activity(ctx, "", 0); !errors.Is(err, files.ErrDenied) {
		t.Errorf("the activity: %v", err)
	}
	recent, err := w.Files.Recent(ctx, bob, []files.TopFolder{bobs.Top()}, 5, files.Request{})
	if len(recent) != 1 || recent[0].Path != "a" || err != nil {
		t.Errorf("his recent files: %+v, %v", recent, err)
	}
}
