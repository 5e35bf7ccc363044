package object

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/checksum"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// Limits of what a bucket's index stores.
const (
	// InlineMax is the largest content, in bytes, that is stored in the index itself instead of in blocks.
	InlineMax = 16 << 10
	// KeyMax is the longest object key, in bytes of UTF-8 (S3: "Creating object key names").
	KeyMax = 1024
	// ACLMax is the longest access control list, in bytes.
	ACLMax = 8 << 10
	// PartNumberMax is the highest part number (S3: "Multipart upload limits").
	PartNumberMax = 10000
)

var (
	// ErrDeleteMarker reports that the version asked for is a delete marker: it has no content.
	ErrDeleteMarker = errors.New("index: version is a delete marker")
	// ErrNoUpload reports that the upload never was, was aborted, or was completed.
	ErrNoUpload = errors.New("index: upload not found")
	// ErrLatestIsMarker is both: there is no object, and the reason is a marker that S3 tells about.
	ErrLatestIsMarker = fmt.Errorf("%w: %w", engine.ErrNotFound, ErrDeleteMarker)
)

// Meta is what a client says about an object when it writes it.
type Meta struct {
	// Headers are the content headers that are given back on reads, by lower-case name: content-type,
	// content-encoding, cache-control, content-disposition, content-language, expires, x-amz-website-redirect-location.
	Headers map[string]string
	// User is the user metadata, by lower-case name without "x-amz-meta-".
	User map[string]string
	// Properties are what WebDAV clients keep with a file, by name. S3 does not show them.
	Properties map[string]string
	// StorageClass is kept and shown; it changes nothing. Empty is STANDARD.
	StorageClass string
	// Owner is the account that owns the object.
	Owner id.Account
	// Tags are the object's tags.
	Tags []Tag
	// ACL is the access control list in the form of internal/store/access/acl, which this package does not look into;
	// empty: private.
	ACL []byte
	// Envelope is the sealed key of encrypted content in the form of internal/lib/seal, which this package does not look
	// into; empty: the content is not encrypted.
	Envelope []byte
	// ChecksumAlgorithm and ChecksumType are what a multipart upload was created with; the zero values mean none was
	// named.
	ChecksumAlgorithm checksum.Algorithm
	ChecksumType      checksum.Type
}

// Tag is one tag of an object.
type Tag struct{ Key, Value string }

// Version is one version of an object, or a delete marker.
type Version struct {
	Bucket       id.Bucket
	Key          string
	Seq          uint64     // place in the order of the bucket's writes
	ID           id.Version // the zero id is "null"
	DeleteMarker bool
	Latest       bool // no later version of the key exists
	Size         int64
	ETag         string         // without quotes; "…-N" after a multipart upload
	Modified     time.Time      // for people, in milliseconds: order is Seq
	Checksum     checksum.Value // the zero value means none
	Parts        int            // number of parts of a multipart object, else 0
	Upload       id.Upload      // the multipart upload that made the version, else zero
	Lock         Lock
	Versioned    bool // the bucket's versioning was ever set, so that clients are shown the id, also when it is "null"
	Meta         Meta
	// ImportedAt is when a migration wrote the version, whose Modified is then its date in the source. It is zero for
	// what clients write. It needs format.Five.
	ImportedAt time.Time
	Tree       TreeInfo // zero in a flat bucket
}

// ContentKey is the key that the version was written to. Its payload and its parts are stored under that key, and its
// envelope is bound to it.
func (v *Version) ContentKey() string { return cmp.Or(v.Tree.ContentKey, v.Key) }

// ContentSeq is the seq under which the version's payload is stored.
func (v *Version) ContentSeq() uint64 { return cmp.Or(v.Tree.ContentSeq, v.Seq) }

// Payload is the content of a version or of a part: either inline, or extents, or parts (in order).
type Payload struct {
	Inline  []byte
	Extents []engine.Extent
	Parts   []PartRef
	// Runs say what of Inline or Extents is sealed how; none: they are the content itself.
	Runs []Run
}

// Run is a piece of encrypted content that was sealed in one go (internal/lib/seal). The runs of a payload follow each
// other.
type Run struct {
	Salt   [32]byte
	Size   int64 // of the content
	Stored int64 // bytes that it takes in Inline or Extents
}

// PartRef names a part that a completed object consists of.
type PartRef struct {
	Number   int
	Seq      uint64 // which upload of that number
	Size     int64
	Offset   int64 // of the part's first byte in the object
	ETag     string
	Checksum checksum.Value
}

// Upload is a multipart upload in progress.
type Upload struct {
	Bucket    id.Bucket
	Key       string
	ID        id.Upload
	Initiated time.Time
	Initiator id.Account
	Lock      Lock // that the version will have
	Meta      Meta
	// Principal is who began it within the account: see access.Initiator. Empty where it was begun by an older program,
	// or beside one.
	Principal string
}

// Part is an uploaded part.
type Part struct {
	Number   int
	Seq      uint64
	Size     int64
	ETag     string
	Modified time.Time
	Checksum checksum.Value
}

// Condition must hold at the moment when the command is applied. ETags are without quotes; "*" stands for any object.
// With several lists all must hold (RFC 9110 §13).
type Condition struct {
	IfMatch     []string
	IfNoneMatch []string
	// LockTokens are those of the file locks that the writer holds.
	LockTokens []string
	// IfSeq is the place that the present version must have; 0: any. It needs format.Four.
	IfSeq uint64
}

// Put writes a version.
type Put struct {
	Version   Version // Seq, ID, Latest and Versioned are given by the group; Lock is completed by the bucket's rule
	Payload   Payload
	Random    [8]byte // for the version id
	Condition Condition
	Epoch     block.Epoch // read before the first block was stored
	// Copied says that the extents were taken from a stored object and not put anew: each must still be referenced, else
	// SourceChanged.
	Copied bool
	Limits engine.Limits
	// ChargeProperties has the version's properties count in the bucket's bytes. It needs format 5.
	ChargeProperties bool
	// Layout is the version of the layout by which the blocks were placed, or of an older one; see engine.RequireLayout.
	Layout uint64
}

// Delete removes the object (VersionID nil: which leaves a delete marker where the bucket's versioning says so) or one
// version for good, unless it is locked.
type Delete struct {
	Bucket    id.Bucket
	Key       string
	VersionID *id.Version
	Condition Condition
	Modified  time.Time // of the delete marker
	Random    [8]byte
	Owner     id.Account
	// Now is what retentions are held against, see DESIGN.md; zero: all are in force. Bypass passes over those of
	// Governance.
	Now    time.Time
	Bypass bool
	// SetAside says that an editor has copied the file of a tree to another name, and is about to save. What comes to the
	// key within SetAsideLasts is the file's next version. It needs format.Six.
	SetAside bool
}

// NeedsFormat is the format that the cluster needs for what stands in the command.
func (c Delete) NeedsFormat() uint32 {
	if c.SetAside {
		return format.Six
	}
	return format.One
}

// DeleteMany removes many keys of one bucket; each answers for itself in Result.Results.
type DeleteMany struct {
	Bucket  id.Bucket
	Deletes []Delete
}

// ChangesMax is how many objects one ChangeMany may put and delete.
const ChangesMax = 20_000

// ChangeMany puts and deletes objects of a bucket in one step, each key at most once: all of them, or none. Then
// Result.Version.Seq is the place of the last change. With a refusal Result.Results has the reason of each, the puts
// first.
type ChangeMany struct {
	Bucket  id.Bucket
	Puts    []Put    // what is said below is not said in them
	Deletes []Delete // of objects, not of versions
	// The rest is as in Put, for all of them.
	Epoch  block.Epoch
	Copied bool
	Limits engine.Limits
	Layout uint64
}

// CreateUpload begins a multipart upload.
type CreateUpload struct{ Upload Upload }

// PutPart stores a part; one of the same number is replaced.
type PutPart struct {
	Bucket  id.Bucket
	Key     string
	Upload  id.Upload
	Part    Part // Seq is given by the group
	Payload Payload
	Epoch   block.Epoch
	Copied  bool
	Limits  engine.Limits // what is stored for all uploads of the bucket counts besides its objects
	Layout  uint64        // as in Put
}

// CompleteUpload turns parts into a version. Version.Size, ETag, Checksum and Parts were computed from the parts, which
// must still be the same: a PartRef names a part by Number and Seq. Version.Meta and Lock and the offsets and checksums
// of the parts are taken from what is stored. A repeated Complete of the upload that made the key's latest version
// answers OK with that version.
type CompleteUpload struct {
	Upload    id.Upload
	Version   Version
	Parts     []PartRef
	Random    [8]byte
	Condition Condition
	Limits    engine.Limits
	// ReplaceMeta has the version keep Version.Meta, but for its envelope. It needs format.Six.
	ReplaceMeta bool
}

// AbortUpload drops an upload and its parts.
type AbortUpload struct {
	Bucket id.Bucket
	Key    string
	Upload id.Upload
}

// SetVersioning changes the versioning of a bucket, to Enabled or Suspended. It holds for every command after it.
type SetVersioning struct {
	Bucket id.Bucket
	Mode   engine.Versioning
}

// SetLockRule gives a bucket Object Lock, or changes its default retention. Rule.Enabled is set by it. The bucket's
// versioning must be Enabled, unless Fresh: then the bucket must never have been written or configured, and becomes
// versioned in the same step.
type SetLockRule struct {
	Bucket id.Bucket
	Rule   engine.LockRule
	Fresh  bool
}

// SetTags replaces the tags of the object (VersionID nil) or of one version.
type SetTags struct {
	Bucket    id.Bucket
	Key       string
	VersionID *id.Version
	Tags      []Tag
}

// SetACL replaces the access control list of the object (VersionID nil) or of one version.
type SetACL struct {
	Bucket    id.Bucket
	Key       string
	VersionID *id.Version
	ACL       []byte // as in Meta, at most ACLMax bytes
}

// SetRetention replaces the retention of the object or of one version. With NoRetention and the zero time it is taken
// away. Now and Bypass are as in Delete.
type SetRetention struct {
	Bucket    id.Bucket
	Key       string
	VersionID *id.Version
	Mode      engine.LockMode
	Until     time.Time
	Now       time.Time
	Bypass    bool
}

// SetHold puts the object or one version under legal hold, or takes it off.
type SetHold struct {
	Bucket    id.Bucket
	Key       string
	VersionID *id.Version
	On        bool
}
