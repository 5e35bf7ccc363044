package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/identity/ldap"
	"grange/internal/node/config"
)

// ldapService tells other programs who people are, and whether their passwords are right.
func (n *node) ldapService() service {
	return service{
		name: "ldap", address: n.c.LDAPListen, scheme: "ldap",
		connections: n.budget.connections, strangers: n.budget.strangers / 4,
		start: func(*frontend) server { return n.ldap },
	}
}

// ldapTLSService does the same over TLS from the start.
func (n *node) ldapTLSService() service {
	s := n.ldapService()
	s.name, s.address, s.tls = "ldap_tls", n.c.LDAPTLSListen, true
	return s
}

// openLDAP makes the server of both, if the node has one of them.
func (n *node) openLDAP(context.Context) error { return n.newLDAP(ldap.NewPeopleDirectory(n.people)) }

func (n *node) newLDAP(people ldap.Directory) (err error) {
	if n.c.LDAPListen == config.Off && n.c.LDAPTLSListen == config.Off {
		return nil
	}
	o := ldap.Options{
		Directory: people, Base: n.c.LDAPBase, Logger: n.log, SearchesMax: n.budget.requests, Memory: n.budget.documents / 4,
		Events: n.ldapEvents(),
	}
	if n.cert != nil {
		o.TLS = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: n.cert.Get}
	}
	n.ldap, err = ldap.New(o)
	return err
}

// ldapEvents makes metrics and logs of what the LDAP server tells.
func (n *node) ldapEvents() ldap.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_ldap_requests_total", Help: "LDAP requests that were answered, by operation and result code.",
	}, []string{"operation", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_ldap_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	n.metrics.registry.MustRegister(requests, seconds)
	return ldap.Events{
		RequestEnded: func(e ldap.RequestEnd) {
			code := strconv.Itoa(int(e.Code))
			requests.WithLabelValues(e.Operation, code).Inc()
			seconds.WithLabelValues(e.Operation).Observe(e.Duration.Seconds())
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "ldap request", slog.String("operation", e.Operation),
				slog.String("code", code), slog.String("person", e.Person), slog.Int("entries", e.Entries),
				slog.Duration("took", e.Duration))
		},
	}
}
