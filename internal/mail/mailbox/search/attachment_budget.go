package search

import (
	"context"
	"sync/atomic"
	"time"
)

// maxAttachmentTime is how long one request reads the text of attached documents. The indexer reads all of them.
const maxAttachmentTime = 4 * time.Second

// attachmentBudget is what a request has spent of maxAttachmentTime.
type attachmentBudget struct{ spent atomic.Int64 }

// spend calls read with the time that is left, if there is any. Running out of it is no error.
func (b *attachmentBudget) spend(ctx context.Context, read func(context.Context) error) error {
	left, began := maxAttachmentTime-time.Duration(b.spent.Load()), time.Now()
	if left <= 0 {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	err := read(limited)
	b.spent.Add(int64(time.Since(began)))
	if limited.Err() != nil {
		return ctx.Err()
	}
	return err
}
