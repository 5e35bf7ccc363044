package db

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// defaultFlushTimeout is the default of Outbox.Timeout.
const defaultFlushTimeout = 10 * time.Second

// Outbox holds messages for something outside a partition: another consensus group, or another system. Table.Put stores
// a message in the same commit as the change that it reports. The writer then calls Flush, and a periodic Drain picks
// up what a crash or a failure left behind. Delivery is at least once.
type Outbox[T any] struct {
	Table[T]
	// Deliver hands a message over, after which the message is deleted. It returns SkipWrite if it has updated or deleted
	// the row itself.
	Deliver func(ctx context.Context, key string, message *T) error
	// Due tells Drain whether to deliver a message, so that it can leave recent ones to their writer. nil: always.
	Due func(message *T) bool
	// Timeout bounds one Flush. Default 10 s.
	Timeout time.Duration
}

// Flush delivers the messages that a transaction has just committed, even if ctx is cancelled. It returns the first
// error, which the caller should only log: the transaction has succeeded, and Drain will try again.
func (o Outbox[T]) Flush(ctx context.Context, p Partition, messages ...Row[T]) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(o.Timeout, defaultFlushTimeout))
	defer cancel()
	var failure error
	for _, m := range messages {
		if err := ctx.Err(); err != nil {
			return cmp.Or(failure, err)
		}
		failure = cmp.Or(failure, o.deliver(ctx, p, m))
	}
	return failure
}

// Drain delivers all due messages in key order. A failure does not hold up later messages; the first is returned.
func (o Outbox[T]) Drain(ctx context.Context, p Partition) error {
	var failure error
	err := o.ScanRows(ctx, p, Query{}, func(m Row[T]) error {
		if o.Due == nil || o.Due(m.Value) {
			failure = cmp.Or(failure, o.deliver(ctx, p, m))
		}
		return nil
	})
	return cmp.Or(err, failure)
}

func (o Outbox[T]) deliver(ctx context.Context, p Partition, m Row[T]) error {
	err := o.Deliver(ctx, m.Key, m.Value)
	if errors.Is(err, SkipWrite) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("deliver %s: %w", o.Prefix+m.Key, err)
	}
	return o.Set(ctx, p, m.Key, nil)
}
