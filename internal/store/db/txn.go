package db

import (
	"context"
	"errors"
	"maps"
	"slices"

	"grange/internal/cluster/index/item"
	"grange/internal/store"
)

// MaxWrites is the most rows that one transaction can write, besides the root and the lease of a Committer.
const MaxWrites = item.WritesMax - 2

// Txn is one attempt of a transaction. Its reads see its own writes, which are buffered until the commit. A Txn is for
// one goroutine, and is valid only until the transaction's function returns.
type Txn struct {
	// Carry passes a value on to the next transaction of the same group commit, unless this one fails. It is nil in the
	// first. A service that caches its partition in decoded form carries the uncommitted state in it.
	Carry any

	partition    Partition
	rootRevision uint64
	earlier      map[string][]byte // by the transactions before this one in the group commit
	writes       map[string][]byte // nil deletes
	revisions    map[string]uint64 // of the rows read; nil if the commit does not check them
	hasRead      bool
	size         int // of the values in writes
	objects      []*store.StagedObject
	skipQuota    bool
	afterCommit  []func(revision uint64)
}

func newTxn(p Partition) *Txn {
	return &Txn{partition: p, writes: map[string][]byte{}}
}

// Partition gives access to the committed state behind the transaction's barrier.
func (tx *Txn) Partition() Partition {
	tx.hasRead = true
	return tx.partition
}

// RootRevision is the revision of the Committer's root item on which the transaction is based; 0 if there is none.
func (tx *Txn) RootRevision() uint64 { return tx.rootRevision }

// Put buffers a write of encoded bytes under a full key. nil deletes the row.
func (tx *Txn) Put(key string, data []byte) {
	tx.size += len(data) - len(tx.writes[key])
	tx.writes[key] = data
}

// Discard takes back the transaction's write of a full key.
func (tx *Txn) Discard(key string) {
	tx.size -= len(tx.writes[key])
	delete(tx.writes, key)
}

// DiscardAll takes back all that the transaction has written so far.
func (tx *Txn) DiscardAll() {
	clear(tx.writes)
	tx.objects = nil
	tx.size = 0
}

// PutObject commits a staged object in the same proposal as the transaction's writes, of which there must be at least
// one. The object is never committed later than the writes, but may be committed without them.
func (tx *Txn) PutObject(o *store.StagedObject) {
	tx.objects = append(tx.objects, o)
	tx.size += o.InlineSize()
}

// Size returns how many rows and bytes the transaction has written.
func (tx *Txn) Size() (rows, bytes int) { return len(tx.writes), tx.size }

// SkipQuota lets the transaction commit even if the bucket or its account is over quota.
func (tx *Txn) SkipQuota() { tx.skipQuota = true }

// AfterCommit registers f to run on the caller's goroutine once this attempt has succeeded. The revision is that of the
// commit, or 0 if nothing was written.
func (tx *Txn) AfterCommit(f func(revision uint64)) { tx.afterCommit = append(tx.afterCommit, f) }

func (tx *Txn) committed(revision uint64) {
	for _, f := range tx.afterCommit {
		f(revision)
	}
}

func (tx *Txn) get(ctx context.Context, key string) (rawRow, error) {
	if data, ok := tx.writes[key]; ok {
		return rawRow{key: key, data: data}, nil
	}
	if data, ok := tx.earlier[key]; ok {
		return rawRow{key: key, data: data}, nil
	}
	row, err := tx.Partition().get(ctx, key)
	if err == nil {
		tx.noteRead(row)
	}
	return row, err
}

// noteRead keeps the first revision seen, since decisions may rest on it.
func (tx *Txn) noteRead(row rawRow) {
	if _, seen := tx.revisions[row.key]; !seen && tx.revisions != nil {
		tx.revisions[row.key] = row.revision
	}
}

// scan merges the stored rows with the writes that were buffered when the scan began.
func (tx *Txn) scan(ctx context.Context, q item.Range, visit func(rawRow) error) error {
	buffered := map[string][]byte{}
	for _, writes := range []map[string][]byte{tx.earlier, tx.writes} {
		for key, data := range writes {
			if q.Span.Contains(key) {
				buffered[key] = data
			}
		}
	}
	keys := slices.Sorted(maps.Keys(buffered))
	if q.Reverse {
		slices.Reverse(keys)
	}
	visitBuffered := func(due func(key string) bool) error {
		for ; len(keys) > 0 && due(keys[0]); keys = keys[1:] {
			if data := buffered[keys[0]]; data != nil {
				if err := visit(rawRow{key: keys[0], data: data}); err != nil {
					return err
				}
			}
		}
		return nil
	}
	err := tx.Partition().scan(ctx, q, func(row rawRow) error {
		if _, replaced := buffered[row.key]; replaced {
			return nil
		}
		if err := visitBuffered(func(key string) bool { return key < row.key != q.Reverse }); err != nil {
			return err
		}
		tx.noteRead(row)
		return visit(row)
	})
	if err != nil {
		return err
	}
	return visitBuffered(func(string) bool { return true })
}

// itemWrites lists writes in key order, each conditional on its entry in revisions, if it has one.
func itemWrites(writes map[string][]byte, revisions map[string]uint64) []store.ItemWrite {
	list := make([]store.ItemWrite, 0, len(writes))
	for _, key := range slices.Sorted(maps.Keys(writes)) {
		w := store.ItemWrite{Key: key, Data: writes[key], Deleted: writes[key] == nil}
		if revision, ok := revisions[key]; ok {
			w.Condition = IfRevision(revision)
		}
		list = append(list, w)
	}
	return list
}

// Transact runs f and commits its writes atomically. f runs again if a row that it read and then wrote has changed.
// Rows that f only reads are not checked; use a Committer where an invariant spans them.
func Transact(ctx context.Context, p Partition, f func(*Txn) error) error {
	var tx *Txn
	var revision uint64
	err := retryConflicts(ctx, func() (again bool, err error) {
		p, end := p.inRequest(ctx)
		defer end()
		tx = newTxn(p)
		tx.revisions = map[string]uint64{}
		revision = 0
		if err := f(tx); err != nil || len(tx.writes) == 0 {
			return false, err
		}
		if len(tx.writes) > MaxWrites {
			return false, ErrTooManyWrites
		}
		if tx.skipQuota {
			p = p.WithoutQuota()
		}
		change := p.change(itemWrites(tx.writes, tx.revisions), tx.objects...)
		revision, err = p.Store.ChangeItems(ctx, p.Bucket, change)
		return errors.Is(err, store.ErrPrecondition), err
	})
	if err == nil {
		tx.committed(revision)
	}
	return err
}

// Read runs f once, behind one barrier, and discards its writes. Each row is at least as new as those read before it.
func Read(ctx context.Context, p Partition, f func(*Txn) error) error {
	p, end := p.inRequest(ctx)
	defer end()
	return f(newTxn(p))
}
