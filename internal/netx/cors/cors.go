// Package cors decides which pages of other sites a browser may let at a bucket (S3: "Using cross-origin resource
// sharing"; Fetch standard, "CORS protocol"). It is pure: given a configuration and what a browser sent, it tells the
// headers of the answer.
package cors

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// RulesMax is how many rules a configuration may have.
const RulesMax = 100

// ErrMalformed reports a document that is not a CORS configuration.
var ErrMalformed = errors.New("cors: malformed document")

// InvalidError is a rule that is refused, in the words of S3.
type InvalidError struct{ Message string }

// Error is the message.
func (e *InvalidError) Error() string { return "cors: " + e.Message }

// Config is a bucket's configuration. The first rule that fits a request counts.
type Config struct {
	XMLName xml.Name `xml:"CORSConfiguration"`
	Rules   []Rule   `xml:"CORSRule"`
}

// Rule lets pages of some origins send some requests.
type Rule struct {
	ID             string   `xml:"ID"`
	AllowedOrigins []string `xml:"AllowedOrigin"` // with at most one '*' each
	AllowedMethods []string `xml:"AllowedMethod"`
	AllowedHeaders []string `xml:"AllowedHeader"` // with at most one '*' each
	ExposeHeaders  []string `xml:"ExposeHeader"`  // that the page may read
	MaxAgeSeconds  *int     `xml:"MaxAgeSeconds"` // for which a browser may remember a preflight
}

// methods are those that a rule can allow.
var methods = []string{http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodHead}

// Check refuses what S3 refuses: ErrMalformed, or an [InvalidError].
func (c *Config) Check() error {
	if len(c.Rules) == 0 {
		return ErrMalformed
	}
	if len(c.Rules) > RulesMax {
		return &InvalidError{fmt.Sprintf("The number of CORS rules should not exceed allowed limit of %d rules.", RulesMax)}
	}
	ids := map[string]bool{}
	for _, r := range c.Rules {
		if err := r.check(); err != nil {
			return err
		}
		if r.ID != "" && ids[r.ID] {
			return &InvalidError{"The rule ID must be unique."}
		}
		ids[r.ID] = true
	}
	return nil
}

const idMax = 255

func (r *Rule) check() error {
	if len(r.AllowedOrigins) == 0 || len(r.AllowedMethods) == 0 || len(r.ID) > idMax || r.MaxAgeSeconds != nil &&
		*r.MaxAgeSeconds < 0 {
		return ErrMalformed
	}
	for _, m := range r.AllowedMethods {
		if !slices.Contains(methods, m) {
			return &InvalidError{"Found unsupported HTTP method in CORS config. Unsupported method is " + m}
		}
	}
	for _, o := range r.AllowedOrigins {
		if strings.Count(o, "*") > 1 {
			return &InvalidError{fmt.Sprintf("AllowedOrigin %q can not have more than one wildcard.", o)}
		}
	}
	for _, h := range r.AllowedHeaders {
		if strings.Count(h, "*") > 1 {
			return &InvalidError{fmt.Sprintf("AllowedHeader %q can not have more than one wildcard.", h)}
		}
	}
	for _, h := range r.ExposeHeaders {
		if strings.Contains(h, "*") {
			return &InvalidError{fmt.Sprintf("ExposeHeader %q contains wildcard. We currently do not support wildcard for "+
				"ExposeHeader.", h)}
		}
	}
	return nil
}

// Request is what a browser says of a page's request.
type Request struct {
	Origin  string
	Method  string   // that the page wants to use
	Headers []string // that the page wants to send; known in a preflight only
}

// Header is a header of the answer.
type Header struct{ Name, Value string }

// Match finds the first rule that fits, and gives the headers that tell the browser so. ok is false when none does.
func (c *Config) Match(q Request) (headers []Header, ok bool) {
	for _, r := range c.Rules {
		if origin, fits := r.fits(q); fits {
			return r.headers(q, origin), true
		}
	}
	return nil, false
}

// fits tells whether the rule allows the request, and the origin by which it does: "*", or the page's own.
func (r *Rule) fits(q Request) (origin string, ok bool) {
	for _, pattern := range r.AllowedOrigins {
		if match(pattern, q.Origin) {
			origin = q.Origin
			if pattern == "*" {
				origin = "*"
			}
			break
		}
	}
	if origin == "" || !slices.Contains(r.AllowedMethods, q.Method) {
		return "", false
	}
	for _, h := range q.Headers {
		allows := func(pattern string) bool { return match(strings.ToLower(pattern), strings.ToLower(h)) }
		if !slices.ContainsFunc(r.AllowedHeaders, allows) {
			return "", false
		}
	}
	return origin, true
}

func (r *Rule) headers(q Request, origin string) []Header {
	out := []Header{
		{"Access-Control-Allow-Origin", origin},
		{"Access-Control-Allow-Methods", strings.Join(r.AllowedMethods, ", ")},
	}
	if len(q.Headers) > 0 {
		out = append(out, Header{"Access-Control-Allow-Headers", strings.ToLower(strings.Join(q.Headers, ", "))})
	}
	if len(r.ExposeHeaders) > 0 {
		out = append(out, Header{"Access-Control-Expose-Headers", strings.Join(r.ExposeHeaders, ", ")})
	}
	if r.MaxAgeSeconds != nil {
		out = append(out, Header{"Access-Control-Max-Age", strconv.Itoa(*r.MaxAgeSeconds)})
	}
	if origin != "*" {
		out = append(out, Header{"Access-Control-Allow-Credentials", "true"})
	}
	return append(out, Header{"Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"})
}

// match compares a text with a pattern in which one '*' stands for any text.
func match(pattern, text string) bool {
	before, after, wild := strings.Cut(pattern, "*")
	if !wild {
		return pattern == text
	}
	return len(text) >= len(before)+len(after) && strings.HasPrefix(text, before) && strings.HasSuffix(text, after)
}

// splitHeaders takes the list of Access-Control-Request-Headers apart.
func splitHeaders(list string) (headers []string) {
	for h := range strings.SplitSeq(list, ",") {
		if h = strings.TrimSpace(h); h != "" {
			headers = append(headers, h)
		}
	}
	return headers
}

// Document is the name of the bucket's document that holds its configuration.
const Document = "cors"

// stored is the configuration among the documents of a bucket; nil without one. What is stored was checked.
func stored(documents map[string][]byte) (*Config, error) {
	text, ok := documents[Document]
	if !ok {
		return nil, nil //nolint:nilnil // no configuration is a valid state
	}
	config := new(Config)
	return config, xml.Unmarshal(text, config)
}

// Headers are those by which the answer to a page's request tells the browser that the page may see it; none if it may
// not, or if no other site's page has sent the request.
func Headers(documents map[string][]byte, r *http.Request) []Header {
	origin := r.Header.Get("Origin")
	if origin == "" || r.Method == http.MethodOptions {
		return nil
	}
	config, err := stored(documents)
	if config == nil || err != nil {
		return nil
	}
	headers, _ := config.Match(Request{Origin: origin, Method: r.Method})
	return headers
}

// RefusedError tells that a page may not send its request, in the words of S3.
type RefusedError struct{ Message string }

// Error is the message.
func (e *RefusedError) Error() string { return "cors: " + e.Message }

// Preflight is a browser's question whether a page may send a request. It comes without credentials, and its answer
// tells nothing but that. The error is an [InvalidError].
func Preflight(h http.Header) (Request, error) {
	q := Request{
		Origin: h.Get("Origin"), Method: h.Get("Access-Control-Request-Method"),
		Headers: splitHeaders(h.Get("Access-Control-Request-Headers")),
	}
	switch {
	case q.Origin == "":
		return q, &InvalidError{"Insufficient information. Origin request header needed."}
	case !slices.Contains(methods, q.Method):
		return q, &InvalidError{"Invalid Access-Control-Request-Method: " + cmp.Or(q.Method, "null")}
	}
	return q, nil
}

// Answer are the headers that allow a Preflight. documents are those of the bucket; one that does not exist has none,
// which is as if it were not configured. The error is a [RefusedError] if the request is not allowed.
func (q Request) Answer(documents map[string][]byte) ([]Header, error) {
	config, err := stored(documents)
	if err != nil {
		return nil, err
	}
	if config == nil {
		return nil, &RefusedError{"CORSResponse: CORS is not enabled for this bucket."}
	}
	headers, ok := config.Match(q)
	if !ok {
		return nil, &RefusedError{"CORSResponse: This CORS request is not allowed. This is usually because the evalution " +
			"of Origin, request method / Access-Control-Request-Method or Access-Control-Request-Headers are not whitelisted " +
			"by the resource's CORS spec."}
	}
	return headers, nil
}
