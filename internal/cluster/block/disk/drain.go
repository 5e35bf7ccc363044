package disk

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/block"
)

// drainPiece is how many bytes one step of a drain moves.
const drainPiece = 16 << 20

// ErrUnknownDisk reports a disk that the store does not have.
var ErrUnknownDisk = errors.New("block/disk: unknown disk")

// Drain lets a directory take no new blocks, and DrainStep move what it has to the others; or ends that. The caller
// remembers it for the next start.
func (s *Store) Drain(disk ID, on bool) error {
	others := 0
	var drained *dir
	for _, d := range s.dirs {
		switch {
		case d.disk.ID == disk:
			drained = d
		case !d.draining.Load():
			others++
		}
	}
	switch {
	case drained == nil:
		return fmt.Errorf("%w: %s", ErrUnknownDisk, disk)
	case on && others == 0:
		return fmt.Errorf("drain %s: there is no other directory that could take its blocks", drained.Path)
	}
	drained.draining.Store(on)
	drained.drained.Store(false)
	return nil
}

// DrainStep moves some blocks from the directories that are drained to others. more is false when there is nothing to
// move. It fails with block.ErrNoSpace while the others have no room.
func (s *Store) DrainStep(ctx context.Context) (more bool, err error) {
	if err := s.enter(); err != nil {
		return false, err
	}
	defer s.leave()
	for _, d := range s.dirs {
		if !d.draining.Load() || d.failure() != nil {
			continue
		}
		found, err := d.index.infos(d.drainFrom, infosPerRead)
		if err != nil {
			d.indexError(err)
			return false, err
		}
		if len(found) == 0 { // the end of a round: what is left is corrupt, and is replaced by the cluster
			d.drained.Store(!d.drainMoved)
			again := d.drainMoved
			d.drainFrom, d.drainMoved = block.Address{}, false
			if again {
				return true, nil
			}
			continue
		}
		bytes := 0
		for _, x := range found {
			moved, err := s.move(ctx, d, x)
			if err != nil {
				return false, fmt.Errorf("drain %s: %w", d.Path, err)
			}
			d.drainMoved = d.drainMoved || moved
			d.drainFrom, _ = next(x.addr)
			if bytes += int(x.size); bytes >= drainPiece {
				break
			}
		}
		return true, nil
	}
	return false, nil
}

// move brings one block to another directory, and deletes it here when it is on stable storage there. A copy that
// cannot be read stays: the cluster replaces it. A deletion that comes in between leaves a copy that no record names,
// which the sweep finds.
func (s *Store) move(ctx context.Context, d *dir, x addressed) (moved bool, err error) {
	if err := s.lockPut(ctx, x.addr); err != nil {
		return false, err
	}
	defer s.unlockPut(x.addr)
	e, live, err := d.lookup(x.addr)
	if err != nil || !live || d.isBad(&e) {
		return false, err
	}
	data := make([]byte, e.size)
	if n, ok, err := d.readAt(x.addr, data, 0); !ok || err != nil || n != len(data) {
		return false, nil // it was reported where it was found
	}
	to, err := s.choose(int64(len(data)))
	if err != nil {
		return false, err
	}
	if err := to.put(ctx, x.addr, e.epoch, data, pos{}, s.pack); err != nil {
		return false, err
	}
	return true, d.do(ctx, &request{op: opDelete, addr: x.addr, epoch: e.epoch + 1})
}

// isMoving tells whether a block may have gone from one directory to another since a look began.
func (s *Store) isMoving() bool {
	for _, d := range s.dirs {
		if d.draining.Load() {
			return true
		}
	}
	return false
}
