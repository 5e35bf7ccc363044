package db

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
)

// Committer runs serializable transactions on partitions of one kind. Every commit rewrites the partition's root item
// on the condition that it is unchanged, so all writers of the guarded rows must use a Committer with the same RootKey.
//
// On one node, transactions on a partition run in arrival order, and those that wait together share one commit. A
// Committer must not be copied after first use. An idle partition takes no memory.
type Committer struct {
	RootKey string
	// RootValue is written to the root by commits that do not write the root themselves. nil: an empty JSON envelope.
	RootValue []byte
	// LeaseKey, if set, names an item with which a node that keeps losing races asks the others to let it go first.
	// Without it, a node close to the group's leader can starve a distant one. No other key may sort between RootKey and
	// LeaseKey. Only fairness depends on the lease.
	LeaseKey   string
	LeaseValue []byte
	// Committed, if set, gets the last Txn.Carry of each commit with the commit's revision, before the next commit on the
	// partition begins.
	Committed func(carry any, revision uint64)

	mu     sync.Mutex
	queues map[partitionID][]*pendingTxn // the first of each queue leads the current commit
}

type partitionID struct {
	bucket id.Bucket
	key    string
}

// pendingTxn is a call of Run.
type pendingTxn struct {
	ctx       context.Context //nolint:containedctx // of the caller, who waits
	partition Partition
	run       func(*Txn) error
	running   sync.Mutex    // held while run executes
	wake      chan struct{} // closed when the transaction is done, or has become the first of its queue
	done      bool          // guarded by Committer.mu until wake is closed

	// The outcome, written by the leader.
	tx       *Txn
	revision uint64
	err      error
}

// Run commits all that f writes, or nothing, as if no other transaction ran meanwhile on any node. f may run several
// times and on another goroutine, but never after Run has returned. It may call View, but not Run on the same
// partition.
func (c *Committer) Run(ctx context.Context, p Partition, f func(*Txn) error) error {
	if err := quorum.StartWrite(ctx); err != nil {
		return err
	}
	defer barrier.NoteWrite(ctx, p.Bucket.Group(p.Key)) // another request may propose the commit
	queue := partitionID{p.Bucket.ID, p.Key}
	t := &pendingTxn{ctx: ctx, partition: p, run: f, wake: make(chan struct{})}
	c.enqueue(queue, t)
	select {
	case <-t.wake:
	case <-ctx.Done():
		if c.withdraw(queue, t) {
			t.running.Lock() // wait for f
			defer t.running.Unlock()
			return ctx.Err()
		}
	}
	if t.done {
		p.Store.ExpectChange(ctx, p.Bucket, p.Key) // the leader may have bypassed the replica here
	} else {
		c.lead(queue)
	}
	if t.err == nil {
		t.tx.committed(t.revision)
	}
	return t.err
}

func (c *Committer) enqueue(queue partitionID, t *pendingTxn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queues == nil {
		c.queues = map[partitionID][]*pendingTxn{}
	}
	c.queues[queue] = append(c.queues[queue], t)
	if len(c.queues[queue]) == 1 {
		close(t.wake)
	}
}

// withdraw removes a transaction from its queue, unless it is done or has to lead.
func (c *Committer) withdraw(queue partitionID, t *pendingTxn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.queues[queue], t)
	if i <= 0 {
		return false
	}
	c.queues[queue] = slices.Delete(c.queues[queue], i, i+1)
	return true
}

// lead commits the first transactions of a queue on the goroutine of the very first, then wakes the next leader.
func (c *Committer) lead(queue partitionID) {
	c.mu.Lock()
	members := slices.Clone(c.queues[queue][:min(len(c.queues[queue]), maxGroupSize)])
	c.mu.Unlock()

	g := &groupCommit{committer: c, members: members}
	err := panics.Do("group commit", g.commit)

	c.mu.Lock()
	defer c.mu.Unlock()
	for i, t := range g.members {
		t.revision = g.revision
		if err != nil {
			t.err = err
		}
		t.done = true
		if i > 0 {
			close(t.wake)
		}
	}
	rest := slices.DeleteFunc(c.queues[queue], func(t *pendingTxn) bool { return t.done })
	if len(rest) == 0 {
		delete(c.queues, queue)
		return
	}
	c.queues[queue] = rest
	close(rest[0].wake)
}

// View runs f on one consistent state of the partition, and discards its writes. f runs again if a commit came between
// its reads.
func (c *Committer) View(ctx context.Context, p Partition, f func(*Txn) error) error {
	p, end := p.inRequest(ctx)
	defer end()
	return retryConflicts(ctx, func() (again bool, err error) {
		tx := newTxn(p)
		tx.rootRevision, err = c.RootRevision(ctx, p)
		if err != nil {
			return false, err
		}
		outcome := f(tx)
		after, err := c.RootRevision(ctx, p)
		if err != nil {
			return false, err
		}
		return after != tx.rootRevision, outcome
	})
}

// RootRevision returns the revision of the last commit to the partition, or 0 if there was none.
func (c *Committer) RootRevision(ctx context.Context, p Partition) (uint64, error) {
	root, _, err := c.readRoot(ctx, p)
	return root, err
}

// readRoot returns the revisions of the root and the lease, with one query.
func (c *Committer) readRoot(ctx context.Context, p Partition) (root, lease uint64, err error) {
	other := cmp.Or(c.LeaseKey, c.RootKey)
	span := item.Span{From: min(c.RootKey, other), To: max(c.RootKey, other) + "\x00", Bounded: true}
	answer, err := p.Store.ItemRevisions(ctx, p.Bucket, item.Range{Partition: p.Key, Span: span, Limit: 2})
	if err != nil {
		return 0, 0, fmt.Errorf("read the root in %s: %w", p.Bucket.Name, err)
	}
	for i := range answer.Items {
		if answer.Items[i].Key == c.RootKey {
			root = answer.Items[i].Revision
		} else {
			lease = answer.Items[i].Revision
		}
	}
	return root, lease, nil
}
