package node

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"testing"

	client "github.com/go-ldap/ldap/v3"

	"grange/internal/identity/ldap"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
	"grange/internal/node/telemetry"
)

// onlyAda is a directory with one person, who may sign in with any password.
type onlyAda struct{ ldap.Directory }

func (onlyAda) Bind(_ context.Context, name, _ string, _ netip.Addr) (ldap.Reader, error) {
	if name != "ada" {
		return ldap.Reader{}, ldap.ErrRefused
	}
	return ldap.Reader{Name: name}, nil
}

func (onlyAda) Again(_ context.Context, r ldap.Reader) (ldap.Reader, error) { return r, nil }

func TestLDAPIsAService(t *testing.T) {
	n := new(node)
	n.observer = telemetry.New(Version(), slog.DiscardHandler)
	n.log = n.observer.Log
	n.budget = newBudget(config.MemoryMin, 1)
	n.c.LDAPListen, n.c.LDAPTLSListen, n.c.LDAPBase = "127.0.0.1:0", config.Off, "dc=example,dc=org"
	must(t, n.newLDAP(onlyAda{}))
	if s := n.ldapTLSService(); s.Address != config.Off || !s.TLS {
		t.Errorf("over TLS: %+v", s)
	}
	s := n.ldapService()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", s.Address)
	must(t, err)
	f := frontend.New(s, l, n.log)
	f.Serve(nil)
	c, err := client.DialURL(f.URL(nil))
	must(t, err)
	defer c.Close()
	must(t, c.Bind("uid=ada,ou=people,dc=example,dc=org", "lovelace"))
	if who, err := c.WhoAmI(nil); err != nil || who.AuthzID != "dn:uid=ada,ou=people,dc=example,dc=org" {
		t.Errorf("got %+v, %v", who, err)
	}
	must(t, f.Stop(t.Context()))
}
