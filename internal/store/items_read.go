package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/seal"
)

// ItemValue is one value of an item, or a tombstone.
type ItemValue struct {
	Revision uint64
	Deleted  bool
	Data     []byte
}

// Item is an item with its contents.
type Item struct {
	Partition string
	Key       string
	Revision  uint64      // of its last change: who writes with it has seen all values
	Values    []ItemValue // at least one, the oldest first
}

// itemOverhead is about how many bytes an item takes besides its keys and contents.
const itemOverhead = 128

// Weight is about how many bytes the item takes in memory.
func (i *Item) Weight() (bytes int64) {
	bytes = int64(itemOverhead + len(i.Partition) + len(i.Key))
	for _, v := range i.Values {
		bytes += int64(len(v.Data))
	}
	return bytes
}

// ItemReader is on whose behalf items are read.
type ItemReader struct {
	Opener
	// Room is asked before items of that weight are read; its error is the answer. nil: there is room for all.
	Room func(bytes int64) error
}

// ItemPage is a part of an answer. See item.Answer for what More and Next mean.
type ItemPage struct {
	Items    []Item
	More     bool
	Next     string
	Revision uint64
	Began    uint64
}

// asked is a state of an index group: a replica.View, or a replica.Moment.
type asked interface {
	Ask(ctx context.Context, q index.Query) (index.Answer, error)
}

// askItems asks a question about items.
func askItems(ctx context.Context, v asked, b *catalog.Bucket, question []byte) (item.Answer, error) {
	a, err := v.Ask(ctx, index.ModelQuery{Model: item.Number, Bucket: b.ID, Body: question})
	if err != nil {
		return item.Answer{}, fmt.Errorf("ask for items of %s: %w", b.Name, err)
	}
	return itemsIn(a)
}

// itemsIn reads an answer about items.
func itemsIn(a index.Answer) (item.Answer, error) {
	if a.Bucket != nil && a.Bucket.Sealed {
		return item.Answer{}, ErrNoBucket
	}
	return item.DecodeAnswer(a.Body)
}

// Item reads an item with all its values. ErrNoItem reports that there is none; a deleted one has a tombstone.
func (s *Store) Item(ctx context.Context, b *catalog.Bucket, partition, key string, by ItemReader) (*Item, error) {
	v, err := s.replicas.Read(ctx, b.Group(partition))
	if err != nil {
		return nil, err
	}
	defer v.Close()
	a, err := askItems(ctx, v, b, item.Read{Partition: partition, Key: key}.Encode())
	if err != nil {
		return nil, err
	}
	page, err := s.openItems(ctx, b, a, by)
	if err != nil {
		return nil, err
	}
	if len(page.Items) == 0 {
		return nil, ErrNoItem
	}
	return &page.Items[0], nil
}

// Items reads a range of a partition.
func (s *Store) Items(ctx context.Context, b *catalog.Bucket, q item.Range, by ItemReader) (ItemPage, error) {
	v, err := s.replicas.Read(ctx, b.Group(q.Partition))
	if err != nil {
		return ItemPage{}, err
	}
	defer v.Close()
	a, err := askItems(ctx, v, b, q.Encode())
	if err != nil {
		return ItemPage{}, err
	}
	return s.openItems(ctx, b, a, by)
}

// ItemRevisions is Items without the contents.
func (s *Store) ItemRevisions(ctx context.Context, b *catalog.Bucket, q item.Range) (item.Answer, error) {
	v, err := s.replicas.Read(ctx, b.Group(q.Partition))
	if err != nil {
		return item.Answer{}, err
	}
	defer v.Close()
	return askItems(ctx, v, b, q.Encode())
}

// ItemPartitions lists the partitions that have items.
func (s *Store) ItemPartitions(ctx context.Context, b *catalog.Bucket, q item.Partitions) (item.Answer, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return item.Answer{}, err
	}
	defer v.Close()
	return askItems(ctx, v, b, q.Encode())
}

// openItems reads the contents of an answer, whose view must still be open.
func (s *Store) openItems(ctx context.Context, b *catalog.Bucket, a item.Answer, by ItemReader) (ItemPage, error) {
	page := ItemPage{More: a.More, Next: a.Next, Revision: a.Revision, Began: a.Began}
	if a.TooOld {
		return page, ErrItemsForgotten
	}
	if by.Room != nil {
		size := int64(0)
		for i := range a.Items {
			size += int64(itemOverhead + len(a.Items[i].Partition) + len(a.Items[i].Key))
			for n := range a.Items[i].Values {
				size += a.Items[i].Values[n].Size
			}
		}
		if err := by.Room(size); err != nil {
			return ItemPage{}, err
		}
	}
	page.Items = make([]Item, len(a.Items))
	together, ctx := errgroup.WithContext(ctx)
	together.SetLimit(itemBlocksAtATime)
	for i := range a.Items {
		stored := &a.Items[i]
		out := &page.Items[i]
		*out = Item{Partition: stored.Partition, Key: stored.Key, Revision: stored.Revision}
		out.Values = make([]ItemValue, len(stored.Values))
		for n := range stored.Values {
			v := &stored.Values[n]
			out.Values[n] = ItemValue{Revision: v.Revision, Deleted: v.Deleted}
			open := func() (err error) {
				if out.Values[n].Data, err = s.openItemValue(ctx, b, stored, v, by.Opener); err != nil {
					err = fmt.Errorf("item %q of %q: %w", stored.Key, stored.Partition, err)
				}
				return err
			}
			if len(v.Extents) > 0 {
				together.Go(open)
			} else if err := open(); err != nil {
				return ItemPage{}, errors.Join(err, together.Wait())
			}
		}
	}
	if err := together.Wait(); err != nil {
		return ItemPage{}, err
	}
	return page, nil
}

func (s *Store) openItemValue(
	ctx context.Context, b *catalog.Bucket, i *item.Item, v *item.Value, by Opener,
) ([]byte, error) {
	data := v.Inline
	for _, e := range v.Extents {
		part := make([]byte, e.Length)
		if err := s.readPart(ctx, block.Address{Bucket: b.ID, Hash: e.Hash}, part, int64(e.Offset)); err != nil {
			return nil, err
		}
		if len(data) == 0 {
			data = part
		} else {
			data = append(data, part...)
		}
	}
	if len(v.Envelope) == 0 {
		if int64(len(data)) != v.Size {
			return nil, fmt.Errorf("%w: %d bytes of content, not %d", ErrCorrupt, len(data), v.Size)
		}
		return data, nil
	}
	key, err := s.openSealing(v.Envelope, b.ID, itemPlace(i.Partition, i.Key), by)
	if err != nil || len(v.Salt) != len(seal.Salt{}) {
		return nil, errors.Join(err, wrongSalt(v))
	}
	salt := seal.Salt(v.Salt)
	opened := seal.NewDecrypter(&key.data, &salt, v.Size, 0, v.Size, bytes.NewReader(data))
	defer opened.Close()
	out := make([]byte, 0, v.Size)
	for {
		piece, err := opened.Next()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		out = append(out, piece...)
	}
}

func wrongSalt(v *item.Value) error {
	if len(v.Salt) == len(seal.Salt{}) {
		return nil
	}
	return fmt.Errorf("%w: a salt of %d bytes", ErrCorrupt, len(v.Salt))
}
