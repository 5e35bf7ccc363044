package node

import (
	"grange/internal/mail/smtp"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
)

// smtpService takes mail from other servers.
func (n *node) smtpService() frontend.Service { return n.takesMail("smtp", n.c.SMTPListen, smtp.MX) }

// submissionService takes mail from members' programs.
func (n *node) submissionService() frontend.Service {
	return n.takesMail("submission", n.c.SubmissionListen, smtp.Submission)
}

// submissionTLSService does the same over TLS from the start.
func (n *node) submissionTLSService() frontend.Service {
	s := n.takesMail("submission_tls", n.c.SubmissionTLSListen, smtp.Submission)
	s.TLSConfig = n.mailTLS
	return s
}

// lmtpService takes mail from a mail server of the association's own.
func (n *node) lmtpService() frontend.Service {
	s := n.takesMail("lmtp", n.c.LMTPListen, smtp.LMTP)
	s.Scheme = "lmtp"
	return s
}

func (n *node) takesMail(name, address string, mode smtp.Mode) frontend.Service {
	return frontend.Service{
		Name: name, Address: address, Scheme: "smtp", Connections: n.budget.connections / 4,
		Strangers: n.budget.strangers / 2, Patience: smtp.IdleTimeout,
		Start: func(f *frontend.Frontend) frontend.Server {
			trusted := n.c.MailTrustedClients
			if len(trusted) == 0 {
				trusted = []string{"127.0.0.0/8", "::1"}
			}
			secure := n.mailTLS()
			if mode == smtp.MX {
				secure = withSelfSigned(secure, n.c.MailHost)
			}
			return smtp.New(smtp.Options{
				Issuer: n.urls.ConsoleURL(), Applications: n.checkApplicationLogin,
				Mode: mode, MTA: n.mta, Mailboxes: n.mailboxes, Spool: n.spool, Logger: f.Log, Host: n.c.MailHost,
				MessageBytes: int64(n.c.MailMessageSize), TransfersMax: n.budget.requests / 6, TLS: secure,
				Trusted: config.Networks(trusted), SpoolBytes: spoolBytes / 2,
			})
		},
	}
}
