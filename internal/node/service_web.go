package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/node/config"
	"grange/internal/ops/timeseries"
	"grange/internal/web/static"
)

// webService shows the members' sites, and leads to the other programs of the association. Where the node does so over
// TLS, too, visitors are sent there.
func (n *node) webService() service {
	return service{
		name: "web", address: n.c.WebListen, scheme: "http",
		connections: n.budget.connections, strangers: n.budget.strangers,
		start: func(f *frontend) server {
			h := n.web
			for _, secure := range n.frontends {
				if secure.name == "web_tls" {
					_, port, _ := net.SplitHostPort(secure.listener.Addr().String()) // it has one
					h = n.certificates.Challenge(n.certificates.Redirect(port, h))
				}
			}
			return newHTTPServer(f, n.membership.only(h))
		},
	}
}

// webTLSService shows the same over TLS.
func (n *node) webTLSService() service {
	return service{
		name: "web_tls", address: n.c.WebTLSListen, scheme: "http",
		tlsConfig:   func() *tls.Config { return n.certificates.TLSConfig() },
		connections: n.budget.connections, strangers: n.budget.strangers,
		start: func(f *frontend) server {
			s := newHTTPServer(f, n.membership.only(n.web))
			s.Protocols.SetHTTP2(true) // a page has many small files
			return s
		},
	}
}

// openWeb makes what answers visitors, if the node does, and their certificates. What browsers remember of other
// programs is for these to say.
func (n *node) openWeb(context.Context) error {
	if err := n.openCertificates(); err != nil {
		return err
	}
	if n.c.WebListen != config.Off || n.c.WebTLSListen != config.Off {
		n.web = n.led(n.routed(n.certificates.HSTS(static.New(static.Options{
			Store: n.store, Sites: n.sites, Contact: n.c.WebContact, Logger: n.log, RequestsMax: n.budget.requests,
			Region: n.c.Region, StrictRegion: n.c.StrictRegion, People: n.people, Trusted: n.trusted,
			Memory: n.budget.pages, Events: n.webEvents(), Tracer: n.tracer,
		}))))
	}
	return nil
}

// webEvents makes metrics and logs of what the sites tell.
func (n *node) webEvents() static.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_web_requests_total", Help: "Requests to sites that were answered, by status.",
	}, []string{"status"})
	seconds := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "grange_web_request_seconds", Help: "Time from the request to the end of the answer.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	})
	sent := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "grange_web_sent_bytes_total", Help: "Bytes of contents that were sent to visitors of sites.",
	})
	n.metrics.registry.MustRegister(requests, seconds, sent)
	return static.Events{
		RequestEnded: func(e static.RequestEnd) {
			n.history.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent, Took: e.Duration})
			requests.WithLabelValues(strconv.Itoa(e.Status)).Inc()
			seconds.Observe(e.Duration.Seconds())
			sent.Add(float64(e.Sent))
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "web request", slog.String("request_id", e.ID),
				slog.String("site", e.Site), slog.Int("status", e.Status), slog.Int64("sent_bytes", e.Sent),
				slog.Duration("took", e.Duration))
		},
	}
}
