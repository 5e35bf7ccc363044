package people

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/record"
)

// Bucket is the name of the one in which all this is that grows with use.
const Bucket = catalog.SystemBucket + "people"

// items are those of one partition.
func (s *People) items(ctx context.Context, partition string) (record.Partition, error) {
	b, err := s.o.Store.SystemBucket(ctx, Bucket)
	return record.Partition{Store: s.o.Store, Bucket: b, Key: partition}, err
}

// itemsOf are those of one person: her sessions, and when things were last used.
func (s *People) itemsOf(ctx context.Context, personID string) (record.Partition, error) {
	return s.items(ctx, personPartition(personID))
}

func personPartition(personID string) string { return "person/" + personID }

// forget is the deletion of a record.
func forget(key string) store.ItemWrite { return store.ItemWrite{Key: key, Deleted: true} }
