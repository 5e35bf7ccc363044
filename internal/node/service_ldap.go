package node

import (
	"context"
	"crypto/tls"

	"grange/internal/identity/ldap"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
)

// ldapService tells other programs who people are, and whether their passwords are right.
func (n *node) ldapService() frontend.Service {
	return frontend.Service{
		Name: "ldap", Address: n.c.LDAPListen, Scheme: "ldap",
		Connections: n.budget.connections, Strangers: n.budget.strangers / 4,
		Start: func(*frontend.Frontend) frontend.Server { return n.ldap },
	}
}

// ldapTLSService does the same over TLS from the start.
func (n *node) ldapTLSService() frontend.Service {
	s := n.ldapService()
	s.Name, s.Address, s.TLS = "ldap_tls", n.c.LDAPTLSListen, true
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
		Events: n.observer.LDAPEvents(),
	}
	if n.cert != nil {
		o.TLS = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: n.cert.Get}
	}
	n.ldap, err = ldap.New(o)
	return err
}
