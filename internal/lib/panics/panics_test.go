package panics_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"grange/internal/lib/kv"
	"grange/internal/lib/panics"
)

func TestPanicBecomesAnErrorThatHidesItsValue(t *testing.T) {
	var seen []*panics.Error
	defer panics.Observe(func(e *panics.Error) { seen = append(seen, e) })()
	if err := panics.Do("reading", func() error { return io.EOF }); !errors.Is(err, io.EOF) || panics.Is(err) {
		t.Errorf("an error became %v", err)
	}
	err := panics.Do("reading", func() error { panic("a secret") })
	if !panics.Is(err) || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
	if len(seen) != 1 || seen[0].Value != "a secret" || !bytes.Contains(seen[0].Stack, []byte(t.Name())) {
		t.Errorf("the observer saw %+v", seen)
	}
}

func TestPanicInStorageIsNotRecovered(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the panic was swallowed")
		}
	}()
	panics.Run("outer", func() {
		panics.Run("inner", func() { _, _ = new(kv.DB).Get([]byte("key")) }) // a store that was never opened
	})
}
