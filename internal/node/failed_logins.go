package node

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/identity/people"
)

// failedLoginEvents logs and counts failed logins. deploy/fail2ban/grange.conf relies on the message, and on the client
// being the first attribute.
func (n *node) failedLoginEvents() func(people.FailedLogin) {
	failures := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_login_failures_total", Help: "Failed logins at this node, by service and reason.",
	}, []string{"service", "reason"})
	n.metrics.registry.MustRegister(failures)
	return func(f people.FailedLogin) {
		reason := "wrong"
		if f.Throttled {
			reason = "throttled"
		}
		failures.WithLabelValues(f.Service, reason).Inc()
		n.log.LogAttrs(context.Background(), slog.LevelWarn, "login failed", slog.String("client", f.Client.String()),
			slog.String("service", f.Service), slog.String("person", cmp.Or(f.Person, "-")), slog.String("reason", reason))
	}
}
