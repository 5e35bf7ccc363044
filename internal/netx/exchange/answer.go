// Package exchange is about an HTTP request to a frontend and its answer, whatever the protocol above is: the id, what
// the answer came to, and what policies, events and access logs ask of how the request came.
package exchange

import (
	"math/rand/v2"
	"net/http"
	"time"
)

// NewID draws an id of 16 characters as AWS shows them. It tells requests apart in logs and is no secret.
func NewID() string {
	const digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
	var b [16]byte
	low, high := rand.Uint64(), rand.Uint64()
	for i := range 8 {
		b[i], b[i+8] = digits[low&31], digits[high&31]
		low, high = low>>5, high>>5
	}
	return string(b[:])
}

// Answer is the response on its way, and what it came to.
type Answer struct {
	http.ResponseWriter
	// Before is called once, just before the header is sent; nil: nothing is.
	Before func()

	Status int // 0 until the header is sent
	Sent   int64
	Began  time.Time // when the header was sent
}

// WriteHeader implements http.ResponseWriter.
func (a *Answer) WriteHeader(status int) {
	if a.Status == 0 {
		a.begin(status)
		a.ResponseWriter.WriteHeader(status)
	}
}

func (a *Answer) begin(status int) {
	if a.Before != nil {
		a.Before()
	}
	a.Status, a.Began = status, time.Now()
}

// Write implements io.Writer.
func (a *Answer) Write(p []byte) (int, error) {
	if a.Status == 0 {
		a.begin(http.StatusOK)
	}
	n, err := a.ResponseWriter.Write(p)
	a.Sent += int64(n)
	return n, err
}

// Unwrap lets http.ResponseController reach the connection.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
