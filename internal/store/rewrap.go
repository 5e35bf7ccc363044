package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
)

// rewrapPage is how many uploads, versions or items are read and rewritten at a time.
const rewrapPage = 500

// RewrapPass is one walk over all uploads, versions and items that puts their data keys under the first key of the
// ring. Content is not read. If all nodes encrypted with that key during the whole pass, no other key of the ring is
// needed afterwards, except for what is counted in Unopened.
type RewrapPass struct {
	// Rewrapped counts the envelopes that were replaced.
	Rewrapped int64
	// Unopened counts the envelopes that this node cannot open, by the key that they name.
	Unopened map[seal.KeyID]int64
	// Done and Total count buckets.
	Done, Total int64

	store   *Store
	buckets []id.Bucket
	cursor  rewrapCursor
}

// rewrapCursor is how far the pass has come in its current bucket. Uploads come first, because a completed upload
// hands its envelope to a version.
type rewrapCursor struct {
	uploadsDone, versionsDone bool

	uploads   object.UploadsQuery
	objectKey string // all versions of this key and of those before it are done
	items     item.Export
}

// NewRewrapPass begins a pass over the buckets that exist now. Without a ring it is ErrNoClusterKey.
func (s *Store) NewRewrapPass(ctx context.Context) (*RewrapPass, error) {
	if s.ring == nil {
		return nil, ErrNoClusterKey
	}
	v, release, err := s.ExportCatalog(ctx) // one snapshot, so that a bucket that is renamed is not missed
	if err != nil {
		return nil, fmt.Errorf("list buckets: %w", err)
	}
	defer release()
	p := &RewrapPass{store: s, Unopened: map[seal.KeyID]int64{}}
	for page, more := (catalog.Page{}), true; more; more = page.After != "" {
		buckets, next, err := v.Buckets(page)
		if err != nil {
			return nil, fmt.Errorf("list buckets: %w", err)
		}
		for i := range buckets {
			p.buckets = append(p.buckets, buckets[i].ID)
		}
		page.After = next
	}
	p.Total = int64(len(p.buckets))
	return p, nil
}

// Finished reports whether all buckets are done.
func (p *RewrapPass) Finished() bool { return p.Done == p.Total }

// Step does about one page of an unfinished pass. After an error it may be called again.
func (p *RewrapPass) Step(ctx context.Context) error {
	number, finished := p.buckets[p.Done], false
	b, err := p.store.catalog.View().Bucket(number)
	switch {
	case err != nil:
	case !p.cursor.uploadsDone:
		err = p.stepUploads(ctx, b)
	case !p.cursor.versionsDone:
		err = p.stepVersions(ctx, b)
	default:
		finished, err = p.stepItems(ctx, b)
	}
	deleted := errors.Is(err, catalog.ErrNotFound) || errors.Is(err, ErrNoBucket)
	if err != nil && !deleted {
		return fmt.Errorf("rewrap the keys of bucket %d: %w", number, err)
	}
	if finished || deleted {
		p.Done++
		p.cursor = rewrapCursor{}
	}
	return nil
}

// rewrapped returns the envelope that replaces a stored one; nil if it stays.
func (p *RewrapPass) rewrapped(stored seal.Envelope, b id.Bucket, place string) seal.Envelope {
	if mode, err := stored.Mode(); err != nil || mode != seal.ByCluster || stored.KeyID() == p.store.ring.WriteKey() {
		return nil
	}
	data, err := p.store.ring.OpenKey(stored, sealedPlace(b, place))
	if err != nil {
		p.Unopened[stored.KeyID()]++
		return nil
	}
	p.Rewrapped++
	return p.store.ring.Wrap(&data, sealedPlace(b, place))
}

func (p *RewrapPass) stepUploads(ctx context.Context, b *catalog.Bucket) error {
	p.cursor.uploads.Max = rewrapPage
	page, err := p.store.Uploads(ctx, b, p.cursor.uploads)
	if err != nil {
		return err
	}
	var changes []object.NewEnvelope
	for i := range page.Entries {
		u := &page.Entries[i]
		if fresh := p.rewrapped(u.Meta.Envelope, b.ID, u.Key); fresh != nil {
			changes = append(changes, object.NewEnvelope{Key: u.Key, Upload: u.ID, Old: u.Meta.Envelope, New: fresh})
		}
	}
	if err := p.commitObjects(ctx, b, changes); err != nil {
		return err
	}
	p.cursor.uploads = object.UploadsQuery{KeyMarker: page.NextKey, UploadMarker: page.NextUpload}
	p.cursor.uploadsDone = !page.Truncated
	return nil
}

// stepVersions reads all versions of a key from one snapshot. Between two snapshots a deletion can make an older
// version the latest one, which a cursor within the key would skip.
func (p *RewrapPass) stepVersions(ctx context.Context, b *catalog.Bucket) error {
	export, err := p.store.Export(ctx, b)
	if err != nil {
		return err
	}
	defer export.Close()
	if export.Tree.Stage == engine.Tree {
		return p.stepTree(ctx, b, export)
	}
	key, seq := p.cursor.objectKey, uint64(0)
	for complete := key; ; {
		page, err := export.Page(ctx, key, seq, rewrapPage, false)
		if err != nil {
			return err
		}
		versions := page.Versions
		if page.More && versions[0].Key != versions[len(versions)-1].Key { // the last key is left to the next step
			last := versions[len(versions)-1].Key
			versions = slices.DeleteFunc(versions, func(e object.Exported) bool { return e.Key == last })
			complete = versions[len(versions)-1].Key
		}
		if err := p.rewrapVersions(ctx, b, versions); err != nil {
			return err
		}
		if !page.More || complete != p.cursor.objectKey {
			p.cursor.objectKey, p.cursor.versionsDone = complete, !page.More
			return nil
		}
		key, seq = versions[len(versions)-1].Key, versions[len(versions)-1].Seq
	}
}

// stepTree goes through a whole tree in one snapshot. A move can take a version past the cursor, or away before it is
// rewrapped, so the tree is done only with a snapshot in which nothing was left to do.
func (p *RewrapPass) stepTree(ctx context.Context, b *catalog.Bucket, export *Export) error {
	rewrapped, unopened := p.Rewrapped, maps.Clone(p.Unopened)
	for key, seq := "", uint64(0); ; {
		page, err := export.Page(ctx, key, seq, rewrapPage, false)
		if err == nil {
			err = p.rewrapVersions(ctx, b, page.Versions)
		}
		if err != nil || !page.More {
			p.cursor.versionsDone = err == nil && p.Rewrapped == rewrapped
			if !p.cursor.versionsDone {
				p.Unopened = unopened // the next step counts them again
			}
			return err
		}
		last := page.Versions[len(page.Versions)-1]
		key, seq = last.Key, last.Seq
	}
}

func (p *RewrapPass) rewrapVersions(ctx context.Context, b *catalog.Bucket, versions []object.Exported) error {
	var changes []object.NewEnvelope
	for i := range versions {
		v, err := versions[i].Version(b.ID)
		if err != nil {
			return err
		}
		if fresh := p.rewrapped(v.Meta.Envelope, b.ID, v.ContentKey()); fresh != nil {
			changes = append(changes, object.NewEnvelope{Key: v.Key, Version: v.ID, Old: v.Meta.Envelope, New: fresh})
		}
	}
	return p.commitObjects(ctx, b, changes)
}

func (p *RewrapPass) commitObjects(ctx context.Context, b *catalog.Bucket, changes []object.NewEnvelope) error {
	if len(changes) == 0 {
		return nil
	}
	_, err := p.store.update(ctx, b, "", object.Rewrap{Bucket: b.ID, Envelopes: changes})
	return err
}

func (p *RewrapPass) stepItems(ctx context.Context, b *catalog.Bucket) (finished bool, err error) {
	export, err := p.store.Export(ctx, b)
	if err != nil {
		return false, err
	}
	defer export.Close()
	cursor := p.cursor.items
	cursor.Limit = rewrapPage
	page, err := export.Items(ctx, cursor)
	if err != nil {
		return false, err
	}
	var changes item.Rewrap
	for _, i := range page.Items {
		for _, v := range i.Values {
			if fresh := p.rewrapped(v.Envelope, b.ID, itemPlace(i.Partition, i.Key)); fresh != nil {
				changes = append(changes, item.NewEnvelope{Partition: i.Partition, Key: i.Key, Old: v.Envelope, New: fresh})
			}
		}
		cursor.Partition, cursor.Key = i.Partition, i.Key
	}
	if len(changes) > 0 {
		command := index.ModelCommand{Model: item.Number, Bucket: b.ID, Body: changes.Encode(), Needs: item.RewrapNeeds}
		if _, err := p.store.update(ctx, b, "", command); err != nil {
			return false, err
		}
	}
	p.cursor.items = cursor
	return !page.More, nil
}
