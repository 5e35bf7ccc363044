package item

import (
	"bytes"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// oldTombstone is a deleted item that is forgotten.
type oldTombstone struct {
	row            []byte
	revision       uint64
	partition, key string
}

// purge forgets deletions. Only the leader's clock says how old they are: a wrong clock of whoever proposes it forgets
// nothing early.
func (w writer) purge(p *itempb.Purge) (*indexpb.Result, error) {
	now := w.Time()
	if now == 0 {
		return accept(&itempb.Result{}), nil
	}
	var old []oldTombstone
	var undated [][]byte
	all := w.keys.InBucket(tableTombstone, w.keys.bucket)
	err := w.Walk(all, kv.PrefixEnd(all), func(row, value []byte) (bool, error) {
		if len(old)+len(undated) >= int(min(p.GetMax(), WritesMax)) {
			return false, nil
		}
		var t itempb.Tombstone
		if err := engine.Decode(value, &t); err != nil {
			return false, err
		}
		if t.GetTime() == 0 {
			undated = append(undated, bytes.Clone(row)) // no clock was known then: it counts from now on
			return true, nil
		}
		if isRemembered(&t, now) {
			return false, nil
		}
		one, err := parseTombstone(row, row[len(all):])
		old = append(old, one)
		return true, err
	})
	if err != nil {
		return nil, err
	}
	for _, row := range undated {
		if err := w.Set(row, &itempb.Tombstone{Time: now}); err != nil {
			return nil, err
		}
	}
	for _, t := range old {
		if err := w.forget(t); err != nil {
			return nil, err
		}
	}
	return accept(&itempb.Result{Purged: uint32(len(old) + len(undated))}), nil
}

// isRemembered tells whether a deletion is not old enough at a time, in milliseconds since 1970.
func isRemembered(t *itempb.Tombstone, now int64) bool {
	return t.GetTime() != 0 && now-t.GetTime() < KeepDeleted.Milliseconds()
}

// Purgeable tells whether a [Purge] has something to do in a bucket.
func Purgeable(rows engine.Rows, b id.Bucket, now time.Time) (due bool, err error) {
	all := rows.InBucket(tableTombstone, b)
	err = rows.Walk(all, kv.PrefixEnd(all), func(_, value []byte) (bool, error) {
		var oldest itempb.Tombstone
		err := engine.Decode(value, &oldest)
		due = !isRemembered(&oldest, now.UnixMilli())
		return false, err
	})
	return due, err
}

func parseTombstone(row, tail []byte) (t oldTombstone, err error) {
	t.row = bytes.Clone(row)
	if t.revision, tail, err = cutRevision(tail); err != nil {
		return t, err
	}
	if t.partition, tail, err = engine.CutText(tail); err != nil {
		return t, err
	}
	t.key, _, err = engine.CutText(tail)
	return t, err
}

// forget removes all rows of a deleted item, and notes in its partition that something was forgotten.
func (w writer) forget(t oldTombstone) error {
	for _, row := range [][]byte{t.row, w.keys.change(t.partition, t.revision, t.key), w.keys.item(t.partition, t.key)} {
		if err := w.Delete(row); err != nil {
			return err
		}
	}
	row := w.keys.partition(t.partition)
	var p itempb.Partition
	if _, err := w.Read(row, &p); err != nil {
		return err
	}
	p.Forgotten = max(p.Forgotten, t.revision)
	if err := w.Set(row, &p); err != nil {
		return err
	}
	return w.count(t.partition, counts{rows: -1})
}
