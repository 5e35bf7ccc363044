// Package backend reads and changes zones at DNS providers, with the interfaces of libdns.
//
// Records are [libdns.RR] values in one canonical form (see [FromDNS]), so two records are the same exactly when their
// names, types and data are. A [Client] keeps to its provider's rate limits, reads all pages or fails, and sends the
// smallest change that gives the result. Credentials never appear in its errors.
package backend

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Kind names a provider's API.
type Kind string

// The kinds. GandiGlue and OVHGlue change the glue records of a domain at its registrar instead of a zone.
const (
	Cloudflare Kind = "cloudflare"
	DeSEC      Kind = "desec"
	Gandi      Kind = "gandi"
	GandiGlue  Kind = "gandi-glue"
	Hetzner    Kind = "hetzner"
	OVH        Kind = "ovh"
	OVHGlue    Kind = "ovh-glue"
	RFC2136    Kind = "rfc2136"
)

// IsGlue tells whether the kind keeps glue records at a registrar.
func (k Kind) IsGlue() bool { return k == GandiGlue || k == OVHGlue }

// Account says how to reach a provider.
type Account struct {
	Kind Kind `json:"kind"`
	// Endpoint is the base URL of the API; empty is the provider's own. For RFC2136 it is the server's host and port.
	Endpoint string `json:"endpoint,omitempty"`
	// Credentials is the content of the operator's file: a token, OVH's three keys, or a TSIG key.
	Credentials string `json:"credentials"`
}

// Limits say what a provider accepts in a zone.
type Limits struct {
	MinTTL, MaxTTL time.Duration
	// Types are the record types that can be written; nil means all.
	Types []string
}

// RefusedError is an answer that sending the same request again will not change.
type RefusedError struct {
	Status  int // of HTTP; 0 for RFC 2136
	Message string
}

// Error implements error.
func (e *RefusedError) Error() string { return e.Message }

// RateLimitError reports that no request may be sent before RetryAt.
type RateLimitError struct{ RetryAt time.Time }

// Error implements error.
func (e *RateLimitError) Error() string {
	return "the provider's rate limit is used up until " + e.RetryAt.UTC().Format("15:04:05 UTC")
}

// ErrZoneChanged reports that somebody changed an RRset after GetRecords had read it. Nothing was written.
var ErrZoneChanged = errors.New("the zone changed at the provider while it was being updated")

const maxCredentialBytes = 4096

var drivers = map[Kind]func(Account, http.RoundTripper) (driver, error){
	Cloudflare: newCloudflare, DeSEC: newDeSEC, Gandi: newGandi, GandiGlue: newGandiGlue, Hetzner: newHetzner,
	OVH: newOVH, OVHGlue: newOVHGlue, RFC2136: newRFC2136,
}

// New checks an account and makes its client, without sending anything. A nil transport is the default one.
func New(a Account, transport http.RoundTripper) (*Client, error) {
	newDriver, ok := drivers[a.Kind]
	if !ok {
		var kinds []string
		for _, kind := range slices.Sorted(maps.Keys(drivers)) {
			kinds = append(kinds, string(kind))
		}
		return nil, fmt.Errorf("the provider must be one of %s", strings.Join(kinds, ", "))
	}
	if len(a.Credentials) > maxCredentialBytes {
		return nil, fmt.Errorf("the credentials are longer than %d bytes: is it the right file?", maxCredentialBytes)
	}
	d, err := newDriver(a, cmp.Or(transport, http.DefaultTransport))
	if err != nil {
		return nil, err
	}
	return &Client{driver: d}, nil
}
