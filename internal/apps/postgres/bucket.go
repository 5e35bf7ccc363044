package postgres

import (
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
)

// findBucket returns the bucket of a completely created cluster, or catalog.ErrNotFound. The stored id alone is not
// trusted: a restore before format 6 may have given it to anybody's bucket.
func (c *clusterRecord) findBucket(v catalog.View) (*catalog.Bucket, error) {
	byID, err := v.Bucket(c.Bucket)
	if c.Bucket == 0 || err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	if byID != nil && byID.Name == c.bucketName() {
		return byID, nil
	}
	account, err := v.AccountByName(c.accountName())
	if err != nil {
		return nil, err
	}
	byName, err := v.BucketByName(c.bucketName())
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	for _, b := range []*catalog.Bucket{byName, byID} {
		if b != nil && b.Account == account.ID {
			return b, nil
		}
	}
	return nil, fmt.Errorf("%w: bucket %s of account %q", catalog.ErrNotFound, c.bucketName(), account.Name)
}
