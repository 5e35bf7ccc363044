package node

import (
	"grange/internal/mail/smtp"
	"grange/internal/node/config"
)

// smtpService takes mail from other servers.
func (n *node) smtpService() service { return n.takesMail("smtp", n.c.SMTPListen, smtp.MX) }

// submissionService takes mail from members' programs.
func (n *node) submissionService() service {
	return n.takesMail("submission", n.c.SubmissionListen, smtp.Submission)
}

// submissionTLSService does the same over TLS from the start.
func (n *node) submissionTLSService() service {
	s := n.takesMail("submission_tls", n.c.SubmissionTLSListen, smtp.Submission)
	s.tlsConfig = n.mailTLS
	return s
}

// lmtpService takes mail from a mail server of the association's own.
func (n *node) lmtpService() service {
	s := n.takesMail("lmtp", n.c.LMTPListen, smtp.LMTP)
	s.scheme = "lmtp"
	return s
}

func (n *node) takesMail(name, address string, mode smtp.Mode) service {
	return service{
		name: name, address: address, scheme: "smtp", connections: n.budget.connections / 4,
		strangers: n.budget.strangers / 2,
		start: func(f *frontend) server {
			trusted := n.c.MailTrustedClients
			if len(trusted) == 0 {
				trusted = []string{"127.0.0.0/8", "::1"}
			}
			return smtp.New(smtp.Options{
				Mode: mode, MTA: n.mta, Mailboxes: n.mailboxes, Spool: n.spool, Logger: f.log, Host: n.c.MailHost,
				MessageBytes: int64(n.c.MailMessageSize), TransfersMax: n.budget.requests / 6, TLS: n.mailTLS(),
				Trusted: config.Networks(trusted), SpoolBytes: spoolBytes / 2,
			})
		},
	}
}
