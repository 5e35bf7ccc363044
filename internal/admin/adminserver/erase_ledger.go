package adminserver

import (
	"context"
	"errors"
	"time"

	"grange/internal/admin"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store"
	"grange/internal/store/db"
)

// migratedBucket is the part of a ledger record that identifies a bucket here.
type migratedBucket struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
}

// migratedBuckets is the partition "buckets" of the ledger, by the id at the source.
var migratedBuckets = db.Table[migratedBucket]{Codec: db.PlainJSON[migratedBucket]{}}

// eraseLedger deletes the names of an owner's migrated objects and items. The record of each bucket stays, so that a
// later run does not bring it back.
func eraseLedger(s *store.Store) userdata.EraseFunc {
	return func(ctx context.Context, _ people.Actor, o userdata.Owner) error {
		deleteAll := func(p db.Partition) error { return p.DeleteAll(ctx) }
		return userdata.InPartition(ctx, s, admin.ImportLedger, "buckets", func(p db.Partition) error {
			return migratedBuckets.Scan(ctx, p, "", func(sourceID string, record *migratedBucket) error {
				if b, _ := o.Catalog.BucketByName(record.Name); b == nil || b.Account != o.Account {
					return nil
				}
				key := admin.LedgerKeyOfBucket(sourceID, record.Created)
				return errors.Join(db.EachPartition(ctx, s, p.Bucket, "objects/"+key, deleteAll),
					db.EachPartition(ctx, s, p.Bucket, "items/"+key, deleteAll))
			})
		})
	}
}
