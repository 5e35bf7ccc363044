package longpoll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/lib/trace"
)

// Request is a request that waits for something. Its methods are called one after the other, and must not panic: there
// is nobody else to catch it.
type Request interface {
	// Wait has wake called when it may be time for the answer, and returns before. wake may be called more often, and by
	// anybody: it returns at once.
	Wait(wake func())
	// Ready finds out whether it is time. If not, Wait is called again.
	Ready(ctx context.Context) bool
	// Answer is called once, in any case, and ends the request as a handler does. It comes without Ready when the client
	// has left, and w then leads nowhere, or when the wait was ended by [Waiters.End].
	Answer(w http.ResponseWriter)
}

// readyMax is how many requests may be in Ready at a time: what wakes one may wake all.
const readyMax = 1000

// Waiters are the requests of one http.Server that wait. The server has to call Handler and ConnContext. Make it with
// New.
type Waiters struct {
	ready chan struct{} // one for each request in Ready
	mu    struct {
		sync.Mutex
		all map[*waiter]struct{} // until they are answered
	}
}

// New returns Waiters without any.
func New() *Waiters {
	ws := &Waiters{ready: make(chan struct{}, readyMax)}
	ws.mu.all = map[*waiter]struct{}{}
	return ws
}

// Count is how many requests wait, or are being answered after they did.
func (ws *Waiters) Count() int {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return len(ws.mu.all)
}

// End has all that wait now answered at once.
func (ws *Waiters) End() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for p := range ws.mu.all {
		p.cancel()
		p.wake()
	}
}

// Close ends the connections of all that wait.
func (ws *Waiters) Close() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for p := range ws.mu.all {
		_ = p.conn.Close()
		p.cancel()
		p.wake()
	}
}

// waiter is a request that waits, with its connection.
type waiter struct {
	of      *Waiters
	request Request
	server  *http.Server
	conn    net.Conn
	standIn string          // the request that brings the connection back to the server
	ctx     context.Context //nolint:containedctx // it is that of the request, which this is
	cancel  context.CancelFunc
	step    sync.Mutex  // one method of the request at a time
	asleep  atomic.Bool // it waits to be woken

	reading sync.WaitGroup // for the goroutine that notices that the client leaves, to which belong:
	unread  []byte         // what the client has sent since: the beginning of its next request
	left    bool
}

// Wait has a request wait, and answers it. It is the last thing that a handler does, after it has read the body, and
// may return long before the answer; of ctx, then, only the trace counts.
func (ws *Waiters) Wait(ctx context.Context, w http.ResponseWriter, r *http.Request, q Request) {
	p := ws.take(w, r)
	if p == nil {
		waitHere(ctx, q)
		q.Answer(w)
		return
	}
	p.request = q
	p.ctx, p.cancel = context.WithCancel(trace.Detached(ctx))
	ws.mu.Lock()
	ws.mu.all[p] = struct{}{}
	ws.mu.Unlock()
	if len(p.unread) == 0 {
		p.reading.Go(p.notice)
	}
	p.sleep()
}

// waitHere returns when a request is ready, or ctx has ended.
func waitHere(ctx context.Context, q Request) {
	woken := make(chan struct{}, 1)
	for ready := false; !ready && ctx.Err() == nil; {
		q.Wait(func() {
			select {
			case woken <- struct{}{}:
			default:
			}
		})
		select {
		case <-woken:
			ready = q.Ready(ctx)
		case <-ctx.Done():
		}
	}
}

// take takes the connection of a request away from its server; nil: that cannot be done.
func (ws *Waiters) take(w http.ResponseWriter, r *http.Request) *waiter {
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	_, returns := r.Context().Value(connKey{}).(*returned)
	if ws == nil || server == nil || !returns || r.ProtoMajor != 1 {
		return nil
	}
	if _, err := r.Body.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return nil // what is left of the body would be taken for the next request
	}
	conn, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil
	}
	p := &waiter{of: ws, server: server, conn: conn, standIn: standIn(r)}
	if n := buffers.Reader.Buffered(); n > 0 {
		sent, _ := buffers.Reader.Peek(n) // they are there
		p.unread = append(p.unread, sent...)
	}
	if again := asReturned(conn); again != nil {
		p.conn = again.Conn
		p.unread = append(p.unread, again.unread...)
	}
	return p
}

// standIn is a request whose answer takes the form that the answer of r has to take.
func standIn(r *http.Request) string {
	connection := ""
	switch {
	case r.Close:
		connection = "Connection: close\r\n"
	case !r.ProtoAtLeast(1, 1):
		connection = "Connection: keep-alive\r\n"
	}
	return fmt.Sprintf("%s / HTTP/1.%d\r\nHost:\r\n%s\r\n", r.Method, r.ProtoMinor, connection)
}

// notice waits for the client to leave. One that sends its next request already is not watched any further.
func (p *waiter) notice() {
	defer panics.Recover("long poll", nil)
	one := make([]byte, 1)
	n, err := p.conn.Read(one)
	if n > 0 {
		p.unread = one
	}
	if err != nil {
		p.left = !errors.Is(err, os.ErrDeadlineExceeded)
		p.cancel()
		p.wake()
	}
}

// sleep waits to be woken, without a goroutine.
func (p *waiter) sleep() {
	p.step.Lock()
	defer p.step.Unlock()
	p.asleep.Store(true)
	if panics.Do("long poll", func() error { p.request.Wait(p.wake); return nil }) != nil {
		p.cancel()
	}
	if p.ctx.Err() != nil { // and nobody may have been there to be woken
		p.wake()
	}
}

func (p *waiter) wake() {
	if p.asleep.CompareAndSwap(true, false) {
		go p.look()
	}
}

// look finds out whether it is time for the answer.
func (p *waiter) look() {
	defer panics.Recover("long poll", nil)
	if p.isReady() {
		p.giveBack()
	} else {
		p.sleep()
	}
}

// isReady asks the request. One that panics is answered now.
func (p *waiter) isReady() bool {
	p.of.ready <- struct{}{}
	defer func() { <-p.of.ready }()
	p.step.Lock()
	defer p.step.Unlock()
	ready := true
	panics.Run("long poll", func() { ready = p.ctx.Err() != nil || p.request.Ready(p.ctx) })
	return ready
}

// giveBack gives the connection back to the server, for the answer.
func (p *waiter) giveBack() {
	_ = p.conn.SetReadDeadline(time.Unix(1, 0)) // ends notice
	p.reading.Wait()
	_ = p.conn.SetReadDeadline(time.Time{})
	c := newReturned(p)
	if p.left {
		_ = c.Close()
		return
	}
	l := &listener{next: c}
	_ = p.server.Serve(l) // returns when it asks for a second connection
	if l.next != nil {    // it is shutting down
		_ = c.Close()
	}
}

// answer ends the request.
func (p *waiter) answer(w http.ResponseWriter) {
	defer func() {
		p.cancel()
		p.of.mu.Lock()
		defer p.of.mu.Unlock()
		delete(p.of.mu.all, p)
	}()
	p.request.Answer(w)
}
