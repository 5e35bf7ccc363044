package object

import (
	"errors"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Query asks one thing of the objects of a bucket. View.Answer answers it.
type Query interface {
	// ToPB writes the question into the message that is sent.
	ToPB(m *indexpb.Question)
	query()
}

// VersionQuery asks for a version of a key: the latest, or the one with the ID.
type VersionQuery struct {
	Bucket id.Bucket
	Key    string
	ID     *id.Version
	// Content is how many bytes of payloads may come along: that of the version if it fits, and then those of its parts,
	// from the first on.
	Content int
}

// PayloadQuery asks for the content of a version.
type PayloadQuery struct {
	Bucket id.Bucket
	Key    string
	Seq    uint64
}

// PartPayloadQuery asks for the content of a part, as View.PartPayload.
type PartPayloadQuery struct {
	Bucket id.Bucket
	Key    string
	Upload id.Upload
	Number int
	Seq    uint64
}

// UploadQuery asks for a multipart upload in progress.
type UploadQuery struct {
	Bucket id.Bucket
	Key    string
	Upload id.Upload
}

// PartsQuery asks for an upload in progress with some of its parts, as View.Parts.
type PartsQuery struct {
	Bucket id.Bucket
	Key    string
	Upload id.Upload
	After  int
	Limit  int
}

// NotificationQuery asks whom a bucket tells of what.
type NotificationQuery struct{ Bucket id.Bucket }

func (VersionQuery) query()      {}
func (PayloadQuery) query()      {}
func (PartPayloadQuery) query()  {}
func (UploadQuery) query()       {}
func (PartsQuery) query()        {}
func (ListQuery) query()         {}
func (VersionsQuery) query()     {}
func (UploadsQuery) query()      {}
func (NotificationQuery) query() {}
func (ExportQuery) query()       {}

// Answer is what became of a Query. Only what was asked for is set.
type Answer struct {
	Version      Version
	Payload      *Payload  // nil when it is larger than what was asked for
	PartPayloads []Payload // of the first parts in Payload.Parts
	Objects      *ListPage
	Versions     *VersionsPage
	Uploads      *UploadsPage
	Upload       *Upload
	Parts        *PartsPage
	Notification *Notification
	Exported     *ExportPage
	FileLocks    []FileLock
	Nodes        []Node
	Folders      []ExportedFolder
	Journal      []JournalEntry
}

// Whole tells that all of the version's content is described in the answer.
func (a *Answer) Whole() bool {
	return a.Version.DeleteMarker || a.Payload != nil && len(a.PartPayloads) == len(a.Payload.Parts)
}

// Answer answers a query. What is not there is an error, as that of the method for it. of is the bucket whose state
// belongs to the answer, since nothing was found or listed; nil when none does.
func (v *View) Answer(q Query) (a Answer, of *id.Bucket, err error) {
	switch q := q.(type) {
	case VersionQuery:
		err = v.askVersion(q, &a)
		return a, bucketIf(errors.Is(err, engine.ErrNotFound), q.Bucket), err
	case PayloadQuery:
		p, err := v.Payload(Version{Bucket: q.Bucket, Key: q.Key, Seq: q.Seq})
		return Answer{Payload: ifFound(&p, err)}, nil, err
	case PartPayloadQuery:
		p, err := v.PartPayload(q.Bucket, q.Key, q.Upload, PartRef{Number: q.Number, Seq: q.Seq})
		return Answer{Payload: ifFound(&p, err)}, nil, err
	case UploadQuery:
		up, err := v.Upload(q.Bucket, q.Key, q.Upload)
		return Answer{Upload: ifFound(&up, err)}, bucketIf(err != nil, q.Bucket), err
	case PartsQuery:
		p, err := v.Parts(q.Bucket, q.Key, q.Upload, q.After, q.Limit)
		return Answer{Parts: &p}, bucketIf(err != nil, q.Bucket), err
	case ListQuery:
		p, err := v.List(q)
		return Answer{Objects: &p}, bucketIf(len(p.Entries) == 0, q.Bucket), err
	case VersionsQuery:
		p, err := v.ListVersions(q)
		return Answer{Versions: &p}, bucketIf(len(p.Entries) == 0, q.Bucket), err
	case UploadsQuery:
		p, err := v.Uploads(q)
		return Answer{Uploads: &p}, bucketIf(len(p.Entries) == 0, q.Bucket), err
	case NotificationQuery:
		n, err := v.Notification(q.Bucket)
		return Answer{Notification: &n}, &q.Bucket, err
	case FileLocksQuery:
		s, err := v.State(q.Bucket)
		if err == nil {
			a.FileLocks, err = v.fileLocks(q.Bucket, s.FileLocks)
		}
		return a, nil, err
	case ExportQuery:
		p, err := v.Export(q)
		return Answer{Exported: &p}, &q.Bucket, err
	case FolderQuery:
		a.Nodes, err = v.Folder(q.Bucket, q.Path)
		return a, &q.Bucket, err
	case NodesQuery:
		a.Nodes, err = v.Nodes(q.Bucket, q.IDs)
		return a, &q.Bucket, err
	case TrashQuery:
		a.Nodes, err = v.Trash(q)
		return a, &q.Bucket, err
	case JournalQuery:
		a.Journal, err = v.Journal(q)
		return a, &q.Bucket, err
	case FolderExportQuery:
		a.Folders, err = v.ExportFolders(q)
		return a, &q.Bucket, err
	default:
		panic(fmt.Sprintf("index: ask query %T", q))
	}
}

func ifFound[T any](v *T, err error) *T {
	if err != nil {
		return nil
	}
	return v
}

func bucketIf(wanted bool, b id.Bucket) *id.Bucket {
	if wanted {
		return &b
	}
	return nil
}

// askVersion looks up a version and as much of its content as may come along.
func (v *View) askVersion(q VersionQuery, a *Answer) (err error) {
	if q.ID == nil {
		a.Version, err = v.Latest(q.Bucket, q.Key)
	} else {
		a.Version, err = v.ByID(q.Bucket, q.Key, *q.ID)
	}
	if err != nil || a.Version.DeleteMarker || q.Content <= 0 {
		return err
	}
	p, err := v.Payload(a.Version)
	if err != nil {
		return contradiction(err)
	}
	room := q.Content - weight(&p)
	if room < 0 {
		return nil
	}
	a.Payload = &p
	for _, ref := range p.Parts {
		part, err := v.PartPayload(q.Bucket, a.Version.ContentKey(), a.Version.Upload, ref)
		if err != nil {
			return contradiction(err)
		}
		if room -= weight(&part); room < 0 {
			return nil
		}
		a.PartPayloads = append(a.PartPayloads, part)
	}
	return nil
}

// contradiction keeps content that a record names and that is not there apart from a version that is not there.
func contradiction(err error) error {
	if errors.Is(err, engine.ErrNotFound) {
		return fmt.Errorf("%w: a version without its content", engine.ErrCorrupt)
	}
	return err
}

// weight is about how many bytes a payload takes when it is sent.
func weight(p *Payload) int {
	const extent, part, run = 48, 96, 48
	return len(p.Inline) + extent*len(p.Extents) + part*len(p.Parts) + run*len(p.Runs)
}
