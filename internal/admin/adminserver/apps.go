package adminserver

import (
	"cmp"
	"io"
	"net/http"
	"strconv"
	"time"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/identity/audit"
)

const defaultLogLines = "100"

func (s *Server) listApps(r *http.Request) (application.Overview, error) {
	return s.o.Applications.List(r.Context())
}

func (s *Server) getApp(r *http.Request) (application.Status, error) {
	return s.o.Applications.Status(r.Context(), r.PathValue("app"))
}

// appChanged answers a request that has begun a change, unless err is set.
func (s *Server) appChanged(r *http.Request, entry audit.Entry, err error) (application.Status, error) {
	if err != nil {
		return application.Status{}, err
	}
	entry.Name = cmp.Or(entry.Name, r.PathValue("app"))
	s.writeAudit(r, entry)
	return s.o.Applications.Status(r.Context(), entry.Name)
}

func (s *Server) installApp(r *http.Request, o application.InstallOptions) (application.Status, error) {
	o.Name = cmp.Or(o.Name, o.Recipe)
	err := s.o.Applications.Install(r.Context(), operator(r), o)
	return s.appChanged(r, audit.Entry{Action: audit.AppInstalled, Name: o.Name, Detail: o.Host}, err)
}

func (s *Server) upgradeApp(r *http.Request, source application.Source) (application.Status, error) {
	err := s.o.Applications.Upgrade(r.Context(), operator(r), r.PathValue("app"), source)
	return s.appChanged(r, audit.Entry{Action: audit.AppUpgraded}, err)
}

func (s *Server) rollBackApp(r *http.Request, o admin.AppRollback) (application.Status, error) {
	err := s.o.Applications.Rollback(r.Context(), operator(r), r.PathValue("app"), o.KeepData)
	return s.appChanged(r, audit.Entry{Action: audit.AppRolledBack}, err)
}

func (s *Server) restoreApp(r *http.Request, o admin.AppRestore) (application.Status, error) {
	err := s.o.Applications.Restore(r.Context(), operator(r), r.PathValue("app"), o.Time)
	return s.appChanged(r, audit.Entry{Action: audit.AppRestored, Detail: o.Time.UTC().Format(time.RFC3339)}, err)
}

func (s *Server) removeApp(r *http.Request) error {
	entry := audit.Entry{Action: audit.AppRemoved, Name: r.PathValue("app")}
	confirmed := r.URL.Query().Get("delete_data")
	if confirmed != "" && confirmed != entry.Name {
		return invalid("delete_data must repeat the application's name")
	}
	if confirmed != "" {
		entry.Action = audit.AppDeleted
	}
	return s.o.Applications.Remove(r.Context(), operator(r), entry.Name, confirmed != "",
		func() { s.writeAudit(r, entry) })
}

// getAppLog is audited, because a log may show what members do.
func (s *Server) getAppLog(r *http.Request) (application.Log, error) {
	query := r.URL.Query()
	lines, err := strconv.Atoi(cmp.Or(query.Get("lines"), defaultLogLines))
	if err != nil {
		return application.Log{}, invalid("lines must be a number")
	}
	log, err := s.o.Applications.Log(r.Context(), r.PathValue("app"), query.Get("site"), lines)
	if err == nil {
		s.writeAudit(r, audit.Entry{Action: audit.AppLogRead, Name: r.PathValue("app")})
	}
	return log, err
}

func (s *Server) syncAppAgent(_ *http.Request, report application.AgentReport) (application.AgentOrders, error) {
	if s.isGateway() {
		return application.AgentOrders{}, invalid("a gateway's machine cannot run applications")
	}
	return s.o.Applications.SyncAgent(report)
}

func (s *Server) getAppAssignment(r *http.Request) (application.Assignment, error) {
	return s.o.Applications.Assignment(r.Context(), r.PathValue("app"), r.URL.Query().Get("fresh") == "true")
}

func (s *Server) advanceApp(r *http.Request, p application.Progress) error {
	if p.Failure != nil { // a machine reports to its own node
		p.Failure.Node = s.o.Applications.Node.Self().Name
	}
	return s.o.Applications.Advance(r.Context(), r.PathValue("app"), p)
}

func (s *Server) pinAppImage(r *http.Request, pin application.Pin) error {
	return s.o.Applications.PinImage(r.Context(), r.PathValue("app"), pin)
}

func (s *Server) putAppImage(w http.ResponseWriter, r *http.Request) {
	err := s.o.Applications.StoreImage(r.Context(), r.PathValue("app"), r.PathValue("digest"), r.Body, r.ContentLength)
	s.answer(w, r, nil, transferError(err))
}

// getAppImage cuts an archive that cannot be read short of its Content-Length, which the client notices.
func (s *Server) getAppImage(w http.ResponseWriter, r *http.Request) {
	send := func(archive io.Reader, size int64) {
		w.Header().Set("Content-Type", "application/x-tar")
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		_, _ = io.Copy(w, archive)
	}
	if err := s.o.Applications.ReadImage(r.Context(), r.PathValue("app"), r.PathValue("digest"), send); err != nil {
		s.fail(w, r, transferError(err))
	}
}
