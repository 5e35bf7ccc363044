package password

import (
	"context"
	"errors"
	"testing"

	"grange/internal/lib/admission"
)

func TestTooManyPasswordsAtOnceAreRefusedAndNotHashed(t *testing.T) {
	h := NewHasher(1)
	h.turns <- struct{}{} // somebody hashes for ever
	ctx, cancel := context.WithCancel(t.Context())
	waited := make(chan error)
	for range cap(h.queue) {
		go func() {
			_, err := h.Key(ctx, "secret", nil, 32)
			waited <- err
		}()
	}
	for len(h.queue) < cap(h.queue) {
		if t.Context().Err() != nil {
			t.Fatal("the queue never filled")
		}
	}
	if _, err := h.Key(t.Context(), "secret", nil, 32); !errors.Is(err, admission.ErrBusy) {
		t.Errorf("with a full queue: %v, want ErrBusy", err)
	}
	cancel()
	for range cap(h.queue) {
		if err := <-waited; !errors.Is(err, context.Canceled) {
			t.Errorf("who gave up waiting: %v, want Canceled", err)
		}
	}
	<-h.turns
	if _, err := h.Key(t.Context(), "secret", nil, 32); err != nil {
		t.Errorf("when all is quiet again: %v", err)
	}
}

func BenchmarkKey(b *testing.B) {
	h := NewHasher(1 << 30)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := h.Key(b.Context(), "secret", []byte("0123456789abcdef"), 64); err != nil {
			b.Fatal(err)
		}
	}
}
