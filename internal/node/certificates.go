package node

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/lib/textfile"
	"grange/internal/node/config"
	"grange/internal/ops/health"
	"grange/internal/web/certificates"
)

// openCertificates makes what has the certificates of sites and other programs. A node that does not speak TLS with
// visitors orders none, and only tells how they are.
func (n *node) openCertificates() error {
	o := certificates.Options{Catalog: n.catalog, Serves: n.hasName, Own: n.cert.Present, Now: n.clocks.Now}
	if n.c.WebTLSListen == config.Off {
		n.certificates = certificates.New(o)
		return nil
	}
	o.Email, o.Directory, o.Profile = n.c.ACMEEmail, n.c.ACMEDirectory, n.c.ACMEProfile
	o.Addresses, o.Events, o.Logger = n.memberAddresses, n.certificateEvents(), n.log
	o.Zones = n.dns
	if n.c.ACMECAFile != "" {
		more, err := textfile.Read(n.c.ACMECAFile)
		if err != nil {
			return fmt.Errorf("read acme.ca_file: %w", err)
		}
		if o.Roots, err = x509.SystemCertPool(); err != nil {
			o.Roots = x509.NewCertPool()
		}
		if !o.Roots.AppendCertsFromPEM(more) {
			return fmt.Errorf("acme.ca_file %s has no certificate: it must be in PEM", n.c.ACMECAFile)
		}
	}
	if o.Wildcards = n.c.ACMEWildcards; len(o.Wildcards) > 0 {
		server, err := readUpdateServer(n.c.ACMENameserver, n.c.ACMENameserverKeyFile)
		if err != nil {
			return fmt.Errorf("read acme.nameserver_key_file: %w", err)
		}
		o.DNS = server
	}
	n.certificates = certificates.New(o)
	n.run("certificates", n.certificates.Run)
	return nil
}

// hasName is nil for a name that visitors find something under: a site, or another program. Of the names that a route
// with a star takes there is no end, so that only a certificate with a star serves them.
func (n *node) hasName(ctx context.Context, host string) error {
	if n.routes.Route(host) != nil || n.isOwnName(host) {
		return nil
	}
	_, domain, _ := strings.Cut(host, ".")
	if _, ok := n.routes.Handler(host); ok && slices.Contains(n.c.ACMEWildcards, domain) {
		return nil
	}
	if domain != n.c.WebDomain && n.dns.ServesWildcard(domain) { // a wildcard route, or buckets by name
		return nil
	}
	return n.sites.Serves(ctx, host)
}

// certificateEvents makes metrics and logs of what happens with certificates.
func (n *node) certificateEvents() certificates.Events {
	orders := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_certificate_orders_total", Help: "Certificates that this node ordered, by outcome.",
	}, []string{"outcome"})
	names := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "grange_certificates", Help: "Names with a certificate by ACME, and those whose last order failed.",
	}, []string{"state"})
	expires := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "grange_certificate_expiry_seconds", Help: "When the first of the certificates by ACME ends, in Unix time.",
	})
	n.metrics.registry.MustRegister(orders, names, expires)
	return certificates.Events{
		Ordered: func(o certificates.Order) {
			attrs := []slog.Attr{
				slog.String("name", o.Name), slog.Bool("renewed", o.Renewed), slog.Duration("took", o.Took),
			}
			if o.Failure != nil {
				orders.WithLabelValues("failed").Inc()
				n.log.LogAttrs(context.Background(), slog.LevelWarn, "no certificate",
					append(attrs, slog.String("why", o.Failure.Why), slog.Time("again", o.Failure.Until))...)
				return
			}
			orders.WithLabelValues("issued").Inc()
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "new certificate", attrs...)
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

// certificateFindings tell which names have no certificate, or will have none.
func (n *node) certificateFindings(now time.Time) (all []health.Finding) {
	for _, f := range n.certificates.Findings(n.ended, now) {
		state := health.Healthy
		if f.Broken {
			state = health.Degraded
		}
		found := health.FindingOf(state, f.Text).About(f.Name)
		if f.Remedy != "" {
			found = found.Advise("do.certificate", f.Remedy)
		}
		all = append(all, found)
	}
	return all
}
