package catalog

import (
	"errors"
	"regexp"
	"strings"
)

// The names by which the store recognizes the bucket and the replicated directory of a lease.
const (
	// LeaseBucketPrefix and the lease's name make the name of its bucket.
	LeaseBucketPrefix = "app-"
	// LeaseRecords and the lease's name make the setting that exists as long as the lease.
	LeaseRecords = LeaseSettings + "name/"
	// DirectoryRecords and the lease's name make the setting that exists once the lease has a protected directory.
	DirectoryRecords = LeaseSettings + "directory/"
	// DirectoryPrefix begins the keys of a directory's objects.
	DirectoryPrefix = "directory/"
)

const directoryKeySuffix = "-FS"

// NewDirectoryKey returns the id and a new secret of the file system's access key, given that of the lease's holder.
func NewDirectoryKey(holderKeyID string) (keyID, secret string) {
	return DirectoryKeyID(holderKeyID), newSecret()
}

// DirectoryKeyID is the id of the only access key that may change the directory while a holder has its lease.
func DirectoryKeyID(holderKeyID string) string { return holderKeyID + directoryKeySuffix }

// IsDirectoryKey reports whether an access key id is of the kind that DirectoryKeyID returns.
func IsDirectoryKey(keyID string) bool {
	return IsFencedKey(keyID) && strings.HasSuffix(keyID, directoryKeySuffix)
}

var directoryObjectPattern = regexp.MustCompile(
	`^` + DirectoryPrefix + `(new$|(log|pack|checkpoint|copy|snapshot)/[0-9a-f]{16})`)

// IsDirectoryObject reports whether an object is named like a part of a directory, whether or not a lease uses it.
func IsDirectoryObject(b *Bucket, key string) bool {
	return strings.HasPrefix(b.Name, LeaseBucketPrefix) && directoryObjectPattern.MatchString(key)
}

// HasLease reports whether a bucket is that of an existing lease.
func (v View) HasLease(b *Bucket) (bool, error) { return v.hasLeaseSetting(LeaseRecords, b) }

// HasDirectory reports whether a bucket holds the protected directory of an existing lease.
func (v View) HasDirectory(b *Bucket) (bool, error) { return v.hasLeaseSetting(DirectoryRecords, b) }

func (v View) hasLeaseSetting(prefix string, b *Bucket) (bool, error) {
	name, ok := strings.CutPrefix(b.Name, LeaseBucketPrefix)
	if !ok {
		return false, nil
	}
	_, err := v.Setting(prefix + name)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}
