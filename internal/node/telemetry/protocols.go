package telemetry

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/console"
	"grange/internal/files/dav"
	"grange/internal/identity/ldap"
	"grange/internal/identity/oidc"
	"grange/internal/ops/timeseries"
	"grange/internal/s3"
	"grange/internal/s3/k2v"
	"grange/internal/web/proxy"
	"grange/internal/web/static"
)

// S3Events makes metrics and logs of what the S3 API tells.
func (o *Observer) S3Events() s3.Events {
	inFlight := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "grange_s3_requests_in_flight", Help: "S3 requests that are being answered.",
	})
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_s3_requests_total", Help: "S3 requests that were answered, by operation, status and error code.",
	}, []string{"operation", "status", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_s3_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	bodyBytes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_s3_body_bytes_total", Help: "Bytes of S3 bodies, received and sent.",
	}, []string{"direction"})
	o.Registry.MustRegister(inFlight, requests, seconds, bodyBytes)
	return s3.Events{
		RequestBegan: inFlight.Inc,
		RequestEnded: func(e s3.RequestEnd) {
			inFlight.Dec()
			o.History.Observe(timeseries.Request{Status: e.Status, Bytes: e.Received + e.Sent, Took: e.Duration})
			operation := e.Operation
			if operation == "" {
				operation = "unknown"
			}
			requests.WithLabelValues(operation, strconv.Itoa(e.Status), string(e.Code)).Inc()
			seconds.WithLabelValues(operation).Observe(e.Duration.Seconds())
			bodyBytes.WithLabelValues("received").Add(float64(e.Received))
			bodyBytes.WithLabelValues("sent").Add(float64(e.Sent))
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "s3 request",
				slog.String("request_id", e.ID), slog.String("operation", e.Operation), slog.Int("status", e.Status),
				slog.String("code", string(e.Code)), slog.String("access_key", e.AccessKey), slog.String("bucket", e.Bucket),
				slog.Int64("received_bytes", e.Received), slog.Int64("sent_bytes", e.Sent), slog.Duration("took", e.Duration))
		},
	}
}

// K2VEvents makes metrics and logs of what the K2V API tells.
func (o *Observer) K2VEvents() k2v.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_k2v_requests_total", Help: "K2V requests that were answered, by operation, status and error code.",
	}, []string{"operation", "status", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_k2v_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	o.Registry.MustRegister(requests, seconds)
	return k2v.Events{
		RequestEnded: func(e k2v.RequestEnd) {
			o.History.Observe(timeseries.Request{Status: e.Status}) // not timed: many wait for a change
			operation := e.Operation
			if operation == "" {
				operation = "unknown"
			}
			requests.WithLabelValues(operation, strconv.Itoa(e.Status), string(e.Code)).Inc()
			seconds.WithLabelValues(operation).Observe(e.Duration.Seconds())
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "k2v request",
				slog.String("request_id", e.ID), slog.String("operation", e.Operation), slog.Int("status", e.Status),
				slog.String("code", string(e.Code)), slog.String("access_key", e.AccessKey), slog.String("bucket", e.Bucket),
				slog.Duration("took", e.Duration))
		},
	}
}

// WebEvents makes metrics and logs of what the sites tell.
func (o *Observer) WebEvents() static.Events {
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
	o.Registry.MustRegister(requests, seconds, sent)
	return static.Events{
		RequestEnded: func(e static.RequestEnd) {
			o.History.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent, Took: e.Duration})
			requests.WithLabelValues(strconv.Itoa(e.Status)).Inc()
			seconds.Observe(e.Duration.Seconds())
			sent.Add(float64(e.Sent))
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "web request", slog.String("request_id", e.ID),
				slog.String("site", e.Site), slog.Int("status", e.Status), slog.Int64("sent_bytes", e.Sent),
				slog.Duration("took", e.Duration))
		},
	}
}

// DAVEvents makes metrics and logs of what the server tells.
func (o *Observer) DAVEvents() func(dav.RequestEnd) {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_dav_requests_total", Help: "DAV requests that were answered, by part, method and status.",
	}, []string{"part", "method", "status"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_dav_request_seconds", Help: "Time from the request to the end of the answer, by method.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"method"})
	o.Registry.MustRegister(requests, seconds)
	return func(e dav.RequestEnd) {
		if e.Status != http.StatusInsufficientStorage { // a full account is no fault of the node
			o.History.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent}) // not timed: files take their time
		}
		requests.WithLabelValues(e.Mount, e.Method, strconv.Itoa(e.Status)).Inc()
		seconds.WithLabelValues(e.Method).Observe(e.Duration.Seconds())
		o.Log.LogAttrs(context.Background(), slog.LevelDebug, "dav request", slog.String("request_id", e.ID),
			slog.String("part", e.Mount), slog.String("method", e.Method), slog.Int("status", e.Status),
			slog.Duration("took", e.Duration))
	}
}

// LDAPEvents makes metrics and logs of what the LDAP server tells.
func (o *Observer) LDAPEvents() ldap.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_ldap_requests_total", Help: "LDAP requests that were answered, by operation and result code.",
	}, []string{"operation", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_ldap_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	o.Registry.MustRegister(requests, seconds)
	return ldap.Events{
		RequestEnded: func(e ldap.RequestEnd) {
			code := strconv.Itoa(int(e.Code))
			requests.WithLabelValues(e.Operation, code).Inc()
			seconds.WithLabelValues(e.Operation).Observe(e.Duration.Seconds())
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "ldap request", slog.String("operation", e.Operation),
				slog.String("code", code), slog.String("person", e.Person), slog.Int("entries", e.Entries),
				slog.Duration("took", e.Duration))
		},
	}
}

// ConsoleEvents makes metrics and logs of what the pages tell.
func (o *Observer) ConsoleEvents() console.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_console_requests_total",
		Help: "Requests for pages of the console that were answered, by page and status.",
	}, []string{"page", "status"})
	seconds := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "grange_console_request_seconds", Help: "Time from the request to the end of the answer.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	})
	o.Registry.MustRegister(requests, seconds)
	return console.Events{
		RequestEnded: func(e console.RequestEnd) {
			switch {
			case strings.HasPrefix(e.Page, "GET /cluster"): // looking at the load is none
			case strings.HasPrefix(e.Page, "GET "):
				o.History.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent, Took: e.Duration})
			default: // uploads and passwords take their time
				o.History.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent})
			}
			requests.WithLabelValues(e.Page, strconv.Itoa(e.Status)).Inc()
			seconds.Observe(e.Duration.Seconds())
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "console request", slog.String("request_id", e.ID),
				slog.String("page", e.Page), slog.Int("status", e.Status), slog.Int64("sent_bytes", e.Sent),
				slog.Duration("took", e.Duration))
		},
	}
}

// LoginEvents makes metrics and logs of what the provider tells.
func (o *Observer) LoginEvents() oidc.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_oidc_requests_total",
		Help: "Requests of OpenID Connect that were answered, by endpoint, status and error code.",
	}, []string{"endpoint", "status", "code"})
	told := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_oidc_logouts_total", Help: "Logouts of which other programs were told, or could not be.",
	}, []string{"told"})
	o.Registry.MustRegister(requests, told)
	return oidc.Events{
		RequestEnded: func(e oidc.RequestEnd) {
			requests.WithLabelValues(e.Endpoint, strconv.Itoa(e.Status), string(e.Code)).Inc()
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "oidc request", slog.String("request_id", e.ID),
				slog.String("endpoint", e.Endpoint), slog.String("client", e.Client), slog.Int("status", e.Status),
				slog.String("code", string(e.Code)), slog.Duration("took", e.Duration))
		},
		LogoutTold: func(client string, err error) {
			told.WithLabelValues(strconv.FormatBool(err == nil)).Inc()
			level := slog.LevelWarn
			if errors.Is(err, oidc.ErrUnwilling) {
				level = slog.LevelInfo // some say so whenever people have logged out there first
			}
			if err != nil {
				o.Log.LogAttrs(context.Background(), level, "a program could not be told of a logout",
					slog.String("client", client), slog.Any("error", err))
			}
		},
	}
}

// RouteAnswered makes metrics and logs of the requests that were passed on.
func (o *Observer) RouteAnswered() func(proxy.Answer) {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_route_requests_total", Help: "Requests that were passed on to other programs, by route and status.",
	}, []string{"route", "status"})
	o.Registry.MustRegister(requests)
	return func(a proxy.Answer) {
		requests.WithLabelValues(a.Route, strconv.Itoa(a.Status)).Inc()
		o.Log.LogAttrs(context.Background(), slog.LevelDebug, "request passed on", slog.String("request_id", a.ID),
			slog.String("route", a.Route), slog.Int("status", a.Status), slog.Duration("took", a.Took),
			slog.Any("error", a.Err))
	}
}

// IMAPCommands counts and logs the commands that were answered.
func (o *Observer) IMAPCommands() func(command, status string, took time.Duration) {
	commands := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_imap_commands_total", Help: "IMAP commands that were answered, by command and status.",
	}, []string{"command", "status"})
	o.Registry.MustRegister(commands)
	return func(command, status string, took time.Duration) {
		commands.WithLabelValues(command, status).Inc()
		o.Log.LogAttrs(context.Background(), slog.LevelDebug, "imap command", slog.String("command", command),
			slog.String("status", status), slog.Duration("took", took))
	}
}

// JMAPCalls counts the method calls that were answered.
func (o *Observer) JMAPCalls() func(method, result string) {
	return o.counter(prometheus.CounterOpts{
		Name: "grange_jmap_calls_total", Help: "JMAP method calls that were answered, by method and result.",
	}, "method", "result")
}

// SFTPOperations counts the operations that have ended.
func (o *Observer) SFTPOperations() func(operation, result string) {
	return o.counter(prometheus.CounterOpts{
		Name: "grange_sftp_operations_total", Help: "SFTP operations that asked the store, by operation and result.",
	}, "operation", "result")
}

// DNSQueries counts the queries that were answered.
func (o *Observer) DNSQueries() func(transport, outcome string) {
	return o.counter(prometheus.CounterOpts{
		Name: "grange_dns_queries_total", Help: "DNS queries, by transport and by response code, TRANSFER or LIMITED.",
	}, "transport", "outcome")
}

// counter registers a counter with two labels, and returns the function that increments it.
func (o *Observer) counter(opts prometheus.CounterOpts, firstLabel, secondLabel string) func(first, second string) {
	counts := prometheus.NewCounterVec(opts, []string{firstLabel, secondLabel})
	o.Registry.MustRegister(counts)
	return func(first, second string) { counts.WithLabelValues(first, second).Inc() }
}
