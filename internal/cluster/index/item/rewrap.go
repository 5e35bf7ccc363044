package item

import (
	"bytes"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/format"
)

// RewrapNeeds is the format that a cluster must have before a Rewrap may be proposed.
const RewrapNeeds = format.Five

// Rewrap replaces the envelopes of values, for a key rotation. Revisions stay the same, so watchers and conditional
// writes notice nothing. An entry is skipped if no value of its item has the envelope Old any more.
type Rewrap []NewEnvelope

// NewEnvelope is one entry of a Rewrap.
type NewEnvelope struct {
	Partition, Key string
	Old, New       []byte
}

// Encode is the form in which the command is sent.
func (r Rewrap) Encode() []byte {
	m := &itempb.Rewrap{}
	for _, e := range r {
		m.Envelopes = append(m.Envelopes, &itempb.NewEnvelope{
			Partition: []byte(e.Partition), Key: []byte(e.Key), Old: e.Old, New: e.New,
		})
	}
	return engine.Encode(&itempb.Command{Kind: &itempb.Command_Rewrap{Rewrap: m}})
}

func (w writer) rewrap(p *itempb.Rewrap) (*indexpb.Result, error) {
	for _, e := range p.GetEnvelopes() {
		if !soundKeys(e.GetPartition(), e.GetKey()) || len(e.GetOld()) == 0 || len(e.GetNew()) == 0 {
			return engine.Refuse(engine.Invalid), nil
		}
	}
	for _, e := range p.GetEnvelopes() {
		partition, key := string(e.GetPartition()), string(e.GetKey())
		stored, err := w.item(partition, key)
		if err != nil {
			return nil, err
		}
		for _, v := range stored.GetValues() {
			if !bytes.Equal(v.GetEnvelope(), e.GetOld()) {
				continue
			}
			v.Envelope = e.GetNew()
			if err := w.Set(w.keys.item(partition, key), stored); err != nil {
				return nil, err
			}
		}
	}
	return accept(&itempb.Result{Revision: w.State().Seq}), nil
}
