package mailbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

const (
	// commitTimeout is how long changes are tried when the store does not answer.
	commitTimeout = time.Minute
	// batchMax is how many changes are committed together.
	batchMax = 64
	// stepPages is how many pages of a folder one change reads, so that what it writes fits into one command.
	stepPages = 400
	// writesMax is the most items that a batch touches, besides head, turn and keywords.
	writesMax = item.WritesMax - 3
	// A node that has lost so many races asks for its turn: else one near the group's leader could win for ever. The
	// others wait for it, but at most turnLasts: it may have died. Nothing but fairness depends on this.
	racesBeforeTurn = 2
	turnLasts       = time.Second
)

// tx is one change of an index. Its function may run several times, on another goroutine than the caller's, and has no
// effect but on the tx and what it returns.
type tx struct {
	*draft
	*handle
	before    *index
	now       uint32 // Unix seconds
	summaries []sealedSummary
	writes    []store.ItemWrite // beside the index
}

// touch is the modification sequence of this change, which is from now on that of the folder.
func (t *tx) touch(id FolderID) uint64 {
	t.ModSeq = t.before.ModSeq + 1
	t.editFolder(id).ModSeq = t.ModSeq
	return t.ModSeq
}

// request is a change that waits for its commit.
type request struct {
	*handle
	abandoned func() error
	run       func(*tx) error
	err       error
	done      chan struct{}
}

// change carries out f as one atomic step. Changes that wait at the same time share a commit. After an error of the
// store or the context, the step may have happened or not.
func change[T any](ctx context.Context, h *handle, f func(*tx) (T, error)) (none T, _ error) {
	if err := quorum.StartWrite(ctx); err != nil {
		return none, err
	}
	var result T
	r := &request{handle: h, abandoned: ctx.Err, done: make(chan struct{}), run: func(t *tx) (err error) {
		result, err = f(t)
		return err
	}}
	h.mu.Lock()
	h.queue = append(h.queue, r)
	if !h.committing {
		h.committing = h.s.background(h.commitAll)
	}
	stopped := !h.committing
	h.mu.Unlock()
	if stopped {
		return none, context.Canceled
	}
	select {
	case <-r.done:
		if r.err != nil {
			return none, r.err
		}
		return result, nil
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// do is change for what has no result.
func (h *handle) do(ctx context.Context, f func(*tx) error) error {
	_, err := change(ctx, h, func(t *tx) (struct{}, error) { return struct{}{}, f(t) })
	return err
}

// commitAll commits until no request waits.
func (a *account) commitAll(ctx context.Context) {
	for served := 0; ; {
		a.mu.Lock()
		a.queue = slices.Delete(a.queue, 0, served)
		waiting := slices.Clone(a.queue[:min(len(a.queue), batchMax)])
		a.committing = len(waiting) > 0
		a.mu.Unlock()
		if len(waiting) == 0 {
			return
		}
		limited, cancel := context.WithTimeout(quorum.Begin(ctx, quorum.Write), commitTimeout)
		var b *batch
		err := panics.Do("mailbox commit", func() (err error) {
			b, err = waiting[0].commit(limited, waiting)
			return err
		})
		if served = len(waiting); err == nil {
			served = b.requests
		}
		for _, r := range waiting[:served] {
			if err != nil {
				r.err = err
			}
			close(r.done)
		}
		if err == nil {
			panics.Run("mailbox commit", func() { waiting[0].packFull(limited, b.summaries) })
		}
		cancel()
	}
}

// commit stores what the first requests change, as many as fit. Their own errors are left in them.
func (h *handle) commit(ctx context.Context, waiting []*request) (*batch, error) {
	var myTurn uint64
	items := h.items()
	write := func(writes ...store.ItemWrite) (uint64, error) {
		return items.Store.ChangeItems(ctx, items.Bucket, store.ItemChange{Partition: partition, Writes: writes})
	}
	for lost := 1; ; lost++ {
		revision, turn, err := h.awaitTurn(ctx, myTurn)
		if err != nil {
			return nil, err
		}
		old, err := h.atLeast(ctx, revision)
		if err != nil {
			return nil, err
		}
		b := runBatch(old, waiting)
		if b.index == old && turn == 0 {
			return b, nil
		}
		next := *b.index
		writes := slices.Concat(next.writesSince(old), b.writes, looseWrites(b.summaries))
		if turn != 0 {
			writes = append(writes, store.ItemWrite{Key: turnKey, Deleted: true})
		}
		if next.revision, err = write(writes...); err == nil {
			h.publish(&next)
			return b, nil
		}
		if !errors.Is(err, store.ErrPrecondition) {
			return nil, fmt.Errorf("change a mailbox: %w", err)
		}
		if lost >= racesBeforeTurn && turn == 0 {
			// Who does not get it finds another's, or the store's trouble, in the next round.
			myTurn, _ = write(store.ItemWrite{
				Key: turnKey, Data: []byte{binaryFormat}, Condition: item.Condition{Rule: item.Absent},
			})
		}
	}
}

// awaitTurn is front, once no other node has its turn.
func (h *handle) awaitTurn(ctx context.Context, mine uint64) (head, turn uint64, err error) {
	for began := time.Now(); ; {
		head, turn, err = h.front(ctx)
		if err != nil || turn == 0 || turn == mine || time.Since(began) > turnLasts {
			return head, turn, err
		}
		select {
		case <-time.After(turnLasts / 100):
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		}
	}
}

// batch is what some requests have made of an index.
type batch struct {
	requests  int
	index     *index
	summaries []sealedSummary
	writes    []store.ItemWrite
}

// runBatch runs requests one after the other. One that fails leaves nothing behind.
func runBatch(x *index, waiting []*request) *batch {
	b := &batch{index: x}
	for touched := 0; b.requests < len(waiting); b.requests++ {
		r := waiting[b.requests]
		t := &tx{draft: newDraft(b.index), handle: r.handle, before: b.index, now: uint32(r.s.o.Now().Unix())}
		if r.err = r.abandoned(); r.err == nil {
			r.err = panics.Do("mailbox change", func() error { return r.run(t) })
		}
		items := len(t.ownFolders) + len(t.ownPages) + len(t.summaries) + len(t.writes)
		if r.err != nil || items == 0 && t.head == b.index.head {
			continue
		}
		t.recount()
		if stored, _ := t.totals(); stored > EntriesMax || items > writesMax {
			r.err = ErrLimit
			continue
		}
		if touched += items; touched > writesMax {
			break
		}
		b.index, b.summaries, b.writes = t.index, append(b.summaries, t.summaries...), append(b.writes, t.writes...)
	}
	return b
}
