package seal

import (
	"errors"
	"testing"
)

func TestAMovedEnvelopeOpensInItsNewPlace(t *testing.T) {
	data, master := NewKey(), NewKey()
	old, now, other := []byte("\x00\x00\x00\x00\x00\x00\x00\x07cat.jpg"),
		[]byte("\x00\x00\x00\x00\x00\x00\x00\x09cat.jpg"), []byte("\x00\x00\x00\x00\x00\x00\x00\x09dog.jpg")
	made := Wrap(&data, &master, old)
	if _, err := made.OpenKey(&master, now); !errors.Is(err, ErrWrongKey) {
		t.Fatalf("without a move: got %v", err)
	}
	moved := made.Move([8]byte(old))
	for _, e := range []Envelope{moved, moved.Move([8]byte(now))} { // a second move keeps what the first one told
		if got, err := e.OpenKey(&master, now); err != nil || got != data {
			t.Errorf("got %v", err)
		}
		if _, err := e.OpenKey(&master, other); !errors.Is(err, ErrWrongKey) {
			t.Errorf("for another object: got %v", err)
		}
		if m, err := e.Mode(); err != nil || m != ByCustomer {
			t.Errorf("mode: got %v, %v", m, err)
		}
	}
	ring := NewRing(master)
	if got, err := ring.OpenKey(ring.Wrap(&data, old).Move([8]byte(old)), now); err != nil || got != data {
		t.Errorf("of the cluster: got %v", err)
	}
}
