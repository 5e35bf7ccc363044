package engine

import (
	"errors"
	"fmt"

	"grange/internal/lib/id"
)

var (
	// ErrNotFound reports that what was asked for is not there: no live version of the object, or not the version.
	ErrNotFound = errors.New("index: object not found")
	// ErrCorrupt reports a stored record that cannot be read, or that contradicts another.
	ErrCorrupt = errors.New("index: corrupt record")
	// ErrFormat reports a record or command that a newer program wrote: this one must be upgraded.
	ErrFormat = errors.New("index: format of a newer version")
)

// Extent is a run of bytes within a block.
type Extent struct {
	Hash   id.Hash
	Size   uint32 // content of the whole block, in bytes
	Offset uint32 // first byte used
	Length uint32 // bytes used
}

// Limits of a bucket; zero means none.
type Limits struct {
	Bytes   int64
	Objects int64
	// FreeHistory is how much of BucketStats.HistoryBytes does not count for Bytes.
	FreeHistory int64
}

// Code is the answer of a command.
type Code uint8

const (
	// OK: the command did what it says.
	OK Code = iota
	// PreconditionFailed: a condition did not hold (S3: 412).
	PreconditionFailed
	// NotFound: If-Match named an object that does not exist (S3: 404), or the version does not exist.
	NotFound
	// NoSuchUpload: the upload is not in progress.
	NoSuchUpload
	// PartsChanged: a part that Complete names was replaced meanwhile: read the parts again and retry.
	PartsChanged
	// SourceChanged: the blocks that a copy names are no longer referenced: read the source again and retry.
	SourceChanged
	// EpochTooOld: a block was condemned after the writer's epoch: put the blocks in Missing again with the newer epoch
	// and retry.
	EpochTooOld
	// BucketSealed: the bucket was deleted.
	BucketSealed
	// NotEmpty: the bucket still holds versions.
	NotEmpty
	// QuotaExceeded: the write would pass the bucket's limit.
	QuotaExceeded
	// Locked: a retention or a legal hold keeps the version (S3: AccessDenied).
	Locked
	// NoObjectLock: the bucket has no Object Lock, and the command is about it.
	NoObjectLock
	// StateConflict: the bucket's versioning or Object Lock does not allow the change (S3: InvalidBucketState).
	StateConflict
	// IsDeleteMarker: the version is a delete marker, of which nothing can be said (S3: MethodNotAllowed).
	IsDeleteMarker
	// Invalid: the command contradicts itself or passes a limit of this package: our bug in the caller, never the
	// client's.
	Invalid
	// OldBasis: the command was decided on a catalog that has changed since: ask the catalog's group, and decide again.
	OldBasis
	// OldLayout: the blocks were placed by a layout that may not be relied on any more: put them by the newest one, and
	// retry.
	OldLayout
	// FileLocked: somebody holds a file lock that forbids the change (WebDAV: 423).
	FileLocked
	// NotAtomic: one command cannot do this to a tree. Do it in smaller steps, such as file by file.
	NotAtomic
)

var codeNames = [...]string{
	OK: "ok", PreconditionFailed: "precondition failed", NotFound: "not found", NoSuchUpload: "no such upload",
	PartsChanged: "parts changed", SourceChanged: "source changed", EpochTooOld: "epoch too old",
	BucketSealed: "bucket sealed",
	NotEmpty:     "not empty", QuotaExceeded: "quota exceeded", Locked: "locked",
	NoObjectLock: "no object lock", StateConflict: "state conflict", IsDeleteMarker: "is a delete marker",
	Invalid:  "invalid",
	OldBasis: "old basis", OldLayout: "old layout", FileLocked: "file locked", NotAtomic: "not atomic",
}

// String is the name that logs and tests show.
func (c Code) String() string {
	if int(c) < len(codeNames) {
		return codeNames[c]
	}
	return fmt.Sprintf("code %d", uint8(c))
}
