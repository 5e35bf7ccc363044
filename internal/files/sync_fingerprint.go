package files

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
)

// maxSeenBuckets is from how many entries on a seenRecord forgets the buckets that the person no longer has.
const maxSeenBuckets = 2000

// seenRecord remembers the buckets that a person's sync apps were shown besides her home folder.
//
// The fingerprint cannot simply be a hash of her present folders. It would then change when a share ends, and the app
// would upload its copy of that share into her home folder, and undo all other deletions of that moment.
type seenRecord struct {
	// Buckets are by name.
	Buckets map[string]seenBucket `json:"buckets"`
	// Restores counts how often one of them came back from a backup.
	Restores uint64 `json:"restores,omitempty"`
}

// seenBucket tells a restored bucket from the original, and from a new one of that name: a restore keeps the date of
// creation, and gives a new number.
type seenBucket struct {
	Number  id.Bucket `json:"number"`
	Created int64     `json:"created"` // milliseconds since 1970
}

// seenRecords has one row, seenKey, in the partition of a home folder.
var seenRecords db.Table[seenRecord]

const seenKey = "seen"

// observe brings the record up to date with the person's folders.
func (r *seenRecord) observe(folders []TopFolder) {
	present := make(map[string]seenBucket, len(folders))
	for _, top := range folders {
		present[top.Bucket.Name] = seenBucket{top.Bucket.ID, top.Bucket.Created.UnixMilli()}
	}
	if r.Buckets == nil {
		r.Buckets = present
		return
	}
	for name, now := range present {
		before, known := r.Buckets[name]
		if known && now.Number != before.Number && now.Created == before.Created {
			r.Restores++
		}
		r.Buckets[name] = now
	}
	if len(r.Buckets) > maxSeenBuckets {
		maps.DeleteFunc(r.Buckets, func(name string, _ seenBucket) bool { return present[name] == seenBucket{} })
	}
}

// Fingerprint changes with the history generation, when one of the person's folders is restored alone, and when her
// home folder is replaced. The desktop app then uploads what the server lacks, where it would otherwise delete it.
// Folders that come and go do not change it.
func (v *SyncView) Fingerprint(ctx context.Context) (string, error) {
	if v.fingerprint != "" {
		return v.fingerprint, nil
	}
	x, err := v.indexOf(ctx, v.Home())
	if err != nil {
		return "", err
	}
	var restores uint64
	_, err = seenRecords.Upsert(ctx, x.rows.WithoutQuota(), seenKey, func(r *seenRecord, _ bool) error {
		r.observe(v.others)
		restores = r.Restores
		return nil
	})
	if err != nil && !errors.Is(err, store.ErrNoSpace) { // full disks must not stop a listing
		return "", fmt.Errorf("record the folders that apps have seen: %w", err)
	}
	v.fingerprint = hashOf(v.home.Bucket.ID, store.HistoryMark(x.rows.Bucket), restores)
	return v.fingerprint, nil
}
