package ldap_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	client "github.com/go-ldap/ldap/v3"

	"grange/internal/identity/ldap"
)

// certificate is one for 127.0.0.1, and what trusts it.
func certificate(t *testing.T) (server, trusting *tls.Config) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}},
		&tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
}

func TestStartTLS(t *testing.T) {
	own, trusting := certificate(t)
	s := serve(t, ldap.Options{Directory: association(), TLS: own}, nil)
	c := s.dial()
	if extensions := entry(t, c, "", "supportedExtension")["supportedExtension"]; len(extensions) != 2 {
		t.Errorf("the root DSE does not offer it: %v", extensions)
	}
	if err := c.StartTLS(trusting); err != nil {
		t.Fatal(err)
	}
	if err := c.Bind(dnOf("ada"), "lovelace"); err != nil {
		t.Error(err)
	}
	again := client.NewExtendedRequest("1.3.6.1.4.1.1466.20037", nil)
	if _, err := c.Extended(again); code(err) != ldap.OperationsError {
		t.Errorf("a second time: %v", err)
	}
	without := serve(t, ldap.Options{Directory: association()}, nil).dial()
	if err := without.StartTLS(trusting); code(err) != ldap.Unavailable {
		t.Errorf("without a certificate: %v", err)
	}
}

// What came in the clear must not count as if it had come over TLS (as in CVE-2011-0411 of mail servers).
func TestNothingIsTakenBetweenStartTLSAndItsAnswer(t *testing.T) {
	own, _ := certificate(t)
	c := serve(t, ldap.Options{Directory: association(), TLS: own}, nil).raw()
	start := "\x30\x1d\x02\x01\x01\x77\x18\x80\x16" + "1.3.6.1.4.1.1466.20037"
	c.say(start + "\x30\x05\x02\x01\x02\x42\x00")
	if got := c.all(); !bytes.Contains(got, []byte("between StartTLS")) {
		t.Errorf("got %q", got)
	}
}

// pipes is a listener for clients that are not on this machine, as far as the server can tell.
type pipes struct {
	net.Listener
	conns chan net.Conn
}

func (p *pipes) Accept() (net.Conn, error) {
	if c, ok := <-p.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p *pipes) Close() error {
	close(p.conns)
	return nil
}

func TestPasswordsFromOtherMachinesNeedTLS(t *testing.T) {
	own, trusting := certificate(t)
	s := serve(t, ldap.Options{Directory: association(), TLS: own}, nil)
	there, here := net.Pipe()
	p := &pipes{conns: make(chan net.Conn, 1)}
	p.conns <- there
	go s.Serve(p, nil)
	c := client.NewConn(here, false)
	c.Start()
	t.Cleanup(func() { _ = c.Close() })
	if err := c.Bind(dnOf("ada"), "lovelace"); code(err) != ldap.ConfidentialityRequired {
		t.Errorf("in the clear: %v", err)
	}
	if err := c.StartTLS(trusting); err != nil {
		t.Fatal(err)
	}
	if err := c.Bind(dnOf("ada"), "lovelace"); err != nil {
		t.Error(err)
	}
}

func TestTLSFromTheStart(t *testing.T) {
	own, trusting := certificate(t)
	s := serve(t, ldap.Options{Directory: association()}, own)
	c, err := client.DialURL("ldaps://"+s.address, client.DialWithTLSConfig(trusting))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Bind(dnOf("ada"), "lovelace"); err != nil {
		t.Error(err)
	}
}

func TestShutdownTellsIdleClients(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association()}, nil)
	s.as("ada", "lovelace")
	idle := s.raw()
	idle.await()
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if got := idle.all(); !bytes.Contains(got, []byte("The server is stopping")) {
		t.Errorf("an idle client got %q", got)
	}
	if err := <-s.done; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Serve ended with %v", err)
	}
}

func TestShutdownWaitsForRequests(t *testing.T) {
	d := &waiting{people: association(), begun: make(chan struct{}), goOn: make(chan struct{})}
	s := serve(t, ldap.Options{Directory: d}, nil)
	bound := make(chan error, 1)
	c := s.dial()
	go func() { bound <- c.Bind(dnOf("ada"), "lovelace") }()
	<-d.begun
	soon, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if s.Drain(soon); soon.Err() == nil {
		t.Error("Drain did not wait")
	}
	if err := s.Shutdown(soon); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Shutdown did not wait: %v", err)
	}
	close(d.goOn)
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-bound; err != nil {
		t.Errorf("the request was broken off: %v", err)
	}
}

// waiting checks a password only when it may.
type waiting struct {
	*people
	begun, goOn chan struct{}
}

func (d *waiting) Bind(ctx context.Context, name, password string, a netip.Addr) (ldap.Reader, error) {
	close(d.begun)
	<-d.goOn
	return d.people.Bind(ctx, name, password, a)
}

// rawConn speaks bytes.
type rawConn struct {
	net.Conn
	t testing.TB
}

func (s *server) raw() *rawConn {
	s.t.Helper()
	c, err := new(net.Dialer).DialContext(s.t.Context(), "tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return &rawConn{c, s.t}
}

func (c *rawConn) say(text string) { _, _ = io.WriteString(c, text) }

// all is what the server says until it ends the connection.
func (c *rawConn) all() []byte {
	c.t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
	got, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Error("the server does not end the connection")
	}
	return got
}

// await makes sure that the server knows of the connection, by an anonymous bind.
func (c *rawConn) await() {
	c.t.Helper()
	c.say("\x30\x0c\x02\x01\x01\x60\x07\x02\x01\x03\x04\x00\x80\x00")
	if _, err := io.ReadFull(c, make([]byte, 14)); err != nil {
		c.t.Fatal(err)
	}
}

// bind signs somebody in.
func (c *rawConn) bind(person, password string) {
	c.t.Helper()
	c.say(element(0x30, "\x02\x01\x01"+element(0x60, "\x02\x01\x03"+element(0x04, dnOf(person))+element(0x80, password))))
	answer := make([]byte, 14)
	if _, err := io.ReadFull(c, answer); err != nil || !bytes.HasPrefix(answer[5:], []byte("\x61\x07\x0a\x01\x00")) {
		c.t.Fatalf("the bind is answered with %q, %v", answer, err)
	}
}

// heap is the memory that is in use.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

func TestHostileRequestsEndTheConnection(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association()}, nil)
	for name, text := range map[string]string{
		"a gigabyte":                    "\x30\x84\x3f\xff\xff\xff",
		"a length of eight bytes":       "\x30\x88\x00\x00\x00\x00\x00\x00\x00\x05\x02\x01\x01\x42\x00",
		"no length":                     "\x30\x80\x02\x01\x01\x42\x00\x00\x00",
		"more than a stranger may send": "\x30\x83\x01\x00\x01",
		"TLS":                           "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
		"HTTP":                          "GET / HTTP/1.1\r\n\r\n",
		"an unknown operation":          "\x30\x05\x02\x01\x01\x5f\x00",
		"a negative number":             "\x30\x05\x02\x01\xff\x42\x00",
		"nothing":                       "\x30\x00",
		"an inner gigabyte":             "\x30\x09\x02\x01\x01\x60\x84\x3f\xff\xff\xff",
	} {
		c := s.raw()
		c.say(text)
		if got := c.all(); !bytes.Contains(got, []byte("1.3.6.1.4.1.1466.20036")) {
			t.Errorf("%s is answered with %q", name, got)
		}
	}
}

// element is one in BER, with a length of four bytes.
func element(tag byte, content string) string {
	n := len(content)
	return string([]byte{tag, 0x84, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}) + content
}

func searchFor(in, filter string) string {
	return element(0x30, "\x02\x01\x02"+element(0x63, element(0x04, in)+
		"\x0a\x01\x02\x0a\x01\x00\x02\x01\x00\x02\x01\x00\x01\x01\x00"+filter+"\x30\x00"))
}

const unbind = "\x30\x05\x02\x01\x03\x42\x00"

func TestFiltersHaveBounds(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association()}, nil)
	deep := element(0x87, "uid")
	for range 5000 {
		deep = element(0xa2, deep)
	}
	for name, filter := range map[string]string{
		"a deep one": deep, "a long one": element(0xa1, strings.Repeat("\xa0\x00", 30_000)),
	} {
		c := s.raw()
		before := heap()
		c.say(searchFor("", filter) + unbind)
		if got := c.all(); !bytes.Contains(got, []byte("The filter has more than")) {
			t.Errorf("%s is answered with %q", name, got)
		}
		if took := heap() - before; took > 1<<20 {
			t.Errorf("%s takes %d bytes", name, took)
		}
	}
}

// Whoever claims much and sends little takes no memory, and not for long.
func TestHalfARequestCostsLittle(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association(), Patience: 2 * time.Second}, nil)
	before := heap()
	var conns []*rawConn
	for range 100 {
		c := s.raw()
		c.say("\x30\x83\x00\xff\xff\x02\x01")
		conns = append(conns, c)
	}
	for s.gate.Stats().Strangers < len(conns) {
		time.Sleep(time.Millisecond)
	}
	if each := (heap() - before) / int64(len(conns)); each > 32<<10 {
		t.Errorf("each takes %d bytes", each)
	}
	began := time.Now()
	for _, c := range conns {
		c.all()
	}
	if took := time.Since(began); took > 8*time.Second {
		t.Errorf("the last one ended after %v", took)
	}
}

// Who asks and asks, and never reads, is not read from either.
func TestAnswersThatNobodyReadsTakeNoMemory(t *testing.T) {
	s := serve(t, ldap.Options{Directory: large(2000, 10), RequestTimeout: 2 * time.Second}, nil)
	c := s.raw()
	c.bind("nextcloud", "reads")
	everything := searchFor(base, element(0x87, "objectClass"))
	before := heap()
	_ = c.SetWriteDeadline(time.Now().Add(time.Second))
	asked := 0
	for ; asked < 1_000_000; asked++ {
		if _, err := io.WriteString(c, everything); err != nil {
			break
		}
	}
	if asked < 1000 || asked == 1_000_000 {
		t.Errorf("%d requests were taken", asked)
	}
	if took := heap() - before; took > 4<<20 { // the largest entry is that of a group with 2,000 members
		t.Errorf("it takes %d bytes", took)
	}
	for s.gate.Stats().Open > 0 {
		time.Sleep(time.Millisecond) // until the server has enough of it
	}
}

func TestSilentConnectionsTakeLittle(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association()}, nil)
	const conns = 150
	before := heap()
	for range conns {
		s.raw().bind("ada", "lovelace")
	}
	each := (heap() - before) / conns
	if t.Logf("%d bytes each", each); each > 32<<10 {
		t.Error("that is too much")
	}
}
