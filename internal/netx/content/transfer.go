package content

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"grange/internal/store"
)

// Incoming is the body of a request with a watch on it: a client that sends nothing for a while loses its connection.
// It belongs to one goroutine.
type Incoming struct {
	Received int64     // bytes
	Ended    time.Time // when the end was read, or an error; zero: not yet
	Failed   bool      // with an error: what else the connection holds is not known

	src     io.ReadCloser
	control *http.ResponseController
	idle    time.Duration
	armed   time.Time
}

// NewIncoming watches the connection of the controller. idle is how long its client may stand still.
func NewIncoming(control *http.ResponseController, idle time.Duration) Incoming {
	return Incoming{control: control, idle: idle}
}

// From is the body as it is read from a source: the one of the request, or what keeps it to read it again.
func (in *Incoming) From(src io.ReadCloser) io.ReadCloser {
	in.src, in.armed = src, time.Time{}
	return in
}

// Read implements io.Reader.
func (in *Incoming) Read(p []byte) (int, error) {
	if now := time.Now(); now.Sub(in.armed) > in.idle/4 {
		in.armed = now
		in.deadline(now.Add(in.idle))
	}
	n, err := in.src.Read(p)
	in.Received += int64(n)
	if err != nil {
		in.deadline(time.Time{}) // the connection's next request has its own
		in.Ended = time.Now()
		in.Failed = !errors.Is(err, io.EOF)
	}
	return n, err
}

// deadline is best effort: a connection that knows none, as in tests without a network, is watched by nobody.
func (in *Incoming) deadline(t time.Time) { _ = in.control.SetReadDeadline(t) }

// Close implements io.Closer.
func (in *Incoming) Close() error { return in.src.Close() }

// ErrClientGone ends a request that nobody waits for.
var ErrClientGone = context.Canceled

// BrokenError is a failure after the header was sent. Nothing can be said any more: the connection must be closed short
// of the announced length, by which the client sees that the content is not complete.
type BrokenError struct{ Err error }

// Error implements error.
func (e *BrokenError) Error() string { return "answer broken off: " + e.Err.Error() }

// Unwrap is the cause.
func (e *BrokenError) Unwrap() error { return e.Err }

// Send sends verified content, of which the span says how much there is. The header goes out with the first bytes, so
// that content which cannot be read at all can still be answered by an error. Once it was sent, the error is a
// BrokenError, or ErrClientGone, also for a client that took nothing for as long as idle.
func Send(ctx context.Context, w http.ResponseWriter, s Span, body io.Reader, idle time.Duration) error {
	out := &outgoing{w: w, control: http.NewResponseController(w), status: s.Status(), idle: idle}
	n, err := io.Copy(out, body)
	if err == nil && n != s.Length {
		err = store.ErrCorrupt
	}
	switch {
	case err == nil || !out.begun:
		return err
	case out.failed || ctx.Err() != nil:
		return ErrClientGone
	default:
		return &BrokenError{err}
	}
}

// Watched is where the content of an answer goes whose header was sent. A client that takes nothing for as long as idle
// loses its connection.
func Watched(w http.ResponseWriter, idle time.Duration) io.Writer {
	return &outgoing{w: w, control: http.NewResponseController(w), idle: idle, begun: true}
}

// outgoingPiece is how much a client has to take before its time begins anew.
const outgoingPiece = 1 << 20

// outgoing is the connection with a watch on it, as Incoming is.
type outgoing struct {
	w       http.ResponseWriter
	control *http.ResponseController
	status  int
	idle    time.Duration
	armed   time.Time
	begun   bool // the header was sent
	failed  bool // the client takes nothing more
}

// Write implements io.Writer.
func (o *outgoing) Write(p []byte) (n int, err error) {
	for len(p) > outgoingPiece && err == nil {
		var m int
		m, err = o.write(p[:outgoingPiece])
		n, p = n+m, p[m:]
	}
	if err != nil {
		return n, err
	}
	m, err := o.write(p)
	return n + m, err
}

func (o *outgoing) write(p []byte) (int, error) {
	if now := time.Now(); now.Sub(o.armed) > o.idle/4 {
		o.armed = now
		_ = o.control.SetWriteDeadline(now.Add(o.idle)) // best effort, as with Incoming
	}
	if !o.begun {
		o.begun = true
		o.w.WriteHeader(o.status)
	}
	n, err := o.w.Write(p)
	o.failed = err != nil
	return n, err
}
