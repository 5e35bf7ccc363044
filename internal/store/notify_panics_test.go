package store_test

import (
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/lib/panics"
	"grange/internal/store/storetest"
)

func TestAnEventWhoseDeliveryPanickedIsDeliveredLater(t *testing.T) {
	t.Parallel()
	h := newHearing()
	h.refuse = func(_ string, e *engine.Event) error {
		if e != nil {
			panic("injected by a test")
		}
		return nil
	}
	p := storetest.New(t, h.option)
	addTarget(t, p, "hook")
	b := p.Bucket(t, "box")
	if err := p.SetNotification(t.Context(), b, allFor("hook"), false); err != nil {
		t.Fatal(err)
	}
	n := notifying(t, p)[0]
	put(t, p, b, "a", nil)
	eventually(t, "the report names the panic", func() bool {
		r := n.Report()
		return len(r.Failing) == 1 && panics.Is(r.Failing[0].Err)
	})
	h.mu.Lock()
	h.refuse = newHearing().refuse
	h.mu.Unlock()
	eventually(t, "the event arrives", func() bool { return len(h.of("hook")) == 1 })
}
