package application

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/store"
)

// imageBucket has the archives of local images, under the keys APPLICATION/DIGEST.
const imageBucket = catalog.SystemBucket + "app-images"

var digestPattern = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

func checkDigest(digest string) error {
	if !digestPattern.MatchString(digest) {
		return refuse(phrase.Invalid, "%.80q is not the digest of an image", digest)
	}
	return nil
}

// StoreImage keeps the archive of a local image for the other machines, and for backups. The digest is pinned
// afterwards.
func (s *Service) StoreImage(ctx context.Context, name, digest string, archive io.Reader, size int64) error {
	if _, _, err := s.find(ctx, name); err != nil {
		return err
	}
	if err := checkDigest(digest); err != nil {
		return err
	}
	b, err := s.Store.SystemBucket(ctx, imageBucket)
	if err == nil {
		_, err = s.Store.PutObject(ctx, b, store.PutOptions{Key: name + "/" + digest, Body: archive, Size: size})
	}
	if err != nil {
		return fmt.Errorf("store the image: %w", err)
	}
	return nil
}

// ReadImage calls send with the archive of a local image.
func (s *Service) ReadImage(ctx context.Context, name, digest string, send func(archive io.Reader, size int64)) error {
	b, err := s.Store.Bucket(ctx, imageBucket)
	var o *store.Object
	if err == nil {
		o, err = s.Store.Head(ctx, b, name+"/"+digest, nil)
	}
	defer o.Close()
	if errors.Is(err, store.ErrNoBucket) || errors.Is(err, store.ErrNoObject) {
		return refuse(phrase.NotFound, "the store has no copy of the image %.80s", digest)
	}
	if err != nil {
		return fmt.Errorf("find the image: %w", err)
	}
	archive, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return fmt.Errorf("open the image: %w", err)
	}
	defer func() { _ = archive.Close() }() // it only gives memory back
	send(archive, o.Size)
	return nil
}

// deleteUnusedImages deletes the archives that no record names, except while an application waits for an upload.
func (s *Service) deleteUnusedImages(ctx context.Context) error {
	b, err := s.Catalog.View().BucketByName(imageBucket)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	page, err := s.Store.List(ctx, b, store.ListOptions{Max: 1000})
	if err != nil {
		return fmt.Errorf("list the images: %w", err)
	}
	v, err := s.read(ctx) // after the listing, so that each upload in it has its record
	if err != nil {
		return err
	}
	for _, entry := range page.Entries {
		name, digest, _ := strings.Cut(entry.Key, "/")
		r, err := findIn(v, name)
		if err != nil && !isNotFound(err) {
			return err
		}
		if err == nil && (slices.Contains(r.KeptImages(), digest) || slices.Contains(r.KeptImages(), "")) {
			continue
		}
		if _, err := s.Store.DeleteObject(ctx, b, store.DeleteOptions{Key: entry.Key}); err != nil {
			return fmt.Errorf("delete the image %s: %w", entry.Key, err)
		}
	}
	return nil
}
