package userdata

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/identity/audit"
	"grange/internal/store"
	"grange/internal/store/db"
)

// EraseDuty is an EraseFunc or NotApplicable.
type EraseDuty interface{ answersErase() }

// EraseFunc deletes what an erased person or a deleted group has of one kind. It may be repeated, also when the owner's
// buckets and account are gone.
type EraseFunc func(context.Context, audit.Actor, Owner) error

func (EraseFunc) answersErase()     {}
func (NotApplicable) answersErase() {}

// Erase deletes an owner's data outside the account's buckets. A kind that fails does not stop the others.
func (all Kinds) Erase(ctx context.Context, by audit.Actor, o Owner) error {
	var errs []error
	for i := range all {
		if erase, ok := all[i].Erase.(EraseFunc); ok {
			if err := erase(ctx, by, o); err != nil {
				errs = append(errs, fmt.Errorf("erase the %s data of %s: %w", all[i].Name, o.Name, err))
			}
		}
	}
	return errors.Join(errs...)
}

// InPartition calls use with a partition of a system bucket, unless the bucket was never made.
func InPartition(ctx context.Context, s *store.Store, bucket, key string, use func(db.Partition) error) error {
	b, err := s.Bucket(ctx, bucket)
	if errors.Is(err, store.ErrNoBucket) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open bucket %s: %w", bucket, err)
	}
	return use(db.Partition{Store: s, Bucket: b, Key: key})
}
