package relay

import (
	"bytes"
	"testing"

	"grange/internal/lib/id"
)

func TestWhatIsPassedOnComesOutAsItWentIn(t *testing.T) {
	from, to := id.Node{1}, id.Node{2}
	passed, gotFrom, gotTo, frame, ok := unwrap(wrap(1, from, to, []byte("frame")))
	if !ok || passed != 1 || gotFrom != from || gotTo != to || string(frame) != "frame" {
		t.Errorf("got %d, %v, %v, %q, %v", passed, gotFrom, gotTo, frame, ok)
	}
	who, method, request, err := readRelayed(relayedCall(to, "block/stat", []byte("request")))
	if err != nil || who != to || method != "block/stat" || string(request) != "request" {
		t.Errorf("got %v, %q, %q, %v", who, method, request, err)
	}
	if _, _, _, err := readRelayed(relayedCall(to, methodRelay, relayedCall(from, "block/stat", nil))); err == nil {
		t.Error("a call is passed on twice")
	}
}

func FuzzRelayed(f *testing.F) {
	f.Add(wrap(0, id.Node{1}, id.Node{2}, []byte("frame")))
	f.Add(relayedCall(id.Node{1}, "m", []byte("request")))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if passed, from, to, frame, ok := unwrap(raw); ok && !bytes.Equal(wrap(passed, from, to, frame), raw) {
			t.Errorf("a frame changed: %x", raw)
		}
		if to, method, request, err := readRelayed(raw); err == nil && !bytes.Equal(relayedCall(to, method, request), raw) {
			t.Errorf("a call changed: %x", raw)
		}
	})
}
