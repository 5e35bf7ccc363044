package admin

import (
	"context"
	"net/http"
	"net/url"
)

func (s *Server) listWorkers(r *http.Request) (any, error) {
	if node := r.URL.Query().Get("node"); node != "" {
		all, err := s.o.WorkersAt(r.Context(), node, WorkerOrder{})
		return WorkerList{Workers: all}, err
	}
	return WorkerList{Workers: s.o.Workers.Workers()}, nil
}

func (s *Server) tellWorker(a WorkerAction) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		node := r.URL.Query().Get("node")
		if node == "" {
			return s.o.Workers.TellWorker(r.PathValue("worker"), a)
		}
		told, err := s.o.WorkersAt(r.Context(), node, WorkerOrder{Worker: r.PathValue("worker"), Action: a})
		if len(told) == 0 {
			return nil, err
		}
		return told[0], err
	}
}

func (s *Server) changeWorker(r *http.Request) (any, error) {
	ch, err := body[WorkerChange](r)
	if err != nil {
		return nil, err
	}
	return s.o.Workers.ChangeWorker(r.PathValue("worker"), ch)
}

// WorkerOrder is what a node is asked about its workers. Without an action it lists all; else it answers with the one.
type WorkerOrder struct {
	Worker string       `json:"worker,omitempty"`
	Action WorkerAction `json:"action,omitempty"`
}

// WorkersAt lists the background workers of any node.
func (c *Client) WorkersAt(ctx context.Context, node string) ([]Worker, error) {
	var l WorkerList
	err := c.call(ctx, http.MethodGet, "/v1/workers", url.Values{"node": {node}}, nil, &l)
	return l.Workers, err
}

// TellWorkerAt gives an order to a worker of any node.
func (c *Client) TellWorkerAt(ctx context.Context, node string, o WorkerOrder) error {
	path := "/v1/workers/" + url.PathEscape(o.Worker) + "/" + url.PathEscape(string(o.Action))
	return c.call(ctx, http.MethodPost, path, url.Values{"node": {node}}, nil, nil)
}
