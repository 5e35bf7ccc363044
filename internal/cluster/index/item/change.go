package item

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/seal"
)

// writer carries out one command.
type writer struct {
	*engine.Tx
	keys keys
}

// unwritten stands for the revision of the values that the command at hand brings. Nobody can have seen them.
const unwritten = ^uint64(0)

// draft is an item as it was before the command and as it is to be.
type draft struct {
	key     string
	was, is *itempb.Item // nil: there is none
}

func isDeleted(i *itempb.Item) bool { return len(i.GetValues()) == 1 && i.Values[0].GetDeleted() }

// change decides on all writes before it makes the first.
func (w writer) change(p *itempb.Change) (*indexpb.Result, error) {
	if !soundChange(p) {
		return engine.Refuse(engine.Invalid), nil
	}
	drafts, code, failed, err := w.draftAll(p)
	switch {
	case err != nil || code != engine.OK:
		return engine.Refuse(code), err
	case len(failed) > 0:
		refusal := accept(&itempb.Result{Failed: failed})
		refusal.Code = uint32(engine.PreconditionFailed)
		return refusal, nil
	case len(drafts) == 0:
		return accept(&itempb.Result{Revision: w.State().Seq}), nil
	}
	var delta counts
	var added, dropped []engine.Extent
	for _, d := range drafts {
		delta.add(countsOf(d.is), 1)
		delta.add(countsOf(d.was), -1)
		if added, err = extentsBeyond(added, d.is, d.was); err != nil {
			return nil, err
		}
		if dropped, err = extentsBeyond(dropped, d.was, d.is); err != nil {
			return nil, err
		}
	}
	limits := engine.LimitsFromPB(p.GetLimits())
	if w.OverQuota(limits, delta.bytes, delta.items) {
		return engine.Refuse(engine.QuotaExceeded), nil
	}
	claimed, refusal, err := w.Claim(added, stored{p})
	if err != nil || refusal != nil {
		return refusal, err
	}

	revision := w.NextSeq()
	for _, d := range drafts {
		if err := w.write(string(p.GetPartition()), d, revision); err != nil {
			return nil, err
		}
	}
	if err := w.count(string(p.GetPartition()), delta); err != nil {
		return nil, err
	}
	if err := w.Refer(claimed); err != nil {
		return nil, err
	}
	w.Changed(Topic(w.Bucket(), string(p.GetPartition())))
	return accept(&itempb.Result{Revision: revision}), w.Release(dropped)
}

// stored tells the engine how the blocks of a change were put.
type stored struct{ *itempb.Change }

// GetCopied is false: all blocks were put.
func (stored) GetCopied() bool { return false }

func soundChange(p *itempb.Change) bool {
	return len(p.GetWrites()) <= WritesMax && !slices.ContainsFunc(p.GetWrites(), func(w *itempb.Write) bool {
		return !soundKeys(p.GetPartition(), w.GetKey()) || w.GetCondition() > uint32(Seen) || !soundValue(w.GetValue())
	})
}

func soundKeys(partition, key []byte) bool {
	return len(partition) > 0 && len(partition) <= KeyMax && len(key) <= KeyMax
}

func soundValue(v *itempb.Value) bool {
	total, sealed := int64(len(v.GetInline())), len(v.GetEnvelope()) > 0
	for _, e := range v.GetExtents() {
		if e.GetLength() == 0 || uint64(e.GetOffset())+uint64(e.GetLength()) > uint64(e.GetSize()) {
			return false
		}
		total += int64(e.GetLength())
	}
	switch {
	case v == nil || v.GetSize() < 0 || v.GetSize() > ValueMax || len(v.GetInline()) > InlineMax ||
		sealed != (v.GetSalt() != nil):
		return false
	case v.GetDeleted():
		return total == 0 && v.GetSize() == 0 && !sealed
	case len(v.GetInline()) > 0 && len(v.GetExtents()) > 0:
		return false
	case sealed:
		return total == seal.SealedSize(v.GetSize())
	default:
		return total == v.GetSize()
	}
}

// draftAll finds out what each item is to be. Items that stay as they are get no draft.
func (w writer) draftAll(p *itempb.Change) (changed []*draft, code engine.Code, failed []uint32, err error) {
	byKey := make(map[string]*draft, len(p.GetWrites()))
	for i, write := range p.GetWrites() {
		d := byKey[string(write.GetKey())]
		if d == nil {
			d = &draft{key: string(write.GetKey())}
			if d.was, err = w.item(string(p.GetPartition()), d.key); err != nil {
				return nil, engine.OK, nil, err
			}
			d.is = d.was
			byKey[d.key] = d
		}
		if !holds(write, d.is) {
			failed = append(failed, uint32(i))
			continue
		}
		if next := merged(write, d.is); next != d.is {
			if d.is == d.was {
				changed = append(changed, d)
			}
			d.is = next
		}
		if n := len(d.is.GetValues()); n > ValuesMax || n > 1 && countsOf(d.is).bytes > ItemMax {
			return nil, engine.StateConflict, nil, nil
		}
	}
	return changed, engine.OK, failed, nil
}

// item is a stored one, nil when there is none.
func (w writer) item(partition, key string) (*itempb.Item, error) {
	i := new(itempb.Item)
	found, err := w.Read(w.keys.item(partition, key), i)
	if !found {
		return nil, err
	}
	return i, err
}

// holds decides a condition.
func holds(w *itempb.Write, i *itempb.Item) bool {
	switch Rule(w.GetCondition()) {
	case Absent:
		return i == nil || isDeleted(i)
	case Unchanged:
		return i != nil && i.GetRevision() == w.GetRevision()
	default:
		return true
	}
}

// merged is the item after a write: the same one if that changes nothing.
func merged(w *itempb.Write, i *itempb.Item) *itempb.Item {
	next := &itempb.Item{Revision: unwritten}
	for _, v := range i.GetValues() {
		if Rule(w.GetCondition()) == Seen && v.GetRevision() > w.GetRevision() && !sameContent(v, w.GetValue()) {
			next.Values = append(next.Values, v)
		}
	}
	if w.GetValue().GetDeleted() && len(next.Values) == 0 && (i == nil || isDeleted(i)) {
		return i // there was nothing to delete
	}
	value := proto.CloneOf(w.GetValue())
	value.Revision = unwritten
	next.Values = append(next.Values, value)
	return next
}

// sameContent tells whether two values are stored alike. Those that are sealed never are.
func sameContent(a, b *itempb.Value) bool {
	return a.GetDeleted() == b.GetDeleted() && a.GetSize() == b.GetSize() &&
		len(a.GetEnvelope()) == 0 && len(b.GetEnvelope()) == 0 &&
		bytes.Equal(a.GetInline(), b.GetInline()) &&
		slices.EqualFunc(a.GetExtents(), b.GetExtents(), func(a, b *indexpb.Extent) bool {
			return proto.Equal(a, b)
		})
}

// extentsBeyond appends the extents of those values of one state of an item that are not in the other.
func extentsBeyond(to []engine.Extent, of, other *itempb.Item) ([]engine.Extent, error) {
	for _, v := range of.GetValues() {
		if len(v.GetExtents()) == 0 || slices.Contains(other.GetValues(), v) {
			continue
		}
		extents, err := engine.ExtentsFromPB(v.GetExtents())
		if err != nil {
			return nil, err
		}
		to = append(to, extents...)
	}
	return to, nil
}

// write writes an item with its places among the changes and the tombstones.
func (w writer) write(partition string, d *draft, revision uint64) error {
	if d.was != nil {
		if err := w.unlist(partition, d.key, d.was); err != nil {
			return err
		}
	}
	d.is.Revision = revision
	for _, v := range d.is.Values {
		if v.Revision == unwritten {
			v.Revision = revision
		}
	}
	if isDeleted(d.is) {
		tombstone := &itempb.Tombstone{Time: w.Time()}
		if err := w.Set(w.keys.tombstone(revision, partition, d.key), tombstone); err != nil {
			return err
		}
	}
	if err := w.SetRaw(w.keys.change(partition, revision, d.key), nil); err != nil {
		return err
	}
	return w.Set(w.keys.item(partition, d.key), d.is)
}

// unlist takes an item off the changes and the tombstones.
func (w writer) unlist(partition, key string, i *itempb.Item) error {
	if isDeleted(i) {
		if err := w.Delete(w.keys.tombstone(i.GetRevision(), partition, key)); err != nil {
			return err
		}
	}
	return w.Delete(w.keys.change(partition, i.GetRevision(), key))
}

// counts are what one item, or a change of some, adds to those of the partition.
type counts struct{ items, conflicts, values, bytes, rows int64 }

func countsOf(i *itempb.Item) (c counts) {
	if i == nil {
		return c
	}
	c.rows = 1
	if len(i.Values) > 1 {
		c.conflicts = 1
	}
	if !isDeleted(i) {
		c.items = 1
	}
	for _, v := range i.Values {
		if !v.GetDeleted() {
			c.values++
			c.bytes += v.GetSize()
		}
	}
	return c
}

func (c *counts) add(o counts, times int64) {
	c.items += times * o.items
	c.conflicts += times * o.conflicts
	c.values += times * o.values
	c.bytes += times * o.bytes
	c.rows += times * o.rows
}

// count adds to the counts of a partition and of the bucket.
func (w writer) count(partition string, delta counts) error {
	w.State().Items += delta.items
	w.State().ItemBytes += delta.bytes
	row := w.keys.partition(partition)
	var p itempb.Partition
	found, err := w.Read(row, &p)
	if err != nil {
		return err
	}
	if !found { // it may have been there before
		if p.Forgotten, err = w.keys.readForgotten(w.Rows); err != nil {
			return err
		}
	}
	p.Items += delta.items
	p.Conflicts += delta.conflicts
	p.Values += delta.values
	p.Bytes += delta.bytes
	p.Rows += delta.rows
	if p.Rows > 0 {
		return w.Set(row, &p)
	}
	if err := w.forgetUntil(p.Forgotten); err != nil {
		return err
	}
	return w.Delete(row)
}

// forgetUntil notes of all partitions that are not there that deletions up to the revision are forgotten.
func (w writer) forgetUntil(revision uint64) error {
	known, err := w.keys.readForgotten(w.Rows)
	if err != nil || known >= revision {
		return err
	}
	return w.Set(w.keys.forgotten(), &itempb.Forgotten{Revision: revision})
}
