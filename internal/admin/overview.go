package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"grange/internal/ops/health"

	"grange/internal/ops/timeseries"
	"grange/internal/store/access"
)

// overviewRoutes tell of the whole cluster, whichever node is asked.
func (s *Server) overviewRoutes() []route {
	return []route{
		{
			method: "GET", path: "/v1/layout/what-if", action: access.AdminReadCluster, response: WhatIf{}, handle: s.whatIf,
			summary: "Tell what the loss of each zone and each node would mean now.",
		},
		{
			method: "GET", path: "/v1/history", action: access.AdminReadCluster, response: History{}, handle: s.history,
			summary: "Tell load, latency, space and errors of the last hour, day or month, of one node or all.",
			query:   []string{"span", "node"},
		},
		{
			method: "GET", path: "/v1/certificates", action: access.AdminReadSettings, response: CertificateList{},
			handle: s.listCertificates, summary: "List the certificates by name.",
		},
	}
}

// History is how nodes were in the last hour, day or month.
type History struct {
	// Points are one for each step, the oldest first.
	Points []timeseries.Point `json:"points"`
	// Missing names the nodes that could not be asked: their part is in none of the points.
	Missing []string `json:"missing,omitempty"`
}

func (s *Server) history(r *http.Request) (any, error) {
	span := cmp.Or(timeseries.Span(r.URL.Query().Get("span")), timeseries.Hour)
	if span.Step() == 0 {
		return nil, invalid("span %q: there are %v", span, timeseries.Spans)
	}
	return s.o.History(r.Context(), span, r.URL.Query().Get("node"))
}

// History asks how a node was; without one, how all were together.
func (c *Client) History(ctx context.Context, span timeseries.Span, node string) (h History, err error) {
	return h, c.call(ctx, http.MethodGet, "/v1/history", url.Values{"span": {string(span)}, "node": {node}}, nil, &h)
}

// Certificate is that of one name.
type Certificate struct {
	Name string `json:"name"`
	// Own says that it is the operator's, from a file of the node that was asked. Nothing renews that.
	Own   bool      `json:"own,omitempty"`
	Ends  time.Time `json:"ends,omitzero"`  // absent: there is none yet
	Renew time.Time `json:"renew,omitzero"` // when the next one is due
	// Error is why the last order brought none, and Remedy what to do about it.
	Error  string `json:"error,omitempty"`
	Remedy string `json:"remedy,omitempty"`
}

// CertificateList is all certificates.
type CertificateList struct {
	Certificates []Certificate `json:"certificates"`
}

func (s *Server) listCertificates(r *http.Request) (any, error) {
	all, err := s.o.Certificates(r.Context())
	return CertificateList{Certificates: append([]Certificate{}, all...)}, err
}

// Certificates lists the certificates.
func (c *Client) Certificates(ctx context.Context) ([]Certificate, error) {
	var l CertificateList
	err := c.call(ctx, http.MethodGet, "/v1/certificates", nil, nil, &l)
	return l.Certificates, err
}

func (s *Server) whatIf(r *http.Request) (any, error) {
	c, l := s.o.Status(r.Context()).Whole, s.o.Placement()
	if c == nil {
		nodes, err := s.o.Cluster.Nodes(r.Context())
		if err != nil {
			return nil, err
		}
		c = &ClusterStatus{Nodes: nodes}
	}
	if c.Epoch != l.Epoch {
		c.Repair = nil // proofs are of one layout
	}
	return health.PredictLosses(c, &l), nil
}

// WhatIf asks what the loss of each zone and each node would mean now.
func (c *Client) WhatIf(ctx context.Context) (w WhatIf, err error) {
	return w, c.call(ctx, http.MethodGet, "/v1/layout/what-if", nil, nil, &w)
}

func (s *Server) reachability(r *http.Request) (any, error) {
	return s.o.Reachability(r.Context(), false), nil
}

func (s *Server) checkReachability(r *http.Request) (any, error) {
	return s.o.Reachability(r.Context(), true), nil
}

// Reachability asks what the nodes have last measured. It needs no majority.
func (c *Client) Reachability(ctx context.Context) (r Reachability, err error) {
	return r, c.call(ctx, http.MethodGet, "/v1/reachability", nil, nil, &r)
}

// CheckReachability has all ports probed now, which takes some seconds, and returns the result.
func (c *Client) CheckReachability(ctx context.Context) (r Reachability, err error) {
	return r, c.call(ctx, http.MethodPost, "/v1/reachability/check", nil, nil, &r)
}
