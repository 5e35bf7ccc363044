package db

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/phrase"
	"grange/internal/store"
)

var (
	// ErrNotFound reports that a row or setting does not exist. A service may pass it on to a user.
	ErrNotFound = phrase.NewError(phrase.NotFound, "error.none", "there is no such record")
	// ErrExists reports that Create found the key taken.
	ErrExists = errors.New("db: already exists")
	// ErrTooManyWrites reports a transaction with more than MaxWrites writes.
	ErrTooManyWrites = errors.New("db: too many writes in one transaction")
)

// Callbacks return these to steer the function that called them, which then succeeds. Compare fs.SkipDir.
//
//nolint:errname,revive,staticcheck // they are not failures
var (
	// SkipWrite makes an update leave the row as it is.
	SkipWrite = errors.New("db: skip the write")
	// DeleteRow makes an update delete the row.
	DeleteRow = errors.New("db: delete the row")
	// StopScan ends a scan.
	StopScan = errors.New("db: stop the scan")
)

// scanPageSize is how many rows a scan reads at a time.
const scanPageSize = 500

// Partition is a set of items that can change atomically. If Store belongs to a request (see store.Store.Begin), all
// reads share that request's barrier.
type Partition struct {
	Store  *store.Store
	Bucket *catalog.Bucket
	Key    string
}

// SystemPartition returns a partition of a system bucket, and creates the bucket on first use.
func SystemPartition(ctx context.Context, s *store.Store, bucket, key string) (Partition, error) {
	b, err := s.SystemBucket(ctx, bucket)
	if err != nil {
		return Partition{}, fmt.Errorf("open bucket %s: %w", bucket, err)
	}
	return Partition{Store: s, Bucket: b, Key: key}, nil
}

// EachPartition visits the non-empty partitions of a bucket whose keys begin with prefix, in key order.
func EachPartition(
	ctx context.Context, s *store.Store, b *catalog.Bucket, prefix string, visit func(Partition) error,
) error {
	return listPartitions(ctx, s, b, prefix, func(key string, _ int64) error {
		return visit(Partition{Store: s, Bucket: b, Key: key})
	})
}

// StoredBytes returns how many bytes the rows in all partitions of a bucket take.
func StoredBytes(ctx context.Context, s *store.Store, b *catalog.Bucket) (total int64, err error) {
	err = listPartitions(ctx, s, b, "", func(_ string, bytes int64) error {
		total += bytes
		return nil
	})
	return total, err
}

func listPartitions(
	ctx context.Context, s *store.Store, b *catalog.Bucket, prefix string, visit func(key string, bytes int64) error,
) error {
	for span := item.WithPrefix(prefix); ; {
		page, err := s.ItemPartitions(ctx, b, item.Partitions{Span: span, Limit: scanPageSize})
		if err != nil {
			return fmt.Errorf("list the partitions of %s: %w", b.Name, err)
		}
		for _, found := range page.Partitions {
			if err := visit(found.Key, found.Bytes); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
		span.From = page.Next
	}
}

// DeleteAll deletes the rows of all tables in the partition. It is not atomic.
func (p Partition) DeleteAll(ctx context.Context) error {
	if err := p.Store.DeleteItems(ctx, p.Bucket, p.Key); err != nil {
		return fmt.Errorf("delete a partition of %s: %w", p.Bucket.Name, err)
	}
	return nil
}

// CommitWithObject is Commit that stores a staged object in the same proposal. The object may be committed although a
// condition fails.
func (p Partition) CommitWithObject(ctx context.Context, o *store.StagedObject, writes ...store.ItemWrite) error {
	change := p.change(writes)
	change.Objects = []*store.StagedObject{o}
	_, err := p.Store.ChangeItems(ctx, p.Bucket, change)
	return err
}

// reader and change act for the bucket's owner, which matters if the bucket is encrypted with one of her KMS keys.
func (p Partition) reader() store.ItemReader {
	return store.ItemReader{Opener: store.Opener{Account: p.Bucket.Account}}
}

func (p Partition) change(writes []store.ItemWrite, objects ...*store.StagedObject) store.ItemChange {
	return store.ItemChange{Partition: p.Key, Writes: writes, Objects: objects, Account: p.Bucket.Account}
}

// WithoutQuota returns the partition with quota checks off, for writes that an account over its quota must still make.
func (p Partition) WithoutQuota() Partition {
	unlimited := *p.Bucket
	unlimited.Limits = catalog.Limits{}
	unlimited.AccountBytesMax = 0
	p.Bucket = &unlimited
	return p
}

// Commit applies writes atomically, without retry. A failed condition is store.ErrPrecondition.
func (p Partition) Commit(ctx context.Context, writes ...store.ItemWrite) error {
	_, err := p.Store.ChangeItems(ctx, p.Bucket, p.change(writes))
	return err
}

// IfRevision is the condition that a row still has a revision. Revision 0 means that the row does not exist.
func IfRevision(revision uint64) item.Condition {
	if revision == 0 {
		return item.Condition{Rule: item.Absent}
	}
	return item.Condition{Rule: item.Unchanged, Revision: revision}
}

// Source is what a Table reads from: a Partition, or a *Txn, which also sees its own writes.
type Source interface {
	get(ctx context.Context, key string) (rawRow, error)
	// scan visits the rows of q.Span in order, reading q.Limit of them at a time.
	scan(ctx context.Context, q item.Range, visit func(rawRow) error) error
}

// rawRow is an undecoded row. Its data is nil, and its revision 0, if the row does not exist.
type rawRow struct {
	key      string
	data     []byte
	revision uint64
}

func rawRowOf(i *store.Item) rawRow {
	last := i.Values[len(i.Values)-1]
	switch {
	case last.Deleted:
		return rawRow{key: i.Key}
	case last.Data == nil:
		return rawRow{i.Key, []byte{}, i.Revision}
	default:
		return rawRow{i.Key, last.Data, i.Revision}
	}
}

func (p Partition) get(ctx context.Context, key string) (rawRow, error) {
	if len(key) > item.KeyMax {
		return rawRow{key: key}, nil
	}
	i, err := p.Store.Item(ctx, p.Bucket, p.Key, key, p.reader())
	if errors.Is(err, store.ErrNoItem) {
		return rawRow{key: key}, nil
	}
	if err != nil {
		return rawRow{}, fmt.Errorf("read from %s: %w", p.Bucket.Name, err)
	}
	return rawRowOf(i), nil
}

func (p Partition) scan(ctx context.Context, q item.Range, visit func(rawRow) error) error {
	q.Partition = p.Key
	for {
		page, err := p.Store.Items(ctx, p.Bucket, q, p.reader())
		if err != nil {
			return fmt.Errorf("scan %s: %w", p.Bucket.Name, err)
		}
		for i := range page.Items {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := visit(rawRowOf(&page.Items[i])); err != nil {
				return err
			}
		}
		switch {
		case !page.More:
			return nil
		case q.Reverse:
			q.Span.To = page.Next + "\x00"
			q.Span.Bounded = true
		default:
			q.Span.From = page.Next
		}
	}
}

// inRequest returns the partition with a store whose reads share one barrier. The caller calls end.
func (p Partition) inRequest(ctx context.Context) (_ Partition, end func()) {
	if p.Store.InRequest() {
		return p, func() {}
	}
	p.Store = p.Store.Begin(ctx, store.RequestOptions{})
	return p, p.Store.End
}
