package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// ReleaseMax is the most references that one Release drops, whatever it asks for.
const ReleaseMax = 10_000

// Prefix is the beginning of the payload rows that a release entry of the objects means.
type Prefix func(Keys, *indexpb.Release) ([]byte, error)

// Release takes back the references of extents that are stored no more: at once while the command may still do so much,
// else by way of the release queue.
func (tx *Tx) Release(extents []Extent) error {
	if len(extents) <= tx.budget {
		tx.budget -= len(extents)
		return tx.dropReferences(tx.bucket, extents)
	}
	place := tx.queued
	row := tx.releasedAt(tx.bucket, tx.index, place)
	if err := tx.Set(row, &indexpb.Payload{Extents: ExtentsToPB(extents)}); err != nil {
		return err
	}
	return tx.Queue(&indexpb.Release{
		Kind: indexpb.Release_EXTENTS, Bucket: uint64(tx.bucket), Seq: tx.index, Number: place,
	})
}

// ReleaseRow is Release for a payload row with so many extents, which is deleted. It is not read when it has none, or
// when it must wait: then later names it on the queue.
func (tx *Tx) ReleaseRow(row []byte, extents uint32, later *indexpb.Release) error {
	switch {
	case extents == 0:
		return tx.Delete(row)
	case int(extents) <= tx.budget:
		tx.budget -= int(extents)
		_, _, err := tx.releasePayload(tx.bucket, row, int(extents))
		return err
	default:
		return tx.Queue(later)
	}
}

// Queue puts payload rows that no record names any more on the release queue.
func (tx *Tx) Queue(entry *indexpb.Release) error {
	row := tx.releaseAt(tx.index, tx.queued)
	tx.queued++
	tx.group.releases++
	return tx.Set(row, entry)
}

// workOff works off the queue, oldest first, until Max references were dropped. Every row that it touches counts as one
// at least, so that its work is bounded.
func (tx *Tx) workOff(p *indexpb.ReleaseSome, of Prefix) (*indexpb.Result, error) {
	tx.Made = p.GetTime()
	tx.CorrectDate(&tx.Made)
	left := int(min(p.GetMax(), ReleaseMax))
	entries, err := tx.oldestReleases(left)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		work, done, err := tx.releaseEntry(&e.Release, left, of)
		if err != nil {
			return nil, err
		}
		if done {
			tx.group.releases--
			tx.group.released = e.index
			if err := tx.Delete(tx.releaseAt(e.index, e.place)); err != nil {
				return nil, err
			}
		}
		if left -= max(1, work); left <= 0 {
			break
		}
	}
	return Accept(), nil
}

// queueEntry is a row of the release queue.
type queueEntry struct {
	indexpb.Release
	index uint64 // of the command that queued it
	place uint32 // among those that the command queued
}

// oldestReleases reads the front of the queue. It begins where the last one ended, not to step over all that was
// deleted since.
func (tx *Tx) oldestReleases(limit int) (entries []*queueEntry, err error) {
	_, upper := tx.table(tableRelease)
	err = tx.Walk(tx.releaseAt(tx.group.released, 0), upper, func(row, value []byte) (bool, error) {
		if len(entries) >= limit {
			return false, nil
		}
		at := tx.Tail(row)
		if len(at) != seqLen+placeLen {
			return false, fmt.Errorf("%w: queue key of %d bytes", ErrCorrupt, len(at))
		}
		e := &queueEntry{index: binary.BigEndian.Uint64(at), place: binary.BigEndian.Uint32(at[seqLen:])}
		entries = append(entries, e)
		return true, Decode(value, &e.Release)
	})
	return entries, err
}

// releaseEntry drops content of the entry, up to limit references, and reports whether the entry is finished. There may
// be nothing left: a part that was replaced goes also with its upload.
func (tx *Tx) releaseEntry(p *indexpb.Release, limit int, of Prefix) (work int, done bool, err error) {
	b := id.Bucket(p.GetBucket())
	prefix := tx.releasedAt(b, p.GetSeq(), p.GetNumber())
	if p.GetKind() != indexpb.Release_EXTENTS {
		if prefix, err = of(tx.Keys, p); err != nil {
			return 0, false, err
		}
	}
	// each is work: all of them are not done before the limit unless they are all there are
	var rows [][]byte
	err = tx.Walk(prefix, kv.PrefixEnd(prefix), func(row, _ []byte) (bool, error) {
		rows = append(rows, bytes.Clone(row))
		return len(rows) < limit+1, nil
	})
	if err != nil {
		return 0, false, err
	}
	for _, row := range rows {
		if work >= limit {
			return work, false, nil
		}
		dropped, rest, err := tx.releasePayload(b, row, limit-work)
		if work += max(1, dropped); rest || err != nil {
			return work, false, err
		}
	}
	return work, true, nil
}

// releasePayload drops up to limit extents of a payload row. What is left is written back, so that at any moment the
// counts are those of the stored rows.
func (tx *Tx) releasePayload(b id.Bucket, row []byte, limit int) (dropped int, rest bool, err error) {
	var stored indexpb.Payload
	found, err := tx.Read(row, &stored)
	if err != nil {
		return 0, false, err
	}
	if !found {
		return 0, false, fmt.Errorf("%w: no payload at %x", ErrCorrupt, row)
	}
	extents, err := ExtentsFromPB(stored.GetExtents())
	if err != nil {
		return 0, false, err
	}
	n := min(limit, len(extents))
	if err := tx.dropReferences(b, extents[:n]); err != nil {
		return 0, false, err
	}
	if n == len(extents) {
		return n, false, tx.Delete(row)
	}
	return n, true, tx.Set(row, &indexpb.Payload{Extents: stored.GetExtents()[n:]})
}
