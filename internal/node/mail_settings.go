package node

import (
	"fmt"
	"net/http"

	"grange/internal/console"
	"grange/internal/mail/autoconfig"
)

// mailSettings are what mail programs and other servers are told.
func (n *node) mailSettings() *autoconfig.Settings {
	return &autoconfig.Settings{
		Association: n.c.ConsoleName, Host: n.c.MailHost, Ports: n.mailPorts(), StartTLS: n.mailTLS() != nil,
		Policy: n.mta.Policy, DAV: n.calendarsURL(),
	}
}

// tellsMailSettings answers the requests for them, if the node has mail.
func (n *node) tellsMailSettings(next http.Handler) http.Handler {
	if !n.c.HasMail() {
		return next
	}
	return n.mailSettings().Before(next)
}

// isMailName tells whether a name needs a certificate for the sake of mail.
func (n *node) isMailName(host string) bool {
	return n.c.MailByACME() && (host == n.c.MailHost || n.mailSettings().Serves(host))
}

// mailProgram is what people enter in one.
func (n *node) mailProgram() (all []console.Setting) {
	add := func(f console.Field, e autoconfig.Endpoint) {
		if e.Port != 0 {
			all = append(all, console.Setting{Field: f, Value: fmt.Sprintf("%s:%d", n.c.MailHost, e.Port)})
		}
	}
	s := n.mailSettings()
	add(console.FieldIncoming, s.Incoming())
	add(console.FieldOutgoing, s.Outgoing())
	return append(all, console.Setting{Field: console.FieldUser, Value: "{name}"})
}
