package files

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

const filesToMove = "d/a=d/a d/e/b=d/e/b d/e/c=d/e/c d/z=d/z"

// inMoveWorld runs a test on a virtual clock. ada has a folder "d/" in "adas", and the empty bucket "more".
func inMoveWorld(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newSerialWorld(t, storetest.New(t), "d/a", "d/e/b", "d/e/c", "d/z")
		w.is(w.Create(t.Context(), w.ada, w.ada.Account, "more"), nil)
		test(w)
	})
}

// runMoves lets the node finish what it can without a client.
func (w *world) runMoves() {
	ctx, stop := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = w.RunMoves(ctx, func() bool { return true }) })
	time.Sleep(3 * jobPollInterval)
	stop()
	running.Wait()
}

// abandonMove stores the job of a move as a node does that dies right after.
func (w *world) abandonMove(from, into *Tree, path string) {
	x := &Transfer{From: path, Into: into, To: path, Move: true}
	w.is(second(from.createJob(w.Context(), from.jobKey(x), []*Transfer{x})), nil)
}

func (w *world) hasFiles(t *Tree, want string) {
	w.Helper()
	var all []string
	w.is(t.walk(w.Context(), "", func(some []Entry) error {
		for _, e := range some {
			if !IsFolder(e.Path) {
				all = append(all, e.Path)
			}
		}
		return nil
	}), nil)
	if got := strings.Join(all, " "); got != want {
		w.Errorf("%s has %q, want %q", t.ID(), got, want)
	}
}

func (w *world) hasMoves(p *people.Person, want string) []MoveStatus {
	w.Helper()
	moves, err := w.Moves(w.Context(), p)
	w.is(err, nil)
	got := ""
	for _, m := range moves {
		got += fmt.Sprintf("%s ended=%v total=%d failures=%v", m.Path, m.Ended, m.Total, m.Failures)
	}
	if got != want {
		w.Fatalf("the moves are %q, want %q", got, want)
	}
	return moves
}

func TestMoveEndsWhereverItsClientLeaves(t *testing.T) {
	inMoveWorld(t, func(w *world) {
		from, into, interrupted := "adas", "more", 0
		for step := int64(1); ; step++ {
			source, target := w.openAs(w.ada, from), w.openAs(w.ada, into)
			ctx, leave := context.WithCancel(w.Context())
			var steps atomic.Int64
			w.tick = func() {
				if steps.Add(1) == step {
					leave()
				}
			}
			err := source.Transfer(ctx, &Transfer{From: "d/", Into: target, To: "d/", Move: true})
			w.tick = func() {}
			leave()
			if err != nil {
				w.is(err, context.Canceled)
				w.runMoves()
			}
			w.hasMoves(w.ada, "")
			if found, _ := w.openAs(w.ada, from).Stat(w.Context(), "d/"); found == nil {
				from, into = into, from
				interrupted++
			}
			w.hasFiles(w.openAs(w.ada, from), "d/a d/e/b d/e/c d/z")
			w.hasFiles(w.openAs(w.ada, into), "")
			if steps.Load() < step {
				break
			}
		}
		if interrupted < 10 {
			w.Errorf("only %d moves were interrupted after their start", interrupted)
		}
	})
}

func TestMoveOfADeadNodeIsTakenOver(t *testing.T) {
	inMoveWorld(t, func(w *world) {
		more := w.openAs(w.ada, "more")
		w.abandonMove(w.tree(), more, "d/")
		w.is(w.tree().Transfer(w.Context(), &Transfer{From: "d/", Into: more, To: "d/"}), nil) // it had copied them all
		w.hasMoves(w.ada, "d/ ended=false total=4 failures=[]")
		w.hasMoves(w.person("bob"), "")
		w.runMoves()
		w.hasMoves(w.ada, "")
		w.holds(w.openAs(w.ada, "more"), filesToMove)
		w.hasFiles(w.tree(), "")
	})
}

func TestResumedMoveReplacesNobodysFile(t *testing.T) {
	inMoveWorld(t, func(w *world) {
		w.abandonMove(w.tree(), w.openAs(w.ada, "more"), "d/a")
		w.is(w.openAs(w.ada, "more").Put(w.Context(), Source{Path: "d/a", Size: 3}, strings.NewReader("new")), nil)
		w.runMoves()
		w.hasMoves(w.ada, "d/a ended=true total=1 failures=[{d/a "+ErrExists.Error()+"}]")
		w.holds(w.openAs(w.ada, "more"), "d/a=new")
		w.holds(w.tree(), filesToMove)
	})
}

func TestUnfinishedMoveTakesNothingThatItMayNotAnyMore(t *testing.T) {
	gone := "d/ ended=true total=4 failures=[{d/ " + ErrNotFound.Error() + "}]"
	for name, one := range map[string]struct {
		happen      func(w *world, bob *people.Person, moveID string)
		moves, left string
	}{
		"she has lost the right": {func(w *world, bob *people.Person, _ string) {
			w.shareWith(bob, "", ReadAccess)
		}, "d/ ended=true total=4 failures=[{d/ " + ErrDenied.Error() + "}]", "d/a d/e/b d/e/c d/z"},
		"another folder has the name": {func(w *world, _ *people.Person, _ string) {
			w.is(w.tree().Move(w.Context(), "d/", "x/"), nil)
			w.is(w.put(w.tree(), "d/private", ""), nil)
		}, gone, "d/private x/a x/e/b x/e/c x/z"},
		"another bucket has the name": {func(w *world, bob *people.Person, _ string) {
			w.is(w.openAs(bob, "bobs").Remove(w.Context()), nil)
			w.is(w.Create(w.Context(), bob, bob.Account, "bobs"), nil)
		}, gone, "d/a d/e/b d/e/c d/z"},
		"she has stopped it": {func(w *world, bob *people.Person, moveID string) {
			w.is(w.EndMove(w.Context(), w.ada, moveID), nil)
			w.hasMoves(bob, "d/ ended=false total=4 failures=[]")
			w.is(w.EndMove(w.Context(), bob, moveID), nil)
		}, "", "d/a d/e/b d/e/c d/z"},
		"history was rewritten": {func(w *world, _ *people.Person, _ string) {
			w.is(second(w.o.Catalog.RaiseGeneration(w.Context(), catalog.EarlierHistory{})), nil)
		}, "", "d/a d/e/b d/e/c d/z"},
	} {
		t.Run(name, func(t *testing.T) {
			inMoveWorld(t, func(w *world) {
				bob := w.person("bob")
				w.is(w.Create(w.Context(), bob, bob.Account, "bobs"), nil)
				w.abandonMove(w.openAs(bob, w.shareWith(bob, "", WriteAccess)), w.openAs(bob, "bobs"), "d/")
				one.happen(w, bob, w.hasMoves(bob, "d/ ended=false total=4 failures=[]")[0].ID)
				w.runMoves()
				w.hasMoves(bob, one.moves)
				w.hasFiles(w.tree(), one.left)
				w.hasFiles(w.openAs(bob, "bobs"), "")
			})
		})
	}
}

func TestMoveThatFailsHalfWayKeepsItsSharesAndStaysListed(t *testing.T) {
	inMoveWorld(t, func(w *world) {
		bob := w.person("bob")
		shared, link := w.shareWith(bob, "d/", ReadAccess), w.share(w.tree(), NewLink{Path: "d/"})
		bucket := w.openAs(w.ada, "more").Bucket.ID
		w.is(w.o.Catalog.SetLimits(w.Context(), bucket, catalog.Limits{Objects: 4}), nil) // all but the folder itself
		x := &Transfer{From: "d/", Into: w.openAs(w.ada, "more"), To: "d/", Move: true}
		w.is(w.tree().Transfer(w.Context(), x), store.ErrQuota)
		moves := w.hasMoves(w.ada, "d/ ended=true total=5 failures=[{d/ "+store.ErrQuota.Error()+"}]")
		w.openAs(bob, shared)
		w.is(second(w.visit(link)), nil)

		w.is(w.o.Catalog.SetLimits(w.Context(), bucket, catalog.Limits{}), nil)
		w.is(w.RetryMove(w.Context(), w.ada, moves[0].ID), nil)
		w.runMoves()
		w.hasMoves(w.ada, "")
		w.is(second(w.Open(w.Context(), bob, shared, Request{})), ErrNotFound)
		w.is(second(w.visit(link)), ErrNoLink)
	})
}

func TestLargeSelectionGoesOnAfterTheWaitAndNamesWhatFailed(t *testing.T) {
	inMoveWorld(t, func(w *world) {
		var paths []string
		for i := range movesPerPage + 2 {
			paths = append(paths, fmt.Sprintf("f%03d", i))
			w.is(w.put(w.tree(), paths[i], "x"), nil)
		}
		more := w.openAs(w.ada, "more")
		w.is(w.o.Catalog.SetLimits(w.Context(), more.Bucket.ID, catalog.Limits{Objects: movesPerPage + 1}), nil)
		w.tick = func() { time.Sleep(100 * time.Millisecond) }
		result, err := w.tree().TransferBatch(w.Context(), Batch{
			Paths: paths, Into: w.openAs(w.ada, "more"), Move: true, Wait: time.Second,
		})
		if w.is(err, nil); !result.IsUnfinished {
			w.Fatalf("got %+v", result)
		}
		w.runMoves()
		moves, err := w.Moves(w.Context(), w.ada)
		if w.is(err, nil); len(moves) != 1 || !moves[0].Ended || moves[0].Failed != 1 {
			w.Fatalf("got %+v", moves)
		}
		w.is(moves[0].Failures[0].Err, store.ErrQuota)
		w.hasFiles(w.tree(), "d/a d/e/b d/e/c d/z "+moves[0].Failures[0].Path)

		w.is(w.o.Catalog.SetLimits(w.Context(), more.Bucket.ID, catalog.Limits{}), nil)
		w.is(w.RetryMove(w.Context(), w.ada, moves[0].ID), nil)
		w.runMoves()
		w.hasMoves(w.ada, "")
		w.hasFiles(w.tree(), "d/a d/e/b d/e/c d/z")
	})
}
