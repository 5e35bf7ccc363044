// Package ldapclient connects to another LDAP directory: the one from which an association moves in. Passwords travel
// over TLS, unless the server is on loopback or the operator has allowed plain text.
package ldapclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"time"

	"github.com/go-ldap/ldap/v3"
)

// connectTimeout bounds the connection with its TLS handshake, and the whole of CheckPassword.
const connectTimeout = 10 * time.Second

// Server says how to reach a directory.
type Server struct {
	// URL is ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS.
	URL string `json:"url"`
	// CA has the certificates in PEM that vouch for the server; empty: those of the system.
	CA string `json:"ca,omitempty"`
	// AllowPlaintext leaves StartTLS out.
	AllowPlaintext bool `json:"allow_plaintext,omitempty"`
}

// Validate checks the URL and the certificates, without connecting.
func (s Server) Validate() error {
	_, _, err := s.parse()
	return err
}

func (s Server) parse() (*url.URL, *tls.Config, error) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Scheme != "ldap" && u.Scheme != "ldaps" || u.Hostname() == "" || u.User != nil || len(u.Path) > 1 {
		return nil, nil, errors.New("the URL of a directory is ldaps://HOST[:PORT] or ldap://HOST[:PORT]")
	}
	config := &tls.Config{ServerName: u.Hostname(), MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(s.CA)) {
			return nil, nil, errors.New("the CA file of the directory has no certificate in PEM")
		}
	}
	return u, config, nil
}

// Connect opens a connection that is safe for passwords. It is closed when ctx ends, and the caller closes it too.
func (s Server) Connect(ctx context.Context) (*ldap.Conn, error) {
	u, config, err := s.parse()
	if err != nil {
		return nil, err
	}
	implicitTLS := u.Scheme == "ldaps"
	port := cmp.Or(u.Port(), "389")
	if implicitTLS {
		port = cmp.Or(u.Port(), "636")
	}
	dialer := net.Dialer{Timeout: connectTimeout}
	raw, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", s.URL, err)
	}
	context.AfterFunc(ctx, func() { _ = raw.Close() })
	handshakeTimer := time.AfterFunc(connectTimeout, func() { _ = raw.Close() })
	defer handshakeTimer.Stop()
	transport := raw
	if implicitTLS {
		secured := tls.Client(raw, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, fmt.Errorf("TLS handshake with %s: %w", s.URL, err)
		}
		transport = secured
	}
	conn := ldap.NewConn(transport, implicitTLS)
	conn.Start()
	if implicitTLS || s.AllowPlaintext || isLoopback(raw.RemoteAddr()) {
		return conn, nil
	}
	if err := conn.StartTLS(config); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("StartTLS with %s: %w", s.URL, err)
	}
	return conn, nil
}

func isLoopback(address net.Addr) bool {
	parsed, err := netip.ParseAddrPort(address.String())
	return err == nil && parsed.Addr().IsLoopback()
}

// CheckPassword reports whether the directory accepts a simple bind. An empty name or password is never sent, since
// servers take such a bind as anonymous and answer with success (RFC 4513, 5.1).
func (s Server) CheckPassword(ctx context.Context, dn, password string) (bool, error) {
	if dn == "" || password == "" {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := s.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }()
	err = conn.Bind(dn, password)
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.LDAPResultNoSuchObject,
		ldap.LDAPResultInappropriateAuthentication, ldap.LDAPResultConstraintViolation) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("bind to %s: %w", s.URL, err)
	}
	return true, nil
}
