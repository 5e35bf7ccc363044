//go:build accept

package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"
)

// lossyListener has connections that can go silent, as when all their packets are dropped. A connection that was
// open during a cut stays dead.
type lossyListener struct {
	net.Listener
	changes atomic.Int64 // cuts and repairs so far: odd during a cut
}

// Accept implements net.Listener.
func (l *lossyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &lossyConn{c, l, l.changes.Load()}, err
}

type lossyConn struct {
	net.Conn
	listener *lossyListener
	opened   int64
}

func (c *lossyConn) dead() bool { return c.opened%2 == 1 || c.listener.changes.Load() != c.opened }

func (c *lossyConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.dead() {
			return n, err
		}
	}
}

func (c *lossyConn) Write(p []byte) (int, error) {
	if c.dead() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// A member keeps what she typed while her connection is dead and while the node has no majority, and reads meanwhile.
func TestPagesOutlastADeadConnectionAndACutOffSite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "--stale-reads")
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "any-node" },
		Transport: &http.Transport{DialContext: c.dial},
	})
	link := &lossyListener{Listener: proxy.Listener}
	proxy.Listener = link
	proxy.EnableHTTP2 = true // as the node's own TLS listener
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	control := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cut/link" || r.URL.Path == "/repair/link" {
			link.changes.Add(1)
			return
		}
		c.control(w, r)
	}))
	t.Cleanup(control.Close)
	c.Door = link.Addr().String()
	c.Control = control.URL
	browse(t, "outage.js", c)
}
