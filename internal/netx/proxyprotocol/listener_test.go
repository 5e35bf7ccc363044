package proxyprotocol

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// pipeListener hands out connections in memory, each from an address of the test's choice.
type pipeListener struct {
	net.Listener
	conns  chan net.Conn
	closed chan struct{}
}

type pipeConn struct {
	net.Conn
	peer net.Addr
}

func (c pipeConn) RemoteAddr() net.Addr { return c.peer }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error { close(l.closed); return nil }

// rig is a listener whose server puts all connections into served.
type rig struct {
	inner    *pipeListener
	outer    net.Listener
	served   chan net.Conn
	rejected chan error
}

const proxyAddress = "192.0.2.7"

func newRig(t *testing.T) *rig {
	r := &rig{
		inner:  &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})},
		served: make(chan net.Conn, 10), rejected: make(chan error, 2*maxPending),
	}
	r.outer = Listener(r.inner, Options{
		Trusted:  []netip.Prefix{netip.MustParsePrefix(proxyAddress + "/32"), netip.MustParsePrefix("127.0.0.0/8")},
		Rejected: func(_ netip.Addr, err error) { r.rejected <- err },
	})
	go func() {
		defer close(r.served)
		for c, err := r.outer.Accept(); err == nil; c, err = r.outer.Accept() {
			r.served <- c
		}
	}()
	t.Cleanup(func() {
		select {
		case <-r.inner.closed:
		default:
			r.outer.Close()
		}
		time.Sleep(2 * closeGrace)
	})
	return r
}

func (r *rig) dial(from, sends string) net.Conn {
	client, server := net.Pipe()
	r.inner.conns <- pipeConn{server, &net.TCPAddr{IP: net.ParseIP(from), Port: 1000}}
	if sends != "" {
		go io.WriteString(client, sends)
	}
	return client
}

const (
	v2Signature = "\r\n\r\n\x00\r\nQUIT\n"
	v2Addresses = "\xc6\x33\x64\x09\xcb\x00\x71\x01\x04\xd2\x00\x19" // 198.51.100.9:1234 to 203.0.113.1:25
	v1Header    = "PROXY TCP4 198.51.100.9 203.0.113.1 1234 25\r\n"
)

func TestTheServerSeesTheClientThatATrustedProxyNames(t *testing.T) {
	const nobody = "0.0.0.0:0"
	const withTLV = v2Signature + "\x21\x11\x00\x0f" + v2Addresses + "\x04\x00\x00"
	cases := map[string]struct{ from, header, client string }{
		"version 1":             {proxyAddress, v1Header, "198.51.100.9:1234"},
		"version 1, IPv6":       {proxyAddress, "PROXY TCP6 2001:db8::9 2001:db8::1 1234 25\r\n", "[2001:db8::9]:1234"},
		"version 2":             {proxyAddress, v2Signature + "\x21\x11\x00\x0c" + v2Addresses, "198.51.100.9:1234"},
		"version 2 with a TLV":  {proxyAddress, withTLV, "198.51.100.9:1234"},
		"a health check":        {"127.0.0.1", v2Signature + "\x20\x00\x00\x00", nobody},
		"LOCAL with addresses":  {"127.0.0.1", v2Signature + "\x20\x11\x00\x0c" + v2Addresses, nobody},
		"an unknown client":     {"127.0.0.1", "PROXY UNKNOWN\r\n", nobody},
		"the proxy's loopback":  {"127.0.0.1", "PROXY TCP4 127.0.0.1 127.0.0.1 1234 25\r\n", nobody},
		"a mapped loopback one": {proxyAddress, "PROXY TCP6 ::ffff:127.0.0.1 ::1 1234 25\r\n", nobody},
	}
	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			client := r.dial(c.from, c.header+"hello")
			served := <-r.served
			time.Sleep(2 * headerTimeout) // the deadline for the header is lifted
			go func() { io.WriteString(client, " again"); client.Close() }()
			data, err := io.ReadAll(served)
			if string(data) != "hello again" || err != nil || served.RemoteAddr().String() != c.client {
				t.Errorf("%s: got %q, %v from %v, want it from %s", name, data, err, served.RemoteAddr(), c.client)
			}
			if served.LocalAddr().(*net.TCPAddr).IP.IsLoopback() {
				t.Errorf("%s: the connection seems to have stayed on this machine", name)
			}
		})
	}
}

func TestAHeaderFromAnotherAddressIsPlainData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.dial("192.0.2.8", v1Header)
		served := <-r.served
		data := make([]byte, len(v1Header))
		io.ReadFull(served, data)
		if string(data) != v1Header || served.RemoteAddr().String() != "192.0.2.8:1000" {
			t.Errorf("got %q from %v", data, served.RemoteAddr())
		}
	})
}

func TestAProxyWithoutAValidHeaderIsDisconnected(t *testing.T) {
	invalid := []string{"", "GET / HTTP/1.1\r\n", "PROXY TCP4 x y 1 2\r\n", "PRO", v2Signature + "\x21\x11\xff\xff"}
	for _, sends := range invalid {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			began := time.Now()
			_, err := r.dial("127.0.0.1", sends).Read(make([]byte, 1))
			if !errors.Is(err, io.EOF) || time.Since(began) > headerTimeout || len(r.rejected) != 1 || len(r.served) > 0 {
				t.Errorf("%q: got %v after %v, and %d reports", sends, err, time.Since(began), len(r.rejected))
			}
		})
	}
}

func TestSilentConnectionsAreBoundedAndDelayNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		began := time.Now()
		r.dial(proxyAddress, "").Close() // a plain TCP health check is not reported
		r.dial(proxyAddress, "")
		r.dial(proxyAddress, v1Header)
		<-r.served
		synctest.Wait()
		for range maxPending {
			r.dial(proxyAddress, "")
		}
		r.dial("192.0.2.8", "")
		<-r.served
		if time.Since(began) > 0 || len(r.rejected) != 1 || !errors.Is(<-r.rejected, errTooManyPending) {
			t.Errorf("took %v, with %d more reports", time.Since(began), len(r.rejected))
		}
	})
}

func TestCloseLetsAcceptedConnectionsThroughAndEndsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		late, silent := r.dial(proxyAddress, ""), r.dial(proxyAddress, "")
		r.outer.Close()
		began := time.Now()
		io.WriteString(late, v1Header)
		served := 0
		for range r.served {
			served++
		}
		if _, err := silent.Read(make([]byte, 1)); served != 1 || err == nil || time.Since(began) > closeGrace {
			t.Errorf("got %d connections and %v after %v", served, err, time.Since(began))
		}
	})
}
