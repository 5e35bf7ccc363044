package certificates

import (
	"bytes"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/lib/panics"
)

func TestAnOrderThatPanicsReleasesItsLockAndItsWorker(t *testing.T) {
	w := newWorld(t)
	var broken atomic.Bool
	a := w.start(t, 0, func(o *Options) {
		o.Now = func() time.Time {
			if broken.Load() && bytes.Contains(debug.Stack(), []byte("(*Manager).order(")) {
				panic("injected by a test")
			}
			return w.time()
		}
	})
	w.serve(t, a, site)
	broken.Store(true)
	for range ordersAtOnce + 1 {
		if err := a.orders(t, "www.example.test"); !panics.Is(err) {
			t.Fatalf("got %v, want the panic", err)
		}
	}
	broken.Store(false)
	must(t, a.orders(t, "www.example.test"))
}
