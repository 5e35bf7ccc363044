package files

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

const (
	// placeholderKey is the user metadata of an empty file that a drive has made. Finder and Explorer make one before
	// they send a file's content.
	placeholderKey = "placeholder"
	// Its value tells whether the name was new, or a file had it.
	placeholderNew, placeholderOver = "1", "over"
	// placeholderLasts is for how long such a file is taken as the beginning of the next upload to its path.
	placeholderLasts = time.Hour

	partSizeMax = 1 << 30
)

// Saving is a new version of a file that a drive is about to write.
type Saving struct {
	Source
	// Was is what Stat found at the path. Its properties stay.
	Was       *Info
	Condition object.Condition
	// Checksum is "", or such as "SHA1:HEX". It is kept for sync apps. The caller verifies it while the body is read.
	Checksum string
	// Created is when the file was made where it comes from; zero: as Was has it.
	Created time.Time
	// Parts, if not nil, has the same content as the body.
	Parts *StoredParts
}

// MaySave tells why a file cannot be saved, before its content is taken in. The errors are ErrExists for a folder,
// store.ErrQuota, and those of MayMake.
func (t *Tree) MaySave(ctx context.Context, s *Saving) (err error) {
	more := s.Size
	switch {
	case IsFolder(s.Path), s.Was != nil && IsFolder(s.Was.Path):
		return ErrExists
	case s.Was == nil:
		err = t.MayMake(ctx, s.Path)
	default:
		more -= s.Was.Size
		err = errors.Join(t.mayWrite(s.Path), t.isUnlocked(ctx, s.Path, false))
	}
	if err != nil || more <= object.InlineMax || s.Parts.areAt(t, s.Path) { // parts count already
		return err
	}
	_, left, err := t.Room(ctx)
	if err == nil && left >= 0 && left < more {
		return store.ErrQuota
	}
	return err
}

func (t *Tree) metaOf(s *Saving) object.Meta {
	m := t.meta(s.Source)
	if s.Was != nil {
		m.Properties = s.Was.Properties
	}
	if created := cmp.Or(s.Created, cmp.Or(s.Was, &Info{}).Created); !created.IsZero() {
		m.User[ctimeKey] = mtime(created)
	}
	if s.Checksum != "" {
		m.User[checksumKey] = s.Checksum + checksumSuffix(&m, s.Size)
	}
	switch {
	case s.Size != 0:
	case s.Was == nil:
		m.User[placeholderKey] = placeholderNew
	case t.IsPlaceholder(s.Was):
		m.User[placeholderKey] = s.Was.placeholder
	default:
		m.User[placeholderKey] = placeholderOver
	}
	return m
}

// Save stores a file of a known size, as a whole or not at all, and gives its entity tag.
func (t *Tree) Save(ctx context.Context, s *Saving, body io.Reader) (etag string, err error) {
	if s.Parts.areAt(t, s.Path) {
		etag, err = t.saveParts(ctx, s, body)
	} else {
		p := parts{path: s.Path, meta: t.metaOf(s)}
		defer p.abort(ctx, t)
		etag, err = p.finish(ctx, t, body, s.Size, s.Condition)
	}
	if err == nil && s.Was == nil {
		t.noteSaved(ctx, s.Path)
	}
	return etag, err
}

// IsPlaceholder tells whether a file is an empty one that a drive has made a short while ago. It may be nil.
func (t *Tree) IsPlaceholder(i *Info) bool {
	return i != nil && i.placeholder != "" && t.files.o.Now().Sub(i.Stored).Abs() < placeholderLasts
}

// DropPlaceholder deletes that version for good. It is called when the content that it stood for has come, or has
// failed to. If that does not work, an empty file or version stays. So does one that has replaced a file where no
// versions are kept: that file would not come back, and its name, its properties and its links would lose their place.
func (t *Tree) DropPlaceholder(ctx context.Context, i *Info) {
	if i.placeholder == placeholderOver && i.version.IsNull() {
		return
	}
	if t.May(access.PutObject, i.Path) == nil && t.asManager().May(access.DeleteObjectVersion, i.Path) == nil {
		_, _ = t.store.DeleteObject(context.WithoutCancel(ctx), t.Bucket, store.DeleteOptions{
			Key: t.root + i.Path, VersionID: &i.version, Condition: t.holding(i.Unchanged()),
		})
	}
}

// parts is a file on its way into the store. It becomes a multipart upload unless all of it comes in one go.
type parts struct {
	path   string
	meta   object.Meta
	upload id.Upload // zero: none is in progress
	stored []store.CompletePart
	size   int64 // of those
}

// add stores the next size bytes. All but the last must be at least store.PartSizeMin.
func (p *parts) add(ctx context.Context, t *Tree, body io.Reader, size int64) error {
	count := (size-1)/partSizeMax + 1
	if int64(len(p.stored))+count > object.PartNumberMax {
		return store.ErrTooLarge
	}
	if err := t.mayWrite(p.path); err != nil {
		return err
	}
	if p.upload == (id.Upload{}) {
		made, err := t.store.CreateUpload(ctx, t.Bucket, store.UploadOptions{
			Key: t.root + p.path, Meta: p.meta, Initiator: t.Bucket.Account, Encryption: t.encryption(),
		})
		if err != nil {
			return err
		}
		p.upload = made.ID
	}
	for ; size > 0; count-- {
		o := store.PartOptions{
			Key: t.root + p.path, Upload: p.upload, Number: len(p.stored) + 1, Body: body, Size: size / count,
			Opener: t.opener(),
		}
		if count > 1 { // the last one sees how the body ends
			o.Body = io.LimitReader(body, o.Size)
		}
		part, err := t.store.PutPart(ctx, t.Bucket, o)
		if err != nil {
			return err
		}
		p.stored = append(p.stored, store.CompletePart{Number: o.Number, ETag: part.ETag})
		p.size, size = p.size+o.Size, size-o.Size
	}
	return nil
}

// finish stores the last size bytes, makes the file visible, and gives its entity tag.
func (p *parts) finish(ctx context.Context, t *Tree, body io.Reader, size int64, c object.Condition) (string, error) {
	if err := t.mayWrite(p.path); err != nil {
		return "", err
	}
	if p.size == 0 && size <= store.PutSizeMax {
		v, err := t.store.PutObject(ctx, t.Bucket, store.PutOptions{
			Key: t.root + p.path, Meta: p.meta, Body: body, Size: size, Condition: t.holding(c), Encryption: t.encryption(),
		})
		return v.ETag, err
	}
	if err := p.add(ctx, t, body, size); err != nil {
		return "", err
	}
	v, err := t.store.CompleteUpload(ctx, t.Bucket, store.CompleteOptions{
		Key: t.root + p.path, Upload: p.upload, Parts: p.stored, Size: p.size, Condition: t.holding(c),
		Account: t.Bucket.Account,
	})
	if err == nil {
		p.upload = id.Upload{}
	}
	return v.ETag, err
}

// abort drops the parts of a file that was not finished. The tree may be closed. What a failure leaves is an upload
// that was given up, as those of S3 clients are.
func (p *parts) abort(ctx context.Context, t *Tree) {
	if p.upload != (id.Upload{}) {
		_ = t.files.o.Store.AbortUpload(context.WithoutCancel(ctx), t.Bucket, t.root+p.path, p.upload)
		p.upload = id.Upload{}
	}
}
