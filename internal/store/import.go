package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
)

// Import writes the versions and items of a backup into a bucket that nobody else uses yet. Its methods may be
// repeated, and called concurrently.
type Import struct {
	store  *Store
	bucket *catalog.Bucket
}

// ImportBatch is some of the versions of an import: their blocks are stored by Block, and then Versions makes them, or
// Part a part of one; or Items makes items. A block that was stored for one batch cannot be taken for granted in the
// next: it may have been deleted since, if no version names it.
type ImportBatch struct {
	*Import
	epoch  block.Epoch
	placed Layout // by which the blocks are placed, or an older one
}

// ImportRules are what the bucket of an import is to be like.
type ImportRules struct {
	LastSeq    uint64 // the highest of the versions and items that are to come
	Rules      engine.BucketRules
	LastNumber uint64 // as in object.BeginImport
}

// Import begins an import, or goes on with one that was interrupted. It is ErrBucketState when the bucket was used
// otherwise.
func (s *Store) Import(ctx context.Context, b *catalog.Bucket, r ImportRules) (*Import, error) {
	begin := object.BeginImport{Bucket: b.ID, LastSeq: r.LastSeq, Rules: r.Rules, LastNumber: r.LastNumber}
	if _, err := s.update(ctx, b, "", begin); err != nil {
		return nil, fmt.Errorf("prepare bucket %s for a restore: %w", b.Name, err)
	}
	return &Import{s, b}, nil
}

// Folders makes folders of a tree, as Export.Folders gave them. It returns how many still wait for their parents.
func (i *Import) Folders(ctx context.Context, rows [][]byte) (waiting int, _ error) {
	r, err := i.store.propose(ctx, i.bucket.Group(""), object.ImportFolders{Bucket: i.bucket.ID, Rows: rows})
	if err == nil {
		err = i.store.refuse(ctx, i.bucket, r.Code)
	}
	for n := 0; err == nil && n < len(r.Results); n++ {
		if code := r.Results[n].Code; code == engine.NotFound {
			waiting++
		} else {
			err = refusal(code)
		}
	}
	if err != nil {
		return 0, fmt.Errorf("restore the folders of bucket %s: %w", i.bucket.Name, err)
	}
	return waiting, nil
}

// Batch begins a batch.
func (i *Import) Batch(ctx context.Context) (*ImportBatch, error) {
	placed := i.store.layouts.Newest()
	epoch, err := i.store.replicas.Epoch(ctx, i.bucket.Group(""))
	return &ImportBatch{i, epoch, placed}, err
}

// Block stores a block that versions of the import will name.
func (i *ImportBatch) Block(ctx context.Context, h id.Hash, data []byte) error {
	return i.store.putBlock(ctx, block.Address{Bucket: i.bucket.ID, Hash: h}, i.epoch, data)
}

// Upload begins the upload whose parts will be the content of a version.
func (i *Import) Upload(ctx context.Context, key string) (id.Upload, error) {
	u := id.NewUpload()
	_, err := i.store.update(ctx, i.bucket, key,
		object.CreateUpload{Upload: object.Upload{Bucket: i.bucket.ID, Key: key, ID: u, Initiated: i.store.now()}})
	return u, err
}

// Part stores a part, and returns its place in the bucket's order.
func (i *ImportBatch) Part(
	ctx context.Context, key string, u id.Upload, ref object.PartRef, p object.Payload,
) (seq uint64, err error) {
	part, err := i.store.commitPart(ctx, i.bucket, &object.PutPart{
		Bucket: i.bucket.ID, Key: key, Upload: u, Payload: p, Epoch: i.epoch, Part: object.Part{
			Number: ref.Number, Size: ref.Size, ETag: ref.ETag, Checksum: ref.Checksum, Modified: i.store.now(),
		},
	}, i.placed, nil)
	return part.Seq, err
}

// Versions makes versions whose blocks and parts are stored, all or some of them.
func (i *ImportBatch) Versions(ctx context.Context, versions []object.Imported) error {
	if err := i.store.hasRoom(); err != nil {
		return err
	}
	c, placed := object.Import{Bucket: i.bucket.ID, Epoch: i.epoch, Versions: versions}, i.placed
	for range commitAttempts {
		c.Layout = placed.Epoch()
		r, err := i.store.propose(ctx, i.bucket.Group(""), c)
		if err != nil {
			return err
		}
		if r.Code != engine.OK {
			return i.store.refuse(ctx, i.bucket, r.Code)
		}
		again, newest, epoch := false, placed, r.Epoch
		for n := range r.Results {
			one := &r.Results[n]
			switch one.Code {
			case engine.OK:
				continue
			case engine.EpochTooOld:
				one.Epoch = r.Epoch
				err = i.store.restore(ctx, i.bucket, *one)
			case engine.OldLayout:
				epoch = c.Epoch // whether its blocks were condemned was not looked at
				newest, err = i.store.move(ctx, i.bucket, written{versions[n].Payload.Extents, c.Epoch, placed})
			default:
				err = fmt.Errorf("restore %s/%s: %w", i.bucket.Name, versions[n].Version.Key,
					i.store.refuse(ctx, i.bucket, one.Code))
			}
			if again = true; err != nil {
				return err
			}
		}
		if !again {
			return nil
		}
		c.Epoch, placed = epoch, newest
	}
	return errCollected
}

// Items makes items whose blocks are stored. Those that are there already stay as they are.
func (i *ImportBatch) Items(ctx context.Context, items []item.Item) error {
	if err := i.store.hasRoom(); err != nil {
		return err
	}
	c := item.Import{Items: items}
	var blocks []engine.Extent
	for n := range items {
		for v := range items[n].Values {
			blocks = append(blocks, items[n].Values[v].Extents...)
		}
	}
	_, err := i.store.commit(ctx, i.bucket, "", written{blocks, i.epoch, i.placed}, func(w written) index.Command {
		c.Epoch, c.Layout = w.epoch, w.placed.Epoch()
		return index.ModelCommand{Model: item.Number, Bucket: i.bucket.ID, Body: c.Encode(), Needs: item.Needs}
	})
	return err
}

// AbortUploads drops what an interrupted import left of versions in parts.
func (i *Import) AbortUploads(ctx context.Context) error {
	for {
		page, err := i.store.Uploads(ctx, i.bucket, object.UploadsQuery{Max: 1000})
		if err != nil || len(page.Entries) == 0 {
			return err
		}
		for n := range page.Entries {
			u := &page.Entries[n]
			if err := i.store.AbortUpload(ctx, i.bucket, u.Key, u.ID); err != nil && !errors.Is(err, ErrNoUpload) {
				return err
			}
		}
	}
}

// Envelope is what a restored version keeps its data key in. from is the bucket that it was backed up from, and data
// the key itself if the backup has it: then a key of this cluster seals it, and without one it is ErrNoClusterKey.
func (i *Import) Envelope(stored []byte, key string, from id.Bucket, data *seal.Key) ([]byte, error) {
	if mode, err := seal.Envelope(stored).Mode(); data == nil && err == nil && mode == seal.ByCluster {
		// The node that made the backup lacked the key. This one may have it.
		if opened, err := i.store.openSealing(stored, from, key, Opener{}); err == nil {
			data = &opened.data
		}
	}
	switch {
	case len(stored) == 0:
		return nil, nil
	case data == nil:
		var place [8]byte
		binary.BigEndian.PutUint64(place[:], uint64(from))
		return seal.Envelope(stored).Move(place), nil
	case i.store.ring == nil:
		return nil, ErrNoClusterKey
	default:
		return i.store.ring.Wrap(data, sealedPlace(i.bucket.ID, key)), nil
	}
}

// LacksKey reports whether an envelope needs a key of the cluster that this node does not have.
func (i *Import) LacksKey(envelope seal.Envelope) bool {
	mode, err := envelope.Mode()
	return err == nil && mode == seal.ByCluster &&
		(i.store.ring == nil || !slices.Contains(i.store.ring.IDs(), envelope.KeyID()))
}

// ItemEnvelope is Envelope for a value of an item.
func (i *Import) ItemEnvelope(of *item.Item, v *item.Value, from id.Bucket, data *seal.Key) ([]byte, error) {
	return i.Envelope(v.Envelope, itemPlace(of.Partition, of.Key), from, data)
}
