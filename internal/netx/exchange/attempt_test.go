package exchange_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"grange/internal/netx/exchange"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func TestAnAttemptIsRepeatedWithoutATraceOrNotAtAll(t *testing.T) {
	parts := storetest.New(t, func(o *storetest.Options) { o.Replica.SlowBarrier = time.Nanosecond })
	if _, err := parts.Store.Catalog(t.Context()); err != nil { // a node speculates once it has timed a barrier
		t.Fatal(err)
	}
	for answers, want := range map[bool]int{false: 2, true: 1} {
		request := parts.Store.Begin(t.Context(), store.RequestOptions{})
		w := &exchange.Answer{ResponseWriter: httptest.NewRecorder()}
		w.Header().Set("Server", "Grange")
		var call struct{ permitted bool }
		attempts := 0
		err := exchange.Attempt(request, w, &call, func() error {
			attempts++
			if call.permitted || len(w.Header()) != 1 || w.Header().Get("Server") == "" {
				t.Errorf("attempt %d inherits %+v and %v", attempts, call, w.Header())
			}
			call.permitted = true
			w.Header().Set("Location", "/private")
			if answers {
				w.WriteHeader(http.StatusOK)
			}
			_, err := request.Bucket(t.Context(), "missing")
			return err
		}, func(error) bool { return false })
		request.End()
		if attempts != want || !errors.Is(err, store.ErrNoBucket) {
			t.Errorf("answered %v: %d attempts, want %d: %v", answers, attempts, want, err)
		}
	}
}
