package object

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// View reads the objects, and what all models of the group share. It is as consistent as its reader: what must agree is
// read from one snapshot.
type View struct{ rows }

// NewView returns a view of the group whose rows live in space.
func NewView(space kv.Space, r kv.Reader) View { return View{rows{engine.NewView(space, r)}} }

// Latest is the newest version of the key. Without one the error is ErrNotFound. When it is a delete marker, the marker
// is returned with an error that is both ErrNotFound and ErrDeleteMarker.
func (v *View) Latest(b id.Bucket, key string) (Version, error) {
	rec, err := v.head(flatAddress(b, key)) // first, so that a hit in a flat bucket takes one read
	if err == nil && rec == nil {
		rec, err = v.latestWithoutFlatHead(b, key)
	}
	if err != nil || rec == nil {
		return Version{}, cmp.Or(err, engine.ErrNotFound)
	}
	found, err := v.version(b, key, rec, true)
	if err == nil && found.DeleteMarker {
		err = ErrLatestIsMarker
	}
	return found, err
}

func (v *View) latestWithoutFlatHead(b id.Bucket, key string) (*indexpb.Record, error) {
	state, err := v.State(b)
	if err != nil {
		return nil, err
	}
	at, err := v.currentAddress(b, state.Tree, key)
	if err != nil {
		return nil, err
	}
	if at.inTree {
		if head, err := v.head(at); head != nil || err != nil {
			return head, err
		}
	}
	switch {
	case state.Versions == state.Objects:
		return nil, nil
	case !at.inTree:
		return v.firstOther(at)
	}
	all, err := v.addresses(b, state.Tree, key)
	if err != nil {
		return nil, err
	}
	return v.newest(all)
}

// ByID is one version of the key. Without it the error is ErrNotFound. A delete marker is returned with
// ErrDeleteMarker.
func (v *View) ByID(b id.Bucket, key string, want id.Version) (Version, error) {
	state, err := v.State(b)
	if err != nil {
		return Version{}, err
	}
	all, err := v.addresses(b, state.Tree, key)
	if err != nil {
		return Version{}, err
	}
	_, rec, err := v.findByID(all, want)
	if err != nil || rec == nil {
		return Version{}, cmp.Or(err, engine.ErrNotFound)
	}
	newest, err := v.newest(all)
	if err != nil {
		return Version{}, err
	}
	found, err := v.version(b, key, rec, rec.Seq == newest.GetSeq())
	if err == nil && found.DeleteMarker {
		err = ErrDeleteMarker
	}
	return found, err
}

// isNewest tells whether a version that is not a head is the newest of its key.
func (v *View) isNewest(b id.Bucket, key string, rec *indexpb.Record, hasHead bool) (bool, error) {
	if hasHead || !rec.DeleteMarker {
		return false, nil
	}
	first, err := v.firstOther(flatAddress(b, key))
	return first != nil && first.Seq == rec.Seq, err
}

func (v *View) version(b id.Bucket, key string, rec *indexpb.Record, latest bool) (Version, error) {
	out, err := recordFromPB(rec)
	if err != nil {
		return Version{}, fmt.Errorf("version %d of %s/%q: %w", rec.GetSeq(), b, key, err)
	}
	out.Bucket, out.Key, out.Latest, out.Versioned = b, key, latest, true
	if rec.GetNull() { // the others are proof enough
		rules, err := v.Rules(b)
		out.Versioned = rules.Versioning != engine.Unversioned
		return out, err
	}
	return out, nil
}

// Payload is the content of a version that this view returned. A delete marker has none: ErrDeleteMarker.
func (v *View) Payload(of Version) (Payload, error) {
	if of.DeleteMarker {
		return Payload{}, ErrDeleteMarker
	}
	return v.payload(v.keys().payload(of.Bucket, of.ContentKey(), of.ContentSeq()))
}

// PartPayload is the content of a part: of an upload in progress, or, with Version.Upload, of a version that it made.
// Only Number and Seq of the reference count. ErrNotFound reports that the part was replaced or dropped.
func (v *View) PartPayload(b id.Bucket, key string, u id.Upload, part PartRef) (Payload, error) {
	return v.payload(v.keys().partData(b, key, u, part.Number, part.Seq))
}

func (v *View) payload(row []byte) (Payload, error) {
	var m indexpb.Payload
	found, err := v.Read(row, &m)
	if err != nil {
		return Payload{}, err
	}
	if !found {
		return Payload{}, fmt.Errorf("content: %w", engine.ErrNotFound)
	}
	return payloadFromPB(&m)
}

// Upload is a multipart upload in progress, or ErrNoUpload.
func (v *View) Upload(b id.Bucket, key string, u id.Upload) (Upload, error) {
	var m indexpb.Upload
	found, err := v.Read(v.keys().ofUpload(tableUpload, b, key, u), &m)
	if err != nil {
		return Upload{}, err
	}
	if !found {
		return Upload{}, ErrNoUpload
	}
	return upload(b, key, u, &m)
}

func upload(b id.Bucket, key string, u id.Upload, m *indexpb.Upload) (Upload, error) {
	out, err := uploadFromPB(m)
	if err != nil {
		return Upload{}, fmt.Errorf("upload %s of %s/%q: %w", u, b, key, err)
	}
	out.Bucket, out.Key, out.ID = b, key, u
	return out, nil
}

// Notification is whom the bucket tells of what.
func (v *View) Notification(b id.Bucket) (Notification, error) {
	var m indexpb.Notification
	if _, err := v.Read(v.InBucket(tableNotification, b), &m); err != nil {
		return Notification{}, err
	}
	return notificationFromPB(&m)
}

// PartsPage is an upload with a part of a listing of its parts, by number.
type PartsPage struct {
	Upload    Upload // zero from a node that runs an older program: it has to be asked for
	Parts     []Part
	Truncated bool // there are more
}

// Parts returns an upload in progress with up to limit of its parts, those with numbers above after. ErrNoUpload
// reports that it is not in progress.
func (v *View) Parts(b id.Bucket, key string, u id.Upload, after, limit int) (p PartsPage, err error) {
	if p.Upload, err = v.Upload(b, key, u); err != nil || limit <= 0 || after >= PartNumberMax {
		return p, err
	}
	lower := v.keys().part(b, key, u, max(0, after)+1)
	upper := v.keys().part(b, key, u, PartNumberMax+1)
	err = v.Walk(lower, upper, func(row, value []byte) (bool, error) {
		if p.Truncated = len(p.Parts) == limit; p.Truncated {
			return false, nil
		}
		var m indexpb.Part
		if err := engine.Decode(value, &m); err != nil {
			return false, err
		}
		number := binary.BigEndian.Uint16(row[len(row)-numberLen:])
		p.Parts = append(p.Parts, partFromPB(int(number), &m))
		return true, nil
	})
	return p, err
}
