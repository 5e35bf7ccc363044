package mtatest

import (
	"bufio"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/mail/mta/outbound"
)

// Internet is other people's servers. Their addresses exist in its DNS only: Network connects to loopback instead, and
// to nothing else.
type Internet struct {
	DNS       *DNS
	Network   outbound.Network
	Authority tls.Certificate
	t         testing.TB
	mu        sync.Mutex
	listeners map[netip.AddrPort]string
	dialled   []string
}

// NewInternet has no servers yet.
func NewInternet(t testing.TB) *Internet {
	i := &Internet{DNS: NewDNS(t, "127.0.0.1:0"), t: t, listeners: map[netip.AddrPort]string{}}
	i.Authority = i.Certificate("authority")
	i.Network = outbound.Network{DNS: i.DNS.Resolver, Dial: i.dial, Roots: x509.NewCertPool()}
	i.Network.Roots.AddCert(i.Authority.Leaf)
	return i
}

func (i *Internet) dial(ctx context.Context, source netip.Addr, to netip.AddrPort) (net.Conn, error) {
	i.mu.Lock()
	address, ok := i.listeners[to]
	if i.dialled = append(i.dialled, to.String()); source.IsValid() {
		i.dialled[len(i.dialled)-1] += " from " + source.String()
	}
	i.mu.Unlock()
	if !ok {
		return nil, errors.New("connection refused")
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Dialled tells where connections were to go.
func (i *Internet) Dialled() []string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.dialled)
}

// Certificate makes one of the Authority, with its chain.
func (i *Internet) Certificate(names ...string) tls.Certificate {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: names[0]}, DNSNames: names, IsCA: i.Authority.Leaf == nil,
		BasicConstraintsValid: true, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	raw, err := x509.CreateCertificate(rand.Reader, c, cmp.Or(i.Authority.Leaf, c), key.Public(),
		cmp.Or[any](i.Authority.PrivateKey, key))
	if err != nil {
		i.t.Fatal(err)
	}
	c, _ = x509.ParseCertificate(raw)
	return tls.Certificate{Certificate: append([][]byte{raw}, i.Authority.Certificate...), PrivateKey: key, Leaf: c}
}

// place gives a host an address, at which a port leads to a listener.
func (i *Internet) place(host string, port uint16, l net.Listener) netip.Addr {
	i.mu.Lock()
	defer i.mu.Unlock()
	ip := netip.AddrFrom4([4]byte{192, 0, 2, byte(len(i.listeners) + 1)})
	i.listeners[netip.AddrPortFrom(ip, port)] = l.Addr().String()
	i.DNS.Set(host + ". A " + ip.String())
	return ip
}

// Web serves HTTPS at a host.
func (i *Internet) Web(host string, h http.HandlerFunc) {
	s := httptest.NewUnstartedServer(h)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{i.Certificate(host)}}
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	s.StartTLS()
	i.t.Cleanup(s.Close)
	i.place(host, 443, s.Listener)
}

// Mail is what a Server has accepted.
type Mail struct {
	Commands string // all lines before it
	Wire     string // as it was sent, with doubled dots
	TLS      bool
}

// Server is the mail server mx.DOMAIN.
type Server struct {
	IP     netip.Addr
	secure *tls.Config
	mu     sync.Mutex
	answer func(line string) string
	mails  []Mail
}

// Server starts that of a domain, with MX and SPF records. With a certificate it offers STARTTLS.
func (i *Internet) Server(domain string, certificates ...tls.Certificate) *Server {
	l, err := new(net.ListenConfig).Listen(i.t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() { _ = l.Close() })
	s := &Server{IP: i.place("mx."+domain, 25, l)}
	if len(certificates) > 0 {
		s.secure = &tls.Config{Certificates: certificates}
	}
	i.DNS.Set(domain+". MX 10 mx."+domain+".", domain+`. TXT "v=spf1 mx -all"`)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go s.serve(c)
		}
	}()
	return s
}

// Answer has f answer each command and the final dot; where it says "", or is nil, the server agrees.
func (s *Server) Answer(f func(line string) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = f
}

// Refuse has the commands that begin with a prefix get a reply.
func (s *Server) Refuse(prefix, reply string) {
	s.Answer(func(line string) string {
		if strings.HasPrefix(line, prefix) {
			return reply
		}
		return ""
	})
}

// Mails are those that it has accepted.
func (s *Server) Mails() []Mail {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.mails)
}

// serve takes any line that is only a dot for the end, as the servers do that can be smuggled into.
func (s *Server) serve(c net.Conn) {
	defer func() { _ = c.Close() }()
	var m Mail
	var wire strings.Builder
	fmt.Fprint(c, "220 ready\r\n")
	for r, inData := bufio.NewReader(c), false; ; {
		raw, err := r.ReadString('\n')
		if err != nil {
			return
		}
		line, reply := strings.TrimRight(raw, "\r\n"), ""
		if inData = inData && line != "."; inData {
			wire.WriteString(raw)
			continue
		}
		s.mu.Lock()
		answer := s.answer
		s.mu.Unlock()
		if m.Commands += line + "\n"; answer != nil {
			reply = answer(line)
		}
		switch {
		case reply != "":
		case strings.HasPrefix(line, "EHLO") && s.secure != nil && !m.TLS:
			reply = "250-hello\r\n250 STARTTLS"
		case strings.HasPrefix(line, "EHLO"):
			reply = "250-hello\r\n250 AUTH PLAIN"
		case line == "STARTTLS":
			fmt.Fprint(c, "220 go on\r\n")
			c, m.TLS = tls.Server(c, s.secure), true
			r.Reset(c)
			continue
		case line == "DATA":
			reply, inData = "354 go on", true
		case line == ".":
			m.Wire = wire.String()
			s.mu.Lock()
			s.mails = append(s.mails, m)
			s.mu.Unlock()
		}
		fmt.Fprint(c, cmp.Or(reply, "250 2.0.0 fine"), "\r\n")
	}
}
