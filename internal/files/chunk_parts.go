package files

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// This file stores numbered chunks as the parts of a multipart upload at the file's own key. Joining them is then one
// command. Blocks belong to a bucket, so chunks that are stored anywhere else have to be copied.

// The user metadata of an upload's marker that names its target.
const (
	targetFolderKey = "folder"
	targetBucketKey = "bucket"
	targetObjectKey = "key"
	targetUploadKey = "upload"
)

// uploadTarget is the multipart upload behind a ChunkedUpload.
type uploadTarget struct {
	folderID string
	bucket   *catalog.Bucket
	stored   object.PartsPage
}

// beginTarget begins a multipart upload, and returns the metadata that names it; nil: the file cannot have one. t may
// be nil. The trash's lifecycle rule ends uploads that are left.
func beginTarget(ctx context.Context, t *Tree, path string) (map[string]string, error) {
	if t == nil || !t.top.hasIDs || !store.HasTrashRule(t.Bucket) || IsFolder(path) || t.mayWrite(path) != nil {
		return nil, nil //nolint:nilerr // the final MOVE is refused with the cause
	}
	made, err := t.store.CreateUpload(ctx, t.Bucket, store.UploadOptions{
		Key: t.Key(path), Meta: t.meta(Source{Path: path}), Initiator: t.Bucket.Account, Encryption: t.encryption(),
	})
	if err != nil {
		return nil, fmt.Errorf("begin the upload of chunks: %w", err)
	}
	return map[string]string{
		targetFolderKey: t.ID(), targetBucketKey: strconv.FormatUint(uint64(t.Bucket.ID), 10),
		targetObjectKey: t.Key(path), targetUploadKey: hex.EncodeToString(made.ID[:]),
	}, nil
}

// findTarget reads the target that a marker names; nil: it names none. It is ErrNotFound if that upload has ended.
func (f *Files) findTarget(ctx context.Context, marker *object.ListEntry) (*uploadTarget, error) {
	if marker.Meta == nil || marker.Meta.User[targetUploadKey] == "" {
		return nil, nil
	}
	named := marker.Meta.User
	number, badNumber := strconv.ParseUint(named[targetBucketKey], 10, 64)
	upload, badUpload := hex.DecodeString(named[targetUploadKey])
	if badNumber != nil || badUpload != nil || len(upload) != len(id.Upload{}) {
		return nil, ErrNotFound
	}
	v, err := f.o.Store.Catalog(ctx)
	target := &uploadTarget{folderID: named[targetFolderKey]}
	if err == nil {
		target.bucket, err = v.Bucket(id.Bucket(number))
	}
	if err == nil {
		key := named[targetObjectKey]
		target.stored, err = f.o.Store.Parts(ctx, target.bucket, key, id.Upload(upload), 0, object.PartNumberMax)
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound), errors.Is(err, store.ErrNoBucket), errors.Is(err, store.ErrNoUpload):
		return nil, ErrNotFound
	case err != nil:
		return nil, fmt.Errorf("read the parts of a chunked upload: %w", err)
	}
	return target, nil
}

// targetOf is the target of any upload of the person; nil: it has none, or no more.
func (u *ChunkedUpload) targetOf(ctx context.Context, prefix string) (target *uploadTarget, err error) {
	marker, err := u.marker(ctx, prefix)
	if err == nil {
		target, err = u.files.findTarget(ctx, marker)
	}
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return target, err
}

func (u *ChunkedUpload) abortTarget(ctx context.Context, prefix string) error {
	target, err := u.targetOf(ctx, prefix)
	if target != nil {
		err = u.files.o.Store.AbortUpload(ctx, target.bucket, target.stored.Upload.Key, target.stored.Upload.ID)
	}
	if errors.Is(err, store.ErrNoUpload) {
		return nil
	}
	return err
}

// chunks lists the parts. No part can be deleted, so an empty one stands for that. The target may be nil.
func (target *uploadTarget) chunks() (all []Chunk) {
	for i := 0; target != nil && i < len(target.stored.Parts); i++ {
		if p := &target.stored.Parts[i]; p.Size > 0 {
			name := fmt.Sprintf("%06d", p.Number) // as the Android app names it; all apps read it as a number
			all = append(all, Chunk{Name: name, Size: p.Size, Modified: p.Modified, etag: p.ETag, part: p})
		}
	}
	return all
}

// partNumber is the number of the part that a chunk is; 0: it is none.
func (u *ChunkedUpload) partNumber(name string) int {
	number, err := strconv.ParseUint(name, 10, 16)
	if err != nil || u.target == nil || number > object.PartNumberMax {
		return 0
	}
	return int(number)
}

// putPart stores a part with the rights that the person has now. It is ErrNotFound if the target has moved.
func (u *ChunkedUpload) putPart(ctx context.Context, number int, body io.Reader, size int64) error {
	t, err := u.files.Open(ctx, u.person, u.target.folderID, u.request)
	if err != nil {
		return err
	}
	defer t.Close()
	upload := &u.target.stored.Upload
	path, isInTree := strings.CutPrefix(upload.Key, t.root)
	if !isInTree || t.Bucket.ID != upload.Bucket {
		return ErrNotFound
	}
	if err = t.PutPart(ctx, path, upload.ID, number, body, size); errors.Is(err, store.ErrNoUpload) {
		return ErrNotFound
	}
	return err
}

// StoredParts is content that is already stored as the parts of a multipart upload.
type StoredParts struct {
	stored object.PartsPage
	parts  []store.CompletePart
}

// Parts describes chunks, as Chunks has listed them, for Saving.Parts; nil: they are not all parts.
func (u *ChunkedUpload) Parts(chunks []Chunk) *StoredParts {
	if u.target == nil || len(chunks) == 0 {
		return nil
	}
	p := &StoredParts{stored: u.target.stored}
	for _, c := range chunks {
		if c.part == nil {
			return nil
		}
		p.parts = append(p.parts, store.CompletePart{Number: c.part.Number, ETag: c.etag})
	}
	return p
}

// areAt reports whether the parts can become the file at a path. p may be nil.
func (p *StoredParts) areAt(t *Tree, path string) bool {
	return p != nil && p.stored.Upload.Bucket == t.Bucket.ID && p.stored.Upload.Key == t.Key(path)
}

// saveParts is Save for s.Parts. It reads the body only so that the caller can verify the checksum.
func (t *Tree) saveParts(ctx context.Context, s *Saving, body io.Reader) (etag string, _ error) {
	if err := t.mayWrite(s.Path); err != nil {
		return "", err
	}
	if s.Checksum != "" {
		if _, err := io.Copy(io.Discard, body); err != nil {
			return "", err
		}
	}
	v, err := t.store.CompleteUpload(ctx, t.Bucket, store.CompleteOptions{
		Key: t.Key(s.Path), Upload: s.Parts.stored.Upload.ID, Stored: s.Parts.stored, Parts: s.Parts.parts, Size: s.Size,
		Condition: t.holding(s.Condition), Account: t.Bucket.Account, Meta: new(t.metaOf(s)),
	})
	if errors.Is(err, store.ErrNoUpload) || errors.Is(err, store.ErrInvalidPart) { // the app has changed them meanwhile
		return "", store.ErrPrecondition
	}
	return v.ETag, err
}
