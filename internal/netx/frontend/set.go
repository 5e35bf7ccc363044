package frontend

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/netx/certfile"
)

// Set is the open listeners of a node, in the order of its services.
type Set []*Frontend

// Find returns the frontend of a service; nil if the node runs without it.
func (s Set) Find(name string) *Frontend {
	for _, f := range s {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// Serve begins to answer the clients of the services that are for operators, or of the others.
func (s Set) Serve(operators bool, cert *certfile.Pair) {
	for _, f := range s {
		if f.Operators == operators {
			f.Serve(cert)
		}
	}
}

// stageOvertime is how long each later stage of a stop may take even if the stop's time is over.
const stageOvertime = 2 * time.Second

// Stop lets requests in flight finish until ctx ends, stage by stage. For draining, those of ClientStage have half of
// the time. drainOthers is for what else depends on ConsensusStage. The services for operators stop last.
func (s Set) Stop(ctx context.Context, atMost time.Duration, drainOthers func(context.Context)) error {
	var storageDrained sync.WaitGroup
	for _, f := range s.inStage(StorageStage) {
		storageDrained.Go(func() { f.server.Drain(ctx) })
	}
	errs := s.inStage(ClientStage).each(func(f *Frontend) error {
		f.Drain(ctx, atMost/2)
		return f.Stop(ctx)
	})
	storageDrained.Wait()
	late := func(step func(context.Context)) {
		deadline, _ := ctx.Deadline()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(deadline), stageOvertime))
		defer cancel()
		step(ctx)
	}
	late(func(ctx context.Context) {
		errs = append(errs, s.inStage(StorageStage).each(func(f *Frontend) error {
			f.closeListener(ctx)
			return f.Stop(ctx)
		})...)
	})
	late(drainOthers)
	late(func(ctx context.Context) {
		errs = append(errs, s.inStage(ConsensusStage).each(func(f *Frontend) error {
			f.Drain(ctx, stageOvertime/2)
			return f.Stop(ctx)
		})...)
	})
	for _, f := range s {
		if f.Operators {
			errs = append(errs, f.Stop(ctx))
		}
	}
	return errors.Join(errs...)
}

func (s Set) inStage(stage StopStage) Set {
	return slices.DeleteFunc(slices.Clone(s), func(f *Frontend) bool { return f.Operators || f.Stage != stage })
}

// each calls stop for all frontends at once.
func (s Set) each(stop func(*Frontend) error) []error {
	errs := make([]error, len(s))
	var stopping sync.WaitGroup
	for i, f := range s {
		stopping.Go(func() { errs[i] = stop(f) })
	}
	stopping.Wait()
	return errs
}
