package ldap

import (
	"context"

	"golang.org/x/crypto/cryptobyte/asn1"
)

// tagSimple marks a bind with a name and a password.
const tagSimple asn1.Tag = 0x80

// The extended operations (RFC 4511, 4.12).
const (
	startTLS       = "1.3.6.1.4.1.1466.20037"
	whoAmI         = "1.3.6.1.4.1.4203.1.11.3" // RFC 4532
	passwordModify = "1.3.6.1.4.1.4203.1.11.1" // RFC 3062
)

// bind signs somebody in (RFC 4511, 4.2). A name without a password is refused, since programs that forget to ask for
// the password would let everybody in (RFC 4513, 5.1.2).
func (c *call) bind(ctx context.Context) error {
	c.conn.reader = nil // a bind that fails leaves nobody signed in
	version, name := c.body.number(tagInteger), c.body.text()
	method, password := c.body.next()
	switch {
	case c.body.err != nil:
		return c.body.err
	case version != 3:
		return refuse(ProtocolError, "Only version 3 of LDAP is spoken here.")
	case method != tagSimple:
		return refuse(AuthMethodNotSupported, "Only simple binds are possible here, with a name and a password.")
	case name == "" && len(password) == 0:
		return nil // anonymous
	case len(password) == 0:
		return refuse(UnwillingToPerform, "The password is missing.")
	case !c.conn.secure && !c.conn.client.IsLoopback():
		return refuse(ConfidentialityRequired, "From other machines passwords are taken over TLS only.")
	}
	t, err := c.conn.currentTree()
	if err != nil {
		return err
	}
	at, err := t.find(name)
	if err != nil && fromDomain(err).Code == InvalidDNSyntax {
		return err
	}
	if err != nil || at.section != aPerson {
		return ErrRefused
	}
	r, err := c.conn.server.o.Directory.Bind(ctx, at.name, string(password), c.conn.client)
	if err == nil {
		c.conn.reader = &r
		c.conn.boundByOldDN = t.old.hasEntry(name)
		c.share.Permit(ctx)
	}
	return err
}

// unbind ends the connection (RFC 4511, 4.3).
func (c *call) unbind(context.Context) error { return errUnbound }

// abandon is about a request that came before, and was answered before this one was read (RFC 4511, 4.11).
func (c *call) abandon(context.Context) error { return nil }

// change refuses what would change an entry.
func (c *call) change(context.Context) error {
	return refuse(UnwillingToPerform, "People and groups cannot be changed through LDAP.")
}

func (c *call) extended(context.Context) error {
	name := string(c.body.expect(0x80))
	switch {
	case c.body.err != nil:
		return c.body.err
	case name == whoAmI:
		c.value = new("")
		if r := c.conn.reader; r != nil {
			t, err := c.conn.currentTree()
			if err != nil {
				return err
			}
			*c.value = "dn:" + t.dn(place{aPerson, r.Name})
		}
		return nil
	case name == startTLS:
		return c.startTLS()
	case name == passwordModify:
		return refuse(UnwillingToPerform, "Passwords cannot be changed through LDAP.")
	default:
		return refuse(ProtocolError, "There is no extended operation %.100q.", name)
	}
}

// startTLS begins TLS after the answer (RFC 4511, 4.14). Whoever stands between could have added requests, which would
// then count as if they had come over TLS.
func (c *call) startTLS() error {
	switch {
	case c.conn.secure:
		return refuse(OperationsError, "The connection is encrypted already.")
	case !c.conn.mayStartTLS():
		return refuse(Unavailable, "The server has no certificate, so there is no TLS.")
	case c.conn.in.Buffered() > 0:
		return refuse(OperationsError, "Something was sent between StartTLS and its answer.")
	}
	c.conn.begin = true
	return nil
}
