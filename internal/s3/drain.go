package s3

import (
	"io"
	"time"
)

// What of a refused body is read and thrown away, for one client and for all of them.
const (
	drainBytesMax = 16 << 20 // most parts of multipart uploads are smaller
	drainTimeMax  = 5 * time.Second
	drainsMax     = 64
)

// drain reads on after a refusal that ends the connection. Many clients send their whole body before they read the
// answer, and so does nginx with its defaults, in HTTP/1.0. Closed with data unread, the connection is reset, and that
// takes the answer away from them (RFC 9112, 9.6).
func (c *call) drain() {
	closes := c.r.Close || c.w.Header().Get("Connection") == "close" // else net/http has read the rest
	waits := c.r.Header.Get("Expect") != "" && c.body.Received == 0  // for a word that does not come
	if !closes || waits || c.broken || c.r.ContentLength == 0 || !c.body.Ended.IsZero() {
		return
	}
	select {
	case c.server.drains <- struct{}{}:
		defer func() { <-c.server.drains }()
	default:
		return
	}
	if c.control.Flush() == nil && c.control.SetReadDeadline(time.Now().Add(drainTimeMax)) == nil {
		_, _ = io.CopyN(io.Discard, c.r.Body, drainBytesMax) // the client may be gone, which is as good
	}
}
