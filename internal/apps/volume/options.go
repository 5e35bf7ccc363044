package volume

import (
	"cmp"
	"errors"
	"log/slog"

	"grange/internal/apps/runner"
)

// ErrNotEmpty reports a mount point with local files, which the mount would hide.
var ErrNotEmpty = errors.New("is not empty")

// MountOptions say which volume to mount, where, and for whom.
type MountOptions struct {
	Path   string
	Bucket Bucket
	// UID and GID are those of the command, and need no passwd entry. It owns the files that it owned at other sites,
	// under any IDs.
	UID, GID int
	// SyncAll makes every change durable before it returns, for programs that never call fsync.
	SyncAll bool
	// SyncOnClose makes close(2) of a written file wait until the file is stored, as NFS does.
	SyncOnClose bool
	// RevertTo names a snapshot that replaces the directory's content before it is mounted. All snapshots stay. Every
	// mount with this option discards what was written since, so a caller must clear it before the program goes on.
	RevertTo string
	Log      *slog.Logger
}

// BucketOf returns the bucket of a grant, with the access key that may change its directory.
func BucketOf(grant runner.Grant) Bucket {
	return Bucket{
		Endpoint: grant.S3Endpoint, Region: grant.Region, Name: grant.Bucket,
		AccessKeyID:     cmp.Or(grant.DirectoryKeyID, grant.AccessKeyID),
		SecretAccessKey: cmp.Or(grant.DirectorySecret, grant.SecretAccessKey),
	}
}
