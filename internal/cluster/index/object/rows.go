package object

import (
	"cmp"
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

	tableTreeHead    = 'H' // bucket, folder, name: as tableHead; and each subfolder that has a head below it
	tableTreeVersion = 'V' // bucket, folder, name, ^seq: as tableVersion; and each subfolder, see subfolderRow
	tableTreeNull    = 'N' // bucket, folder, name: as tableNull
	tableFolder      = 'D' // bucket, folder
	tableNode        = 'F' // bucket, id: where a file or a folder is
	tableTrash       = 'T' // bucket, ^seq: the deletions that can be undone, newest first
	tableJournal     = 'J' // bucket, ^number: the latest changes, newest first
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
		{Byte: tableTreeHead, Name: "tree heads", Value: engine.Message[indexpb.Record]},
		{Byte: tableTreeVersion, Name: "tree versions", Value: engine.Message[indexpb.Record]},
		{Byte: tableTreeNull, Name: "tree null versions"},
		{Byte: tableFolder, Name: "folders", Value: engine.Message[indexpb.Folder]},
		{Byte: tableNode, Name: "nodes", Value: engine.Message[indexpb.Node]},
		{Byte: tableTrash, Name: "trash", Value: engine.Message[indexpb.Deletion]},
		{Byte: tableJournal, Name: "journal", Value: engine.Message[indexpb.JournalEntry]},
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

// contentOf is the key and the seq under which the payload of a version of key is stored.
func contentOf(key string, rec *indexpb.Record) (string, uint64) {
	if len(rec.GetContentKey()) > 0 {
		key = string(rec.GetContentKey())
	}
	return key, cmp.Or(rec.GetContentSeq(), rec.GetSeq())
}

// payloadOf is the payload row of a version of key.
func (k keyspace) payloadOf(b id.Bucket, key string, rec *indexpb.Record) []byte {
	key, seq := contentOf(key, rec)
	return k.payload(b, key, seq)
}

// numbered is a row, or the beginning of rows, in a table that is ordered by a number within its bucket.
func (k keyspace) numbered(table byte, b id.Bucket, number uint64) []byte {
	return binary.BigEndian.AppendUint64(k.InBucket(table, b), number)
}

// entry is the row of a name in a folder, or the beginning of its rows.
func (k keyspace) entry(table byte, b id.Bucket, folder uint64, name string) []byte {
	return engine.AppendText(k.numbered(table, b, folder), name)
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

func (r rows) head(at address) (*indexpb.Record, error) { return r.record(r.keys().headRow(at)) }

// nullSeq is the place of the null version while it is not the head, 0 when there is none.
func (r rows) nullSeq(at address) (uint64, error) {
	raw, err := r.Get(r.keys().nullRow(at))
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
func (r rows) firstOther(at address) (first *indexpb.Record, err error) {
	err = r.eachOther(at, aboveAllSeqs, func(rec *indexpb.Record) (bool, error) {
		first = rec
		return false, nil
	})
	return first, err
}

// aboveAllSeqs is higher than the seq of any version.
const aboveAllSeqs = ^uint64(0)

// eachOther visits the versions that are not the head and whose seq is lower than below, the newest first.
func (r rows) eachOther(at address, below uint64, visit func(*indexpb.Record) (more bool, err error)) error {
	end := kv.PrefixEnd(r.keys().otherRows(at))
	return r.Walk(r.keys().otherRow(at, below-1), end, func(_, value []byte) (bool, error) {
		rec := new(indexpb.Record)
		if err := engine.Decode(value, rec); err != nil {
			return false, err
		}
		return visit(rec)
	})
}

// otherByID finds a version that is not the head, nil when there is none.
func (r rows) otherByID(at address, v id.Version) (*indexpb.Record, error) {
	seq := v.Seq()
	if v.IsNull() {
		var err error
		if seq, err = r.nullSeq(at); err != nil || seq == 0 {
			return nil, err
		}
	}
	rec, err := r.record(r.keys().otherRow(at, seq))
	if err != nil || !at.hasID(rec, v) {
		return nil, err
	}
	return rec, nil
}
