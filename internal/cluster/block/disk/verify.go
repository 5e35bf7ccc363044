package disk

import (
	"context"
	"errors"
	"fmt"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// Verify reads the whole local copy and compares the checksum of each chunk, and the hash of the content. It returns
// block.ErrNotFound without a copy. A copy that does not match is reported by Events and gives a *CorruptError, unless
// there is a good one in another directory; from then on it is not served, and Put replaces it.
func (s *Store) Verify(ctx context.Context, addr block.Address) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	var failure error
	for _, d := range s.dirs {
		if err := ctx.Err(); err != nil {
			return err
		}
		ok, err := d.verify(addr)
		if ok && err == nil {
			return nil
		}
		failure = worse(failure, err)
	}
	if failure == nil {
		failure = block.ErrNotFound
	}
	return failure
}

// verify is about the copy of one directory. ok is false when there is none.
func (d *dir) verify(addr block.Address) (ok bool, err error) {
	for range readRetries {
		e, live, err := d.lookup(addr)
		if err != nil || !live {
			return false, err
		}
		err = d.verifyEntry(addr, &e)
		if errors.Is(err, errSegmentGone) {
			continue // the copy was moved or deleted since the look-up
		}
		return true, err
	}
	return false, fmt.Errorf("verify block %s: %w", addr.Hash, errSegmentGone)
}

func (d *dir) verifyEntry(addr block.Address, e *entry) error {
	if d.isBad(e) { // a scrub may have met damage that headers in memory hide
		return &CorruptError{Address: addr, Disk: d.disk, Segment: e.at.seg, Offset: e.at.off, Err: errBadRecord}
	}
	seg, f, err := d.acquire(e.at.seg)
	if errors.Is(err, errSegmentGone) {
		return err
	}
	if err != nil {
		return d.corrupt(addr, e.at, err)
	}
	defer d.release(seg)
	h, err := d.header(f, addr, e)
	if err != nil {
		return d.corrupt(addr, e.at, err)
	}
	hash := blake3.New()
	err = verifyChunks(f, h, e.at.off, func(plain []byte) { _, _ = hash.Write(plain) }) // Write never fails
	if err == nil && id.Hash(hash.Sum(nil)) != addr.Hash {
		err = fmt.Errorf("%w: the content has another hash", errBadRecord)
	}
	if err != nil {
		return d.corrupt(addr, e.at, err)
	}
	return nil
}
