package object

import (
	"errors"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Exported is a version as its group stores it, for a backup. docs/formats/index.md says what the bytes are.
type Exported struct {
	Key     string
	Seq     uint64
	Record  []byte
	Extents int    // how many its payload has; those of parts are not among them
	Payload []byte // only with ExportQuery.Content; a delete marker has none
}

// ExportQuery asks for all versions of a bucket with all that is stored of them, delete markers included: by key, and
// the newest of a key first. At most Limit come, and fewer when they are large: those behind the one of Key and Seq, or
// from the first on when Key is empty.
type ExportQuery struct {
	Bucket  id.Bucket
	Key     string
	Seq     uint64
	Limit   int
	Content bool // with their payloads; those of parts are asked for with PartPayloadQuery
	// Hold lets the node that answers keep its state for the questions that follow.
	Hold bool
}

// ExportPage is a part of the versions of a bucket.
type ExportPage struct {
	Versions []Exported
	More     bool
}

// exportWeight is about how many bytes a page of an export has at most, but for its last version.
const exportWeight = 1 << 20

// Export returns versions as they are stored. A page that could not be completed is an error, never a short page.
func (v *View) Export(q ExportQuery) (page ExportPage, err error) {
	weight := 0
	start := historyStart{key: q.Key, seq: q.Seq}
	hasFlatKeys, err := v.walkHistory(q.Bucket, start, func(at address, rec *indexpb.Record) (bool, error) {
		page.More = len(page.Versions) >= q.Limit || weight >= exportWeight
		if page.More {
			return false, nil
		}
		rec.Folder = at.folder
		e, err := v.exportedRecord(q, at.key, rec, engine.Encode(rec))
		weight += len(e.Key) + len(e.Record) + len(e.Payload)
		page.Versions = append(page.Versions, e)
		return true, err
	})
	if err != nil {
		return ExportPage{}, err
	}
	if !hasFlatKeys || page.More {
		return page, nil
	}
	w, err := v.openVersions(VersionsQuery{Bucket: q.Bucket, KeyMarker: q.Key})
	if err != nil {
		return ExportPage{}, err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	if q.Key != "" && q.Seq > 0 {
		w.others.SeekGE(w.keys.version(q.Bucket, q.Key, q.Seq-1)) // a head is newer than all others, so that it was seen
	}
	for {
		row, isHead := w.lowest()
		if err := errors.Join(w.heads.Error(), w.others.Error()); err != nil || row == nil {
			return page, err
		}
		if page.More = len(page.Versions) >= q.Limit || weight >= exportWeight; page.More {
			return page, nil
		}
		it := w.others
		if isHead {
			it = w.heads
		}
		e, err := v.exported(q, row, it.Value())
		if err != nil {
			return ExportPage{}, err
		}
		weight += len(e.Key) + len(e.Record) + len(e.Payload)
		page.Versions = append(page.Versions, e)
		it.Next()
	}
}

func (v *View) exported(q ExportQuery, row, value []byte) (e Exported, err error) {
	if e.Key, _, err = engine.CutText(row[bucketLen:]); err != nil {
		return e, err
	}
	var rec indexpb.Record
	if err := engine.Decode(value, &rec); err != nil {
		return e, err
	}
	return v.exportedRecord(q, e.Key, &rec, append([]byte(nil), value...))
}

func (v *View) exportedRecord(q ExportQuery, key string, rec *indexpb.Record, encoded []byte) (e Exported, err error) {
	e = Exported{Key: key, Seq: rec.GetSeq(), Extents: int(rec.GetExtents()), Record: encoded}
	if !q.Content || rec.GetDeleteMarker() {
		return e, nil
	}
	if e.Payload, err = v.Get(v.keys().payloadOf(q.Bucket, key, rec)); err != nil {
		return e, fmt.Errorf("%w: version %d of %s/%q without its content: %w", engine.ErrCorrupt, e.Seq, q.Bucket, e.Key,
			err)
	}
	return e, nil
}

// Version reads what is stored of an exported version. Whether it is the latest one is not known.
func (e *Exported) Version(b id.Bucket) (Version, error) {
	var rec indexpb.Record
	if err := engine.Decode(e.Record, &rec); err != nil {
		return Version{}, err
	}
	v, err := recordFromPB(&rec)
	v.Bucket, v.Key = b, e.Key
	return v, err
}

// EncodePayload is the stored form of a payload.
func EncodePayload(p *Payload) []byte { return engine.Encode(payloadToPB(p)) }

// DecodePayload reads the stored form of a payload.
func DecodePayload(raw []byte) (Payload, error) {
	var m indexpb.Payload
	if err := engine.Decode(raw, &m); err != nil {
		return Payload{}, err
	}
	return payloadFromPB(&m)
}

// EncodeNotification is the stored form of a notification; nil when nobody is told anything.
func EncodeNotification(n *Notification) []byte {
	if len(n.Rules) == 0 {
		return nil
	}
	return engine.Encode(notificationToPB(n))
}

// DecodeNotification reads what EncodeNotification wrote.
func DecodeNotification(raw []byte) (Notification, error) {
	var m indexpb.Notification
	if len(raw) == 0 {
		return Notification{}, nil
	}
	if err := engine.Decode(raw, &m); err != nil {
		return Notification{}, err
	}
	return notificationFromPB(&m)
}

func exportToPB(p *ExportPage, m *indexpb.Answer) {
	m.Truncated = p.More
	for i := range p.Versions {
		e := &p.Versions[i]
		m.Exported = append(m.Exported, &indexpb.Exported{
			Key: []byte(e.Key), Seq: e.Seq, Extents: uint32(e.Extents),
			Record: e.Record, Payload: e.Payload,
		})
	}
}

func exportFromPB(m *indexpb.Answer) *ExportPage {
	p := &ExportPage{More: m.GetTruncated()}
	for _, e := range m.GetExported() {
		p.Versions = append(p.Versions, Exported{
			Key: string(e.GetKey()), Seq: e.GetSeq(), Extents: int(e.GetExtents()), Record: e.GetRecord(),
			Payload: e.GetPayload(),
		})
	}
	return p
}
