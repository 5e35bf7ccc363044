package people_test

import (
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/identity/people"
	"grange/internal/store/storetest"
)

const year = 365 * 24 * time.Hour

func (w *world) wantAdaAfterTidy(want people.State) {
	w.Helper()
	w.must(w.Tidy(w.Context()))
	p, err := w.Person(w.Context(), w.ada.ID)
	w.must(err)
	if p.State != want {
		w.Fatalf("ada is %s, want %s", p.State, want)
	}
}

func TestNobodyIsErasedUntilALeapIsConfirmed(t *testing.T) {
	var leapt atomic.Bool
	w := newWorld(t, storetest.WithClockLeap(&leapt))
	_, err := w.SetState(t.Context(), operator, w.ada.ID, people.Leaving)
	w.must(err)
	leapt.Store(true)
	w.pass(year)
	w.wantAdaAfterTidy(people.Leaving)
	leapt.Store(false)
	w.wantAdaAfterTidy(people.Erased)
}

func TestDepartureThatIsDatedInTheFutureDelaysNoErasure(t *testing.T) {
	w := newWorld(t)
	w.pass(10 * year)
	_, err := w.SetState(t.Context(), operator, w.ada.ID, people.Leaving)
	w.must(err)
	w.pass(-10 * year)
	w.wantAdaAfterTidy(people.Leaving)
	w.pass(year)
	w.wantAdaAfterTidy(people.Erased)
}
