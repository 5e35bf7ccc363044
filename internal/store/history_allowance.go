package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store/lifecycle"
)

// The earlier versions and the trash of members' folders do not count for the account's quota. They have an allowance
// of the same size, so that all files can be overwritten without losing one. The write that finds the allowance passed
// by a quarter thins the history first. What cannot be thinned, such as locked versions, counts once the history is so
// large that no single write after a thinning could have caused it.

// TrashRule is the id of the lifecycle rule that empties the trash of a member's folder.
const TrashRule = "deleted files and earlier versions"

// maxThinnedVersions bounds the memory and the time of one thinning.
const maxThinnedVersions = 20_000

// HasTrashRule tells the buckets whose versioning the console has set up from those of S3 clients. b must have been
// read with its documents.
func HasTrashRule(b *catalog.Bucket) bool {
	return bytes.Contains(b.Config[lifecycle.Document], []byte(TrashRule))
}

// hasHistoryAllowance is false for a bucket with a quota of its own, which is exact.
func hasHistoryAllowance(b *catalog.Bucket) bool { return b.Limits.Bytes == 0 && HasTrashRule(b) }

// Charged is how many bytes of the bucket count for quotas.
func (s Summary) Charged() int64 {
	all := s.Stats.Bytes + s.Stats.UploadBytes + s.Stats.ItemBytes
	if hasHistoryAllowance(s.Bucket) {
		return all - s.Stats.HistoryBytes
	}
	return all
}

// accountHistory is what a node knows of an account's history. The lock of counted guards it.
type accountHistory struct {
	bytes      map[id.Bucket]int64
	left       int64 // what the last thinning could not delete, so that it is not tried at every write
	isThinning bool
}

// share tells how much history a bucket can have for free, and how much of the other buckets' counts for the quota.
func (h *accountHistory) share(b id.Bucket, allowance int64) (free, excess int64) {
	own, hasAllowance := h.bytes[b]
	free = 2*allowance + allowance/4 - (sum(h.bytes) - own)
	if free < 0 || !hasAllowance {
		return 0, max(0, -free)
	}
	return free, 0
}

// limitHistory thins an account's history if that is due. It releases the lock of c meanwhile.
func (s *Store) limitHistory(ctx context.Context, a id.Account, c *counted, allowance int64) {
	h := &c.history
	total, buckets := sum(h.bytes), h.bytes
	if h.isThinning || total-allowance/4 <= max(allowance, h.left) {
		return
	}
	h.isThinning = true
	c.Unlock()
	more, err := s.apart().thinHistory(ctx, buckets, total-allowance)
	c.Lock()
	h.isThinning = false
	if err != nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, "earlier versions could not be thinned", slog.String("account", a.String()),
			slog.Any("error", err))
	}
	s.recount(ctx, a, c)
	if !more && ctx.Err() == nil {
		h.left = sum(h.bytes)
	}
}

// outdatedVersion is a version that thinning may delete.
type outdatedVersion struct {
	Earlier
	bucket  *catalog.Bucket
	size    int64
	since   time.Time // when it was replaced or deleted
	isDraft bool      // it was replaced on the day (UTC) on which it was written
}

// leastValuable keeps the versions that go first until they have so many bytes: drafts, and then what has been outdated
// longest. So the state of the day before goes last.
func leastValuable(all []outdatedVersion, size int64) []outdatedVersion {
	slices.SortFunc(all, func(a, b outdatedVersion) int {
		switch {
		case a.isDraft == b.isDraft:
			return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.Version.Seq(), b.Version.Seq()))
		case a.isDraft:
			return -1
		}
		return 1
	})
	count := 0
	for ; size > 0 && count < min(len(all), maxThinnedVersions); count++ {
		size -= all[count].size
	}
	return all[:count]
}

// thinHistory deletes size bytes of outdated versions. more says that it has stopped at maxThinnedVersions.
func (s *Store) thinHistory(ctx context.Context, buckets map[id.Bucket]int64, size int64) (more bool, failed error) {
	var chosen []outdatedVersion
	for number := range buckets {
		b, isDeleted, err := s.bucketByID(ctx, number)
		if err == nil && !isDeleted && hasHistoryAllowance(b) {
			err = s.eachOutdated(ctx, b, func(v outdatedVersion) {
				if chosen = append(chosen, v); len(chosen) == 2*maxThinnedVersions {
					chosen = leastValuable(chosen, size)
				}
			})
		}
		if err != nil {
			return false, fmt.Errorf("list the versions of bucket %d: %w", number, err)
		}
	}
	chosen = leastValuable(chosen, size)
	byBucket := map[*catalog.Bucket][]Earlier{}
	for i := range chosen {
		byBucket[chosen[i].bucket] = append(byBucket[chosen[i].bucket], chosen[i].Earlier)
	}
	for b, versions := range byBucket {
		failed = errors.Join(failed, s.DeleteEarlier(ctx, b, versions))
	}
	return failed == nil && len(chosen) == maxThinnedVersions, failed
}

func (s *Store) eachOutdated(ctx context.Context, b *catalog.Bucket, visit func(outdatedVersion)) error {
	const day = 24 * time.Hour
	var newest id.Version
	var newer object.ListEntry // the entry before the present one
	for q := (object.VersionsQuery{Max: object.ListMax}); ; {
		page, err := s.ListVersions(ctx, b, q)
		if err != nil {
			return err
		}
		for i := range page.Entries {
			e := &page.Entries[i]
			if e.Latest {
				newest = e.ID
			} else if e.Size > 0 {
				visit(outdatedVersion{
					Earlier: Earlier{Key: e.Key, Version: e.ID, Newest: newest}, bucket: b, size: e.Size, since: newer.Modified,
					isDraft: !newer.DeleteMarker && e.Modified.Truncate(day).Equal(newer.Modified.Truncate(day)),
				})
			}
			newer = *e
		}
		if !page.Truncated {
			return nil
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}
