package frontend

import (
	"context"
	"errors"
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

// Stop lets requests in flight finish until ctx ends. For draining they have half of the time. The services for
// operators stop last.
func (s Set) Stop(ctx context.Context, atMost time.Duration) error {
	errs := make([]error, len(s))
	var clients sync.WaitGroup
	for i, f := range s {
		if !f.Operators {
			clients.Go(func() {
				f.Drain(ctx, atMost/2)
				errs[i] = f.Stop(ctx)
			})
		}
	}
	clients.Wait()
	for i, f := range s {
		if f.Operators {
			errs[i] = f.Stop(ctx)
		}
	}
	return errors.Join(errs...)
}
