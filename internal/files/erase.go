package files

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
)

func (f *Files) deleteLinksInto(ctx context.Context, bucket id.Bucket) error {
	links, err := f.links(ctx, bucket)
	if errors.Is(err, ErrNoLink) {
		return nil
	}
	if err != nil {
		return err
	}
	return links.DeleteAll(ctx)
}

// eraseLinks deletes the links into an owner's buckets. Those that she made in a group's are dead, and expire.
func (f *Files) eraseLinks(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	buckets, err := clientBuckets(o)
	for _, b := range buckets {
		err = errors.Join(err, f.deleteLinksInto(ctx, b.ID))
	}
	return err
}

// eraseShares takes an owner out of the shares that others gave her.
func (f *Files) eraseShares(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	return sharerHints.Scan(o.Catalog, o.ID+"/", func(hint db.Row[sharerHint]) error {
		account, err := id.ParseAccount(strings.TrimPrefix(hint.Key, o.ID+"/"))
		if err != nil {
			return fmt.Errorf("read the share hint %s: %w", hint.Key, err)
		}
		if _, err := f.cleanUpSharesOf(ctx, account); err != nil {
			return err
		}
		return sharerHints.Set(ctx, f.o.Catalog, hint.Key, nil)
	})
}

func (f *Files) eraseChunks(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	b := f.o.Store.RememberedBucket(chunksBucket)
	if b == nil {
		return nil
	}
	return eachObject(ctx, f.o.Store, b, o.ID+"/", func(e *object.ListEntry) error {
		_, err := f.o.Store.DeleteObject(ctx, b, store.DeleteOptions{Key: e.Key})
		return err
	})
}
