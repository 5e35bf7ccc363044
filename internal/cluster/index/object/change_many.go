package object

import (
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// manyChanges is a ChangeMany on its way. All of it is decided before the first write; what was decided of one key
// still holds then, since each comes once.
type manyChanges struct {
	*change
	puts    []*write // in the order of the command
	deletes []*chain
	extents []engine.Extent // of all payloads
	counts  []int           // how many of them each put has
	growth  growth
	codes   []engine.Code // the puts first
	refused engine.Code   // the first that is not OK
}

func (c *change) changeMany(p *indexpb.ChangeMany) (*indexpb.Result, error) {
	if !soundMany(p) {
		return engine.Refuse(engine.Invalid), nil
	}
	if !c.spendOnAll(p) {
		return engine.Refuse(engine.NotAtomic), nil
	}
	m := &manyChanges{change: c}
	if err := m.decide(p); err != nil {
		return nil, err
	}
	if m.refused != engine.OK {
		return m.refusal(), nil
	}
	if c.overQuota(p.GetLimits(), m.growth) {
		return engine.Refuse(engine.QuotaExceeded), nil
	}
	blocks, refusal, err := c.tx.Claim(m.extents, p)
	if err != nil || refusal != nil {
		return refusal, err
	}
	if err := c.tx.Refer(blocks); err != nil {
		return nil, err
	}
	for i, w := range m.puts {
		if _, err := w.put(p.GetPuts()[i], m.counts[i]); err != nil {
			return nil, err
		}
	}
	for i, ch := range m.deletes {
		if _, err := ch.deleteObject(p.GetDeletes()[i], byClient); err != nil {
			return nil, err
		}
	}
	all := engine.Accept()
	all.Version = &indexpb.Record{Seq: c.state.Seq, Null: true}
	return all, nil
}

// soundMany reports whether each key comes once, and every deletion is one of an object.
func soundMany(p *indexpb.ChangeMany) bool {
	if len(p.GetPuts())+len(p.GetDeletes()) > ChangesMax {
		return false
	}
	seen := make(map[string]bool, len(p.GetPuts())+len(p.GetDeletes()))
	fresh := func(key []byte) bool {
		old := seen[string(key)]
		seen[string(key)] = true
		return !old && soundKey(key)
	}
	for _, put := range p.GetPuts() {
		if !fresh(put.GetKey()) {
			return false
		}
	}
	for _, d := range p.GetDeletes() {
		if !fresh(d.GetKey()) || d.VersionId != nil || !soundID(d.GetOwner(), len(id.Account{})) {
			return false
		}
	}
	return true
}

func (c *change) spendOnAll(p *indexpb.ChangeMany) bool {
	for _, put := range p.GetPuts() {
		c.spendOnKey(put.GetKey())
	}
	for _, d := range p.GetDeletes() {
		c.spendOnKey(d.GetKey())
	}
	return c.spend(0)
}

// decide finds out about each change whether it may be.
func (m *manyChanges) decide(p *indexpb.ChangeMany) error {
	for _, put := range p.GetPuts() {
		payload, code := m.admit(put)
		var w *write
		if code == engine.OK {
			var err error
			o := writeOptions{condition: put.GetCondition(), size: chargedBytes(put.GetRecord())}
			if w, code, err = m.planWrite(put.GetKey(), o); err != nil {
				return err
			}
		}
		if m.note(code); code == engine.OK {
			m.grow(w.grows())
		}
		m.puts, m.counts = append(m.puts, w), append(m.counts, len(payload.Extents))
		m.extents = append(m.extents, payload.Extents...)
	}
	for _, d := range p.GetDeletes() {
		m.tx.CorrectDate(&d.Modified)
		m.tx.Made = d.Modified
		ch, err := m.chain(d.GetKey())
		if err != nil {
			return err
		}
		replaced, err := ch.replaced()
		if err != nil {
			return err
		}
		m.note(ch.mayChange(d.GetCondition(), true))
		g := growth{bytes: -replaced.GetSize()}
		if ch.head != nil {
			g.objects = -1
		}
		m.grow(g)
		m.deletes = append(m.deletes, ch)
	}
	return nil
}

func (m *manyChanges) grow(g growth) {
	m.growth.bytes += g.bytes
	m.growth.objects += g.objects
	m.growth.history += g.history
}

func (m *manyChanges) note(code engine.Code) {
	m.codes = append(m.codes, code)
	if m.refused == engine.OK {
		m.refused = code
	}
}

// refusal tells of each change why it cannot be.
func (m *manyChanges) refusal() *indexpb.Result {
	all := engine.Refuse(m.refused)
	for _, code := range m.codes {
		all.Results = append(all.Results, engine.Refuse(code))
	}
	return all
}
