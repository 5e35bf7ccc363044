package proxy

import (
	"errors"
	"mime"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"grange/internal/netx/route"
)

// client is whom an answer goes to. One that takes nothing for a while is given up, however long the whole may take.
// The times hold for one write only, since a program may be silent for hours.
type client struct {
	http.ResponseWriter
	control *http.ResponseController
	stall   time.Duration
	upload  *upload // nil: the request has no body
}

// Unwrap is for http.ResponseController.
func (c *client) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c *client) within(what func() error) error {
	// A connection that knows no deadlines has none.
	_ = c.control.SetWriteDeadline(time.Now().Add(c.stall))
	defer func() { _ = c.control.SetWriteDeadline(time.Time{}) }()
	return what()
}

// WriteHeader implements http.ResponseWriter. An answer that overtakes its upload is the last one on a connection of
// HTTP/1: the rest may never come or be broken, and must not be taken for another request (RFC 9112, 9.3).
func (c *client) WriteHeader(status int) {
	if u := c.upload; status >= http.StatusOK && u != nil && u.http1 && !u.whole.Load() {
		c.Header().Set("Connection", "close")
	}
	c.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (c *client) Write(p []byte) (n int, err error) {
	err = c.within(func() (err error) { n, err = c.ResponseWriter.Write(p); return err })
	return n, err
}

// FlushError is for http.ResponseController.
func (c *client) FlushError() error { return c.within(c.control.Flush) }

// lasts tells whether an answer may go on for days.
func lasts(answer *http.Response) bool {
	kind, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	return answer.StatusCode == http.StatusSwitchingProtocols || kind == "text/event-stream"
}

var errFull = errors.New("too many requests are under way")

// places are for the requests that are under way, which take some 100 KB each. One route has at most three quarters of
// them, and one client an eighth.
type places struct {
	most int
	mu   struct {
		sync.Mutex
		taken   int
		routes  map[*route.Route]int
		clients map[netip.Prefix]int
	}
}

// owner is who has an address: IPv6 networks of 64 bits belong to one client (RFC 6177).
func owner(client netip.Addr) netip.Prefix {
	p, _ := client.Prefix(min(client.BitLen(), 64)) // zero for who has no address
	return p
}

// enter takes a place, which leave gives back; nil: there is none.
func (p *places) enter(r *route.Route, client netip.Addr) (leave func()) {
	who := owner(client)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.taken >= p.most || p.mu.routes[r] >= p.most*3/4 || p.mu.clients[who] >= p.most/8 {
		return nil
	}
	p.mu.taken++
	p.mu.routes[r]++
	p.mu.clients[who]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mu.taken--
		if p.mu.routes[r]--; p.mu.routes[r] == 0 {
			delete(p.mu.routes, r)
		}
		if p.mu.clients[who]--; p.mu.clients[who] == 0 {
			delete(p.mu.clients, who)
		}
	}
}
