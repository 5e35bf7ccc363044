package object

import (
	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// BeginImport prepares a bucket that was never used for the versions of a backup: it gets their rules, and whatever is
// written later comes after them.
type BeginImport struct {
	Bucket  id.Bucket
	LastSeq uint64 // the highest of all versions that are to come
	Rules   engine.BucketRules
	// LastNumber is that of the tree which was backed up. 0: the bucket was flat, or was being converted.
	LastNumber uint64
}

// NeedsFormat is the format that the cluster needs for what stands in the command.
func (c BeginImport) NeedsFormat() uint32 {
	if c.LastNumber > 0 {
		return format.Six
	}
	return format.Two
}

// Import writes versions as they once were: each keeps its place, and so its id, its time and its lock. Each answers
// for itself in Result.Results. One that is there already, or that a later write replaced, is left as it is and answers
// OK, so that an import may be repeated. No event is told of it, and no quota holds it up.
type Import struct {
	Bucket   id.Bucket
	Epoch    block.Epoch // read before the first block was stored
	Layout   uint64      // as in Put
	Versions []Imported
}

// Imported is a version with its content.
type Imported struct {
	Version Version // with ID and Seq; Bucket, Latest and Versioned mean nothing
	Payload Payload
	// Upload is an upload in progress that has the parts which Payload names; it is over with the import. Zero: the
	// content is not in parts.
	Upload id.Upload
}

func (c *change) beginImport(p *indexpb.BeginImport) (*indexpb.Result, error) {
	rule := engine.LockRuleFromPB(p.GetLock())
	mode := engine.Versioning(p.GetVersioning())
	if !soundRule(rule) || mode > engine.Suspended || rule.Enabled && mode != engine.Enabled {
		return engine.Refuse(engine.Invalid), nil
	}
	fresh := c.state.Seq == 0 && c.state.Versioning == engine.Unversioned && !c.state.Lock.Enabled
	repeated := c.state.Seq >= p.GetLastSeq() && c.state.Versioning == mode && c.state.Lock == rule
	if !fresh && !repeated {
		return engine.Refuse(engine.StateConflict), nil
	}
	if fresh && p.GetLastNumber() > 0 {
		c.state.Tree = engine.TreeState{Stage: engine.Tree, LastNumber: max(c.state.Tree.LastNumber, p.GetLastNumber())}
	}
	c.state.Seq, c.state.Versioning, c.state.Lock = max(c.state.Seq, p.GetLastSeq()), mode, rule
	return engine.Accept(), nil
}

func (c *change) importAll(p *indexpb.Import) (*indexpb.Result, error) {
	result := engine.Accept()
	for _, v := range p.GetVersions() {
		one, err := c.importVersion(v, importing{p})
		if err != nil {
			return nil, err
		}
		result.Results = append(result.Results, one)
	}
	return result, nil
}

// importing is an import as the writer of new blocks.
type importing struct{ *indexpb.Import }

// GetCopied is false: all blocks were put.
func (importing) GetCopied() bool { return false }

func (c *change) importVersion(p *indexpb.Imported, w engine.Writer) (*indexpb.Result, error) {
	rec := p.GetRecord()
	if !soundKey(p.GetKey()) || rec == nil || !soundID(rec.GetOwner(), len(id.Account{})) || rec.GetSeq() == 0 ||
		rec.GetSeq() > c.state.Seq {
		return engine.Refuse(engine.Invalid), nil
	}
	if code := c.admitLock(rec.GetLock()); code != engine.OK {
		return engine.Refuse(code), nil
	}
	ch, err := c.chainOfImported(string(p.GetKey()), rec)
	if err != nil {
		return nil, err
	}
	if known, err := ch.knows(rec); known || err != nil {
		return engine.Accept(), err
	}
	if !ch.at.inTree && !clearTreeFields(ch.key, rec) {
		return engine.Refuse(engine.Invalid), nil
	}
	refusal, err := c.importContent(ch.key, p, w)
	if err != nil || refusal != nil {
		return refusal, err
	}
	if err := ch.adopt(rec); err != nil {
		return nil, err
	}
	if err := ch.insert(rec); err != nil {
		return nil, err
	}
	return engine.Accept(), ch.settle(formerContent)
}

// knows tells whether the key has the version, or a later null version that replaced it.
func (ch *chain) knows(rec *indexpb.Record) (bool, error) {
	if ch.isHead(rec) || rec.Virtual && ch.at.deletion != nil {
		return true, nil
	}
	other, err := ch.record(ch.keys().otherRow(ch.at, rec.Seq))
	if err != nil || other != nil || !rec.Null {
		return other != nil, err
	}
	null, err := ch.null()
	return null != nil, err
}

// importContent writes the content of a version. A result is the refusal.
func (c *change) importContent(key string, p *indexpb.Imported, w engine.Writer) (refusal *indexpb.Result, err error) {
	rec := p.GetRecord()
	rec.Upload, rec.Parts, rec.Extents = nil, 0, 0
	switch {
	case rec.GetDeleteMarker():
		if rec.GetSize() != 0 || p.GetPayload() != nil {
			return engine.Refuse(engine.Invalid), nil
		}
		return nil, nil
	case len(p.GetUpload()) > 0:
		return c.importParts(key, p)
	}
	payload, ok := soundPayload(p.GetPayload(), rec.GetSize())
	if !ok || len(payload.Parts) > 0 {
		return engine.Refuse(engine.Invalid), nil
	}
	blocks, refusal, err := c.tx.Claim(payload.Extents, w)
	if err != nil || refusal != nil {
		return refusal, err
	}
	rec.Extents = uint32(len(payload.Extents))
	if err := c.tx.Set(c.keys().payloadOf(c.bucket, key, rec), p.GetPayload()); err != nil {
		return nil, err
	}
	return nil, c.tx.Refer(blocks)
}

// importParts makes the parts of an upload the content of a version.
func (c *change) importParts(key string, p *indexpb.Imported) (refusal *indexpb.Result, err error) {
	rec, named := p.GetRecord(), p.GetPayload().GetParts()
	key, _ = contentOf(key, rec)
	if len(p.GetUpload()) != uploadLen || !ascending(named) {
		return engine.Refuse(engine.Invalid), nil
	}
	upload := id.Upload(p.GetUpload())
	exists, err := c.Read(c.keys().ofUpload(tableUpload, c.bucket, key, upload), new(indexpb.Upload))
	if err != nil || !exists {
		return engine.Refuse(engine.NoSuchUpload), err
	}
	parts, err := c.partsOf(key, upload)
	if err != nil {
		return nil, err
	}
	if size, same := resolveParts(named, parts); !same || size != rec.GetSize() {
		return engine.Refuse(engine.PartsChanged), nil
	}
	rec.Upload, rec.Parts = p.GetUpload(), uint32(len(named))
	if err := c.tx.Set(c.keys().payloadOf(c.bucket, key, rec), &indexpb.Payload{Parts: named}); err != nil {
		return nil, err
	}
	return nil, c.endUpload(key, upload, parts, named)
}

// insert writes a version at its place among those of its key, whose content is written.
func (ch *chain) insert(rec *indexpb.Record) error {
	newest := ch.head
	if newest == nil && ch.hasOthers() {
		var err error
		if newest, err = ch.firstOther(ch.at); err != nil {
			return err
		}
	}
	if newest == nil || newest.Seq < rec.Seq {
		return ch.push(rec)
	}
	if err := ch.count(rec); err != nil {
		return err
	}
	return ch.writeOther(rec)
}
