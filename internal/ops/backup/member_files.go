package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/kms"
)

const (
	// filePartBytes is the size above which a file is copied in parts, and that of each part.
	filePartBytes = 1 << 30
	// maxOwnerChars is how much of a member's name goes into the name of a bucket.
	maxOwnerChars = 30
	// maxKeyBytes is S3's limit for the key of an object.
	maxKeyBytes = 1024
)

var notInBucketName = regexp.MustCompile(`[^a-z0-9]+`)

// copyFiles copies the latest version of every file into a new private bucket, with a folder for each old bucket. The
// old buckets may be sites or shared by links: in them, a file that was deleted on purpose would be published again.
func (m *memberRestore) copyFiles(ctx context.Context, buckets []*catalog.Bucket) error {
	var files, size int64
	err := m.eachFile(ctx, buckets, func(_ *catalog.Bucket, e *object.ListEntry) error {
		files++
		size += e.Size
		return nil
	})
	if err != nil || files == 0 {
		return err
	}
	to, err := m.filesBucket(ctx)
	if err != nil {
		return err
	}
	if room := m.o.Store.Room(ctx, to); room > 0 && size > room {
		return store.ErrQuota
	}
	m.result.FilesBucket = to.Name
	m.tell("copying files", files, "files")
	skipped := 0
	err = m.eachFile(ctx, buckets, func(from *catalog.Bucket, e *object.ListEntry) error {
		defer m.advance(1, e.Size)
		err := m.copyFile(ctx, from, e.Key, to)
		switch {
		case needsOtherKey(err), errors.Is(err, kms.ErrNotFound), errors.Is(err, errKeyTooLong):
			skipped++
		case gone(err), errors.Is(err, store.ErrCorrupt), errors.Is(err, store.ErrUnknownKey):
			m.unreadable(fmt.Errorf("%s/%s: %w", from.Name, e.Key, err))
		case err != nil:
			return fmt.Errorf("%s/%s: %w", from.Name, e.Key, err)
		}
		return nil
	})
	if skipped > 0 {
		m.out.Notes = append(m.out.Notes, fmt.Sprintf("%d files were left out, since they need a client's key or a KMS key "+
			"that cannot be used, or have very long names: --bucket restores their bucket as it was", skipped))
	}
	return err
}

func (m *memberRestore) eachFile(
	ctx context.Context, buckets []*catalog.Bucket, visit func(*catalog.Bucket, *object.ListEntry) error,
) error {
	for _, b := range buckets {
		for q, more := (store.ListOptions{Max: rowsPage}), true; more; {
			page, err := m.scratch.o.Store.List(ctx, b, q)
			for i := 0; err == nil && i < len(page.Entries); i++ {
				err = visit(b, &page.Entries[i])
			}
			if err != nil {
				return err
			}
			q.After, more = page.Next, page.Truncated
		}
	}
	return nil
}

// filesBucket finds or makes the member's bucket for restored files. It is catalog.ErrExists if another account has
// its name.
func (m *memberRestore) filesBucket(ctx context.Context) (*catalog.Bucket, error) {
	owner := notInBucketName.ReplaceAllString(m.name[:min(len(m.name), maxOwnerChars)], "-")
	name := strings.Trim(owner, "-") + "-" + m.result.Into
	if _, _, err := m.o.Catalog.CreateBucket(ctx, catalog.BucketOptions{Name: name, Account: m.account}); err != nil {
		return nil, err
	}
	b, err := m.o.Store.Bucket(ctx, name)
	if err == nil && b.Account != m.account {
		return nil, catalog.ErrExists
	}
	return b, err
}

var errKeyTooLong = errors.New("the name is too long")

// copyFile copies one object unless its copy is there. Access control lists and locks are not copied. Content under a
// KMS key stays under that key of the living store, so a key that was destroyed since brings nothing back.
func (m *memberRestore) copyFile(ctx context.Context, from *catalog.Bucket, key string, to *catalog.Bucket) error {
	newKey := from.Name + "/" + key
	if len(newKey) > maxKeyBytes {
		return errKeyTooLong
	}
	there, err := m.o.Store.Head(ctx, to, newKey, nil)
	there.Close()
	if !errors.Is(err, store.ErrNoObject) {
		return err
	}
	source, err := m.scratch.o.Store.Head(ctx, from, key, nil)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := source.Unlock(store.Opener{Account: m.account}); err != nil {
		return err
	}
	content, err := source.Open(ctx, 0, source.Size)
	if err != nil {
		return err
	}
	defer content.Close()
	put := store.PutOptions{
		Key: newKey, Body: content, Size: source.Size, Condition: object.Condition{IfNoneMatch: []string{"*"}},
		Encryption: store.Encryption{Account: m.account},
		Meta: object.Meta{
			Owner: m.account, Headers: source.Meta.Headers, Properties: source.Meta.Properties, Tags: source.Meta.Tags,
			User: map[string]string{"mtime": fmt.Sprintf("%.3f", float64(source.Modified.UnixMilli())/1000)},
		},
	}
	maps.Copy(put.Meta.User, source.Meta.User)
	if mode, _ := source.Encryption(); mode == seal.ByName { // Unlock has checked the envelope
		put.Encryption.Key = seal.Envelope(source.Meta.Envelope).Name()
	}
	if put.Size > filePartBytes {
		err = putInParts(ctx, m.o.Store, to, &put, filePartBytes)
	} else {
		_, err = m.o.Store.PutObject(ctx, to, put)
	}
	if err == nil {
		m.result.Files++
		m.out.Bytes += put.Size
	}
	return err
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
