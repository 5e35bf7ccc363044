package files

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store/db"
)

// folderDocument is the name of the bucket document that holds a folderRecord. Being part of the bucket, the record is
// read without a further round trip, goes into backups with the bucket, and ends with it.
const folderDocument = "folder"

// folderRecord is what a bucket has as a top-level folder. It needs format 5.
type folderRecord struct {
	// Bucket is the bucket's name when the record was written. A copy that is restored under another name does not
	// match, and so is shared with nobody.
	Bucket string `json:"bucket"`
	// Name is what people call the folder; "": the bucket's name.
	Name string `json:"name,omitempty"`
	Home bool   `json:"home,omitempty"`
	// Members is the access of a group's members; nil: the managers have not decided, and members have none.
	Members *Access       `json:"members,omitempty"`
	Shares  []shareRecord `json:"shares,omitempty"`
	// FormerShare is the key of the share that was handed over as this folder. It needs format 6.
	FormerShare string `json:"former_share,omitempty"`
	// HasIDs says that the bucket is a tree, and that its shares and links name their files by id. It needs format 6.
	HasIDs bool `json:"has_ids,omitempty"`
}

// shareRecord is a shared file or folder with all its recipients.
type shareRecord struct {
	// Key is the random part of the folder ID. It stays when the path changes.
	Key string `json:"key"`
	// Path is where the file or folder is. With a Node it is where that was last seen.
	Path string `json:"path"`
	// Node is the id of the file or folder, if the bucket has ids and Path is not empty.
	Node object.NodeID `json:"node,omitempty"`
	// Missing is when Node was found to be deleted. The share is not listed then, and returns with its file.
	Missing time.Time    `json:"missing,omitzero"`
	Grants  []shareGrant `json:"grants"`
	// Left are the ids of the people who have left the share, though a group of theirs still has it.
	Left []string `json:"left,omitempty"`
	// Ends is set while an editor has moved the file aside to save it. The share ends then, unless a new file comes.
	Ends time.Time `json:"ends,omitzero"`
}

// shareGrant gives one person or group access to a share, for as long as its issuer manages the bucket.
type shareGrant struct {
	Recipient string    `json:"recipient"` // id of the person or the group
	Group     bool      `json:"group,omitempty"`
	Access    Access    `json:"access"`
	Issuer    string    `json:"issuer"` // id of the person
	Created   time.Time `json:"created"`
}

// readFolderRecord decodes the record of a bucket that was read with its documents. The caller may change the result.
func readFolderRecord(b *catalog.Bucket) (*folderRecord, error) {
	if raw, ok := b.Config[folderDocument]; ok {
		record, err := db.Decode[folderRecord](raw, "folder of bucket "+b.Name)
		if err != nil || record.Bucket == b.Name {
			return record, err
		}
	}
	return &folderRecord{Bucket: b.Name}, nil
}

// IsHome reports whether a bucket, read with its documents, is a person's "My files".
func IsHome(b *catalog.Bucket) bool {
	record, err := readFolderRecord(b)
	return err == nil && record.Home
}

func (s *shareRecord) hasEnded(now time.Time) bool { return !s.Ends.IsZero() && !now.Before(s.Ends) }

// isInForce reports whether the share leads to something, as far as the catalog knows.
func (s *shareRecord) isInForce(now time.Time) bool { return !s.hasEnded(now) && s.Missing.IsZero() }

// HasIDs reports whether a bucket, read with its documents, is a folder whose files have lasting ids.
func HasIDs(b *catalog.Bucket) bool {
	record, err := readFolderRecord(b)
	return err == nil && record.HasIDs
}

// findShare returns the first share that matches, or nil.
func (r *folderRecord) findShare(matches func(*shareRecord) bool) *shareRecord {
	for i := range r.Shares {
		if matches(&r.Shares[i]) {
			return &r.Shares[i]
		}
	}
	return nil
}

// changeFolderRecord changes a bucket's record by compare-and-swap, so change may be called several times. It may
// return db.SkipWrite. Shares that have ended or have no recipient are dropped.
func (f *Files) changeFolderRecord(ctx context.Context, bucket id.Bucket, change func(*folderRecord) error) error {
	if err := f.o.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	err := db.Retry(ctx, func() error {
		v, err := f.o.Catalog.Read(barrier.Unshared(ctx))
		if err != nil {
			return err
		}
		b, err := v.Bucket(bucket)
		if err != nil {
			return err
		}
		record, err := readFolderRecord(b)
		if err != nil {
			return err
		}
		record.Shares = slices.DeleteFunc(record.Shares, func(s shareRecord) bool { return s.hasEnded(f.o.Now()) })
		if err := change(record); err != nil {
			return err
		}
		record.Shares = slices.DeleteFunc(record.Shares, func(s shareRecord) bool { return len(s.Grants) == 0 })
		old, exists := b.Config[folderDocument]
		_, err = f.o.Catalog.SetDocument(ctx, catalog.DocumentChange{
			Bucket: bucket, Name: folderDocument, Content: db.Encode(record),
			Expect: &catalog.Expect{None: !exists, SHA256: sha256.Sum256(old)},
		})
		return err
	})
	switch {
	case err == nil, errors.Is(err, db.SkipWrite):
		return nil
	case errors.Is(err, catalog.ErrNotFound):
		return ErrNotFound
	case errors.Is(err, catalog.ErrLimit):
		return ErrTooMany
	}
	return fmt.Errorf("change the folder record of bucket %d: %w", bucket, err)
}
