package watch_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/watch"
)

const group = id.FirstIndexGroup

func TestChangeIsToldWhenItCanBeRead(t *testing.T) {
	h := watch.New()
	w := h.Open(group, 7)
	defer w.Close()
	h.Changed(group, 5, 7)
	h.Applied(group, 4)
	if w.Changed() {
		t.Error("woken before the change can be read")
	}
	h.Changed(group, 6, 8)
	h.Applied(group, 5)
	if !w.Changed() {
		t.Error("not woken")
	}
	h.Applied(group, 6)
	if w.Changed() {
		t.Error("woken by the change of another topic")
	}
}

func TestNothingIsMissedBetweenReadingAndWaiting(t *testing.T) {
	h := watch.New()
	w := h.Open(group, 7)
	defer w.Close()
	for i := range uint64(3) { // while somebody reads
		h.Changed(group, i, 7)
		h.Applied(group, i)
	}
	if !w.Changed() || w.Changed() {
		t.Error("several changes must be told once")
	}
}

func TestWhoWaitsIsToldOnceOfAChangeBeforeOrAfter(t *testing.T) {
	h := watch.New()
	w := h.Open(group, 7)
	told := 0
	tell := func() { told++ }
	change := func(n uint64) {
		h.Changed(group, n, 7)
		h.Applied(group, n)
	}
	change(1)
	if w.Tell(tell); told != 1 {
		t.Errorf("told %d times of a change before", told)
	}
	w.Changed()
	if w.Tell(tell); told != 1 {
		t.Error("told of a change that is known")
	}
	change(2)
	if change(3); told != 2 {
		t.Errorf("told %d times, want 2", told)
	}
	w.Changed()
	w.Tell(tell)
	w.Close()
	if change(4); told != 2 {
		t.Error("told after the end of the watch")
	}
}

func TestEverybodyIsWokenByASnapshot(t *testing.T) {
	h := watch.New()
	a, b, elsewhere := h.Open(group, 1), h.Open(group, 2), h.Open(group+1, 1)
	h.Replaced(group, 100)
	h.Applied(group, 99)
	if a.Changed() {
		t.Error("what was applied before the snapshot was taken for it")
	}
	h.Applied(group, 100)
	if !a.Changed() || !b.Changed() || elsewhere.Changed() {
		t.Error("the watches of the group are not those that were woken")
	}
	for _, w := range []*watch.Watch{a, b, elsewhere} {
		w.Close()
	}
	if h.Watched(group) {
		t.Error("closed watches still count")
	}
}

func TestOtherNodesHearOfChangesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := watch.New()
		news := h.Since(t.Context(), group, watch.Place{})
		if !news.All {
			t.Error("who begins must read everything")
		}
		go func() {
			time.Sleep(time.Second)
			h.Changed(group, 1, 7)
			h.Changed(group, 1, 8)
			h.Applied(group, 1)
		}()
		news = h.Since(t.Context(), group, news.Place)
		if news.All || !slices.Equal(news.Topics, []uint64{7, 8}) {
			t.Errorf("got %+v", news)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if news = h.Since(ctx, group, news.Place); news.All || len(news.Topics) > 0 {
			t.Errorf("heard twice: %+v", news)
		}
	})
}

func TestWhoAsksTooLateReadsEverything(t *testing.T) {
	h := watch.New()
	before := h.Since(t.Context(), group, watch.Place{}).Place
	for i := range uint64(10_000) {
		h.Changed(group, i, i)
		h.Applied(group, i)
	}
	late := h.Since(t.Context(), group, before)
	if !late.All {
		t.Errorf("got %d topics", len(late.Topics))
	}
	if news := h.Since(t.Context(), group, watch.Place{Boot: late.Place.Boot, Next: late.Place.Next - 5}); news.All ||
		!slices.Equal(news.Topics, []uint64{9995, 9996, 9997, 9998, 9999}) {
		t.Errorf("got %+v", news)
	}
	if news := h.Since(t.Context(), group, watch.Place{Boot: 1, Next: late.Place.Next}); !news.All {
		t.Error("a place of another process was taken for one of this")
	}
}
