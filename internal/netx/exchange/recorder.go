package exchange

import (
	"bytes"
	"io"
	"net/http"
)

// Recorder takes the answer to a request that never leaves the process. It keeps all of it in memory, so it is for
// documents and not for contents. The zero value is ready.
type Recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

// Header implements http.ResponseWriter.
func (r *Recorder) Header() http.Header {
	if r.header == nil {
		r.header = http.Header{}
	}
	return r.header
}

// WriteHeader implements http.ResponseWriter.
func (r *Recorder) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
}

// Response is the answer as a client gets it.
func (r *Recorder) Response(to *http.Request) *http.Response {
	r.WriteHeader(http.StatusOK)
	return &http.Response{
		StatusCode: r.status, Status: http.StatusText(r.status), Header: r.Header(), Body: io.NopCloser(r), Request: to,
	}
}
