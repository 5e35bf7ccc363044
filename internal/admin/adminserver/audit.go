package adminserver

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"

	"grange/internal/admin"
	"grange/internal/identity/audit"
	"grange/internal/ops/health"
)

// runAudited calls the handler of a permitted request. If it succeeds, admin.Endpoint.Audit is written to the audit
// log.
func (s *Server) runAudited(rt route, r *http.Request, subject audit.Entry) (any, error) {
	byPerson := rt.Audit != "" && admin.CallerOf(r.Context()) != nil
	if !byPerson && !changesMemberData(rt, subject) {
		return rt.handle(r)
	}
	// Resolve the node's name first: a removed node has none.
	node := s.nodeName(cmp.Or(r.PathValue("node"), r.URL.Query().Get("node")))
	answer, err := rt.handle(r)
	if err != nil {
		return nil, err
	}
	if rt.Audit == "" {
		s.writeAudit(r, administered(rt.Endpoint, subject))
		return answer, nil
	}
	entry := audit.Entry{
		Action: rt.Audit, Person: subject.Person, Group: subject.Group,
		Name: cmp.Or(node, r.PathValue("cluster"), r.PathValue("bucket"),
			r.PathValue("host"), r.PathValue("route"), r.PathValue("target")),
		Detail: cmp.Or(r.PathValue("setting"), r.PathValue("worker")),
	}
	switch result := answer.(type) {
	case admin.Bucket:
		entry.Name = result.Name
	case admin.AlertTarget:
		entry.Name = result.Name
	case admin.Route:
		entry.Name = result.Name()
	case admin.TCPRoute:
		entry.Name = result.Name
	case admin.PostgresCluster:
		entry.Name = result.Name
	case admin.WaitingNode:
		entry.Name = health.Called(result.Name, result.ID)
		entry.Detail = result.ID
	case admin.NodeInfo:
		entry.Detail = result.Name
	}
	s.writeAudit(r, entry)
	return answer, nil
}

// writeAudit records a change that has been made, even if the client has disconnected. A failure is logged, and the
// change stays.
func (s *Server) writeAudit(r *http.Request, entry audit.Entry) {
	if s.isGateway() {
		s.logEntry(r, entry)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTimeout)
	defer cancel()
	s.logMissingEntry(r, entry, s.o.People.AuditLog().Record(ctx, operator(r), entry))
}

func (s *Server) isGateway() bool { return s.o.IsGateway != nil && s.o.IsGateway() }

// logEntry writes an audit entry to the node's log, which is all that a gateway can do.
func (s *Server) logEntry(r *http.Request, entry audit.Entry) {
	s.log.LogAttrs(r.Context(), slog.LevelWarn, "audit entry of a gateway",
		slog.String("by", operator(r).Name), slog.String("from", r.RemoteAddr),
		slog.String("action", string(entry.Action)), slog.String("name", entry.Name), slog.String("detail", entry.Detail))
}

func (s *Server) logMissingEntry(r *http.Request, entry audit.Entry, err error) {
	if err != nil {
		s.log.LogAttrs(r.Context(), slog.LevelError, "a change is missing in the journal",
			slog.String("by", operator(r).Name),
			slog.String("action", string(entry.Action)), slog.String("name", entry.Name), slog.Any("error", err))
	}
}
