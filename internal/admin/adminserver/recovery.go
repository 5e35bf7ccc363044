package adminserver

import (
	"net/http"

	"grange/internal/admin"
)

func (s *Server) getRecovery(r *http.Request) (admin.Recovery, error) {
	return s.o.Cluster.Recovery(r.Context())
}

func (s *Server) recover(r *http.Request, req admin.RecoverRequest) (admin.Recovery, error) {
	return s.o.Cluster.Recover(r.Context(), req.Lost)
}

func (s *Server) readStale(r *http.Request, req admin.StaleReads) error {
	return s.o.Cluster.ReadStale(r.Context(), req.On)
}
