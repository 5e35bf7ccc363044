package adminserver

import (
	"context"
	"net/http"
	"time"

	"grange/internal/admin"
	"grange/internal/apps/postgres"
	"grange/internal/ops/health"
)

func (s *Server) listPostgres(r *http.Request) (admin.PostgresClusterList, error) {
	s.o.Postgres.Refresh(r.Context())
	reports, err := s.o.Postgres.Reports(r.Context())
	if err != nil {
		return admin.PostgresClusterList{}, err
	}
	list := admin.PostgresClusterList{Clusters: []admin.PostgresCluster{}}
	for _, report := range reports {
		list.Clusters = append(list.Clusters, health.JudgePostgres(report, time.Now()))
	}
	return list, nil
}

func (s *Server) describePostgres(ctx context.Context, name string) (admin.PostgresCluster, error) {
	report, err := s.o.Postgres.Report(ctx, name)
	if err != nil {
		return admin.PostgresCluster{}, err
	}
	return health.JudgePostgres(report, time.Now()), nil
}

func (s *Server) getPostgres(r *http.Request) (admin.PostgresCluster, error) {
	return s.describePostgres(r.Context(), r.PathValue("cluster"))
}

func (s *Server) createPostgres(r *http.Request, o postgres.CreateOptions) (admin.PostgresCluster, error) {
	if err := s.o.Postgres.Create(r.Context(), o); err != nil {
		return admin.PostgresCluster{}, err
	}
	return s.describePostgres(r.Context(), o.Name)
}

func (s *Server) changePostgres(r *http.Request, change admin.PostgresChange) (admin.PostgresCluster, error) {
	if err := s.o.Postgres.SetRetention(r.Context(), r.PathValue("cluster"), change.RetentionDays); err != nil {
		return admin.PostgresCluster{}, err
	}
	return s.getPostgres(r)
}

func (s *Server) removePostgres(r *http.Request) error {
	name := r.PathValue("cluster")
	query := r.URL.Query()
	if query.Get("confirm") != name {
		return invalid("confirm must repeat the cluster's name")
	}
	backups := query.Get("backups")
	if backups != "" && backups != "keep" && backups != "delete" {
		return invalid("backups must be \"keep\" or \"delete\"")
	}
	return s.o.Postgres.Remove(r.Context(), name, backups == "delete")
}

func (s *Server) joinPostgres(r *http.Request, join admin.PostgresJoin) (postgres.SiteSettings, error) {
	return s.o.Postgres.Join(r.Context(), r.PathValue("cluster"), join)
}

func (s *Server) removePostgresMember(r *http.Request) error {
	return s.o.Postgres.RemoveMember(r.Context(), r.PathValue("cluster"), r.PathValue("zone"))
}
