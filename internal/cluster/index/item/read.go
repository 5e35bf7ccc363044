package item

import (
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/kv"
)

// Bounds of one answer, so that none takes long or much memory: whoever asks goes on behind it.
const (
	lookMax   = 10_000  // rows that are looked at
	weightMax = 4 << 20 // bytes of content, but for the last item
)

// reader answers questions about one bucket from one state.
type reader struct {
	engine.View
	keys keys
}

func (r reader) ask(q *itempb.Question) (*itempb.Answer, error) {
	switch k := q.GetKind().(type) {
	case *itempb.Question_Read:
		return r.read(k.Read)
	case *itempb.Question_Range:
		return r.items(k.Range)
	case *itempb.Question_Partitions:
		return r.partitions(k.Partitions)
	case *itempb.Question_Changes:
		return r.changes(k.Changes)
	case *itempb.Question_Export:
		return r.export(k.Export)
	default:
		return nil, fmt.Errorf("%w: a question about items of an unknown kind", engine.ErrFormat)
	}
}

// revision is that of the last change of the bucket.
func (r reader) revision() (uint64, error) {
	state, err := r.State(r.keys.bucket)
	return state.Seq, err
}

func (r reader) read(q *itempb.Read) (*itempb.Answer, error) {
	revision, err := r.revision()
	if err != nil {
		return nil, err
	}
	a := &itempb.Answer{Revision: revision}
	i := new(itempb.Item)
	found, err := r.Read(r.keys.item(string(q.GetPartition()), string(q.GetKey())), i)
	if found {
		a.Items = []*itempb.Stored{{Partition: q.GetPartition(), Key: q.GetKey(), Item: i}}
	}
	return a, err
}

// walkSpan visits the rows below a prefix whose last text lies in the span, in either order.
func (r reader) walkSpan(prefix []byte, s Span, reverse bool, f func(key string, value []byte) (bool, error)) error {
	lower, upper := span(prefix, s)
	walk := r.Walk
	if reverse {
		walk = r.WalkBack
	}
	return walk(lower, upper, func(row, value []byte) (bool, error) {
		key, _, err := engine.CutText(row[len(prefix):])
		if err != nil {
			return false, err
		}
		return f(key, value)
	})
}

// page bounds an answer.
type page struct {
	*itempb.Answer
	limit, looked int
	weight        int64
}

func newPage(limit uint32) *page {
	return &page{Answer: new(itempb.Answer), limit: int(min(limit, PageMax))}
}

// full tells whether the page ends before the key, and notes where to go on.
func (p *page) full(key string, entries int) bool {
	if entries < p.limit && p.looked < lookMax && p.weight < weightMax {
		p.looked++
		return false
	}
	p.More, p.Next = true, []byte(key)
	return true
}

// add puts an item on the page.
func (p *page) add(partition []byte, key string, i *itempb.Item) {
	p.weight += weigh(i)
	p.Items = append(p.Items, &itempb.Stored{Partition: partition, Key: []byte(key), Item: i})
}

// weigh is about how much memory an item takes where it is read, with content that stands in blocks.
func weigh(i *itempb.Item) (bytes int64) {
	for _, v := range i.GetValues() {
		bytes += 64 + v.GetSize()
	}
	return bytes
}

func (r reader) items(q *itempb.Range) (*itempb.Answer, error) {
	p := newPage(q.GetLimit())
	if p.limit == 0 {
		return p.Answer, nil
	}
	prefix := r.keys.OfText(tableItem, r.keys.bucket, string(q.GetPartition()))
	err := r.walkSpan(prefix, spanFromPB(q.GetSpan()), q.GetReverse(), func(key string, value []byte) (bool, error) {
		if p.full(key, len(p.Items)) {
			return false, nil
		}
		i := new(itempb.Item)
		if err := engine.Decode(value, i); err != nil {
			return false, err
		}
		if isDeleted(i) && !q.GetTombstones() || len(i.GetValues()) < 2 && q.GetConflicts() {
			return true, nil
		}
		p.add(q.GetPartition(), key, i)
		return true, nil
	})
	return p.Answer, err
}

func (r reader) partitions(q *itempb.Partitions) (*itempb.Answer, error) {
	p := newPage(q.GetLimit())
	if p.limit == 0 {
		return p.Answer, nil
	}
	prefix := r.keys.InBucket(tablePartition, r.keys.bucket)
	err := r.walkSpan(prefix, spanFromPB(q.GetSpan()), q.GetReverse(), func(key string, value []byte) (bool, error) {
		if p.full(key, len(p.Partitions)) {
			return false, nil
		}
		counts := new(itempb.Partition)
		if err := engine.Decode(value, counts); err != nil {
			return false, err
		}
		if counts.GetItems() > 0 {
			p.Partitions = append(p.Partitions, &itempb.PartitionEntry{Key: []byte(key), Counts: counts})
		}
		return true, nil
	})
	return p.Answer, err
}

// changes reads what changed in a partition since a revision. A page ends between two changes and never within one, so
// that its revision says exactly what was seen.
func (r reader) changes(q *itempb.Changes) (*itempb.Answer, error) {
	now, err := r.revision()
	if err != nil {
		return nil, err
	}
	partition, wanted := string(q.GetPartition()), spanFromPB(q.GetSpan())
	prefix := r.keys.OfText(tableChange, r.keys.bucket, partition)
	p, last := newPage(q.GetLimit()), q.GetSince()
	p.Revision, p.Began = now, q.GetBegan()
	if q.GetSince() == 0 {
		p.Began = now
	}
	// Who reads from the beginning on has never seen what was deleted before that.
	if p.TooOld, err = r.forgot(partition, max(q.GetSince(), q.GetBegan())); err != nil || p.TooOld {
		return p.Answer, err
	}
	err = r.Walk(r.keys.changes(partition, q.GetSince()+1), kv.PrefixEnd(prefix), func(row, _ []byte) (bool, error) {
		revision, rest, err := cutRevision(row[len(prefix):])
		if err != nil {
			return false, err
		}
		if revision == last {
			p.looked++
		} else if p.full("", len(p.Items)) {
			p.Revision = last
			return false, nil
		}
		last = revision
		key, _, err := engine.CutText(rest)
		if err != nil || !wanted.Contains(key) {
			return err == nil, err
		}
		i := new(itempb.Item)
		found, err := r.Read(r.keys.item(partition, key), i)
		if err != nil {
			return false, err
		}
		if !found {
			return false, fmt.Errorf("%w: a change of %q without its item", engine.ErrCorrupt, key)
		}
		p.add(q.GetPartition(), key, i)
		return true, nil
	})
	return p.Answer, err
}

// forgot tells whether deletions behind the revision are forgotten. From the beginning on nothing is missed: what is
// forgotten was deleted.
func (r reader) forgot(partition string, since uint64) (bool, error) {
	if since == 0 {
		return false, nil
	}
	var p itempb.Partition
	found, err := r.Read(r.keys.partition(partition), &p)
	if err != nil || found {
		return since < p.GetForgotten(), err
	}
	all, err := r.keys.readForgotten(r.Rows)
	return since < all, err
}
