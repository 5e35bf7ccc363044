package node

import (
	"crypto/tls"

	"grange/internal/lib/panics"
)

// mailTLS is for all listeners of mail; nil: the node has no certificate for them.
func (n *node) mailTLS() *tls.Config {
	switch {
	case n.c.MailByACME():
		return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: n.mailCertificate}
	case n.cert != nil:
		return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: n.cert.Get}
	}
	return nil
}

// mailCertificate is that of the mail host, whatever name is asked for: many mail servers ask for none.
func (n *node) mailCertificate(hello *tls.ClientHelloInfo) (_ *tls.Certificate, err error) {
	defer panics.Recover("mail certificate", &err) // handshakes run in goroutines of the SMTP library
	named := *hello
	named.ServerName, named.SupportedProtos = n.c.MailHost, nil
	return n.certificates.TLSConfig().GetCertificate(&named)
}
