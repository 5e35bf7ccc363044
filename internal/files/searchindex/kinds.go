package searchindex

import (
	"context"
	"errors"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares the indexes. x may be nil.
func (x *Indexes) Kinds() userdata.Kinds {
	storage := userdata.Storage{Rows: userdata.RowsIn(Bucket, "", manifestTable, chunkTable, textTable)}
	return userdata.Kinds{
		userdata.TransientKind("file-index", "The search index of files", storage, userdata.EraseFunc(x.erase)),
	}
}

func (x *Indexes) erase(ctx context.Context, _ audit.Actor, o userdata.Owner) error {
	buckets, err := o.Buckets()
	for _, b := range buckets {
		err = errors.Join(err, userdata.InPartition(ctx, x.store, Bucket, partitionKey(b.ID), func(p db.Partition) error {
			return p.DeleteAll(ctx)
		}))
	}
	return err
}
