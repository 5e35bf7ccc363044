package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/console"
	signin "grange/internal/identity/auth"
	"grange/internal/identity/oidc"
	"grange/internal/identity/people"
	"grange/internal/node/config"
	"grange/internal/ops/timeseries"
)

// consoleService shows people the pages for their account.
func (n *node) consoleService() service {
	return service{
		name: "console", address: n.c.ConsoleListen, scheme: "http",
		connections: n.budget.connections, strangers: n.budget.strangers / 2,
		start: func(f *frontend) server { return newHTTPServer(f, n.membership.only(n.console)) },
	}
}

// consoleURL is where people find the pages; "": this node shows none, and does not know who does.
func (n *node) consoleURL() string {
	if n.c.ConsoleDomain != "" {
		return "https://" + n.c.ConsoleDomain
	}
	for _, f := range n.frontends {
		if f.name != "console" {
			continue
		}
		host, port, err := net.SplitHostPort(f.listener.Addr().String())
		if err != nil {
			return ""
		}
		if ip := net.ParseIP(host); ip == nil || ip.IsLoopback() || ip.IsUnspecified() {
			host = "localhost" // passkeys take names only
		}
		return "http://" + net.JoinHostPort(host, port)
	}
	return ""
}

// showsConsole tells whether this node has the pages.
func (n *node) showsConsole() bool {
	return !n.c.Gateway && (n.c.ConsoleListen != config.Off || n.c.ConsoleDomain != "")
}

// openConsole makes the pages, if the node shows them, and the provider by which other programs log people in there.
func (n *node) openConsole(context.Context) error {
	if !n.showsConsole() {
		return nil
	}
	browsers := &signin.Browsers{People: n.people, Secure: n.c.ConsoleDomain != "", Trusted: n.trusted}
	pages, err := console.New(console.Options{
		Admin: &n.adminAPI, Quorum: n.quorum,
		People: n.people, Hosts: n.hosts, Association: n.c.ConsoleName, URL: n.consoleURL(), Programs: n.programs(),
		Browsers: browsers, Logger: n.log, RequestsMax: n.budget.requests, Events: n.consoleEvents(), Tracer: n.tracer,
		Now: n.clocks.NowOrLocal, ContentHost: n.contentHost(), Files: n.files, Web: n.membersWeb(), S3: n.membersS3(),
		Mail: n.webmail, Calendars: n.calendars, Affairs: n.affairs, Operations: n.operations, Devices: n.membersDevices(),
	})
	if err != nil {
		return err
	}
	n.logins, err = oidc.New(oidc.Options{
		People: n.people, Store: n.store, Catalog: n.catalog, Browsers: browsers, Issuer: n.consoleURL(), Logger: n.log,
		RequestsMax: n.budget.requests, Events: n.loginEvents(), Now: n.clocks.NowOrLocal,
	})
	if err != nil {
		return err
	}
	n.run("logouts from other programs", n.logins.Run)
	n.console = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.logins.Handles(r.URL.Path) && !pages.HasContents(r) {
			n.logins.ServeHTTP(w, r)
			return
		}
		pages.ServeHTTP(w, r)
	})
	n.console = n.tellsMailSettings(n.console)
	n.openJMAP(browsers, pages.HasContents)
	return nil
}

// programs say what people enter in programs that have a password of their own.
func (n *node) programs() map[people.Purpose][]console.Setting {
	all := make(map[people.Purpose][]console.Setting)
	if n.c.HasMail() {
		all[people.ForMail] = n.mailProgram()
	}
	switch d, user := n.membersDevices(), (console.Setting{Field: console.FieldUser, Value: "{name}"}); {
	case d.DAV != "":
		all[people.ForFiles] = []console.Setting{
			{Field: console.FieldAddress, Value: d.DAV + "/"}, {Field: console.FieldFiles, Value: d.DAV + "/files/"}, user,
		}
	case d.SFTPHost != "":
		all[people.ForFiles] = []console.Setting{
			{Field: console.FieldFiles, Value: "sftp://" + net.JoinHostPort(d.SFTPHost, d.SFTPPort)}, user,
		}
	}
	if n.c.LDAPListen != config.Off || n.c.LDAPTLSListen != config.Off {
		all[people.ForLDAP] = []console.Setting{
			{Field: console.FieldUser, Value: "uid={name},ou=people," + n.c.LDAPBase},
			{Field: console.FieldBase, Value: n.c.LDAPBase},
		}
	}
	return all
}

// consoleEvents makes metrics and logs of what the pages tell.
func (n *node) consoleEvents() console.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_console_requests_total",
		Help: "Requests for pages of the console that were answered, by page and status.",
	}, []string{"page", "status"})
	seconds := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "grange_console_request_seconds", Help: "Time from the request to the end of the answer.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	})
	n.metrics.registry.MustRegister(requests, seconds)
	return console.Events{
		RequestEnded: func(e console.RequestEnd) {
			switch {
			case strings.HasPrefix(e.Page, "GET /cluster"): // looking at the load is none
			case strings.HasPrefix(e.Page, "GET "):
				n.history.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent, Took: e.Duration})
			default: // uploads and passwords take their time
				n.history.Observe(timeseries.Request{Status: e.Status, Bytes: e.Sent})
			}
			requests.WithLabelValues(e.Page, strconv.Itoa(e.Status)).Inc()
			seconds.Observe(e.Duration.Seconds())
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "console request", slog.String("request_id", e.ID),
				slog.String("page", e.Page), slog.Int("status", e.Status), slog.Int64("sent_bytes", e.Sent),
				slog.Duration("took", e.Duration))
		},
	}
}

// loginEvents makes metrics and logs of what the provider tells.
func (n *node) loginEvents() oidc.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_oidc_requests_total",
		Help: "Requests of OpenID Connect that were answered, by endpoint, status and error code.",
	}, []string{"endpoint", "status", "code"})
	told := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_oidc_logouts_total", Help: "Logouts of which other programs were told, or could not be.",
	}, []string{"told"})
	n.metrics.registry.MustRegister(requests, told)
	return oidc.Events{
		RequestEnded: func(e oidc.RequestEnd) {
			requests.WithLabelValues(e.Endpoint, strconv.Itoa(e.Status), string(e.Code)).Inc()
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "oidc request", slog.String("request_id", e.ID),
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
				n.log.LogAttrs(context.Background(), level, "a program could not be told of a logout",
					slog.String("client", client), slog.Any("error", err))
			}
		},
	}
}
