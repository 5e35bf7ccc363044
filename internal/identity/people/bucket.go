package people

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/store/db"
)

// Bucket is the name of the one in which all this is that grows with use.
const Bucket = catalog.SystemBucket + "people"

// partition returns one partition of the bucket, and creates the bucket on first use.
func (s *People) partition(ctx context.Context, key string) (db.Partition, error) {
	return db.SystemPartition(ctx, s.o.Store, Bucket, key)
}

// itemsOf returns the partition of one person.
func (s *People) itemsOf(ctx context.Context, personID string) (db.Partition, error) {
	return s.partition(ctx, personPartition(personID))
}

func personPartition(personID string) string { return "person/" + personID }

// The tables of a person's partition.
var (
	sessionTable   = db.Table[Session]{Prefix: "session/"}         // by id
	appUseTable    = db.Table[lastUse]{Prefix: "app/"}             // by the id of the app password
	challengeTable = db.Table[usedChallenge]{Prefix: "challenge/"} // by hash
	usedCodeTable  = db.Table[usedCode]{Prefix: "code"}            // one row
)
