package volume

import (
	"context"
	"fmt"
	"time"
)

// Without one object's records, nobody can tell which files are concerned, and all later records are in doubt. So the
// records of each checkpoint and segment are stored a second time, in a copy object. One copy holds those of several
// segments, and is written some seconds after them, so that fsync does not wait for it.

// copyDelay is how long a segment's records wait for others to share their copy.
const copyDelay = 10 * time.Second

// recordCopies is the records of a copy object: for each object, its ID and its records.
type recordCopies struct {
	encoder recordEncoder
	last    objectID // 0: none
}

func (c *recordCopies) add(id objectID, records []byte) {
	c.encoder.unsigned((*uint64)(&id))
	c.encoder.unsigned(new(uint64(len(records))))
	c.encoder.bytes = append(c.encoder.bytes, records...)
	c.last = id
}

// copyOf is the ID of the copy whose last records are those of id.
func copyOf(id objectID) objectID { return newObjectID(copyObject, uint64(id)) }

// original is the last object whose records a copy holds. Any other object is its own original.
func (id objectID) original() objectID {
	if id.kind() == copyObject {
		return objectID(id.number())
	}
	return id
}

func (v *logVolume) storeCopies(ctx context.Context, c *recordCopies) error {
	if err := v.storeObject(ctx, copyOf(c.last), nil, c.encoder.bytes); err != nil {
		return fmt.Errorf("store a copy of the records: %w", err)
	}
	return nil
}

func (v *logVolume) runCopier(ctx context.Context) error {
	for {
		select {
		case <-v.wakeCopier:
		case <-ctx.Done():
			return ctx.Err()
		}
		select {
		case <-time.After(copyDelay):
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := v.copySegments(ctx); err != nil {
			return err
		}
	}
}

// copySegments stores a copy of the records of the committed segments that have none.
func (v *logVolume) copySegments(ctx context.Context) error {
	if err := v.copySlot.Acquire(ctx, 1); err != nil {
		return err
	}
	defer v.copySlot.Release(1)
	v.mu.Lock()
	copies := v.uncopied
	v.uncopied = recordCopies{}
	needed := copies.last.number() > v.lastCheckpoint
	v.mu.Unlock()
	if !needed {
		return nil
	}
	return v.storeCopies(ctx, &copies)
}

// keepForCopyLocked has a committed segment's records copied soon.
func (v *logVolume) keepForCopyLocked(id objectID, records []byte) {
	if v.store.isProtected() {
		v.uncopied.add(id, records)
		wake(v.wakeCopier)
	}
}

// findCopy returns the only copy that can hold the records of id, or 0.
func (v *logVolume) findCopy(id objectID) (found objectID) {
	for other := range v.objects {
		last := other.original()
		if other != last && last.kind() == id.kind() && last >= id && (found == 0 || other < found) {
			found = other
		}
	}
	return found
}

// readCopy returns the records of id from its copy.
func (v *logVolume) readCopy(ctx context.Context, id objectID) ([]byte, error) {
	copies, err := v.readRecords(ctx, v.findCopy(id))
	if err != nil {
		return nil, err
	}
	for d := (recordDecoder{rest: copies}); len(d.rest) > 0 && !d.malformed; {
		var original uint64
		var records string
		d.unsigned(&original)
		d.text(&records)
		if objectID(original) == id && !d.malformed {
			return []byte(records), nil
		}
	}
	return nil, missingObject(copyOf(id))
}
