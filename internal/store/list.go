package store

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// List lists current objects in the order of their keys. It is complete, or an error.
func (s *Store) List(ctx context.Context, b *catalog.Bucket, o ListOptions) (object.ListPage, error) {
	q := object.ListQuery{
		Bucket: b.ID, Prefix: o.Prefix, Delimiter: o.Delimiter, After: o.After, Max: o.Max, Meta: o.Meta,
	}
	a, err := s.list(ctx, b, q)
	if err != nil {
		return object.ListPage{}, err
	}
	return *a.Objects, nil
}

// ListVersions lists all versions, those of one key newest first.
func (s *Store) ListVersions(
	ctx context.Context, b *catalog.Bucket, q object.VersionsQuery,
) (object.VersionsPage, error) {
	q.Bucket = b.ID
	a, err := s.list(ctx, b, q)
	if err != nil {
		return object.VersionsPage{}, err
	}
	return *a.Versions, nil
}

// Uploads lists the multipart uploads in progress.
func (s *Store) Uploads(ctx context.Context, b *catalog.Bucket, q object.UploadsQuery) (object.UploadsPage, error) {
	q.Bucket = b.ID
	a, err := s.list(ctx, b, q)
	if err != nil {
		return object.UploadsPage{}, err
	}
	return *a.Uploads, nil
}

// Parts looks up an upload in progress with up to max of its parts, those with numbers above after.
func (s *Store) Parts(
	ctx context.Context, b *catalog.Bucket, key string, u id.Upload, after, max int,
) (object.PartsPage, error) {
	v, err := s.replicas.Read(ctx, b.Group(key))
	if err != nil {
		return object.PartsPage{}, err
	}
	defer v.Close()
	a, err := v.Ask(ctx, object.PartsQuery{Bucket: b.ID, Key: key, Upload: u, After: after, Limit: max})
	if err != nil {
		return object.PartsPage{}, err
	}
	if a.Err != nil {
		return object.PartsPage{}, s.noUpload(ctx, a.Bucket, b)
	}
	if a.Parts.Upload.ID != u { // the node that answered runs an older program
		a.Parts.Upload, err = s.Upload(ctx, b, key, u)
	}
	return *a.Parts, err
}

// list asks for a listing of the bucket. An empty one may be that of a bucket that is gone.
func (s *Store) list(ctx context.Context, b *catalog.Bucket, q index.Query) (index.Answer, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return index.Answer{}, err
	}
	defer v.Close()
	a, err := v.Ask(ctx, q)
	if err == nil && a.Bucket != nil && a.Bucket.Sealed {
		err = s.refuse(ctx, b, engine.BucketSealed)
	}
	return a, err
}
