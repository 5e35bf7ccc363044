package adminserver

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
)

// route is an operation with its handler. Exactly one of handle and raw is set.
type route struct {
	*admin.Endpoint
	handle func(*http.Request) (any, error) // a nil result is answered with 204
	raw    http.Handler
}

// handle binds a handler that takes a request body and returns a response body.
func handle[Req, Resp any](op admin.Operation[Req, Resp], h func(*http.Request, Req) (Resp, error)) route {
	return route{Endpoint: op.Endpoint, handle: func(r *http.Request) (any, error) {
		in, err := decodeBody[Req](r)
		if err != nil {
			return nil, err
		}
		return h(r, in)
	}}
}

// handleOut binds a handler that only returns a response body.
func handleOut[Resp any](op admin.Operation[admin.NoBody, Resp], h func(*http.Request) (Resp, error)) route {
	return route{Endpoint: op.Endpoint, handle: func(r *http.Request) (any, error) { return h(r) }}
}

// handleIn binds a handler that only takes a request body.
func handleIn[Req any](op admin.Operation[Req, admin.NoBody], h func(*http.Request, Req) error) route {
	return route{Endpoint: op.Endpoint, handle: func(r *http.Request) (any, error) {
		in, err := decodeBody[Req](r)
		if err != nil {
			return nil, err
		}
		return nil, h(r, in)
	}}
}

// handleEmpty binds a handler with neither body.
func handleEmpty(op admin.Operation[admin.NoBody, admin.NoBody], h func(*http.Request) error) route {
	return route{Endpoint: op.Endpoint, handle: func(r *http.Request) (any, error) { return nil, h(r) }}
}

// handleRaw binds a handler that streams its bodies itself. The server sets no deadline, and writes any audit entry
// before it calls the handler.
func handleRaw[Req, Resp any](op admin.Operation[Req, Resp], h http.Handler) route {
	return route{Endpoint: op.Endpoint, raw: h}
}

// decodeBody reads the JSON of a request. An unknown field is an error, because it may be a change that was meant.
func decodeBody[T any](r *http.Request) (v T, err error) {
	d := json.NewDecoder(io.LimitReader(r.Body, bodyMax))
	d.DisallowUnknownFields()
	if err := d.Decode(&v); err != nil {
		return v, invalid("the body is not the JSON that this route takes: %v", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return v, invalid("the body has more than one JSON value, or is longer than %d bytes", bodyMax)
	}
	return v, nil
}

// pageOf reads which page of a list is asked for.
func pageOf(r *http.Request) (catalog.Page, error) {
	p := catalog.Page{After: r.URL.Query().Get("after")}
	if text := r.URL.Query().Get("max"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return p, invalid("max %q is not a positive number", text)
		}
		p.Max = n
	}
	return p, nil
}
