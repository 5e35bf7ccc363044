package association

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"time"

	"grange/internal/catalog"
	"grange/internal/checksum"
	"grange/internal/index/engine"
	"grange/internal/index/object"
	"grange/internal/phrase"
	"grange/internal/store"
)

const (
	// DocumentMax is the size of the largest document, in bytes.
	DocumentMax = 25 << 20

	documentKeys = "documents/"
)

// Document is a file that a record refers to: an invoice, signed minutes. Who may see the record may see the file.
type Document struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"` // in hex
}

// PutDocument stores a file. Until keepUntil nobody can delete it: that is Object Lock in compliance mode. A zero time
// sets no lock. The caller has checked the right.
func (s *Service) PutDocument(ctx context.Context, name string, body io.Reader, keepUntil time.Time) (Document, error) {
	if err := CheckName(name); err != nil {
		return Document{}, err
	}
	b, err := s.lockableBucket(ctx)
	if err != nil {
		return Document{}, err
	}
	id, hash, limited := rand.Text(), sha256.New(), &io.LimitedReader{R: body, N: DocumentMax + 1}
	put := store.PutOptions{
		Key: documentKeys + id, Body: io.TeeReader(limited, hash), Size: -1,
		Verify: func(*checksum.Hasher) (none checksum.Value, _ error) {
			if limited.N == 0 || limited.N > DocumentMax {
				return none, Refuse(phrase.New("affairs.file-size", phrase.Bytes(DocumentMax)))
			}
			return none, nil
		},
	}
	if !keepUntil.IsZero() {
		put.Lock = object.Lock{Mode: engine.Compliance, Until: keepUntil}
	}
	v, err := s.Store.PutObject(ctx, b, put)
	if err != nil {
		return Document{}, err
	}
	return Document{ID: id, Name: name, Size: v.Size, SHA256: hex.EncodeToString(hash.Sum(nil))}, nil
}

// lockableBucket turns Object Lock on when the first document comes. Each step can be repeated.
func (s *Service) lockableBucket(ctx context.Context) (*catalog.Bucket, error) {
	b, err := s.Store.SystemBucket(ctx, bucketName)
	if err != nil {
		return nil, err
	}
	if rules, err := s.Store.Rules(ctx, b); err != nil || rules.Lock.Enabled {
		return b, err
	}
	if err := s.Store.SetVersioning(ctx, b, engine.Enabled); err != nil {
		return nil, err
	}
	return b, s.Store.SetObjectLock(ctx, b, engine.LockRule{Enabled: true})
}

// OpenDocument finds the object of a document. The caller closes it.
func (s *Service) OpenDocument(ctx context.Context, id string) (*store.Object, error) {
	b, err := s.Store.SystemBucket(ctx, bucketName)
	if err != nil {
		return nil, err
	}
	o, err := s.Store.Head(ctx, b, documentKeys+id, nil)
	if errors.Is(err, store.ErrNoObject) {
		return nil, ErrNotFound
	}
	return o, err
}

// DeleteDocument deletes one for good, if it is there. While its lock holds, the error is store.ErrLocked.
func (s *Service) DeleteDocument(ctx context.Context, d Document) error {
	o, err := s.OpenDocument(ctx, d.ID)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer o.Close()
	b, err := s.Store.SystemBucket(ctx, bucketName)
	if err == nil {
		_, err = s.Store.DeleteObject(ctx, b, store.DeleteOptions{Key: documentKeys + d.ID, VersionID: &o.ID})
	}
	return err
}
