package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/kms"
)

// This file copies objects between accounts and stores, for a restore and a hand-over.

// copyPartBytes is the size above which an object is copied in parts, and that of each part.
const copyPartBytes = 1 << 30

// NeedsOtherKey reports an error that only says that the server may not use the key of some content.
func NeedsOtherKey(err error) bool {
	return errors.Is(err, store.ErrKeyNeeded) || errors.Is(err, kms.ErrDisabled) || errors.Is(err, kms.ErrDestroyed) ||
		errors.Is(err, kms.ErrNotAllowed)
}

// eachObject visits the present objects at and below a path.
func eachObject(
	ctx context.Context, s *store.Store, b *catalog.Bucket, path string, visit func(*object.ListEntry) error,
) error {
	for q, more := (store.ListOptions{Prefix: path, Max: listMax}), true; more; {
		page, err := s.List(ctx, b, q)
		for i := 0; err == nil && i < len(page.Entries); i++ {
			if within(page.Entries[i].Key, path) {
				err = visit(&page.Entries[i])
			}
		}
		if err != nil {
			return err
		}
		q.After, more = page.Next, page.Truncated
	}
	return nil
}

// objectCopier copies from a bucket of any store into one of the living store.
type objectCopier struct {
	source, target *store.Store
	from, to       *catalog.Bucket
	// update replaces a copy whose size or modification time differs from the original's.
	update bool
}

// copy copies one object unless its copy is there. Access control lists and locks are not copied. Content under a KMS
// key stays under that key of the living store, so a key that was destroyed since brings nothing back.
func (c objectCopier) copy(ctx context.Context, key, newKey string) (copied bool, _ error) {
	source, err := c.source.Head(ctx, c.from, key, nil)
	if err != nil {
		return false, err
	}
	defer source.Close()
	put := store.PutOptions{
		Key: newKey, Size: source.Size, Encryption: store.Encryption{Account: c.to.Account},
		Meta: object.Meta{
			Owner: c.to.Account, Headers: source.Meta.Headers, Properties: source.Meta.Properties, Tags: source.Meta.Tags,
			User: map[string]string{"mtime": fmt.Sprintf("%.3f", float64(source.Modified.UnixMilli())/1000)},
		},
	}
	maps.Copy(put.Meta.User, source.Meta.User)
	there, err := c.target.Head(ctx, c.to, newKey, nil)
	there.Close()
	switch {
	case errors.Is(err, store.ErrNoObject):
		put.Condition.IfNoneMatch = []string{"*"}
	case err != nil || !c.update || there.Size == put.Size && there.Meta.User["mtime"] == put.Meta.User["mtime"]:
		return false, err
	}
	if err := source.Unlock(store.Opener{Account: c.from.Account}); err != nil {
		return false, err
	}
	content, err := source.Open(ctx, 0, source.Size)
	if err != nil {
		return false, err
	}
	defer content.Close()
	put.Body = content
	if mode, _ := source.Encryption(); mode == seal.ByName { // Unlock has checked the envelope
		put.Encryption.Key = seal.Envelope(source.Meta.Envelope).Name()
	}
	if put.Size > copyPartBytes {
		err = putInParts(ctx, c.target, c.to, &put, copyPartBytes)
	} else {
		_, err = c.target.PutObject(ctx, c.to, put)
	}
	return err == nil, err
}

// putInParts is PutObject for content of any size.
func putInParts(ctx context.Context, s *store.Store, b *catalog.Bucket, put *store.PutOptions, partBytes int64) error {
	account := put.Encryption.Account
	upload, err := s.CreateUpload(ctx, b, store.UploadOptions{
		Key: put.Key, Meta: put.Meta, Initiator: account, Encryption: put.Encryption,
	})
	if err != nil {
		return err
	}
	complete := store.CompleteOptions{
		Key: put.Key, Upload: upload.ID, Size: put.Size, Condition: put.Condition, Account: account,
	}
	for left := put.Size; left > 0 && err == nil; left -= partBytes {
		size, number := min(left, partBytes), len(complete.Parts)+1
		var part store.Part
		part, err = s.PutPart(ctx, b, store.PartOptions{
			Key: put.Key, Upload: upload.ID, Number: number, Body: io.LimitReader(put.Body, size), Size: size,
			Opener: store.Opener{Account: account},
		})
		complete.Parts = append(complete.Parts, store.CompletePart{Number: number, ETag: part.ETag})
	}
	if err == nil {
		_, err = s.CompleteUpload(ctx, b, complete)
	}
	if err != nil {
		return errors.Join(err, s.AbortUpload(context.WithoutCancel(ctx), b, put.Key, upload.ID))
	}
	return nil
}
