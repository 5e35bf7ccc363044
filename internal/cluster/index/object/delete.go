package object

import (
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

func (c *change) deleteMany(p *indexpb.DeleteMany) (*indexpb.Result, error) {
	all := engine.Accept()
	for _, d := range p.GetDeletes() {
		one, err := c.delete(d)
		if err != nil {
			return nil, err
		}
		all.Results = append(all.Results, one)
	}
	return all, nil
}

func (c *change) delete(p *indexpb.Delete) (*indexpb.Result, error) {
	c.tx.CorrectDate(&p.Modified)
	c.tx.Made = p.Modified
	if !soundKey(p.GetKey()) ||
		!soundID(p.GetVersionId(), len(id.Version{})) || !soundID(p.GetOwner(), len(id.Account{})) {
		return engine.Refuse(engine.Invalid), nil
	}
	if !c.spendOnKey(p.GetKey()) {
		return engine.Refuse(engine.NotAtomic), nil
	}
	if p.VersionId != nil {
		ch, rec, err := c.findVersion(p.GetKey(), withID(id.Version(p.GetVersionId())))
		if err != nil {
			return nil, err
		}
		return ch.deleteVersion(p, rec)
	}
	ch, err := c.chain(p.GetKey())
	if err != nil {
		return nil, err
	}
	return ch.deleteObject(p, byClient)
}

// deleteObject removes the object as the bucket's versioning says. (S3: "Deleting object versions from a
// versioning-enabled bucket", "… from a versioning-suspended bucket")
func (ch *chain) deleteObject(p *indexpb.Delete, events removal) (*indexpb.Result, error) {
	if code := ch.mayChange(p.GetCondition(), true); code != engine.OK {
		return engine.Refuse(code), nil
	}
	replaced, err := ch.replaced()
	if err != nil {
		return nil, err
	}
	if ch.state.Versioning == engine.Unversioned {
		if replaced == nil {
			return engine.Accept(), nil
		}
		return ch.removeForGood(replaced, events.gone)
	}
	marker := &indexpb.Record{DeleteMarker: true, Modified: p.GetModified(), Owner: p.GetOwner()}
	if err := ch.name(marker, p.GetRandom()); err != nil {
		return nil, err
	}
	marker.SetAside = p.GetSetAside() && marker.File != 0
	return (&write{chain: ch, replaced: replaced}).finish(marker, events.marked)
}

// removeForGood removes a version, and tells of it.
func (ch *chain) removeForGood(rec *indexpb.Record, event string) (*indexpb.Result, error) {
	if err := ch.remove(rec); err != nil {
		return nil, err
	}
	if err := ch.settleAndJournal(formerContent, Restored); err != nil {
		return nil, err
	}
	return ch.wrote(rec, false), ch.tell(event, ch.key, rec)
}

// deleteVersion removes one version for good, unless it is locked. A version that does not exist is no error: deleting
// is idempotent in S3.
func (ch *chain) deleteVersion(p *indexpb.Delete, rec *indexpb.Record) (*indexpb.Result, error) {
	live := rec
	if rec != nil && rec.DeleteMarker {
		live = nil
	}
	if code := check(p.GetCondition(), live); code != engine.OK {
		return engine.Refuse(code), nil
	}
	if rec == nil {
		return engine.Accept(), nil
	}
	switch hides, err := ch.hidesFileInDeletedFolder(rec); {
	case err != nil:
		return nil, err
	case hides:
		return ch.uncover(p, rec)
	}
	// Without a delete marker an earlier version may be the present one again.
	changesHead := ch.isHead(rec) || ch.head == nil && rec.DeleteMarker
	if changesHead && ch.at.deletion == nil && ch.isBlocked(p.GetCondition(), true) {
		return engine.Refuse(engine.FileLocked), nil
	}
	if locked(rec.GetLock(), ch.tx.NotAfter(p.GetNow()), p.GetBypass()) {
		return engine.Refuse(engine.Locked), nil
	}
	return ch.removeForGood(rec, EventDelete)
}

func (ch *chain) byID(v id.Version) (*indexpb.Record, error) {
	if ch.at.hasID(ch.head, v) {
		return ch.head, nil
	}
	if marker := ch.at.virtualMarker(ch.head); marker != nil && recordID(marker) == v {
		return marker, nil
	}
	if !ch.hasOthers() {
		return nil, nil
	}
	return ch.otherByID(ch.at, v)
}
