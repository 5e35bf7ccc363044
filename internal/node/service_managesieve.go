package node

import "grange/internal/mail/managesieve"

// manageSieveService lets mail programs keep people's Sieve scripts.
func (n *node) manageSieveService() service {
	return service{
		name: "managesieve", address: n.c.ManageSieveListen, scheme: "sieve",
		connections: n.budget.connections / 8, strangers: n.budget.strangers / 8,
		start: func(*frontend) server {
			return managesieve.New(managesieve.Options{Mailboxes: n.mailboxes, TLS: n.mailTLS(), Logger: n.log})
		},
	}
}
