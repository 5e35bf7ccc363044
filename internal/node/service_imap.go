package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/mail/imap"
)

// imapService lets members' programs read mail.
func (n *node) imapService() service {
	return service{
		name: "imap", address: n.c.IMAPListen, scheme: "imap",
		connections: n.budget.connections, strangers: n.budget.strangers / 2, start: n.startIMAP,
	}
}

// imapTLSService does the same over TLS from the start.
func (n *node) imapTLSService() service {
	s := n.imapService()
	s.name, s.address, s.tlsConfig = "imap_tls", n.c.IMAPTLSListen, n.mailTLS
	return s
}

// startIMAP gives the one server of both.
func (n *node) startIMAP(*frontend) server {
	if n.imap != nil {
		return n.imap
	}
	commands := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_imap_commands_total", Help: "IMAP commands that were answered, by command and status.",
	}, []string{"command", "status"})
	n.metrics.registry.MustRegister(commands)
	n.imap = imap.New(imap.Options{
		Mailboxes: n.mailboxes, People: n.people, Spool: n.spool, MessageBytes: int64(n.c.MailMessageSize),
		TLS: n.mailTLS(), Memory: n.budget.documents / 4, Logger: n.log, Quorum: n.quorum,
		CacheBytes: n.budget.structures,
		CommandEnded: func(command, status string, took time.Duration) {
			commands.WithLabelValues(command, status).Inc()
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "imap command", slog.String("command", command),
				slog.String("status", status), slog.Duration("took", took))
		},
	})
	return n.imap
}
