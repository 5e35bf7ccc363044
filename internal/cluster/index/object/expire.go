package object

import (
	"bytes"
	"slices"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// ExpiriesMax is the most expiries of one Expire, and KeepMax the most newer versions that one can ask for.
const (
	ExpiriesMax = 1000
	KeepMax     = 100
)

// ExpiryKind is what a lifecycle rule ends.
type ExpiryKind uint8

const (
	// ExpireObject deletes the object as a client does, which leaves a delete marker where the bucket's versioning says
	// so.
	ExpireObject ExpiryKind = iota + 1
	// ExpireNoncurrent removes a version that is not the newest of its key.
	ExpireNoncurrent
	// ExpireMarker removes a delete marker that is the only version of its key.
	ExpireMarker
	// ExpireUpload drops a multipart upload.
	ExpireUpload
)

// Expiry is a version, or an upload, that was judged by a lifecycle rule. The judgement was made elsewhere, from a
// state that may be old by now. It is carried out only if all that it depended on still holds; else it is
// PreconditionFailed, and the key is judged again another day.
type Expiry struct {
	Key  string
	Kind ExpiryKind
	// Seq is the version that was judged. Nothing that was written since can be taken for it, under "null" neither. 0 for
	// an upload.
	Seq uint64
	// Newest, with ExpireNoncurrent, is what was the newest version of the key: while it is there, the judged one has not
	// become current again.
	Newest uint64
	// Keep, with ExpireNoncurrent, is how many noncurrent versions must be newer, at most KeepMax.
	Keep int
	// Tags are those that the version was judged by.
	Tags []Tag
	// Random is for the id of a delete marker.
	Random [8]byte
	// Upload, with ExpireUpload, is the upload; its id is never given again.
	Upload id.Upload
}

// Expire carries out what lifecycle rules decided in one bucket, at most ExpiriesMax at once. Each answers for itself
// in Result.Results: OK with what was removed or the delete marker that was made, PreconditionFailed, Locked, or
// NoSuchUpload.
type Expire struct {
	Bucket id.Bucket
	// Now is what retentions are held against, as in Delete, and the time of delete markers.
	Now      time.Time
	Owner    id.Account // of delete markers
	Expiries []Expiry
}

func (c *change) expire(p *indexpb.Expire) (*indexpb.Result, error) {
	c.tx.CorrectDate(&p.Now)
	c.tx.Made = p.Now
	if len(p.GetExpiries()) > ExpiriesMax || !soundID(p.GetOwner(), len(id.Account{})) {
		return engine.Refuse(engine.Invalid), nil
	}
	all := engine.Accept()
	for _, e := range p.GetExpiries() {
		one, err := c.expireOne(p, e)
		if err != nil {
			return nil, err
		}
		all.Results = append(all.Results, one)
	}
	return all, nil
}

func (c *change) expireOne(p *indexpb.Expire, e *indexpb.Expiry) (*indexpb.Result, error) {
	if !soundKey(e.GetKey()) || e.GetKeep() > KeepMax {
		return engine.Refuse(engine.Invalid), nil
	}
	if ExpiryKind(e.GetKind()) == ExpireUpload {
		return c.abortUpload(&indexpb.AbortUpload{Bucket: p.GetBucket(), Key: e.GetKey(), Upload: e.GetUpload()})
	}
	if !c.spendOnKey(e.GetKey()) {
		return engine.Refuse(engine.NotAtomic), nil
	}
	ch, rec, err := c.findVersion(e.GetKey(), withSeq(e.GetSeq()))
	if err != nil {
		return nil, err
	}
	if same, err := sameTags(rec, e.GetTags()); err != nil || !same {
		return engine.Refuse(engine.PreconditionFailed), err
	}
	switch ExpiryKind(e.GetKind()) {
	case ExpireObject:
		if !ch.isHead(rec) || ch.at.deletion != nil {
			return engine.Refuse(engine.PreconditionFailed), nil
		}
		return ch.deleteObject(&indexpb.Delete{Modified: p.GetNow(), Random: e.GetRandom(), Owner: p.GetOwner()}, byRule)
	case ExpireNoncurrent:
		return ch.expireRecord(rec, p.GetNow(), func() (bool, error) { return ch.isNoncurrent(rec, e) })
	case ExpireMarker:
		return ch.expireRecord(rec, p.GetNow(), func() (bool, error) { return ch.isAlone(rec) })
	default:
		return engine.Refuse(engine.Invalid), nil
	}
}

// expireRecord removes a version for good, if the judgement still holds and no lock keeps it.
func (ch *chain) expireRecord(rec *indexpb.Record, now int64, holds func() (bool, error)) (*indexpb.Result, error) {
	if ok, err := holds(); err != nil || !ok {
		return engine.Refuse(engine.PreconditionFailed), err
	}
	if hides, err := ch.hidesFileInDeletedFolder(rec); err != nil || hides {
		return engine.Refuse(engine.PreconditionFailed), err
	}
	if locked(rec.GetLock(), ch.tx.NotAfter(now), false) {
		return engine.Refuse(engine.Locked), nil
	}
	return ch.removeForGood(rec, byRule.gone)
}

// bySeq is the version of the key at that place, nil when there is none.
func (ch *chain) bySeq(seq uint64) (*indexpb.Record, error) {
	if ch.head != nil && ch.head.Seq == seq {
		return ch.head, nil
	}
	if marker := ch.at.virtualMarker(ch.head); marker != nil && marker.Seq == seq {
		return marker, nil
	}
	if seq == 0 || !ch.hasOthers() {
		return nil, nil
	}
	return ch.record(ch.keys().otherRow(ch.at, seq))
}

// sameTags tells whether a version is there and has exactly the tags.
func sameTags(rec *indexpb.Record, tags []*indexpb.Pair) (bool, error) {
	if rec == nil {
		return false, nil
	}
	have, err := tagsOf(rec)
	return slices.EqualFunc(have, tags, func(a, b *indexpb.Pair) bool {
		return bytes.Equal(a.GetName(), b.GetName()) && bytes.Equal(a.GetValue(), b.GetValue())
	}), err
}

func tagsOf(rec *indexpb.Record) ([]*indexpb.Pair, error) {
	if len(rec.GetMeta()) == 0 {
		return nil, nil
	}
	var meta indexpb.Meta
	err := engine.Decode(rec.GetMeta(), &meta)
	return meta.GetTags(), err
}

// isNoncurrent tells whether what was the newest version is still there, and enough noncurrent ones are newer than the
// judged one. It reads at most KeepMax+1 rows.
func (ch *chain) isNoncurrent(rec *indexpb.Record, e *indexpb.Expiry) (bool, error) {
	if ch.at.deletion != nil {
		return ch.isNoncurrentInDeletedFolder(rec, e)
	}
	newest, err := ch.bySeq(e.GetNewest())
	if err != nil || newest == nil || newest.Seq <= rec.Seq {
		return false, err
	}
	left := int(e.GetKeep()) + 1 // the current one is newer too
	if ch.head != nil {
		left--
	}
	if left == 0 {
		return true, nil
	}
	err = ch.newestOthers(func(other *indexpb.Record) bool {
		if other.Seq > rec.Seq {
			left--
		}
		return other.Seq > rec.Seq && left > 0
	})
	return left == 0, err
}

// isAlone tells whether a delete marker is the only version of its key.
func (ch *chain) isAlone(rec *indexpb.Record) (bool, error) {
	if ch.head != nil || !rec.DeleteMarker {
		return false, nil
	}
	count := 0
	err := ch.newestOthers(func(*indexpb.Record) bool {
		count++
		return count < 2
	})
	return count == 1, err
}

// newestOthers calls f for the versions that are not the head, the newest first, until it returns false.
func (ch *chain) newestOthers(f func(*indexpb.Record) bool) error {
	return ch.eachOther(ch.at, aboveAllSeqs, func(rec *indexpb.Record) (bool, error) { return f(rec), nil })
}
