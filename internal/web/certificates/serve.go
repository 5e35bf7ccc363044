package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"golang.org/x/net/idna"

	"grange/internal/cluster/catalog"
)

// TLSConfig is for listeners that clients reach at port 443. It also answers the authority's challenges there.
func (m *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, GetCertificate: m.certificate,
		NextProtos: []string{"h2", "http/1.1", acmez.ACMETLS1Protocol},
	}
}

// certificate answers a handshake. One for a name that is not served costs a look into the catalog's replica.
func (m *Manager) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ctx, name := hello.Context(), hostName(hello.ServerName)
	if slices.Contains(hello.SupportedProtos, acmez.ACMETLS1Protocol) {
		return m.challengeCertificate(ctx, name)
	}
	if own := m.own(name); own != nil {
		return own, nil
	}
	if name == "" {
		return nil, errNotServed
	}
	if c, err := m.find(name); c != nil || err != nil {
		return c, err
	}
	if !m.o.orders() {
		return nil, errNotServed
	}
	if err := m.serves(ctx, name); err != nil {
		return nil, err
	}
	return m.first(ctx, name)
}

// first waits for the first certificate of a name, but not for long: the order goes on without the client.
func (m *Manager) first(ctx context.Context, name string) (*tls.Certificate, error) {
	order, err := m.enqueue(name)
	if err != nil {
		return nil, err
	}
	select {
	case m.waiting <- struct{}{}:
		defer func() { <-m.waiting }()
	default:
		return nil, errNotYet
	}
	select {
	case <-order.done:
		if order.err != nil {
			return nil, order.err
		}
		return m.find(name)
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(firstWait):
		return nil, errNotYet
	}
}

// hostName is a name as records have it: in lower case, by the letters of DNS, without a port or a dot at its end. ""
// stands for what is none, such as an IP address.
func hostName(host string) string {
	if i := strings.LastIndexByte(host, ':'); i >= 0 && !strings.HasSuffix(host, "]") {
		host = host[:i]
	}
	name, err := idna.Lookup.ToASCII(strings.TrimSuffix(host, "."))
	last := name[strings.LastIndexByte(name, '.')+1:]
	if err != nil || len(name) > 253 || last == "" || last[0] >= '0' && last[0] <= '9' {
		return ""
	}
	return name
}

// own is the operator's certificate if it fits a name, or a client that names none.
func (m *Manager) own(name string) *tls.Certificate {
	if m.o.Own == nil {
		return nil
	}
	own := m.o.Own()
	if own == nil || name != "" && own.Leaf.VerifyHostname(name) != nil {
		return nil
	}
	return own
}

// maxLoadedPairs bounds the certificates that are kept parsed for handshakes, of some 10 KB each.
const maxLoadedPairs = 256

type pair struct {
	revision    uint64 // of the setting that it was read from
	certificate *tls.Certificate
}

// find is the certificate for a name; nil: there is none. It is that of the node's replica: another node's renewal is
// seen at once.
func (m *Manager) find(name string) (*tls.Certificate, error) {
	_, domain, _ := strings.Cut(name, ".")
	for _, on := range []string{name, "*." + domain} {
		s, err := m.o.Catalog.View().Setting(settingName(recordPrefix, on))
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}
		if c, err := m.load(on, s); c != nil || err != nil {
			return c, err
		}
	}
	return nil, nil //nolint:nilnil // most callers ask whether there is one
}

// load parses the certificate in a setting, unless that revision is cached.
func (m *Manager) load(name string, s catalog.Setting) (*tls.Certificate, error) {
	known, ok := m.loaded.Get(name)
	if ok && known.revision == s.Revision {
		return known.certificate, nil
	}
	r, err := decode(s)
	if err != nil {
		return nil, err
	}
	opened, err := r.pair()
	if err != nil {
		return nil, err
	}
	m.loaded.Put(name, pair{s.Revision, opened})
	return opened, nil
}

// challengeCertificate is the certificate by which the authority sees that a name is ours (RFC 8737).
func (m *Manager) challengeCertificate(ctx context.Context, name string) (*tls.Certificate, error) {
	if !m.o.orders() {
		return nil, errNotServed
	}
	var proof *tls.Certificate
	err := m.lookUp(ctx, name, func(v catalog.View) error {
		c, err := challenge(v, m.o.Directory, name)
		if err == nil {
			proof, err = acmez.TLSALPN01ChallengeCert(c)
		}
		return err
	})
	return proof, err
}
