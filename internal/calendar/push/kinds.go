package push

import (
	"context"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares the push subscriptions of calendar apps.
func (s *Service) Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.TransientKind("calendar-push", "Push subscriptions of calendar apps",
		userdata.Storage{Rows: userdata.RowsIn(bucket, partitionKey, subscriberTable)}, userdata.EraseFunc(s.erase))}
}

const partitionKey = "subscribers"

func (s *Service) erase(ctx context.Context, _ audit.Actor, o userdata.Owner) error {
	return userdata.InPartition(ctx, s.o.Store, bucket, partitionKey, func(p db.Partition) error {
		return subscriberTable.DeleteWhere(ctx, p, func(key string, one *subscriber) bool {
			return one.Owner == o.ID || strings.HasSuffix(key, "/"+o.ID)
		})
	})
}
