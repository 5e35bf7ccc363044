package proxy

import (
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// lingerMax is how long a client may go on with an upload that was answered. To close with data unread resets the
// connection, and that may take the answer away from it (RFC 9112, 9.6).
const lingerMax = 5 * time.Second

var errAnswered = errors.New("the request was answered before its body was complete")

// upload is the body of a request. A client that sends nothing for a while is given up.
//
// A goroutine of http.Transport reads it, also while the answer is written, and nobody waits for that goroutine. So the
// handler calls end before it returns: over HTTP/2, to set a deadline after that is a panic that ends the process.
type upload struct {
	body    io.Reader
	control *http.ResponseController
	stall   time.Duration
	http1   bool
	whole   atomic.Bool // all was read
	reading sync.Mutex  // held by Read
	mu      struct {
		sync.Mutex
		ended bool
	}
}

func newUpload(r *http.Request, control *http.ResponseController, stall time.Duration) *upload {
	// Without this, net/http throws a part of the body away when the answer begins (golang/go#40747).
	_ = control.EnableFullDuplex() // fails only where there is no connection
	return &upload{body: r.Body, control: control, stall: stall, http1: r.ProtoMajor == 1}
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.reading.Lock()
	defer u.reading.Unlock()
	if u.whole.Load() {
		return 0, io.EOF
	}
	if !u.setDeadline(time.Now().Add(u.stall)) {
		return 0, errAnswered
	}
	n, err := u.body.Read(p)
	if !errors.Is(err, os.ErrDeadlineExceeded) { // else the server is not to wait for the rest either
		u.setDeadline(time.Time{})
	}
	u.whole.Store(errors.Is(err, io.EOF))
	return n, err
}

// setDeadline returns false, and does nothing, after end.
func (u *upload) setDeadline(t time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.mu.ended {
		_ = u.control.SetReadDeadline(t) // a connection that knows no deadlines has none
	}
	return !u.mu.ended
}

// end stops the reading, and leaves what is left of the body to the server.
func (u *upload) end() {
	u.mu.Lock()
	u.mu.ended = true
	u.mu.Unlock()
	if u.whole.Load() || u.control.SetReadDeadline(time.Unix(1, 0)) != nil {
		return
	}
	// A Read that is under way fails now. Were it the server that interrupts it, no deadline would be left.
	u.reading.Lock()
	defer u.reading.Unlock()
	_ = u.control.SetReadDeadline(time.Now().Add(min(u.stall, lingerMax))) // as above
}
