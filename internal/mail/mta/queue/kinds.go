package queue

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Rows says where a queue is stored, for the kind of the service that has it.
func Rows[Job any](bucket userdata.BucketPattern) []userdata.Rows {
	return userdata.RowsIn(bucket, partition, db.Table[Entry[Job]]{Prefix: entryPrefix}, idempotencyKeys)
}
