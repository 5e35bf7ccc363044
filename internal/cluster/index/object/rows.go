package object

import (
	"encoding/binary"
	"errors"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// The tables of the objects: the first byte of a row's key within the group's state. Bytes are never reused for another
// purpose.
const (
	tableHead         = 'h' // bucket, key: the newest version, unless it is a delete marker
	tableVersion      = 'v' // bucket, key, ^seq: every other version, newest first
	tableNull         = 'n' // bucket, key: the seq of the null version while it stands in tableVersion
	tablePayload      = 'p' // bucket, key, seq: the content of a version
	tableUpload       = 'u' // bucket, key, upload
	tablePart         = 't' // bucket, key, upload, number
	tablePartData     = 'q' // bucket, key, upload, number, seq: the content of a part, also after the upload was completed
	tableNotification = 'w' // bucket: whom it tells of what
	tableFileLock     = 'l' // bucket, token
)

// Tables are those that the objects write.
func Tables() []engine.Table {
	return []engine.Table{
		{Byte: tableHead, Name: "heads", Value: engine.Message[indexpb.Record]},
		{Byte: tableVersion, Name: "versions", Value: engine.Message[indexpb.Record]},
		{Byte: tableNull, Name: "null versions"},
		{Byte: tablePayload, Name: "payloads", Value: engine.Message[indexpb.Payload]},
		{Byte: tableUpload, Name: "uploads", Value: engine.Message[indexpb.Upload]},
		{Byte: tablePart, Name: "parts", Value: engine.Message[indexpb.Part]},
		{Byte: tablePartData, Name: "part payloads", Value: engine.Message[indexpb.Payload]},
		{Byte: tableNotification, Name: "notifications", Value: engine.Message[indexpb.Notification]},
		{Byte: tableFileLock, Name: "file locks", Value: engine.Message[indexpb.FileLock]},
	}
}

const (
	bucketLen = 8
	seqLen    = 8
	numberLen = 2
	uploadLen = len(id.Upload{})
)

// keyspace builds the keys of the objects' rows.
type keyspace struct{ engine.Keys }

func (k keyspace) version(b id.Bucket, key string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(k.OfText(tableVersion, b, key), ^seq)
}

func (k keyspace) payload(b id.Bucket, key string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(k.OfText(tablePayload, b, key), seq)
}

func (k keyspace) ofUpload(table byte, b id.Bucket, key string, u id.Upload) []byte {
	return append(k.OfText(table, b, key), u[:]...)
}

func (k keyspace) part(b id.Bucket, key string, u id.Upload, number int) []byte {
	return binary.BigEndian.AppendUint16(k.ofUpload(tablePart, b, key, u), uint16(number))
}

func (k keyspace) partData(b id.Bucket, key string, u id.Upload, number int, seq uint64) []byte {
	row := binary.BigEndian.AppendUint16(k.ofUpload(tablePartData, b, key, u), uint16(number))
	return binary.BigEndian.AppendUint64(row, seq)
}

// Released is the beginning of the payload rows that an entry of the release queue means.
func Released(keys engine.Keys, p *indexpb.Release) ([]byte, error) {
	k, b, key := keyspace{keys}, id.Bucket(p.GetBucket()), string(p.GetKey())
	var upload id.Upload
	if err := engine.Fill(upload[:], p.GetUpload()); err != nil {
		return nil, err
	}
	switch p.GetKind() {
	case indexpb.Release_VERSION:
		return k.payload(b, key, p.GetSeq()), nil
	case indexpb.Release_PART:
		return k.partData(b, key, upload, int(p.GetNumber()), p.GetSeq()), nil
	case indexpb.Release_UPLOAD:
		return k.ofUpload(tablePartData, b, key, upload), nil
	case indexpb.Release_BUCKET:
		return k.InBucket(tablePartData, b), nil
	default:
		return nil, fmt.Errorf("%w: release of kind %s", engine.ErrFormat, p.GetKind())
	}
}

// rows reads the objects' rows, for commands and for views.
type rows struct{ engine.View }

func (r rows) keys() keyspace { return keyspace{r.Keys} }

// record returns the row of a version, nil when there is none.
func (r rows) record(key []byte) (*indexpb.Record, error) {
	m := new(indexpb.Record)
	found, err := r.Read(key, m)
	if !found {
		return nil, err
	}
	return m, err
}

func (r rows) head(b id.Bucket, key string) (*indexpb.Record, error) {
	return r.record(r.OfText(tableHead, b, key))
}

// nullSeq is the place of the null version while it is not the head, 0 when there is none.
func (r rows) nullSeq(b id.Bucket, key string) (uint64, error) {
	raw, err := r.Get(r.OfText(tableNull, b, key))
	if errors.Is(err, kv.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if len(raw) != 1+seqLen || raw[0] != engine.Format {
		return 0, fmt.Errorf("%w: null version of %d bytes", engine.ErrCorrupt, len(raw))
	}
	return binary.BigEndian.Uint64(raw[1:]), nil
}

// firstOther is the newest version of the key among those that are not its head, nil when there is none.
func (r rows) firstOther(b id.Bucket, key string) (rec *indexpb.Record, err error) {
	prefix := r.OfText(tableVersion, b, key)
	err = r.Walk(prefix, kv.PrefixEnd(prefix), func(_, value []byte) (bool, error) {
		rec = new(indexpb.Record)
		return false, engine.Decode(value, rec)
	})
	if err != nil {
		return nil, err
	}
	return rec, nil
}

// otherByID finds a version that is not the head, nil when there is none.
func (r rows) otherByID(b id.Bucket, key string, v id.Version) (*indexpb.Record, error) {
	seq := v.Seq()
	if v.IsNull() {
		var err error
		if seq, err = r.nullSeq(b, key); err != nil || seq == 0 {
			return nil, err
		}
	}
	rec, err := r.record(r.keys().version(b, key, seq))
	if err != nil || rec == nil || recordID(rec) != v {
		return nil, err
	}
	return rec, nil
}
