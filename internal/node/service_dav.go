package node

import (
	"context"
	"log/slog"
	"net/http"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/calendar/caldav"
	"grange/internal/console"
	"grange/internal/files/dav"
	"grange/internal/files/webdav"
	signin "grange/internal/identity/auth"
	"grange/internal/node/config"
	"grange/internal/ops/timeseries"
)

// davService has files, calendars and contacts for phones and desktops.
func (n *node) davService() service {
	return service{
		name: "dav", address: n.c.DAVListen, scheme: "http",
		connections: n.budget.connections, strangers: n.budget.strangers / 2,
		start: func(f *frontend) server { return newHTTPServer(f, n.membership.only(n.dav)) },
	}
}

// davURL is where people's devices find DAV, without a slash at its end; "": it is off.
func (n *node) davURL() string {
	switch {
	case n.c.DAVDomain != "" && n.c.WebTLSListen != config.Off:
		return strings.TrimSuffix(n.siteURL(n.c.DAVDomain), "/")
	case n.c.DAVDomain != "": // behind a proxy
		return "https://" + n.c.DAVDomain
	}
	for _, f := range n.frontends {
		if f.name == "dav" {
			return f.url(nil)
		}
	}
	return ""
}

// openDAV makes the one server for the listener and the front door.
func (n *node) openDAV(context.Context) error {
	if !n.c.HasDAV() {
		return nil
	}
	mounts := []dav.Mount{webdav.Mount(n.files, n.c.Region)}
	calendars := caldav.New(caldav.Options{
		Calendars: n.calendars, Push: n.push, URL: n.davURL, Language: console.Language,
	})
	mounts = append(mounts, calendars.Mounts()...)
	n.dav = dav.New(dav.Options{
		People: n.people, NameOf: n.mta.NameOf, Attempt: (&signin.Browsers{Trusted: n.trusted}).Attempt, Mounts: mounts,
		RequestsMax: n.budget.requests, Memory: n.budget.documents, Logger: n.log, RequestEnded: n.davEvents(),
	})
	return nil
}

// davEvents makes metrics and logs of what the server tells.
func (n *node) davEvents() func(dav.RequestEnd) {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_dav_requests_total", Help: "DAV requests that were answered, by part, method and status.",
	}, []string{"part", "method", "status"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_dav_request_seconds", Help: "Time from the request to the end of the answer, by method.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"method"})
	n.metrics.registry.MustRegister(requests, seconds)
	return func(e dav.RequestEnd) {
		if e.Status != http.StatusInsufficientStorage { // a full account is no fault of the node
			n.history.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent}) // not timed: files take their time
		}
		requests.WithLabelValues(e.Mount, e.Method, strconv.Itoa(e.Status)).Inc()
		seconds.WithLabelValues(e.Method).Observe(e.Duration.Seconds())
		n.log.LogAttrs(context.Background(), slog.LevelDebug, "dav request", slog.String("request_id", e.ID),
			slog.String("part", e.Mount), slog.String("method", e.Method), slog.Int("status", e.Status),
			slog.Duration("took", e.Duration))
	}
}
