package backup

// Links, domains and other records name a bucket by its id. So a full restore gives each bucket the id that it has in
// the backup, and no id of the old cluster ever goes to another bucket.

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/store"
)

// recordHistory stores in a backup's root what beginGeneration needs.
func recordHistory(root *backuppb.Backup, v catalog.View) error {
	generation, err := v.Generation()
	if err != nil {
		return fmt.Errorf("read the history generation: %w", err)
	}
	last, err := v.LastBucket()
	if err != nil {
		return fmt.Errorf("read the last bucket id: %w", err)
	}
	root.Generation = generation.Number
	root.LastBucket = uint64(last)
	return nil
}

// beginGeneration raises the history generation above that of the backup, and reserves the old cluster's bucket ids.
func (r *restore) beginGeneration(ctx context.Context) error {
	earlier := catalog.EarlierHistory{Generation: r.root.GetGeneration(), LastBucket: id.Bucket(r.root.GetLastBucket())}
	err := r.each(ctx, func(rec *catalog.Record) error {
		if rec.Bucket != nil { // backups before format 6 have no LastBucket
			earlier.LastBucket = max(earlier.LastBucket, rec.Bucket.ID)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, err := r.o.Catalog.RaiseGeneration(ctx, earlier); err != nil {
		return fmt.Errorf("raise the history generation: %w", err)
	}
	r.keepsIDs = true
	return nil
}

// idFor is the id that a bucket of the backup gets; 0: a new one. An id that this cluster has used and deleted stays
// dead, so references to it fail.
func (r *restore) idFor(ctx context.Context, b *catalog.Bucket) (id.Bucket, error) {
	if !r.keepsIDs {
		return 0, nil
	}
	deleted, err := r.o.Store.WasBucketDeleted(ctx, b.ID)
	if err != nil {
		return 0, fmt.Errorf("check whether its id is free: %w", err)
	}
	if !deleted {
		return b.ID, nil
	}
	if !strings.HasPrefix(b.Name, catalog.SystemBucket) {
		r.out.Notes = append(r.out.Notes, fmt.Sprintf("bucket %s has a new id, since this store had used its old one: "+
			"make its share links and add its domains again, or restore on a node with an empty data directory", b.Name))
	}
	return 0, nil
}

// documentsFor returns the documents of a restored bucket. A system bucket records that its references still hold.
func (r *restore) documentsFor(b *catalog.Bucket, m *backuppb.Bucket) map[string][]byte {
	documents := make(map[string][]byte)
	maps.Copy(documents, b.Config)
	delete(documents, store.RenumberedDocument)
	if r.keepsIDs && strings.HasPrefix(b.Name, catalog.SystemBucket) && !store.IsServiceBucket(b.Name) {
		documents[store.RenumberedDocument] = strconv.AppendUint(nil, store.RenumberedBelow(b, m.GetLastSeq()), 10)
	}
	return documents
}
