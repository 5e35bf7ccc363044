package object

import (
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

func (c *change) put(p *indexpb.Put) (*indexpb.Result, error) {
	rec := p.GetRecord()
	payload, code := c.admit(p)
	if code != engine.OK {
		return engine.Refuse(code), nil
	}
	w, code, err := c.beginWrite(p.GetKey(), writeOptions{
		condition: p.GetCondition(), limits: p.GetLimits(),
		size: chargedBytes(rec),
	})
	if err != nil || code != engine.OK {
		return engine.Refuse(code), err
	}
	blocks, refusal, err := c.tx.Claim(payload.Extents, p)
	if err != nil || refusal != nil {
		return refusal, err
	}
	if err := c.tx.Refer(blocks); err != nil {
		return nil, err
	}
	return w.put(p, len(payload.Extents))
}

// admit decides what of a put does not depend on the key.
func (c *change) admit(p *indexpb.Put) (Payload, engine.Code) {
	rec := p.GetRecord()
	payload, ok := soundPayload(p.GetPayload(), rec.GetSize())
	if !ok || !soundRecord(p.GetKey(), rec) || len(payload.Parts) > 0 {
		return payload, engine.Invalid
	}
	c.correctWriteTime(rec)
	return payload, c.admitLock(rec.GetLock())
}

// correctWriteTime holds the time at which a version is written against the leader's clock. The date that an imported
// version brings along stays.
func (c *change) correctWriteTime(rec *indexpb.Record) {
	written := &rec.Modified
	if rec.ImportedAt != 0 {
		written = &rec.ImportedAt
	}
	c.tx.CorrectDate(written)
	c.tx.Made = *written
}

// put writes the version and its content, whose extents are counted.
func (w *write) put(p *indexpb.Put, extents int) (*indexpb.Result, error) {
	rec := p.GetRecord()
	rec.Upload, rec.Parts, rec.Extents = nil, 0, uint32(extents)
	if err := w.name(rec, p.GetRandom()); err != nil {
		return nil, err
	}
	w.defaultLock(rec)
	if err := w.tx.Set(w.keys().payloadOf(w.bucket, w.key, rec), p.GetPayload()); err != nil {
		return nil, err
	}
	return w.finish(rec, w.created())
}

// writeOptions say how a version is written to a key.
type writeOptions struct {
	condition *indexpb.Condition
	limits    *indexpb.Limits
	size      int64
}

// write is a version about to be written: everything was decided, and nothing was changed yet.
type write struct {
	*chain
	writeOptions
	replaced *indexpb.Record // goes when the new version comes; nil when none does
}

// beginWrite decides whether the key may be written now. A code other than OK is the refusal.
func (c *change) beginWrite(key []byte, o writeOptions) (*write, engine.Code, error) {
	w, code, err := c.planWrite(key, o)
	if err == nil && code == engine.OK && c.overQuota(o.limits, w.grows()) {
		code = engine.QuotaExceeded
	}
	return w, code, err
}

// planWrite is beginWrite without the quota.
func (c *change) planWrite(key []byte, o writeOptions) (*write, engine.Code, error) {
	ch, err := c.chain(key)
	if err != nil {
		return nil, engine.OK, err
	}
	if code := ch.mayChange(o.condition, ch.head == nil); code != engine.OK {
		return nil, code, nil
	}
	replaced, err := ch.replaced()
	return &write{ch, o, replaced}, engine.OK, err
}

// growth is how much larger a change makes its bucket.
type growth struct {
	bytes, objects int64
	history        int64 // bytes of current files that become earlier versions
}

func (w *write) grows() growth {
	g := growth{bytes: w.size - chargedBytes(w.replaced)}
	if w.head == nil {
		g.objects = 1
	}
	g.history = w.outdatedBytes(w.replaced)
	return g
}

// outdatedBytes is what a write adds to the history of a tree. replaced is the version that it removes, or nil.
func (ch *chain) outdatedBytes(replaced *indexpb.Record) int64 {
	if ch.state.Tree.Stage != engine.Tree || ch.head.GetSeq() == replaced.GetSeq() {
		return 0
	}
	return ch.head.GetSize()
}

func (c *change) overQuota(l *indexpb.Limits, g growth) bool {
	freed := min(g.history, max(0, l.GetFreeHistory()-c.state.HistoryBytes))
	return c.tx.OverQuota(engine.LimitsFromPB(l), g.bytes-freed, g.objects)
}

// finish writes the version whose content is in its place, and tells of it. The new references were counted before the
// replaced version drops its own, so that a block that both name never passes through zero.
func (w *write) finish(rec *indexpb.Record, event string) (*indexpb.Result, error) {
	if w.replaced != nil {
		if err := w.remove(w.replaced); err != nil {
			return nil, err
		}
	}
	if err := w.push(rec); err != nil {
		return nil, err
	}
	if err := w.settleAndJournal(newContent, Added); err != nil {
		return nil, err
	}
	return w.wrote(rec, true), w.tell(event, w.key, rec)
}

func soundKey(key []byte) bool { return len(key) > 0 && len(key) <= KeyMax }

func soundRecord(key []byte, rec *indexpb.Record) bool {
	return soundKey(key) && rec != nil && !rec.GetDeleteMarker() && soundID(rec.GetOwner(), len(id.Account{}))
}

// soundID reports whether an id that may be absent has its length.
func soundID(b []byte, length int) bool { return len(b) == 0 || len(b) == length }

// soundPayload reads a payload and reports whether it holds size bytes, in one of the forms and within the limits.
func soundPayload(p *indexpb.Payload, size int64) (Payload, bool) {
	payload, err := payloadFromPB(p)
	if err != nil || len(payload.Inline) > InlineMax {
		return payload, false
	}
	if len(payload.Inline) > 0 && len(payload.Extents) > 0 {
		return payload, false
	}
	total := int64(len(payload.Inline))
	for _, e := range payload.Extents {
		if e.Length == 0 || uint64(e.Offset)+uint64(e.Length) > uint64(e.Size) {
			return payload, false
		}
		total += int64(e.Length)
	}
	return payload, soundRuns(payload.Runs, total, size)
}

// soundRuns reports whether so many stored bytes hold size bytes of content.
func soundRuns(runs []Run, stored, size int64) bool {
	if len(runs) == 0 {
		return stored == size
	}
	for _, r := range runs {
		if r.Size < 0 || r.Size > size || r.Stored < r.Size || r.Stored > stored {
			return false
		}
		size -= r.Size
		stored -= r.Stored
	}
	return stored == 0 && size == 0 && len(runs) <= PartNumberMax
}
