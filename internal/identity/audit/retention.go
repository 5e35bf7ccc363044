package audit

import (
	"context"
	"fmt"
	"time"

	"grange/internal/lib/timestamp"
	"grange/internal/store/db"
)

// maxExpired bounds what one call of Expire deletes.
const maxExpired = 900

// Expire deletes entries from the beginning of the log that are older than keep. It stops at the first that is not, so
// an entry whose clock was behind lasts as long as its neighbours.
func (l *Log) Expire(ctx context.Context, now time.Time, keep time.Duration) error {
	flushed, err := db.SystemPartition(ctx, l.o.Store, l.o.Bucket, partitionKey)
	if err != nil {
		return err
	}
	var keys []string
	expired := 0 // entries that are dated in the future go with the next one that has expired
	err = flushedTable.ScanRows(ctx, flushed, db.Query{Limit: maxExpired}, func(row db.Row[Entry]) error {
		keys = append(keys, row.Key)
		if now.Sub(row.Value.Time) > keep {
			expired = len(keys)
		} else if !timestamp.InFuture(row.Value.Time, now) {
			return db.StopScan
		}
		return nil
	})
	if err == nil && expired > 0 {
		err = db.Transact(ctx, flushed, func(tx *db.Txn) error {
			for _, key := range keys[:expired] {
				flushedTable.Delete(tx, key)
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("expire entries of the audit log: %w", err)
	}
	return nil
}
