package push

import (
	"testing"

	"grange/internal/lib/panics"
	"grange/internal/lib/panics/panicstest"
)

func TestPushGoesOnAfterPanics(t *testing.T) {
	w := newWorld(t)
	collection := w.Calendar("ada").ID
	injection := panicstest.Inject(t, "push.(*Service).tell")
	for range 100 { // more than may be sent at a time, so that a slot that is not released shows
		if _, err := w.s.tell(t.Context(), w.bob.ID, collection); !panics.Is(err) {
			t.Fatalf("got %v, want the panic", err)
		}
	}
	injection.Stop()
	w.sends(1)
}
