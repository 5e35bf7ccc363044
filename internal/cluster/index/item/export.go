package item

import (
	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/kv"
)

// Export asks for all items of a bucket, deleted ones included, in the order of partitions and keys: those behind the
// one of Partition and Key, or from the first on when Partition is empty.
type Export struct {
	Partition string
	Key       string
	Limit     int
}

// Encode is the form in which the question is sent.
func (e Export) Encode() []byte {
	return question(&itempb.Question{Kind: &itempb.Question_Export{Export: &itempb.Export{
		Partition: []byte(e.Partition), Key: []byte(e.Key), Limit: uint32(max(0, e.Limit)),
	}}})
}

// Import writes items as they once were: with their revisions, which the bucket must have passed already. One that is
// there is left as it is, so that an import may be repeated. No quota holds it up. Whoever watched the items before has
// to read them anew, since nobody knows what became of them meanwhile.
type Import struct {
	Epoch  block.Epoch // read before the first block was stored
	Layout uint64      // as in Change
	Items  []Item
}

// Encode is the form in which an import is sent.
func (i *Import) Encode() []byte {
	m := &itempb.Import{Epoch: uint64(i.Epoch), Layout: i.Layout}
	for n := range i.Items {
		one := &i.Items[n]
		stored := &itempb.Stored{Partition: []byte(one.Partition), Key: []byte(one.Key), Item: itemToPB(one)}
		m.Items = append(m.Items, stored)
	}
	return engine.Encode(&itempb.Command{Kind: &itempb.Command_Import{Import: m}})
}

func (r reader) export(q *itempb.Export) (*itempb.Answer, error) {
	p := newPage(q.GetLimit())
	all := r.keys.InBucket(tableItem, r.keys.bucket)
	lower := all
	if len(q.GetPartition()) > 0 {
		lower = append(r.keys.item(string(q.GetPartition()), string(q.GetKey())), 0)
	}
	err := r.Walk(lower, kv.PrefixEnd(all), func(row, value []byte) (bool, error) {
		if p.full("", len(p.Items)) {
			return false, nil
		}
		partition, rest, err := engine.CutText(row[len(all):])
		if err != nil {
			return false, err
		}
		key, _, err := engine.CutText(rest)
		if err != nil {
			return false, err
		}
		i := new(itempb.Item)
		if err := engine.Decode(value, i); err != nil {
			return false, err
		}
		p.add([]byte(partition), key, i)
		return true, nil
	})
	return p.Answer, err
}

// importing tells the engine how the blocks of an import were put.
type importing struct{ *itempb.Import }

// GetCopied is false: all blocks were put.
func (importing) GetCopied() bool { return false }

func (w writer) importAll(p *itempb.Import) (*indexpb.Result, error) {
	var missing []*itempb.Stored
	var extents []engine.Extent
	for _, s := range p.GetItems() {
		if !w.soundImport(s) {
			return engine.Refuse(engine.Invalid), nil
		}
		there, err := w.item(string(s.GetPartition()), string(s.GetKey()))
		if err != nil {
			return nil, err
		}
		if there != nil {
			continue
		}
		missing = append(missing, s)
		if extents, err = extentsBeyond(extents, s.GetItem(), nil); err != nil {
			return nil, err
		}
	}
	claimed, refusal, err := w.Claim(extents, importing{p})
	if err != nil || refusal != nil {
		return refusal, err
	}
	if err := w.forgetUntil(w.State().Seq); err != nil {
		return nil, err
	}
	for _, s := range missing {
		partition, d := string(s.GetPartition()), &draft{key: string(s.GetKey()), is: s.GetItem()}
		if err := w.write(partition, d, s.GetItem().GetRevision()); err != nil {
			return nil, err
		}
		if err := w.count(partition, countsOf(d.is)); err != nil {
			return nil, err
		}
	}
	return accept(&itempb.Result{Revision: w.State().Seq}), w.Refer(claimed)
}

func (w writer) soundImport(s *itempb.Stored) bool {
	i, last := s.GetItem(), uint64(0)
	if !soundKeys(s.GetPartition(), s.GetKey()) || len(i.GetValues()) == 0 || len(i.GetValues()) > ValuesMax {
		return false
	}
	for _, v := range i.GetValues() {
		if !soundValue(v) || v.GetRevision() == 0 || v.GetRevision() < last {
			return false
		}
		last = v.GetRevision()
	}
	return last <= i.GetRevision() && i.GetRevision() <= w.State().Seq
}
