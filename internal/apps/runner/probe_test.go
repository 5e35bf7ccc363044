package runner

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/apps/lease"
)

func TestHealthMonitorStopsWhatHangsAndSparesWhatRecovers(t *testing.T) {
	const never = 2 * time.Hour
	cases := map[string]struct {
		from, to  time.Duration // probes fail between these times
		hangs     bool          // and ignore their context
		suspended bool
		stopAfter time.Duration // at the latest
		healthy   int
	}{
		"a hang":                   {from: time.Minute, to: never, hangs: true, stopAfter: 124 * time.Second, healthy: 1},
		"errors":                   {from: time.Minute, to: never, stopAfter: 124 * time.Second, healthy: 1},
		"a failover of a database": {from: time.Minute, to: 110 * time.Second, hangs: true, healthy: 1},
		"a slow start":             {to: 9 * time.Minute, healthy: 1},
		"a start that never ends":  {to: never, stopAfter: DefaultStartTimeout + probeInterval},
		"SIGSTOP during the start": {to: never, hangs: true, suspended: true, stopAfter: 64 * time.Second},
	}
	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			healthy := 0
			m := healthMonitor{
				startTimeout: DefaultStartTimeout, healthy: func() { healthy++ }, suspended: func() bool { return c.suspended },
				probe: func(context.Context) error {
					if time.Since(began) < c.from || time.Since(began) >= c.to {
						return nil
					}
					if c.hangs {
						<-t.Context().Done()
					}
					return errors.New("it is ill")
				},
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			verdict := m.run(ctx)
			if (verdict != nil) != (c.stopAfter > 0) || verdict != nil && time.Since(began) > c.stopAfter {
				t.Errorf("%s: got %v after %v", name, verdict, time.Since(began))
			}
			if healthy != c.healthy || verdict != nil && verdict.wasHealthy != (healthy > 0) {
				t.Errorf("%s: Healthy was called %d times, and the verdict is %v", name, healthy, verdict)
			}
		})
	}
}

func TestRouteProbeFailsOnlyForRoutesThatHaveWorked(t *testing.T) {
	var status atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" || r.Host != "pads.example.org" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	var checks []lease.HealthCheck
	p := routeProbe{current: func() []lease.HealthCheck { return checks }}
	want := func(answer int64, text string) {
		t.Helper()
		status.Store(answer)
		err := p.probe(t.Context())
		if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
			t.Errorf("with status %d: got %v, want %q", answer, err, text)
		}
	}
	want(500, "")
	checks = []lease.HealthCheck{{URL: server.URL + "/typo"}, {URL: server.URL + "/health", Host: "pads.example.org"}}
	want(200, "have changed")
	want(503, "404")
	want(302, "")
	want(500, "/health: 500")
}
