package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/seal"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/store"
)

// itemRun is a run of items on its way to the target.
type itemRun struct {
	page  *backuppb.ItemPage
	bytes int
	list  *pages[*backuppb.ItemRun]
}

// items adds the items of the bucket to its backup. All are read, and only runs with a change go to the target.
func (r *bucketRun) items(ctx context.Context, made *backuppb.Bucket) error {
	run := itemRun{page: &backuppb.ItemPage{}, list: &pages[*backuppb.ItemRun]{
		w:     r.w,
		whole: func(part []*backuppb.ItemRun) proto.Message { return &backuppb.ItemRunPage{Runs: part} },
	}}
	for q := (item.Export{Limit: rowsPage}); ; {
		a, err := r.export.Items(ctx, q)
		if err != nil {
			return err
		}
		for n := range a.Items {
			i := &a.Items[n]
			if run.bytes >= pageSize || isBorder(i.Partition+"\x00"+i.Key) {
				if err := r.endItems(&run); err != nil {
					return err
				}
			}
			m, err := r.item(ctx, i, made)
			if err != nil {
				return fmt.Errorf("item %q of %q: %w", i.Key, i.Partition, err)
			}
			run.page.Items = append(run.page.Items, m)
			run.bytes += proto.Size(m)
			q.Partition, q.Key = i.Partition, i.Key
			r.advance(1, 0)
			moved, err := r.moveOn(ctx)
			if err != nil {
				return err
			}
			if moved {
				a.More = true // what is left of the page may be gone by now
				break
			}
		}
		if !a.More {
			break
		}
	}
	err := r.endItems(&run)
	if err == nil {
		made.Items, err = run.list.end()
	}
	return err
}

func (r *bucketRun) endItems(run *itemRun) error {
	if len(run.page.GetItems()) == 0 {
		return nil
	}
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(run.page)
	if err != nil {
		return err
	}
	h, err := r.w.List(raw)
	if err != nil {
		return err
	}
	done := &backuppb.ItemRun{Content: h[:], Items: uint64(len(run.page.GetItems()))}
	run.page, run.bytes = &backuppb.ItemPage{}, 0
	return run.list.add(done)
}

// item brings the content of an item to the target.
func (r *bucketRun) item(ctx context.Context, i *item.Item, made *backuppb.Bucket) (*backuppb.Item, error) {
	out := &backuppb.Item{Partition: []byte(i.Partition), Key: []byte(i.Key), Stored: i.Encode()}
	made.Counts.Items++
	made.LastSeq = max(made.LastSeq, i.Revision)
	var unread error
	for n := range i.Values {
		v := &i.Values[n]
		made.Counts.Bytes += uint64(v.Size)
		var key []byte
		if k := r.export.ItemDataKey(i, v); k != nil {
			key = k[:]
		}
		out.DataKeys = append(out.DataKeys, key)
		unread = cmp.Or(unread, r.checkDataKey(v.Envelope, key))
		switch err := r.blocks(ctx, v.Extents); {
		case errors.Is(err, store.ErrCorrupt):
			unread = err
		case err != nil:
			return nil, err
		}
	}
	if unread != nil {
		made.Unread++
		r.o.Logger.LogAttrs(ctx, slog.LevelError, "an item cannot be backed up",
			slog.String("bucket", r.bucket.Name), slog.String("partition", i.Partition), slog.String("key", i.Key),
			slog.Any("error", unread))
	}
	return out, nil
}

// items brings back the items of a bucket. Those that an interrupted restore brought already are fetched again, and
// then stay as they are. Whoever watched the items has to read them anew, even if there are none any more: so there is
// always a first, empty batch.
func (f *filling) items(ctx context.Context, list [][]byte) error {
	into, err := f.into.Batch(ctx)
	if err == nil {
		err = into.Items(ctx, nil)
	}
	if err != nil {
		return err
	}
	var page backuppb.ItemRunPage
	return eachPage(ctx, f.repo, list, &page, func() error {
		for _, run := range page.GetRuns() {
			if err := f.itemRun(ctx, run); err != nil {
				return err
			}
		}
		return nil
	})
}

func (f *filling) itemRun(ctx context.Context, run *backuppb.ItemRun) error {
	var page backuppb.ItemPage
	err := eachPage(ctx, f.repo, [][]byte{run.GetContent()}, &page, func() error {
		for all := page.GetItems(); len(all) > 0; {
			n, size := 0, 0
			for ; n < min(len(all), importVersions) && size < importBytes; n++ {
				size += len(all[n].GetStored())
			}
			if err := f.itemBatch(ctx, all[:n]); err != nil {
				return err
			}
			all = all[n:]
		}
		return nil
	})
	if gone(err) {
		f.lost(ctx, fmt.Sprintf("%d items in a row", run.GetItems()), int64(run.GetItems()), err)
		return nil
	}
	return err
}

// itemBatch brings back some items, but for values whose content is missing.
func (f *filling) itemBatch(ctx context.Context, from []*backuppb.Item) error {
	into, err := f.into.Batch(ctx)
	if err != nil {
		return err
	}
	b := &batch{filling: f, into: into, stored: map[id.Hash]bool{}}
	all, lost := make([]item.Item, len(from)), make([]error, len(from))
	var work errgroup.Group
	work.SetLimit(fetchedAtOnce)
	for n, m := range from {
		work.Go(func() (err error) {
			defer panics.Recover("backup", &err)
			err = b.item(ctx, m, &all[n])
			if gone(err) {
				lost[n], err = err, nil
			}
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return err
	}
	whole := make([]item.Item, 0, len(all))
	for n := range all {
		if lost[n] != nil {
			f.lost(ctx, fmt.Sprintf("%s %s", from[n].GetPartition(), from[n].GetKey()), 1, lost[n])
		}
		if len(all[n].Values) > 0 {
			whole = append(whole, all[n])
		}
	}
	if err := into.Items(ctx, whole); err != nil {
		return err
	}
	for n := range whole {
		f.out.Items++
		size := int64(0)
		for _, v := range whole[n].Values {
			size += v.Size
		}
		f.out.Bytes += size
		f.advance(1, size)
	}
	return nil
}

// item brings back the content of an item. Values that are gone from the target are left out, and reported.
func (b *batch) item(ctx context.Context, m *backuppb.Item, out *item.Item) error {
	stored, err := item.DecodeItem(string(m.GetPartition()), string(m.GetKey()), m.GetStored())
	if err != nil {
		return err
	}
	*out = stored
	out.Values = nil
	var lost error
	for n := range stored.Values {
		v := &stored.Values[n]
		var key []byte
		if n < len(m.GetDataKeys()) {
			key = m.GetDataKeys()[n]
		}
		v.Envelope, err = envelope(key, func(data *seal.Key) ([]byte, error) {
			return b.into.ItemEnvelope(out, v, b.from, data)
		})
		if err == nil {
			b.noteMissingKey(v.Envelope)
			err = b.restoreBlocks(ctx, v.Envelope, v.Extents)
		}
		switch {
		case gone(err):
			lost = err
		case err != nil:
			return err
		default:
			out.Values = append(out.Values, *v)
		}
	}
	return lost
}
