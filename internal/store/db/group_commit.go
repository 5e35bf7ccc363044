package db

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

const (
	// maxGroupSize and maxGroupBytes bound what transactions share one commit. A single one may be larger.
	maxGroupSize  = 64
	maxGroupBytes = 3 << 20
	// A node asks for the lease after lossesBeforeLease lost races. The others wait for it at most leaseTimeout, since
	// the holder may have died.
	lossesBeforeLease = 2
	leaseTimeout      = time.Second
)

// groupCommit is the work of one leader. Transactions that do not fit are dropped from members, and stay in the queue.
type groupCommit struct {
	committer *Committer
	members   []*pendingTxn
	losses    int
	ownLease  uint64 // the revision of the lease that this commit took
	revision  uint64 // of the commit; 0 if nothing was written
}

// commit leaves each member's own error in the member. The error that it returns holds for all of them.
func (g *groupCommit) commit() error {
	ctx, cancel := g.context()
	defer cancel()
	return retryConflicts(ctx, func() (bool, error) { return g.attempt(ctx) })
}

// context ends when the last member has given up, so that one impatient client does not fail the others.
func (g *groupCommit) context() (context.Context, func()) {
	leader := g.members[0].ctx
	if len(g.members) == 1 {
		return quorum.WithAccess(leader, quorum.Write), func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(leader))
	var waiting atomic.Int64
	waiting.Store(int64(len(g.members)))
	var stops []func() bool
	for _, t := range g.members {
		stops = append(stops, context.AfterFunc(t.ctx, func() {
			if waiting.Add(-1) == 0 {
				cancel()
			}
		}))
	}
	return quorum.Begin(ctx, quorum.Write), func() {
		for _, stop := range stops {
			stop()
		}
		cancel()
	}
}

func (g *groupCommit) attempt(ctx context.Context) (again bool, err error) {
	p, end := g.members[0].partition.inRequest(ctx)
	defer end()
	root, lease, err := g.awaitLease(ctx, p)
	if err != nil {
		return false, err
	}
	b := g.runMembers(p, root)
	if len(b.writes) == 0 {
		return g.confirmReads(ctx, p, b, root, lease)
	}
	c := g.committer
	if b.writes[c.RootKey] == nil {
		b.writes[c.RootKey] = c.RootValue
		if c.RootValue == nil {
			b.writes[c.RootKey] = Encode(&struct{}{})
		}
	}
	if lease != 0 {
		b.writes[c.LeaseKey] = nil
	}
	if !b.checkQuota {
		p = p.WithoutQuota()
	}
	writes := itemWrites(b.writes, map[string]uint64{c.RootKey: root})
	change := p.change(writes, b.objects...)
	g.revision, err = p.Store.ChangeItems(ctx, p.Bucket, change)
	switch {
	case err == nil && c.Committed != nil:
		c.Committed(b.carry, g.revision)
		return false, nil
	case errors.Is(err, store.ErrPrecondition):
		g.noteLoss(ctx, p, lease)
		return true, err
	case len(g.members) > 1 && isRefusal(err):
		g.members = g.members[:1] // the refusal may be one member's alone
		return true, err
	default:
		return false, err
	}
}

func isRefusal(err error) bool {
	return errors.Is(err, store.ErrQuota) || errors.Is(err, store.ErrTooLarge) || errors.Is(err, store.ErrObjectRefused)
}

// confirmReads ends an attempt that wrote nothing. No condition vouches for its reads, so the root is read again.
func (g *groupCommit) confirmReads(
	ctx context.Context, p Partition, b *writeBatch, root, lease uint64,
) (again bool, err error) {
	shared := len(g.members) > 1
	if shared { // the leader's barrier may have begun before the other members' requests did
		p.Store.ExpectChange(ctx, p.Bucket, p.Key)
	}
	if shared || b.hasRead {
		after, err := g.committer.RootRevision(ctx, p)
		if err != nil || after != root {
			return err == nil, err
		}
	}
	if lease != 0 { // if this fails, the next commit removes the lease
		_ = p.Commit(ctx, store.ItemWrite{Key: g.committer.LeaseKey, Deleted: true, Condition: IfRevision(lease)})
	}
	return false, nil
}

// awaitLease reads the revisions of root and lease, once no other node holds the lease or leaseTimeout has passed.
func (g *groupCommit) awaitLease(ctx context.Context, p Partition) (root, lease uint64, err error) {
	for began := time.Now(); ; {
		root, lease, err = g.committer.readRoot(ctx, p)
		if err != nil || lease == 0 || lease == g.ownLease || time.Since(began) > leaseTimeout {
			return root, lease, err
		}
		if err := sleep(ctx, leaseTimeout/100); err != nil {
			return 0, 0, err
		}
		p.Store.ExpectChange(ctx, p.Bucket, p.Key)
	}
}

func (g *groupCommit) noteLoss(ctx context.Context, p Partition, lease uint64) {
	g.losses++
	c := g.committer
	if c.LeaseKey == "" || g.losses < lossesBeforeLease || lease != 0 {
		return
	}
	// On failure, the next attempt finds another node's lease, or the store's error.
	take := store.ItemWrite{Key: c.LeaseKey, Data: c.LeaseValue, Condition: IfRevision(0)}
	change := p.change([]store.ItemWrite{take})
	g.ownLease, _ = p.Store.ChangeItems(ctx, p.WithoutQuota().Bucket, change)
}

// writeBatch is what the successful members of one attempt wrote.
type writeBatch struct {
	writes     map[string][]byte
	objects    []*store.StagedObject
	carry      any
	size       int
	checkQuota bool
	hasRead    bool
}

// runMembers runs the transactions in order, each on top of those before it. One that fails leaves nothing behind.
func (g *groupCommit) runMembers(p Partition, root uint64) *writeBatch {
	b := &writeBatch{writes: map[string][]byte{}}
	for i, t := range g.members {
		tx := newTxn(p)
		tx.rootRevision = root
		tx.earlier = b.writes
		tx.Carry = b.carry
		t.tx = tx
		t.err = t.runOnce(tx)
		b.hasRead = b.hasRead || tx.hasRead
		rows := len(tx.writes)
		if _, ok := tx.writes[g.committer.RootKey]; ok {
			rows--
		}
		if t.err == nil && rows > MaxWrites {
			t.err = ErrTooManyWrites
		}
		if t.err != nil {
			continue
		}
		full := len(b.writes)+len(b.objects)+rows+len(tx.objects) > MaxWrites || b.size+tx.size > maxGroupBytes
		if full && len(b.writes) > 0 {
			g.members = slices.Clip(g.members[:i])
			break
		}
		maps.Copy(b.writes, tx.writes)
		b.size += tx.size
		b.checkQuota = b.checkQuota || len(tx.writes) > 0 && !tx.skipQuota
		b.carry = tx.Carry
		b.objects = append(b.objects, tx.objects...)
	}
	return b
}

func (t *pendingTxn) runOnce(tx *Txn) error {
	t.running.Lock()
	defer t.running.Unlock()
	if err := t.ctx.Err(); err != nil {
		return err
	}
	return panics.Do("transaction", func() error { return t.run(tx) })
}
