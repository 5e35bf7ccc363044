package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// importPrincipal marks the uploads that ImportObject begins. No access key or user has such a name.
const importPrincipal = "migration import"

// ImportedAs is what an object keeps from the store that it comes from. Only operators may supply it, since lifecycle
// rules count an object's age from its date. It needs format.Five.
type ImportedAs struct {
	Modified time.Time
	// ETag replaces the computed one, unless it is empty. It has no quotes.
	ETag string
}

// apply gives a new version the imported date and ETag. A nil receiver changes nothing.
func (i *ImportedAs) apply(v *object.Version) {
	if i == nil {
		return
	}
	v.ImportedAt = v.Modified
	if !i.Modified.IsZero() {
		v.Modified = i.Modified
	}
	if v.Modified.UnixMilli() == 0 { // a record takes 0 for "no date"
		v.Modified = time.UnixMilli(1)
	}
	if i.ETag != "" {
		v.ETag = i.ETag
	}
}

// ImportOptions describe an ImportObject. Size must be known; Sums and Verify are ignored for an object in parts.
type ImportOptions struct {
	PutOptions
	// PartSizes are the sizes of the parts of a multipart object, which may be below PartSizeMin. They add up to Size.
	PartSizes []int64
}

// ImportObject is PutObject for an object of any size that comes from another store, with its parts.
func (s *Store) ImportObject(ctx context.Context, b *catalog.Bucket, o ImportOptions) (object.Version, error) {
	if err := s.catalog.Allow(ctx, format.Five); err != nil {
		return object.Version{}, err
	}
	if o.Imported == nil {
		o.Imported = new(ImportedAs)
	}
	if len(o.PartSizes) == 0 && o.Size <= PutSizeMax {
		return s.PutObject(ctx, b, o.PutOptions)
	}
	if o.Size > ObjectSizeMax || len(o.PartSizes) > object.PartNumberMax {
		return object.Version{}, ErrTooLarge
	}
	if len(o.PartSizes) == 0 {
		for rest := o.Size; rest > 0; rest -= PutSizeMax {
			o.PartSizes = append(o.PartSizes, min(rest, PutSizeMax))
		}
	}
	if err := s.abortInterruptedImports(ctx, b, o.Key); err != nil {
		return object.Version{}, fmt.Errorf("abort earlier imports of %s: %w", o.Key, err)
	}
	upload, err := s.CreateUpload(ctx, b, UploadOptions{
		Key: o.Key, Meta: o.Meta, Lock: o.Lock, Initiator: o.Meta.Owner, Principal: importPrincipal,
		Encryption: o.Encryption,
	})
	if err != nil {
		return object.Version{}, err
	}
	v, err := s.importParts(ctx, b, upload.ID, &o)
	if err != nil {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		_ = s.AbortUpload(cleanup, b, o.Key, upload.ID) // or else the next import of the key aborts it
	}
	return v, err
}

// importParts cuts the body into the parts of an upload, and completes it.
func (s *Store) importParts(
	ctx context.Context, b *catalog.Bucket, upload id.Upload, o *ImportOptions,
) (object.Version, error) {
	complete := CompleteOptions{
		Key: o.Key, Upload: upload, Size: o.Size, Condition: o.Condition, Account: o.Encryption.Account,
		Imported: o.Imported,
	}
	for i, size := range o.PartSizes {
		if size < 0 {
			return object.Version{}, ErrSizeMismatch
		}
		part, err := s.PutPart(ctx, b, PartOptions{
			Key: o.Key, Upload: upload, Number: i + 1, Body: io.LimitReader(o.Body, size), Size: size,
			Opener: Opener{Account: o.Encryption.Account},
		})
		if err != nil {
			return object.Version{}, fmt.Errorf("store part %d of %s: %w", i+1, o.Key, err)
		}
		complete.Parts = append(complete.Parts, CompletePart{Number: i + 1, ETag: part.ETag})
	}
	if err := expectEnd(o.Body); err != nil {
		return object.Version{}, err
	}
	return s.CompleteUpload(ctx, b, complete)
}

// abortInterruptedImports drops the uploads that a node left behind when it died while importing the key.
func (s *Store) abortInterruptedImports(ctx context.Context, b *catalog.Bucket, key string) error {
	page, err := s.Uploads(ctx, b, object.UploadsQuery{Prefix: key, Max: 100})
	if err != nil {
		return err
	}
	for i := range page.Entries {
		upload := &page.Entries[i]
		if upload.Key != key || upload.Principal != importPrincipal {
			continue
		}
		if err := s.AbortUpload(ctx, b, key, upload.ID); err != nil && !errors.Is(err, ErrNoUpload) {
			return err
		}
	}
	return nil
}
