package object

import (
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// ToPB writes the question into the message that is sent.
func (q VersionQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Version{Version: &indexpb.VersionQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key), VersionId: versionIDToPB(q.ID), Content: uint32(max(0, q.Content)),
	}}
}

// ToPB writes the question into the message that is sent.
func (q PayloadQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Payload{Payload: &indexpb.PayloadQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key),
		Seq: q.Seq,
	}}
}

// ToPB writes the question into the message that is sent.
func (q PartPayloadQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Payload{Payload: &indexpb.PayloadQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key), Seq: q.Seq, Upload: q.Upload[:], Number: uint32(q.Number),
	}}
}

// ToPB writes the question into the message that is sent.
func (q UploadQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Upload{Upload: &indexpb.UploadQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key),
		Upload: q.Upload[:],
	}}
}

// ToPB writes the question into the message that is sent.
func (q PartsQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Parts{Parts: &indexpb.PartsQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key), Upload: q.Upload[:], After: uint32(max(0, q.After)),
		Limit: uint32(max(0, q.Limit)),
	}}
}

// ToPB writes the question into the message that is sent.
func (q ListQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Objects{Objects: &indexpb.ListingQuery{
		Bucket: uint64(q.Bucket), Prefix: []byte(q.Prefix), Delimiter: []byte(q.Delimiter), After: []byte(q.After),
		Max: uint32(max(0, q.Max)), Meta: q.Meta,
	}}
}

// ToPB writes the question into the message that is sent.
func (q VersionsQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Versions{Versions: &indexpb.ListingQuery{
		Bucket: uint64(q.Bucket), Prefix: []byte(q.Prefix), Delimiter: []byte(q.Delimiter), After: []byte(q.KeyMarker),
		VersionMarker: versionIDToPB(q.VersionMarker), Max: uint32(max(0, q.Max)),
	}}
}

// ToPB writes the question into the message that is sent.
func (q UploadsQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Uploads{Uploads: &indexpb.ListingQuery{
		Bucket: uint64(q.Bucket), Prefix: []byte(q.Prefix), Delimiter: []byte(q.Delimiter), After: []byte(q.KeyMarker),
		UploadMarker: uploadIDToPB(q.UploadMarker), Max: uint32(max(0, q.Max)),
	}}
}

// ToPB writes the question into the message that is sent.
func (q NotificationQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Notification{Notification: &indexpb.NotificationQuery{Bucket: uint64(q.Bucket)}}
}

// ToPB writes the question into the message that is sent.
func (q ExportQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Export{Export: &indexpb.ExportQuery{
		Bucket: uint64(q.Bucket), Key: []byte(q.Key), Seq: q.Seq, Limit: uint32(max(0, q.Limit)), Content: q.Content,
		Hold: q.Hold,
	}}
}

func uploadIDToPB(u *id.Upload) []byte {
	if u == nil {
		return nil
	}
	return u[:]
}

// QueryFromPB reads a question that ToPB wrote.
func QueryFromPB(m *indexpb.Question) (Query, error) {
	switch k := m.GetKind().(type) {
	case *indexpb.Question_Version:
		p := k.Version
		v, err := versionIDFromPB(p.GetVersionId())
		return VersionQuery{id.Bucket(p.GetBucket()), string(p.GetKey()), v, int(p.GetContent())}, err
	case *indexpb.Question_Payload:
		return payloadQueryFromPB(k.Payload)
	case *indexpb.Question_Upload:
		p := k.Upload
		u, err := uploadIDFromPB(p.GetUpload())
		return UploadQuery{id.Bucket(p.GetBucket()), string(p.GetKey()), deref(u)}, err
	case *indexpb.Question_Parts:
		p := k.Parts
		u, err := uploadIDFromPB(p.GetUpload())
		return PartsQuery{id.Bucket(p.GetBucket()), string(p.GetKey()), deref(u), int(p.GetAfter()), int(p.GetLimit())}, err
	case *indexpb.Question_Objects:
		p := k.Objects
		return ListQuery{
			id.Bucket(p.GetBucket()), string(p.GetPrefix()), string(p.GetDelimiter()), string(p.GetAfter()),
			int(p.GetMax()), p.GetMeta(),
		}, nil
	case *indexpb.Question_Versions:
		p := k.Versions
		v, err := versionIDFromPB(p.GetVersionMarker())
		return VersionsQuery{
			id.Bucket(p.GetBucket()), string(p.GetPrefix()), string(p.GetDelimiter()), string(p.GetAfter()),
			v, int(p.GetMax()),
		}, err
	case *indexpb.Question_Uploads:
		p := k.Uploads
		u, err := uploadIDFromPB(p.GetUploadMarker())
		return UploadsQuery{
			id.Bucket(p.GetBucket()), string(p.GetPrefix()), string(p.GetDelimiter()), string(p.GetAfter()),
			u, int(p.GetMax()),
		}, err
	case *indexpb.Question_Notification:
		return NotificationQuery{id.Bucket(k.Notification.GetBucket())}, nil
	case *indexpb.Question_FileLocks:
		return FileLocksQuery{id.Bucket(k.FileLocks.GetBucket())}, nil
	case *indexpb.Question_Export:
		p := k.Export
		return ExportQuery{
			id.Bucket(p.GetBucket()), string(p.GetKey()), p.GetSeq(), int(p.GetLimit()), p.GetContent(),
			p.GetHold(),
		}, nil
	default:
		return treeQueryFromPB(m)
	}
}

func payloadQueryFromPB(p *indexpb.PayloadQuery) (Query, error) {
	u, err := uploadIDFromPB(p.GetUpload())
	if u == nil {
		return PayloadQuery{id.Bucket(p.GetBucket()), string(p.GetKey()), p.GetSeq()}, err
	}
	return PartPayloadQuery{id.Bucket(p.GetBucket()), string(p.GetKey()), *u, int(p.GetNumber()), p.GetSeq()}, err
}

// versionIDFromPB reads a version id that may be absent.
func versionIDFromPB(raw []byte) (*id.Version, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	v := new(id.Version)
	return v, engine.Fill(v[:], raw)
}

func uploadIDFromPB(raw []byte) (*id.Upload, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	u := new(id.Upload)
	return u, engine.Fill(u[:], raw)
}

func deref(u *id.Upload) id.Upload {
	if u == nil {
		return id.Upload{}
	}
	return *u
}

// ToPB writes the answer into the message that is sent.
func (a *Answer) ToPB(m *indexpb.Answer) {
	if a.Version.Seq > 0 {
		m.Record, m.Latest, m.Versioned = recordToPB(&a.Version), a.Version.Latest, a.Version.Versioned
	}
	if a.Payload != nil {
		m.Payload = payloadToPB(a.Payload)
	}
	for i := range a.PartPayloads {
		m.PartPayloads = append(m.PartPayloads, payloadToPB(&a.PartPayloads[i]))
	}
	listingToPB(a, m)
	treeAnswerToPB(a, m)
	for i := range a.FileLocks {
		m.FileLocks = append(m.FileLocks, a.FileLocks[i].toPB())
	}
	if a.Upload != nil {
		m.Upload = uploadToPB(a.Upload)
	}
	if a.Notification != nil {
		m.Notification = notificationToPB(a.Notification)
	}
	if a.Exported != nil {
		exportToPB(a.Exported, m)
	}
	if a.Parts != nil && a.Parts.Upload.ID != (id.Upload{}) {
		m.Upload, m.Truncated = uploadToPB(&a.Parts.Upload), a.Parts.Truncated
		for i := range a.Parts.Parts {
			p := &a.Parts.Parts[i]
			m.Parts = append(m.Parts, &indexpb.PartEntry{Number: uint32(p.Number), Part: partToPB(p)})
		}
	}
}

func listingToPB(a *Answer, m *indexpb.Answer) {
	switch {
	case a.Objects != nil:
		m.Truncated, m.NextKey = a.Objects.Truncated, []byte(a.Objects.Next)
		m.Entries = entriesToPB(a.Objects.Entries)
	case a.Versions != nil:
		m.Truncated, m.NextKey, m.NextVersion = a.Versions.Truncated, []byte(a.Versions.NextKey),
			versionIDToPB(a.Versions.NextVersion)
		m.Entries = entriesToPB(a.Versions.Entries)
	case a.Uploads != nil:
		m.Truncated, m.NextKey, m.NextUpload = a.Uploads.Truncated, []byte(a.Uploads.NextKey),
			uploadIDToPB(a.Uploads.NextUpload)
		for i := range a.Uploads.Entries {
			e := &a.Uploads.Entries[i]
			out := &indexpb.ListingEntry{Key: []byte(e.Key)}
			if !e.CommonPrefix {
				out.UploadId, out.Upload = e.ID[:], uploadToPB(&e.Upload)
			}
			m.Entries = append(m.Entries, out)
		}
	}
}

func entriesToPB(entries []ListEntry) []*indexpb.ListingEntry {
	out := make([]*indexpb.ListingEntry, len(entries))
	for i := range entries {
		e := &entries[i]
		out[i] = &indexpb.ListingEntry{Key: []byte(e.Key), Latest: e.Latest, Folder: e.Folder.toPB()}
		if !e.CommonPrefix {
			out[i].Record = entryToPB(e)
		}
		if e.Meta != nil {
			out[i].Record.Meta = encodeMeta(e.Meta)
		}
	}
	return out
}

// entryToPB is the part of a record that entryOf reads.
func entryToPB(e *ListEntry) *indexpb.Record {
	v := Version{
		Seq: e.ID.Seq(), ID: e.ID, DeleteMarker: e.DeleteMarker, Size: e.Size, ETag: e.ETag, Modified: e.Modified,
		Meta: Meta{StorageClass: e.StorageClass, Owner: e.Owner}, ImportedAt: e.ImportedAt, Tree: TreeInfo{FileID: e.FileID},
	}
	p := recordToPB(&v)
	if e.Algorithm != 0 {
		p.Checksum = &indexpb.Checksum{Algorithm: uint32(e.Algorithm), Type: uint32(e.ChecksumType)}
	}
	return p
}

// AnswerFromPB reads the answer to a question. found says whether it was answered with what was asked for, which must
// then be there.
func AnswerFromPB(q Query, m *indexpb.Answer, found bool) (a Answer, err error) {
	if m.GetPayload() != nil {
		p, err := payloadFromPB(m.GetPayload())
		if err != nil {
			return a, err
		}
		a.Payload = &p
	}
	for _, part := range m.GetPartPayloads() {
		p, err := payloadFromPB(part)
		if err != nil {
			return a, err
		}
		a.PartPayloads = append(a.PartPayloads, p)
	}
	treeAnswerFromPB(m, &a)
	has := true
	switch q := q.(type) {
	case VersionQuery:
		if m.GetRecord() != nil {
			a.Version, err = recordFromPB(m.GetRecord())
			a.Version.Bucket, a.Version.Key = q.Bucket, q.Key
			a.Version.Latest, a.Version.Versioned = m.GetLatest(), m.GetVersioned()
		}
		has = a.Version.Seq > 0
	case PayloadQuery, PartPayloadQuery:
		has = a.Payload != nil
	case UploadQuery:
		if m.GetUpload() != nil {
			a.Upload = new(Upload)
			*a.Upload, err = upload(q.Bucket, q.Key, q.Upload, m.GetUpload())
		}
		has = a.Upload != nil
	case PartsQuery:
		a.Parts = &PartsPage{Truncated: m.GetTruncated()}
		if m.GetUpload() != nil {
			a.Parts.Upload, err = upload(q.Bucket, q.Key, q.Upload, m.GetUpload())
		}
		for _, p := range m.GetParts() {
			a.Parts.Parts = append(a.Parts.Parts, partFromPB(int(p.GetNumber()), p.GetPart()))
		}
	case ListQuery:
		a.Objects = &ListPage{Truncated: m.GetTruncated(), Next: string(m.GetNextKey())}
		a.Objects.Entries, err = entriesFromPB(m.GetEntries())
	case VersionsQuery:
		a.Versions = &VersionsPage{Truncated: m.GetTruncated(), NextKey: string(m.GetNextKey())}
		if a.Versions.NextVersion, err = versionIDFromPB(m.GetNextVersion()); err == nil {
			a.Versions.Entries, err = entriesFromPB(m.GetEntries())
		}
	case UploadsQuery:
		a.Uploads = &UploadsPage{Truncated: m.GetTruncated(), NextKey: string(m.GetNextKey())}
		if a.Uploads.NextUpload, err = uploadIDFromPB(m.GetNextUpload()); err == nil {
			a.Uploads.Entries, err = uploadEntriesFromPB(q.Bucket, m.GetEntries())
		}
	case NotificationQuery:
		a.Notification = new(Notification)
		*a.Notification, err = notificationFromPB(m.GetNotification())
	case ExportQuery:
		a.Exported = exportFromPB(m)
	case FileLocksQuery:
		for _, p := range m.GetFileLocks() {
			a.FileLocks = append(a.FileLocks, fileLockFromPB(p))
		}
	}
	if err == nil && found && !has {
		err = fmt.Errorf("%w: an answer without what was asked for", engine.ErrCorrupt)
	}
	return a, err
}

func entriesFromPB(ps []*indexpb.ListingEntry) ([]ListEntry, error) {
	out := make([]ListEntry, 0, len(ps))
	for _, p := range ps {
		e := ListEntry{Key: string(p.GetKey()), CommonPrefix: true}
		if p.GetRecord() != nil {
			var err error
			if e, err = entryOf(e.Key, p.GetRecord()); err != nil {
				return nil, err
			}
			if err := e.readMeta(p.GetRecord()); err != nil {
				return nil, err
			}
			e.Latest = p.GetLatest()
		}
		if p.GetFolder() != nil {
			e.Folder = new(nodeFromPB(p.GetFolder()))
		}
		out = append(out, e)
	}
	return out, nil
}

func uploadEntriesFromPB(b id.Bucket, ps []*indexpb.ListingEntry) (out []UploadEntry, err error) {
	for _, p := range ps {
		e := UploadEntry{Upload: Upload{Key: string(p.GetKey())}, CommonPrefix: true}
		if p.GetUpload() != nil {
			var u id.Upload
			if err := engine.Fill(u[:], p.GetUploadId()); err != nil {
				return nil, err
			}
			e.CommonPrefix = false
			if e.Upload, err = upload(b, e.Key, u, p.GetUpload()); err != nil {
				return nil, err
			}
		}
		out = append(out, e)
	}
	return out, nil
}
