package item

import (
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/format"
)

// Number names the model in commands and questions, for ever.
const Number = 1

// Needs is the format that a cluster must have before the model's commands may be proposed.
const Needs = format.Two

// Encode is the form in which a change is sent.
func (c *Change) Encode() []byte {
	m := &itempb.Change{
		Partition: []byte(c.Partition), Epoch: uint64(c.Epoch), Layout: c.Layout, Limits: limitsToPB(c.Limits),
	}
	for i := range c.Writes {
		w := &c.Writes[i]
		m.Writes = append(m.Writes, &itempb.Write{
			Key: []byte(w.Key), Value: valueToPB(&w.Value), Condition: uint32(w.Condition.Rule), Revision: w.Condition.Revision,
		})
	}
	return engine.Encode(&itempb.Command{Kind: &itempb.Command_Change{Change: m}})
}

// Encode is the form in which a purge is sent.
func (p Purge) Encode() []byte {
	return engine.Encode(&itempb.Command{Kind: &itempb.Command_Purge{Purge: &itempb.Purge{Max: uint32(max(0, p.Max))}}})
}

// DecodeResult reads what a command answered.
func DecodeResult(raw []byte) (Result, error) {
	if len(raw) == 0 {
		return Result{}, nil // a refusal that needs no words
	}
	var m itempb.Result
	if err := engine.Decode(raw, &m); err != nil {
		return Result{}, fmt.Errorf("result of items: %w", err)
	}
	r := Result{Revision: m.GetRevision(), Purged: int(m.GetPurged())}
	for _, place := range m.GetFailed() {
		r.Failed = append(r.Failed, int(place))
	}
	return r, nil
}

// Encode is the form in which the question is sent.
func (r Read) Encode() []byte {
	return question(&itempb.Question{Kind: &itempb.Question_Read{
		Read: &itempb.Read{Partition: []byte(r.Partition), Key: []byte(r.Key)},
	}})
}

// Encode is the form in which the question is sent.
func (r Range) Encode() []byte {
	return question(&itempb.Question{Kind: &itempb.Question_Range{Range: &itempb.Range{
		Partition: []byte(r.Partition), Span: spanToPB(r.Span), Reverse: r.Reverse, Conflicts: r.Conflicts,
		Tombstones: r.Tombstones, Limit: uint32(max(0, r.Limit)),
	}}})
}

// Encode is the form in which the question is sent.
func (p Partitions) Encode() []byte {
	return question(&itempb.Question{Kind: &itempb.Question_Partitions{Partitions: &itempb.Partitions{
		Span: spanToPB(p.Span), Reverse: p.Reverse, Limit: uint32(max(0, p.Limit)),
	}}})
}

// Encode is the form in which the question is sent.
func (c Changes) Encode() []byte {
	return question(&itempb.Question{Kind: &itempb.Question_Changes{Changes: &itempb.Changes{
		Partition: []byte(c.Partition), Span: spanToPB(c.Span), Since: c.Since, Limit: uint32(max(0, c.Limit)),
		Began: c.Began,
	}}})
}

func question(q *itempb.Question) []byte { return engine.Encode(q) }

// DecodeAnswer reads the answer to a question.
func DecodeAnswer(raw []byte) (Answer, error) {
	var m itempb.Answer
	if err := engine.Decode(raw, &m); err != nil {
		return Answer{}, fmt.Errorf("answer about items: %w", err)
	}
	a := Answer{
		More: m.GetMore(), Next: string(m.GetNext()), Revision: m.GetRevision(), TooOld: m.GetTooOld(), Began: m.GetBegan(),
	}
	if n := len(m.GetItems()); n > 0 {
		a.Items = make([]Item, n)
	}
	for i, s := range m.GetItems() {
		found, err := itemFromPB(s.GetItem())
		if err != nil {
			return Answer{}, fmt.Errorf("item %q of %q: %w", s.GetKey(), s.GetPartition(), err)
		}
		found.Partition, found.Key = string(s.GetPartition()), string(s.GetKey())
		a.Items[i] = found
	}
	for _, p := range m.GetPartitions() {
		c := p.GetCounts()
		a.Partitions = append(a.Partitions, Partition{
			Key: string(p.GetKey()), Items: c.GetItems(), Conflicts: c.GetConflicts(), Values: c.GetValues(),
			Bytes: c.GetBytes(),
		})
	}
	return a, nil
}

// Encode is an item as the index stores it, without its keys.
func (i *Item) Encode() []byte { return engine.Encode(itemToPB(i)) }

// DecodeItem reads an item as the index stores it.
func DecodeItem(partition, key string, raw []byte) (Item, error) {
	var m itempb.Item
	if err := engine.Decode(raw, &m); err != nil {
		return Item{}, fmt.Errorf("item %q of %q: %w", key, partition, err)
	}
	i, err := itemFromPB(&m)
	i.Partition, i.Key = partition, key
	return i, err
}

func itemToPB(i *Item) *itempb.Item {
	m := &itempb.Item{Revision: i.Revision}
	for n := range i.Values {
		m.Values = append(m.Values, valueToPB(&i.Values[n]))
	}
	return m
}

func itemFromPB(m *itempb.Item) (Item, error) {
	i := Item{Revision: m.GetRevision(), Values: make([]Value, len(m.GetValues()))}
	for n, v := range m.GetValues() {
		extents, err := engine.ExtentsFromPB(v.GetExtents())
		if err != nil {
			return Item{}, err
		}
		i.Values[n] = Value{
			Revision: v.GetRevision(), Deleted: v.GetDeleted(), Size: v.GetSize(), Inline: v.GetInline(), Extents: extents,
			Envelope: v.GetEnvelope(), Salt: v.GetSalt(),
		}
	}
	return i, nil
}

func valueToPB(v *Value) *itempb.Value {
	return &itempb.Value{
		Revision: v.Revision, Deleted: v.Deleted, Size: v.Size, Inline: v.Inline, Extents: engine.ExtentsToPB(v.Extents),
		Envelope: v.Envelope, Salt: v.Salt,
	}
}

func limitsToPB(l engine.Limits) *indexpb.Limits {
	return &indexpb.Limits{Bytes: l.Bytes, Objects: l.Objects, FreeHistory: l.FreeHistory}
}

func spanToPB(s Span) *itempb.Span {
	return &itempb.Span{From: []byte(s.From), To: []byte(s.To), Bounded: s.Bounded}
}

func spanFromPB(m *itempb.Span) Span {
	return Span{From: string(m.GetFrom()), To: string(m.GetTo()), Bounded: m.GetBounded()}
}
