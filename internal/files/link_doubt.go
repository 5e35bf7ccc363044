package files

// A restore before format 6 renumbered the buckets, and left the old numbers in the links. Nothing tells which folder
// such a link was made for, so it stays disabled.

import (
	"context"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/db"
)

// linkDoubt tells which links went through a renumbering. The zero value doubts none.
type linkDoubt struct {
	belowRevision uint64
	// madeBefore also catches links that were rewritten since, as an upload does.
	madeBefore time.Time
}

func (d linkDoubt) covers(row db.Row[Link]) bool {
	return row.Revision < d.belowRevision || row.Value.Created.Before(d.madeBefore)
}

func (f *Files) readLinkDoubt(ctx context.Context, links *catalog.Bucket) (linkDoubt, error) {
	state, err := f.o.Store.State(ctx, links)
	if err != nil {
		return linkDoubt{}, fmt.Errorf("read the state of the links: %w", err)
	}
	d := linkDoubt{belowRevision: store.RenumberedBelow(links, state.Seq)}
	if d.belowRevision == 0 || links.Config[store.RenumberedDocument] != nil {
		return d, nil
	}
	cluster, err := f.o.Catalog.View().Cluster() // the one that the renumbering restore went into
	if cluster.Created.Before(f.o.Now()) {
		d.madeBefore = cluster.Created
	}
	return d, err
}

// usableLinks returns the links that have not ended and are not in doubt.
func (f *Files) usableLinks(ctx context.Context, from db.Partition, rows ...db.Row[Link]) (usable []*Link, _ error) {
	if len(rows) == 0 {
		return nil, nil
	}
	doubt, err := f.readLinkDoubt(ctx, from.Bucket)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if f.o.Now().Before(row.Value.Ends) && !doubt.covers(row) {
			usable = append(usable, row.Value)
		}
	}
	return usable, nil
}

func (f *Files) eachDisabledLink(ctx context.Context, visit func(db.Partition, db.Row[Link]) error) error {
	b := f.o.Store.RememberedBucket(linksBucket)
	if b == nil {
		return nil
	}
	doubt, err := f.readLinkDoubt(ctx, b)
	if err != nil || doubt.belowRevision == 0 {
		return err
	}
	return db.EachPartition(ctx, f.o.Store, b, "", func(links db.Partition) error {
		return storedLinks.ScanRows(ctx, links, db.Query{}, func(row db.Row[Link]) error {
			if !doubt.covers(row) {
				return nil
			}
			return visit(links, row)
		})
	})
}

// DisabledLinks counts the links that are in doubt, by the ids of their makers.
func (f *Files) DisabledLinks(ctx context.Context) (map[string]int, error) {
	byMaker := map[string]int{}
	err := f.eachDisabledLink(ctx, func(_ db.Partition, row db.Row[Link]) error {
		byMaker[row.Value.Maker]++
		return nil
	})
	return byMaker, err
}

// DeleteDisabledLinks deletes the links that are in doubt.
func (f *Files) DeleteDisabledLinks(ctx context.Context) error {
	return f.eachDisabledLink(ctx, func(links db.Partition, row db.Row[Link]) error {
		return storedLinks.Set(ctx, links, row.Key, nil)
	})
}
