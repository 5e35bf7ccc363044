package thumbnail

import (
	"context"
	"errors"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares the stored thumbnails.
func (s *Service) Kinds() userdata.Kinds {
	storage := userdata.Storage{Rows: userdata.RowsIn(Bucket, "", copyTable, markerTable, dateTable)}
	return userdata.Kinds{userdata.TransientKind("thumbnail", "Thumbnails", storage, userdata.EraseFunc(s.erase))}
}

func (s *Service) erase(ctx context.Context, _ audit.Actor, o userdata.Owner) error {
	buckets, err := o.Buckets()
	for _, b := range buckets {
		err = errors.Join(err, userdata.InPartition(ctx, s.store, Bucket, partitionKey(b.ID), func(p db.Partition) error {
			return p.DeleteAll(ctx)
		}))
	}
	return err
}
