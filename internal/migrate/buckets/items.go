package buckets

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/cluster/index/item"
	"grange/internal/migrate"
)

const (
	// maxItemBatchBytes bounds the values of one write, unless a single item is larger.
	maxItemBatchBytes = 2 << 20
	// partitionBatch is how many partitions are listed ahead.
	partitionBatch = 256
	itemKind       = "K2V items"
)

// syncItems works on the partitions of both sides: one that only the cluster has may have been emptied at the source.
func (b *bucketSync) syncItems(ctx context.Context) error {
	source := b.from.contents.partitions(ctx)
	if source == nil {
		return nil
	}
	var here *cursor[string]
	if b.here.Name != "" {
		here = clusterPartitions(ctx, b.run.Target, b.here.Name)
	}
	var batch []sourcePartition
	flush := func() error {
		full := batch
		batch = nil
		return forEachTransfer(ctx, b.transfers, full, func(ctx context.Context, p *sourcePartition) error {
			one := &partitionSync{bucketSync: b, partition: *p}
			return b.reportFailure(fmt.Sprintf("%s: K2V partition %q", b.item, p.key), one.sync(ctx))
		})
	}
	err := mergeKeys(func(key string) error {
		here.take(key)
		partition := source.take(key)
		if partition == nil {
			partition = &sourcePartition{key: key, offset: -1}
		}
		batch = append(batch, *partition)
		if len(batch) < partitionBatch {
			return nil
		}
		return flush()
	}, source, here)
	if err != nil {
		return err
	}
	return flush()
}

// partitionSync moves one K2V partition.
type partitionSync struct {
	*bucketSync
	partition sourcePartition

	// The batch that is yet to be written.
	writes        []admin.Item
	values, bytes int
	entries       []admin.Item // of the ledger
}

func (p *partitionSync) itemLedger() string {
	return p.ledgerPartition("items") + "/" + digest(p.partition.key)
}

func (p *partitionSync) itemName(key string) string {
	return fmt.Sprintf("%s: K2V item %q of %q", p.item, key, p.partition.key)
}

func (p *partitionSync) sync(ctx context.Context) error {
	source := p.from.contents.items(ctx, p.partition)
	var here, ledger *cursor[admin.Item]
	if p.here.Name != "" {
		here = clusterItems(ctx, p.run.Target, p.here.Name, p.partition.key)
		ledger = clusterItems(ctx, p.run.Target, admin.ImportLedger, p.itemLedger())
	}
	take := func(listing *cursor[admin.Item], key string) admin.Item {
		if found := listing.take(key); found != nil {
			return *found
		}
		return admin.Item{Key: key}
	}
	err := mergeKeys(func(key string) error {
		return p.syncItem(ctx, take(source, key), take(here, key), ledgerValue(ledger.take(key)))
	}, source, here, ledger)
	if err != nil {
		return err
	}
	return p.flush(ctx)
}

// syncItem compares the digests of an item's values. An item that a side lacks has none.
func (p *partitionSync) syncItem(ctx context.Context, source, here admin.Item, recorded string) error {
	want, have := source.Digest(), here.Digest()
	switch {
	case want == have:
		if want != "" {
			p.run.Count(itemKind, migrate.Unchanged, 1, 0)
		}
		if want != recorded {
			p.entries = append(p.entries, ledgerEntry(source.Key, want))
		}
	case want == "" && recorded == "": // it was written here
	case p.run.Mode == migrate.Verify:
		p.run.Differ(p.itemName(source.Key), "its values are not those of the source")
	case have == recorded:
		source.Revision = here.Revision
		return p.queueWrite(ctx, source)
	case want == recorded:
		p.keepLocalChange(p.itemName(source.Key), "changed")
	default:
		p.run.Conflict(p.itemName(source.Key), "it has changed both here and at the source")
	}
	if len(p.entries) >= maxLedgerBatch {
		return p.flush(ctx)
	}
	return nil
}

func valueBytes(i admin.Item) (total, largest int) {
	for _, value := range i.Values {
		total += len(value)
		largest = max(largest, len(value))
	}
	return total, largest
}

func (p *partitionSync) queueWrite(ctx context.Context, write admin.Item) error {
	total, largest := valueBytes(write)
	if max(len(write.Key), len(p.partition.key)) > item.KeyMax || len(write.Values) > item.ValuesMax ||
		largest > item.ValueMax || total > item.ItemMax {
		p.run.Omit(p.itemName(write.Key), "it is beyond K2V's limits: keys of 1,024 bytes, values of 1 MiB, and 100 "+
			"concurrent values of 8 MiB together")
		return nil
	}
	values := max(1, len(write.Values))
	if p.values+values > item.WritesMax || p.bytes+total > maxItemBatchBytes {
		if err := p.flush(ctx); err != nil {
			return err
		}
	}
	p.writes = append(p.writes, write)
	p.values += values
	p.bytes += total
	return nil
}

// flush writes the batch, and then its entries of the ledger.
func (p *partitionSync) flush(ctx context.Context) (err error) {
	var written admin.ItemsWritten
	if len(p.writes) > 0 && p.run.Mode == migrate.Apply {
		written, err = migrate.Call(ctx, p.run.Target, func(c *adminclient.Client) (admin.ItemsWritten, error) {
			return c.ImportItems(ctx, p.here.Name, admin.ItemWrites{Partition: p.partition.key, Items: p.writes})
		})
		if err != nil {
			return err
		}
	}
	for _, write := range p.writes {
		if slices.Contains(written.Changed, write.Key) {
			p.run.Conflict(p.itemName(write.Key), "it was written here during the run")
			continue
		}
		values := write.Digest()
		outcome := migrate.Updated
		if values == "" {
			outcome = migrate.Removed
		} else if write.Revision == 0 {
			outcome = migrate.Created
		}
		total, _ := valueBytes(write)
		p.run.Count(itemKind, outcome, 1, int64(total))
		p.entries = append(p.entries, ledgerEntry(write.Key, values))
	}
	entries := p.entries
	*p = partitionSync{bucketSync: p.bucketSync, partition: p.partition}
	return p.writeLedger(ctx, p.itemLedger(), entries)
}
