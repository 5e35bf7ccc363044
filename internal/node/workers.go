package node

import (
	"context"
	"errors"
	"log/slog"

	"grange/internal/admin/workeradmin"
	"grange/internal/lib/worker"
)

func (n *node) startWorkers(context.Context) error {
	tasks, err := n.tasks()
	if err != nil {
		return err
	}
	w, err := workeradmin.New(n.storage.Meta, n.observer.WorkerEvents(n.ended), tasks)
	if err != nil {
		return err
	}
	n.workers.Store(w)
	w.Start(n.ended)
	return nil
}

func (n *node) remoteWorkers() workeradmin.Remote {
	return workeradmin.Remote{Local: n.workers.Load, Members: n.members, Cluster: n.clusterAdmin}
}

// runWorker lets a worker begin now, once the workers run.
func (n *node) runWorker(name string) {
	w := n.workers.Load()
	if w == nil {
		return
	}
	if err := w.RunNow(name); err != nil && !errors.Is(err, worker.ErrPaused) {
		n.log.LogAttrs(context.Background(), slog.LevelWarn, "worker could not be started", slog.String("worker", name),
			slog.Any("error", err))
	}
}
