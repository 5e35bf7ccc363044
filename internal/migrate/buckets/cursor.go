package buckets

import (
	"context"
	"fmt"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// cursor reads a listing in the byte order of its keys, one page at a time. A nil cursor is an empty listing.
type cursor[T any] struct {
	// fetch returns the next page, which may be empty although there are more.
	fetch func() (page []T, more bool, err error)
	keyOf func(*T) string

	page    []T
	isLast  bool
	lastKey *string
}

// maxEmptyPages ends a listing that says again and again that there is more, and shows nothing.
const maxEmptyPages = 1000

// peek returns the next key without moving on; ok is false at the end. A listing out of order is an error, since a
// merge would take its keys for deleted.
func (c *cursor[T]) peek() (key string, ok bool, err error) {
	if c == nil {
		return "", false, nil
	}
	for empty := 0; len(c.page) == 0 && !c.isLast; empty++ {
		if empty == maxEmptyPages {
			return "", false, fmt.Errorf("the listing does not advance after %d pages", empty)
		}
		if err := c.nextPage(); err != nil {
			return "", false, err
		}
	}
	if len(c.page) == 0 {
		return "", false, nil
	}
	return c.keyOf(&c.page[0]), true, nil
}

func (c *cursor[T]) nextPage() error {
	page, more, err := c.fetch()
	if err != nil {
		return err
	}
	for i := range page {
		key := c.keyOf(&page[i])
		if c.lastKey != nil && key <= *c.lastKey {
			return fmt.Errorf("the listing is not in the byte order of its keys: %q follows %q", key, *c.lastKey)
		}
		c.lastKey = &key
	}
	c.page = page
	c.isLast = !more
	return nil
}

// take returns the entry that peek saw and moves on, if it has the key. Otherwise it returns nil.
func (c *cursor[T]) take(key string) *T {
	if c == nil || len(c.page) == 0 || c.keyOf(&c.page[0]) != key {
		return nil
	}
	entry := c.page[0]
	c.page = c.page[1:]
	return &entry
}

type keyPeeker interface {
	peek() (key string, ok bool, err error)
}

// mergeKeys visits each key of the listings once, in order. visit must take the key from each of them.
func mergeKeys(visit func(key string) error, listings ...keyPeeker) error {
	for {
		var lowest *string
		for _, listing := range listings {
			key, ok, err := listing.peek()
			if err != nil {
				return err
			}
			if ok && (lowest == nil || key < *lowest) {
				lowest = &key
			}
		}
		if lowest == nil {
			return nil
		}
		if err := visit(*lowest); err != nil {
			return err
		}
	}
}

func itemKey(i *admin.Item) string { return i.Key }

func objectKey(o *sourceObject) string { return o.Key }

func partitionKey(p *sourcePartition) string { return p.key }

// clusterObjects lists the current objects of a bucket of the cluster.
func clusterObjects(ctx context.Context, target *migrate.Target, bucket string) *cursor[admin.ObjectEntry] {
	after := ""
	fetch := func() ([]admin.ObjectEntry, bool, error) {
		page, err := migrate.Call(ctx, target, func(c *adminclient.Client) (admin.ObjectPage, error) {
			return c.BucketObjects(ctx, bucket, after)
		})
		if n := len(page.Objects); n > 0 {
			after = page.Objects[n-1].Key
		}
		return page.Objects, page.More, err
	}
	return &cursor[admin.ObjectEntry]{fetch: fetch, keyOf: func(e *admin.ObjectEntry) string { return e.Key }}
}

// clusterPartitions lists the K2V partitions of a bucket of the cluster.
func clusterPartitions(ctx context.Context, target *migrate.Target, bucket string) *cursor[string] {
	start := ""
	fetch := func() ([]string, bool, error) {
		page, err := migrate.Call(ctx, target, func(c *adminclient.Client) (admin.PartitionPage, error) {
			return c.BucketPartitions(ctx, bucket, start)
		})
		start = page.Next
		return page.Partitions, start != "", err
	}
	return &cursor[string]{fetch: fetch, keyOf: func(key *string) string { return *key }}
}

// clusterItems reads a partition of a bucket of the cluster.
func clusterItems(ctx context.Context, target *migrate.Target, bucket, partition string) *cursor[admin.Item] {
	start := ""
	fetch := func() ([]admin.Item, bool, error) {
		page, err := migrate.Call(ctx, target, func(c *adminclient.Client) (admin.ItemPage, error) {
			return c.BucketItems(ctx, bucket, partition, start)
		})
		start = page.Next
		return page.Items, start != "", err
	}
	return &cursor[admin.Item]{fetch: fetch, keyOf: itemKey}
}
