package mailbox

import (
	"context"
	"sync"

	"grange/internal/lib/panics"
)

// WaitAny is Wait for the first of some mailboxes, each with its modification sequence. There is at least one.
func WaitAny(ctx context.Context, modSeqs map[*Mailbox]uint64) error {
	if len(modSeqs) == 1 { // most clients: without another goroutine
		for m, modSeq := range modSeqs {
			return m.Wait(ctx, modSeq)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan error, len(modSeqs))
	var waiters sync.WaitGroup
	defer waiters.Wait()
	defer cancel()
	for m, modSeq := range modSeqs {
		waiters.Go(func() { results <- panics.Do("mailbox watch", func() error { return m.Wait(ctx, modSeq) }) })
	}
	return <-results
}
