package static

import (
	"errors"
	"fmt"
	"net/http"

	"grange/internal/netx/cors"
)

// isPreflight tells whether a browser asks if a page of another origin may send a request (Fetch standard,
// "CORS-preflight request").
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" &&
		r.Header.Get("Access-Control-Request-Method") != ""
}

// answerPreflight answers by the bucket's CORS rules. It asks for no password: a preflight never carries credentials,
// and its answer is the same for every path.
func (c *call) answerPreflight() error {
	var headers []cors.Header
	preflight, err := cors.Preflight(c.r.Header)
	if err == nil {
		headers, err = preflight.Answer(c.site.Bucket.Config)
	}
	_, isInvalid := errors.AsType[*cors.InvalidError](err)
	_, isRefused := errors.AsType[*cors.RefusedError](err)
	switch {
	case isInvalid || isRefused:
		return c.page(http.StatusForbidden, "This request is not allowed", "No CORS rule of this site covers it.")
	case err != nil:
		return fmt.Errorf("read the CORS rules: %w", err)
	}
	for _, h := range headers {
		c.w.Header().Set(h.Name, h.Value)
	}
	c.w.WriteHeader(http.StatusOK)
	return nil
}

// addCORSHeaders adds what the bucket's CORS rules say to an answer. Every answer of a site with such rules varies by
// origin: otherwise a cache would give one without the headers to a page that needs them.
func (c *call) addCORSHeaders(to http.Header) {
	if c.site == nil || c.site.Bucket.Config[cors.Document] == nil || isPreflight(c.r) {
		return
	}
	to.Add("Vary", "Origin")
	for _, h := range cors.Headers(c.site.Bucket.Config, c.r) {
		if h.Name != "Vary" {
			to.Set(h.Name, h.Value)
		}
	}
}
