package catalog

import (
	"cmp"
	"math/rand/v2"

	"grange/internal/lib/id"
)

// LastBucket is the highest bucket number that was ever given, 0 if none was. A number up to it that stands for no
// bucket is that of a bucket that was deleted for good.
func (v View) LastBucket() (id.Bucket, error) {
	n, err := v.counter(v.counterKey(counterBucket))
	return id.Bucket(n), err
}

// RandomBucketBase chooses where the bucket ids of a new cluster begin. Clusters thus use different ids, and a restore
// finds those of its backup free. Ids stay far below 2^53, up to which JSON numbers are exact.
func RandomBucketBase() id.Bucket { return id.Bucket(1<<32 + rand.Uint64N(1<<39)) }

// takeBucketID counts the wanted id as given, or the next one if wanted is 0.
func (t *tx) takeBucketID(wanted id.Bucket) (id.Bucket, error) {
	last, err := t.counter(t.counterKey(counterBucket))
	if err != nil {
		return 0, err
	}
	taken := cmp.Or(wanted, id.Bucket(last+1))
	_, err = t.bucket(taken)
	if exists, err := found(err); err != nil {
		return 0, err
	} else if exists {
		return 0, refuse(ErrExists, "bucket id %d", taken)
	}
	t.setCounter(t.counterKey(counterBucket), max(last, uint64(taken)))
	return taken, nil
}
