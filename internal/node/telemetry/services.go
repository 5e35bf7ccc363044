package telemetry

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
	"grange/internal/web/certificates"
)

// MailEvents makes metrics and logs of the steps of messages. Who writes to whom is not logged.
func (o *Observer) MailEvents() func(mta.Event) {
	steps := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_mail_steps_total", Help: "Steps of messages at this node: received, refused, delivered, sent, ...",
	}, []string{"step"})
	o.Registry.MustRegister(steps)
	return func(e mta.Event) {
		steps.WithLabelValues(string(e.Step)).Inc()
		o.Log.LogAttrs(context.Background(), slog.LevelDebug, "mail", slog.String("id", e.ID),
			slog.String("step", string(e.Step)))
	}
}

// FailedLoginEvents logs and counts failed logins. deploy/fail2ban/grange.conf relies on the message, and on the client
// being the first attribute.
func (o *Observer) FailedLoginEvents() func(people.FailedLogin) {
	failures := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_login_failures_total", Help: "Failed logins at this node, by service and reason.",
	}, []string{"service", "reason"})
	o.Registry.MustRegister(failures)
	return func(f people.FailedLogin) {
		reason := "wrong"
		if f.Throttled {
			reason = "throttled"
		}
		failures.WithLabelValues(f.Service, reason).Inc()
		o.Log.LogAttrs(context.Background(), slog.LevelWarn, "login failed", slog.String("client", f.Client.String()),
			slog.String("service", f.Service), slog.String("person", cmp.Or(f.Person, "-")), slog.String("reason", reason))
	}
}

// CertificateEvents makes metrics and logs of what happens with certificates.
func (o *Observer) CertificateEvents() certificates.Events {
	orders := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_certificate_orders_total", Help: "Certificates that this node ordered, by outcome.",
	}, []string{"outcome"})
	names := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "grange_certificates", Help: "Names with a certificate by ACME, and those whose last order failed.",
	}, []string{"state"})
	expires := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "grange_certificate_expiry_seconds", Help: "When the first of the certificates by ACME ends, in Unix time.",
	})
	o.Registry.MustRegister(orders, names, expires)
	return certificates.Events{
		Ordered: func(order certificates.Order) {
			attrs := []slog.Attr{
				slog.String("name", order.Name), slog.Bool("renewed", order.Renewed), slog.Duration("took", order.Took),
			}
			if order.Failure != nil {
				orders.WithLabelValues("failed").Inc()
				o.Log.LogAttrs(context.Background(), slog.LevelWarn, "no certificate",
					append(attrs, slog.String("why", order.Failure.Why), slog.Time("again", order.Failure.Until))...)
				return
			}
			orders.WithLabelValues("issued").Inc()
			o.Log.LogAttrs(context.Background(), slog.LevelInfo, "new certificate", attrs...)
		},
		Checked: func(s certificates.Summary) {
			names.WithLabelValues("valid").Set(float64(s.Certificates))
			names.WithLabelValues("failing").Set(float64(s.Failing))
			if !s.Expires.IsZero() {
				expires.Set(float64(s.Expires.Unix()))
			}
		},
	}
}

// DNSProviderSyncs counts the syncs of zones with their providers.
func (o *Observer) DNSProviderSyncs() func(zone string, changes int, err error) {
	syncs := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_dns_provider_syncs_total", Help: "Syncs of a zone with its DNS provider, by result: ok or failed.",
	}, []string{"dns_zone", "result"})
	changed := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_dns_provider_changes_total", Help: "Records that successful syncs have changed at a DNS provider.",
	}, []string{"dns_zone"})
	o.Registry.MustRegister(syncs, changed)
	return func(zone string, changes int, err error) {
		if err != nil {
			syncs.WithLabelValues(zone, "failed").Inc()
			return
		}
		syncs.WithLabelValues(zone, "ok").Inc()
		changed.WithLabelValues(zone).Add(float64(changes))
	}
}

// WatchMailQueue registers the gauge of the mail queue.
func (o *Observer) WatchMailQueue(m *mta.MTA) {
	o.Registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "grange_mail_queue_entries", Help: "Messages that wait in the cluster's queue, once for each destination.",
	}, func() float64 {
		entries, _ := m.Backlog()
		return float64(entries)
	}))
}
