package adminserver

import (
	"context"
	"net/http"

	"grange/internal/admin"
)

// Configuration is the cluster-wide settings, and the restarts by which they take effect.
type Configuration interface {
	ClusterConfig(ctx context.Context) (admin.ClusterConfig, error)
	ChangeConfig(ctx context.Context, ch admin.ConfigChange) (admin.ClusterConfig, error)
	RestartNode(ctx context.Context, node string) error
	ReplaceStore(ctx context.Context) error
}

func (s *Server) changeConfig(r *http.Request, ch admin.ConfigChange) (admin.ClusterConfig, error) {
	return s.o.Config.ChangeConfig(r.Context(), ch)
}

func (s *Server) getConfig(r *http.Request) (admin.ClusterConfig, error) {
	return s.o.Config.ClusterConfig(r.Context())
}

func (s *Server) restartNode(r *http.Request) error {
	return s.o.Config.RestartNode(r.Context(), r.PathValue("node"))
}

func (s *Server) replaceStore(r *http.Request) error { return s.o.Config.ReplaceStore(r.Context()) }
