// Package record keeps the records of services as JSON: those that the whole cluster has in settings of the catalog,
// and those that grow with use in items of a bucket. Each record carries the format in which it was written, so that an
// older program refuses what it would misread.
package record

import (
	"context"
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/store"
	"grange/internal/store/db"
)

// ErrNotFound reports that there is no such record.
var ErrNotFound = db.ErrNotFound

// Encode is db.Encode.
func Encode[T any](record *T) []byte { return db.Encode(record) }

// Decode is db.Decode.
func Decode[T any](raw []byte, place string) (*T, error) { return db.Decode[T](raw, place) }

// Setting reads a record of the catalog, and its revision. It is ErrNotFound when there is none.
func Setting[T any](v catalog.View, name string) (*T, uint64, error) {
	s, err := v.Setting(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, 0, ErrNotFound
	}
	if err != nil {
		return nil, 0, err
	}
	one, err := Decode[T](s.Value, "setting "+name)
	return one, s.Revision, err
}

// Partition is where items are that belong together.
type Partition struct {
	Store  *store.Store
	Bucket *catalog.Bucket
	Key    string
}

// Read reads a record, and its revision. It is ErrNotFound when there is none.
func Read[T any](ctx context.Context, p Partition, key string) (*T, uint64, error) {
	i, err := p.Store.Item(ctx, p.Bucket, p.Key, key, store.ItemReader{})
	if errors.Is(err, store.ErrNoItem) {
		return nil, 0, ErrNotFound
	}
	if err != nil {
		return nil, 0, err
	}
	one, err := decodeItem[T](i)
	return one, i.Revision, err
}

func decodeItem[T any](i *store.Item) (*T, error) {
	last := i.Values[len(i.Values)-1]
	if last.Deleted {
		return nil, ErrNotFound
	}
	return Decode[T](last.Data, "item "+i.Key+" of "+i.Partition)
}

// AsRead is the condition that a record is as it was read: with revision 0, that there is none.
func AsRead(revision uint64) item.Condition {
	if revision == 0 {
		return item.Condition{Rule: item.Absent}
	}
	return item.Condition{Rule: item.Unchanged, Revision: revision}
}

// Put is the write of a record, for a store.ItemChange.
func Put[T any](key string, record *T, c item.Condition) store.ItemWrite {
	return store.ItemWrite{Key: key, Data: Encode(record), Condition: c}
}

// Change writes records together or not at all. It is store.ErrPrecondition when a condition does not hold.
func (p Partition) Change(ctx context.Context, writes ...store.ItemWrite) error {
	_, err := p.Store.ChangeItems(ctx, p.Bucket, store.ItemChange{Partition: p.Key, Writes: writes})
	return err
}

// pageMax is how many records are read at a time.
const pageMax = 200

// Each visits the records whose keys begin with a prefix, in their order.
func Each[T any](ctx context.Context, p Partition, prefix string, visit func(key string, record *T) error) error {
	for span := item.WithPrefix(prefix); ; {
		page, err := p.Store.Items(ctx, p.Bucket, item.Range{Partition: p.Key, Span: span, Limit: pageMax},
			store.ItemReader{})
		if err != nil {
			return err
		}
		for i := range page.Items {
			one, err := decodeItem[T](&page.Items[i])
			if err != nil {
				return err
			}
			if err := visit(page.Items[i].Key, one); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
		span.From = page.Next
	}
}

// Latest reads records from the end of a partition on, before a key unless that is "": up to limit of them, the last
// first. It tells where to go on; "": there are no more.
func Latest[T any](
	ctx context.Context, p Partition, before string, limit int,
) (keys []string, records []*T, next string, err error) {
	span := item.Span{To: before, Bounded: before != ""}
	page, err := p.Store.Items(ctx, p.Bucket, item.Range{Partition: p.Key, Span: span, Reverse: true, Limit: limit},
		store.ItemReader{})
	if err != nil {
		return nil, nil, "", err
	}
	for i := range page.Items {
		one, err := decodeItem[T](&page.Items[i])
		if err != nil {
			return nil, nil, "", err
		}
		keys, records = append(keys, page.Items[i].Key), append(records, one)
	}
	if page.More {
		next = page.Next + "\x00" // which was not looked at
	}
	return keys, records, next, nil
}
