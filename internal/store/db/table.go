package db

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/store"
)

// Table describes the rows of one type in a partition. It holds no state, so it is usually a package-level variable.
// Keys that its methods take and return are without the prefix.
type Table[T any] struct {
	Prefix string
	// Codec defaults to the JSON envelope.
	Codec Codec[T]
	// Expired tells DeleteExpired which rows to delete. Reads return expired rows until then.
	Expired func(value *T, now time.Time) bool
}

// Row is a value with its key and revision. A row that the reading transaction has written has revision 0.
type Row[T any] struct {
	Key      string
	Value    *T
	Revision uint64
}

func (t Table[T]) encode(key string, value *T) []byte {
	return codecOrDefault(t.Codec).Encode(t.Prefix+key, value)
}

func (t Table[T]) decode(raw rawRow) (Row[T], error) {
	if raw.data == nil {
		return Row[T]{}, ErrNotFound
	}
	value, err := codecOrDefault(t.Codec).Decode(raw.key, raw.data)
	if err != nil {
		return Row[T]{}, err
	}
	return Row[T]{raw.key[len(t.Prefix):], value, raw.revision}, nil
}

// Get returns a row's value, or ErrNotFound.
func (t Table[T]) Get(ctx context.Context, from Source, key string) (*T, error) {
	row, err := t.GetRow(ctx, from, key)
	return row.Value, err
}

// GetRow is Get with the revision.
func (t Table[T]) GetRow(ctx context.Context, from Source, key string) (Row[T], error) {
	raw, err := from.get(ctx, t.Prefix+key)
	if err != nil {
		return Row[T]{}, err
	}
	return t.decode(raw)
}

// Query selects rows of a table. The zero value selects all, in key order.
type Query struct {
	Prefix  string
	After   string // start behind this key, in the order of the scan
	Reverse bool
	Limit   int // 0: no limit
}

// Scan visits the rows whose keys begin with prefix, in key order. visit may return StopScan.
func (t Table[T]) Scan(ctx context.Context, from Source, prefix string, visit func(key string, value *T) error) error {
	return t.ScanRows(ctx, from, Query{Prefix: prefix}, func(row Row[T]) error { return visit(row.Key, row.Value) })
}

// ScanRows visits the rows that q selects. visit may return StopScan. A long scan is not a snapshot; see
// Committer.View.
func (t Table[T]) ScanRows(ctx context.Context, from Source, q Query, visit func(Row[T]) error) error {
	span := item.WithPrefix(t.Prefix + q.Prefix)
	switch {
	case q.After == "":
	case q.Reverse:
		span = span.And(item.Span{To: t.Prefix + q.After, Bounded: true})
	default:
		span = span.And(item.Span{From: t.Prefix + q.After + "\x00"})
	}
	pageSize := min(cmp.Or(q.Limit, scanPageSize), scanPageSize)
	visited := 0
	err := from.scan(ctx, item.Range{Span: span, Reverse: q.Reverse, Limit: pageSize}, func(raw rawRow) error {
		row, err := t.decode(raw)
		if err != nil {
			return err
		}
		if err := visit(row); err != nil {
			return err
		}
		visited++
		if visited == q.Limit {
			return StopScan
		}
		return nil
	})
	if errors.Is(err, StopScan) {
		return nil
	}
	return err
}

// Page returns the rows that q selects. next is the Query.After of the following page, or "" on the last page.
func (t Table[T]) Page(ctx context.Context, from Source, q Query) (rows []Row[T], next string, err error) {
	limit := q.Limit
	if limit > 0 {
		q.Limit++
	}
	err = t.ScanRows(ctx, from, q, func(row Row[T]) error {
		rows = append(rows, row)
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	if limit > 0 && len(rows) > limit {
		return rows[:limit], rows[limit-1].Key, nil
	}
	return rows, "", nil
}

// Put writes a row when the transaction commits. A nil value deletes the row, as with Set.
func (t Table[T]) Put(tx *Txn, key string, value *T) {
	if value == nil {
		t.Delete(tx, key)
		return
	}
	tx.Put(t.Prefix+key, t.encode(key, value))
}

// Delete deletes a row when the transaction commits.
func (t Table[T]) Delete(tx *Txn, key string) { tx.Put(t.Prefix+key, nil) }

// Write returns a write for Partition.Commit. A nil value deletes the row; the zero condition always holds.
func (t Table[T]) Write(key string, value *T, condition item.Condition) store.ItemWrite {
	if value == nil {
		return store.ItemWrite{Key: t.Prefix + key, Deleted: true, Condition: condition}
	}
	return store.ItemWrite{Key: t.Prefix + key, Data: t.encode(key, value), Condition: condition}
}

// Set writes a row unconditionally, without reading. A nil value deletes the row.
func (t Table[T]) Set(ctx context.Context, p Partition, key string, value *T) error {
	return p.Commit(ctx, t.Write(key, value, item.Condition{}))
}

// Create writes a new row without reading, or fails with ErrExists.
func (t Table[T]) Create(ctx context.Context, p Partition, key string, value *T) error {
	err := p.Commit(ctx, t.Write(key, value, IfRevision(0)))
	if errors.Is(err, store.ErrPrecondition) {
		return ErrExists
	}
	return err
}

// Update atomically changes an existing row and returns the value as change left it. A missing row is ErrNotFound.
// change may return SkipWrite or DeleteRow. Nothing is written if the encoded bytes are unchanged.
func (t Table[T]) Update(ctx context.Context, p Partition, key string, change func(*T) error) (*T, error) {
	return t.Upsert(ctx, p, key, mustExist(change))
}

// Upsert is Update that passes the zero value if the row is missing.
func (t Table[T]) Upsert(
	ctx context.Context, p Partition, key string, change func(value *T, exists bool) error,
) (value *T, err error) {
	err = Transact(ctx, p, func(tx *Txn) error {
		old, err := tx.get(ctx, t.Prefix+key)
		if err != nil {
			return err
		}
		var data []byte
		value, data, err = applyChange(codecOrDefault(t.Codec), old, change)
		if err == nil && !sameData(data, old.data) {
			tx.Put(old.key, data)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return value, nil
}

func mustExist[T any](change func(*T) error) func(*T, bool) error {
	return func(value *T, exists bool) error {
		if !exists {
			return ErrNotFound
		}
		return change(value)
	}
}

// applyChange runs an update callback, and returns the bytes that the row should have; nil means no row.
func applyChange[T any](codec Codec[T], old rawRow, change func(*T, bool) error) (value *T, data []byte, err error) {
	value = new(T)
	if old.data != nil {
		value, err = codec.Decode(old.key, old.data)
		if err != nil {
			return nil, nil, err
		}
	}
	err = change(value, old.data != nil)
	switch {
	case err == nil:
		return value, codec.Encode(old.key, value), nil
	case errors.Is(err, SkipWrite):
		return value, old.data, nil
	case errors.Is(err, DeleteRow):
		return value, nil, nil
	default:
		return nil, nil, err
	}
}

func sameData(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// DeleteExpired deletes the rows for which Expired holds, as DeleteWhere does.
func (t Table[T]) DeleteExpired(ctx context.Context, p Partition, now time.Time) error {
	return t.DeleteWhere(ctx, p, func(_ string, value *T) bool { return t.Expired(value, now) })
}

// DeleteWhere deletes the matching rows in batches. A row that changes after match saw it is kept.
func (t Table[T]) DeleteWhere(ctx context.Context, p Partition, match func(key string, value *T) bool) error {
	var deletions []store.ItemWrite
	err := t.ScanRows(ctx, p, Query{}, func(row Row[T]) error {
		if match(row.Key, row.Value) {
			deletions = append(deletions, t.Write(row.Key, nil, IfRevision(row.Revision)))
		}
		if len(deletions) < scanPageSize {
			return nil
		}
		full := deletions
		deletions = nil
		return p.commitUnchanged(ctx, full)
	})
	if err != nil {
		return err
	}
	return p.commitUnchanged(ctx, deletions)
}

// commitUnchanged commits those writes whose conditions hold. Each round drops at least one write.
func (p Partition) commitUnchanged(ctx context.Context, writes []store.ItemWrite) error {
	for len(writes) > 0 {
		err := p.Commit(ctx, writes...)
		conflict, ok := errors.AsType[*store.ConditionError](err)
		if !ok || len(conflict.Failed) == 0 {
			return err
		}
		var rest []store.ItemWrite
		for i, w := range writes {
			if !slices.Contains(conflict.Failed, i) {
				rest = append(rest, w)
			}
		}
		writes = rest
	}
	return nil
}
