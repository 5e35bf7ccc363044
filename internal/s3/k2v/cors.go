package k2v

import (
	"errors"
	"net/http"
	"strings"

	"grange/internal/netx/cors"
	"grange/internal/store"
)

// preflight answers a browser that asks whether a page may send a request. It asks without credentials, and learns
// nothing but that.
func (c *call) preflight() error {
	q, err := cors.Preflight(c.r.Header)
	if invalid, ok := errors.AsType[*cors.InvalidError](err); ok {
		return refuse(InvalidRequest, "%s", invalid.Message)
	}
	c.name, _, _ = strings.Cut(strings.TrimPrefix(c.r.URL.Path, "/"), "/")
	var documents map[string][]byte
	switch b, err := c.store.ResolveBucket(c.ctx, c.name, ""); {
	case err == nil:
		documents = b.Config
	case !errors.Is(err, store.ErrNoBucket):
		return err
	}
	headers, err := q.Answer(documents)
	if refused, ok := errors.AsType[*cors.RefusedError](err); ok {
		return refuse(AccessDenied, "%s", refused.Message)
	}
	if err != nil {
		return err
	}
	for _, h := range headers {
		c.w.Header().Set(h.Name, h.Value)
	}
	return c.send(http.StatusOK, nil)
}

// allowOrigin tells a browser that a page of another site may see the answer, errors included.
func (c *call) allowOrigin() {
	if c.bucket == nil {
		return
	}
	for _, h := range cors.Headers(c.bucket.Config, c.r) {
		c.w.Header().Set(h.Name, h.Value)
	}
}
