package admin

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/netx/exchange"
	"grange/internal/store/access"
)

// As is a client within the process for somebody who has logged in. Its requests take the same way as those of the
// command line, without the token: each is decided by her rights, and the journal names her for what she changes.
func As(api http.Handler, who *access.Principal, by people.Actor) *Client {
	return &Client{base: "http://admin.invalid", http: &http.Client{Transport: &caller{api, who, by}}}
}

// caller is the credential of a request that [As] made. It travels in the context, since that is the one part of a
// request which nothing from the network can set.
type caller struct {
	api http.Handler
	who *access.Principal
	by  people.Actor
}

type callerKey struct{}

// callerOf is nil for a request from the network.
func callerOf(r *http.Request) *caller {
	c, _ := r.Context().Value(callerKey{}).(*caller)
	return c
}

// RoundTrip implements http.RoundTripper.
func (c *caller) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.WithContext(context.WithValue(r.Context(), callerKey{}, c))
	if r.Body == nil {
		r.Body = http.NoBody
	}
	var answer exchange.Recorder
	c.api.ServeHTTP(&answer, r)
	return answer.Response(r), r.Body.Close()
}

// journaled says how the journal calls what a route does. Routes about people are not here: package people writes
// their entries, in the same step as the change.
var journaled = map[string]audit.Action{
	"POST /v1/invitations":                        audit.MachineInvited,
	"POST /v1/nodes/{node}/accept":                audit.MachineAccepted,
	"POST /v1/nodes/{node}/block":                 audit.MachineBlocked,
	"PATCH /v1/nodes/{node}":                      audit.MachineRenamed,
	"DELETE /v1/nodes/{node}":                     audit.MachineForgotten,
	"POST /v1/nodes/{node}/restart":               audit.MachineRestarted,
	"PATCH /v1/config":                            audit.SettingsChanged,
	"PATCH /v1/layout/nodes/{node}":               audit.LayoutStaged,
	"PUT /v1/layout/copies":                       audit.LayoutStaged,
	"POST /v1/layout/apply":                       audit.LayoutApplied,
	"POST /v1/layout/revert":                      audit.LayoutReverted,
	"POST /v1/buckets":                            audit.BucketCreated,
	"DELETE /v1/buckets/{bucket}":                 audit.BucketDeleted,
	"PUT /v1/buckets/{bucket}/quota":              audit.BucketLimited,
	"PUT /v1/buckets/{bucket}/copies":             audit.BucketCopiesChosen,
	"PUT /v1/buckets/{bucket}/settings/{setting}": audit.BucketConfigured,
	"POST /v1/alerts":                             audit.AlertTargetAdded,
	"DELETE /v1/alerts/{target}":                  audit.AlertTargetRemoved,
	"POST /v1/routes":                             audit.RouteSet,
	"PATCH /v1/routes/{host}":                     audit.RouteSet,
	"DELETE /v1/routes/{host}":                    audit.RouteRemoved,
	"POST /v1/workers/{worker}/pause":             audit.WorkerPaused,
	"POST /v1/workers/{worker}/resume":            audit.WorkerResumed,
	"POST /v1/workers/{worker}/run":               audit.WorkerStarted,
}

// carryOut handles a request that was permitted, and notes in the journal what a person changed by it.
func (s *Server) carryOut(rt route, r *http.Request) (any, error) {
	c, action := callerOf(r), journaled[rt.pattern()]
	if c == nil || action == "" {
		return rt.handle(r)
	}
	node := cmp.Or(r.PathValue("node"), r.URL.Query().Get("node"))
	node = cmp.Or(s.o.Names()[ShortID(node)], node) // before: a node that is forgotten has no name
	answer, err := rt.handle(r)
	if err != nil {
		return nil, err
	}
	entry := audit.Entry{
		Action: action, Name: cmp.Or(node, r.PathValue("bucket"), r.PathValue("host"), r.PathValue("target")),
		Detail: cmp.Or(r.PathValue("setting"), r.PathValue("worker")),
	}
	switch made := answer.(type) {
	case Bucket:
		entry.Name = made.Name
	case AlertTarget:
		entry.Name = made.Name
	case Route:
		entry.Name = made.Host
	case WaitingNode:
		entry.Name, entry.Detail = Called(made.Name, made.ID), made.ID
	case NodeInfo:
		entry.Detail = made.Name
	}
	// Hanging up does not keep anybody out of the journal.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTimeout)
	defer cancel()
	if err := s.o.People.AuditLog().Record(ctx, c.by, entry); err != nil { // the change holds all the same
		s.log.LogAttrs(ctx, slog.LevelError, "a change is missing in the journal", slog.String("by", c.by.Name),
			slog.String("action", string(action)), slog.String("name", entry.Name), slog.Any("error", err))
	}
	return answer, nil
}
