package association

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/checksum"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// DocumentMax is the size of the largest document, in bytes.
	DocumentMax = 25 << 20

	documentKeys = "documents/" // objects

	// looseMax is how long a document can wait for a record that refers to it.
	looseMax = 24 * time.Hour
	// discardTimeout bounds Discard, which goes on when its request has ended.
	discardTimeout = 10 * time.Second
)

var (
	looseTable  = db.Table[loose]{Prefix: "loose/"}   // by document
	lockedTable = db.Table[string]{Prefix: "locked/"} // the id of a document by its SHA-256
)

// Document is a file that a record refers to: an invoice, signed minutes. Who may see the record may see the file.
type Document struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"` // in hex
}

// loose is written before a document is. The step that refers to the document deletes it, unless it is discarded. So
// a crash leaves no document behind, and none is deleted that a record has.
type loose struct {
	Since     time.Time `json:"since"`
	Discarded bool      `json:"discarded,omitempty"`
}

// PutDocument stores a file that nobody can delete until keepUntil: that is Object Lock in compliance mode. The same
// content is stored once, and kept for the longest time that was asked for. The caller has checked the right.
func (s *Service) PutDocument(ctx context.Context, name string, body io.Reader, keepUntil time.Time) (Document, error) {
	d, err := s.putLoose(ctx, name, body)
	if err != nil {
		return d, err
	}
	defer s.Discard(ctx, d)
	var first *string
	err = s.Change(ctx, Affairs, func(t *Step) (err error) {
		if first, err = lockedTable.Get(ctx, t, d.SHA256); !errors.Is(err, ErrNotFound) {
			return err
		}
		first = &d.ID
		lockedTable.Put(t.Txn, d.SHA256, first)
		return t.keepDocument(ctx, d)
	})
	if err != nil {
		return Document{}, err
	}
	d.ID = *first
	return d, s.retain(ctx, d, keepUntil)
}

func (s *Service) retain(ctx context.Context, d Document, until time.Time) error {
	b, err := s.Store.SystemBucket(ctx, bucketName)
	if err == nil {
		_, err = s.Store.SetRetention(ctx, b, store.RetentionOptions{
			Key: documentKeys + d.ID, Mode: engine.Compliance,
			Until: until,
		})
	}
	if errors.Is(err, store.ErrLocked) { // for longer
		return nil
	}
	return err
}

func (t *Step) keepDocument(ctx context.Context, d Document) error {
	l, err := looseTable.Get(ctx, t, d.ID)
	if err != nil || l.Discarded {
		return cmp.Or(err, ErrNotFound)
	}
	looseTable.Delete(t.Txn, d.ID)
	return nil
}

// Discard deletes a document, now or within some days, unless a record has taken it.
func (s *Service) Discard(ctx context.Context, d Document) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	s.logDeferred(ctx, s.discard(ctx, d))
}

func (s *Service) discard(ctx context.Context, d Document) error {
	err := s.Change(ctx, Affairs, func(t *Step) error {
		_, err := looseTable.Get(ctx, t, d.ID)
		looseTable.Put(t.Txn, d.ID, &loose{Discarded: true})
		return err
	})
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err == nil {
		err = s.DeleteDocument(ctx, d)
	}
	if err != nil {
		return err
	}
	return s.Change(ctx, Affairs, func(t *Step) error {
		looseTable.Delete(t.Txn, d.ID)
		return nil
	})
}

func (s *Service) sweepDocuments(ctx context.Context, affairs db.Partition) error {
	var failure error
	err := looseTable.Scan(ctx, affairs, "", func(id string, l *loose) error {
		if l.Discarded || s.Now().Sub(l.Since) > looseMax {
			failure = cmp.Or(failure, s.discard(ctx, Document{ID: id}))
		}
		return nil
	})
	if err := cmp.Or(err, failure); err != nil {
		return fmt.Errorf("delete unreferenced documents: %w", err)
	}
	return nil
}

func (s *Service) putLoose(ctx context.Context, name string, body io.Reader) (Document, error) {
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
	err = s.Change(ctx, Affairs, func(t *Step) error {
		looseTable.Put(t.Txn, id, &loose{Since: t.Now})
		return nil
	})
	if err != nil {
		return Document{}, err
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
