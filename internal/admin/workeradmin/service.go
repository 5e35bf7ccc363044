// Package workeradmin runs a node's background workers, and carries out the admin API's operations on those of any
// node.
package workeradmin

import (
	"context"
	"errors"

	"grange/internal/admin"
	"grange/internal/lib/kv"
	"grange/internal/lib/worker"
	"grange/internal/ops/health"
)

// Service runs the background work of a node. It implements adminserver.Workers.
type Service struct {
	*worker.Manager
	cancel context.CancelFunc
	done   chan error // of Run
}

// New registers the tasks. They run from Start on.
func New(store kv.Store, events worker.Events, tasks []worker.Spec) (*Service, error) {
	m := worker.NewManager(store, events)
	for _, t := range tasks {
		if err := m.Register(t); err != nil {
			return nil, err
		}
	}
	return &Service{Manager: m, done: make(chan error, 1)}, nil
}

// Start runs the workers until ctx ends or Stop is called.
func (w *Service) Start(ctx context.Context) {
	ctx, w.cancel = context.WithCancel(ctx)
	go func() { w.done <- w.Run(ctx) }()
}

// Stop ends the workers before the parts that they work with.
func (w *Service) Stop() error {
	w.cancel()
	return <-w.done
}

// Workers lists all workers, by name.
func (w *Service) Workers() []admin.Worker {
	list := []admin.Worker{}
	for _, s := range w.List() {
		list = append(list, toWorker(s))
	}
	return list
}

// TellWorker carries out an operator's order.
func (w *Service) TellWorker(name string, a admin.WorkerAction) (admin.Worker, error) {
	orders := map[admin.WorkerAction]func(string) error{
		admin.PauseWorker: w.Pause, admin.ResumeWorker: w.Resume, admin.RunWorker: w.RunNow,
	}
	return w.after(name, orders[a](name))
}

// ChangeWorker changes a worker's settings.
func (w *Service) ChangeWorker(name string, ch admin.WorkerChange) (admin.Worker, error) {
	if ch.Tranquility == nil {
		return w.after(name, nil)
	}
	return w.after(name, w.SetTranquility(name, *ch.Tranquility))
}

// after shows a worker after an order, or tells in the terms of the API why it was refused.
func (w *Service) after(name string, err error) (admin.Worker, error) {
	switch {
	case errors.Is(err, worker.ErrUnknown):
		return admin.Worker{}, &admin.Error{Code: admin.NotFound, Message: "there is no worker " + name +
			": \"grange worker list\" names them"}
	case errors.Is(err, worker.ErrPaused):
		return admin.Worker{}, &admin.Error{Code: admin.Invalid, Message: "worker " + name + " is paused: resume it first"}
	case errors.Is(err, worker.ErrInvalid):
		return admin.Worker{}, &admin.Error{Code: admin.Invalid, Message: err.Error()}
	case err != nil:
		return admin.Worker{}, err
	}
	for _, x := range w.Workers() {
		if x.Name == name {
			return x, nil
		}
	}
	return admin.Worker{}, &admin.Error{Code: admin.NotFound, Message: "there is no worker " + name +
		": \"grange worker list\" names them"}
}

func toWorker(s worker.Status) admin.Worker {
	out := admin.Worker{
		Name: s.Name, Description: s.Description, State: string(s.State), Pausing: s.Pausing,
		Done: s.Progress.Done, Total: s.Progress.Total, Steps: s.Steps, Failures: s.Failures, Tranquility: s.Tranquility,
	}
	if s.LastError != nil {
		out.LastError, out.LastErrorAt = s.LastError.Error(), &s.LastErrorAt
	}
	if s.Remaining > 0 {
		out.RemainingSeconds = s.Remaining.Seconds()
	}
	if !s.LastStep.IsZero() {
		out.LastStep = &s.LastStep
	}
	if !s.NextStep.IsZero() {
		out.NextStep = &s.NextStep
	}
	return out
}

// Findings report the workers that fail or are paused.
func (w *Service) Findings() (all []health.Finding) {
	for _, one := range w.Workers() {
		switch one.State {
		case string(worker.Failed):
			all = append(all, health.Found(health.Degraded, "worker-fails", one.Name, one.LastError).About(one.Name))
		case string(worker.Paused):
			all = append(all, health.Found(health.Checking, "worker-paused", one.Name).About(one.Name))
		}
	}
	return all
}
