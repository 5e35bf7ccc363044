package adminserver

import (
	"cmp"
	"fmt"
	"net/http"

	"grange/internal/admin"
)

func (s *Server) listWorkers(r *http.Request) (admin.WorkerList, error) {
	if node := r.URL.Query().Get("node"); node != "" {
		all, err := s.o.WorkersAt(r.Context(), node, admin.WorkerOrder{})
		return admin.WorkerList{Workers: all}, err
	}
	return admin.WorkerList{Workers: s.o.Workers.Workers()}, nil
}

func (s *Server) tellWorker(a admin.WorkerAction) func(*http.Request) (admin.Worker, error) {
	return func(r *http.Request) (admin.Worker, error) {
		node := r.URL.Query().Get("node")
		if node == "" {
			return s.o.Workers.TellWorker(r.PathValue("worker"), a)
		}
		told, err := s.o.WorkersAt(r.Context(), node, admin.WorkerOrder{Worker: r.PathValue("worker"), Action: a})
		if len(told) == 0 {
			return admin.Worker{}, cmp.Or(err, fmt.Errorf("node %s answered without the worker", node))
		}
		return told[0], err
	}
}

func (s *Server) changeWorker(r *http.Request, ch admin.WorkerChange) (admin.Worker, error) {
	return s.o.Workers.ChangeWorker(r.PathValue("worker"), ch)
}
