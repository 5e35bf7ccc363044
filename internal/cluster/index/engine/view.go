package engine

import (
	"encoding/binary"
	"fmt"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// View reads the state of a group. It is as consistent as its reader: what must agree is read from one snapshot.
type View struct{ Rows }

// NewView returns a view of the group whose rows live in space.
func NewView(space kv.Space, r kv.Reader) View { return View{Rows{Keys{space}, r}} }

// State is the row of a bucket; that of an unknown one is zero.
func (v *View) State(b id.Bucket) (BucketState, error) { return v.readBucket(b) }

// Stats are the counts of a bucket; those of an unknown one are zero.
func (v *View) Stats(b id.Bucket) (BucketStats, error) {
	s, err := v.readBucket(b)
	return s.BucketStats, err
}

// Rules are the versioning and the Object Lock of a bucket; those of an unknown one are zero.
func (v *View) Rules(b id.Bucket) (BucketRules, error) {
	s, err := v.readBucket(b)
	return s.BucketRules, err
}

// Epoch is the group's epoch, which a writer reads before it stores its first block.
func (v *View) Epoch() (block.Epoch, error) {
	g, err := v.readGroup()
	return block.Epoch(g.epoch), err
}

// Fence is the revision of the catalog below which nothing may be decided any more.
func (v *View) Fence() (uint64, error) {
	g, err := v.readGroup()
	return g.fence, err
}

// Layout is the oldest layout by which the blocks of new records may be placed: see RequireLayout.
func (v *View) Layout() (uint64, error) {
	g, err := v.readGroup()
	return g.layout, err
}

// ReleaseQueueLen is how many entries wait for Release commands.
func (v *View) ReleaseQueueLen() (int64, error) {
	g, err := v.readGroup()
	return g.releases, err
}

// Garbage is a block that no record names any more, and that is not condemned yet.
type Garbage struct {
	block.Address
	Size  int         // content, in bytes
	Fell  uint64      // the log index of the command that dropped the last reference
	Epoch block.Epoch // of the group at that moment
	Time  time.Time   // of that command, as its proposer saw it; zero when not known
}

// Garbage returns up to limit blocks of the garbage list after the given one, which is the zero Garbage at first: the
// ones that fell first come first.
func (v *View) Garbage(after Garbage, limit int) (out []Garbage, err error) {
	if limit <= 0 {
		return nil, nil
	}
	lower, upper := v.table(tableGarbage)
	if after != (Garbage{}) {
		lower = append(v.ofBlockAt(tableGarbage, after.Fell, after.Address), 0)
	}
	var m indexpb.Garbage
	err = v.Walk(lower, upper, func(row, value []byte) (bool, error) {
		fell, a, err := parseAddressAt(v.Tail(row))
		if err != nil {
			return false, err
		}
		if err := Decode(value, &m); err != nil {
			return false, err
		}
		out = append(out, Garbage{a, int(m.Size), fell, block.Epoch(m.Epoch), FromMillis(m.Time)})
		return len(out) < limit, nil
	})
	return out, err
}

// Condemned is a block whose copies are to be deleted from the disks.
type Condemned struct {
	block.Address
	Epoch block.Epoch // copies that were put with a lower one go
}

// Condemned returns up to limit condemned blocks after the given one, which is the zero Condemned at first, in order of
// their epochs. Those that were deleted are not among them.
func (v *View) Condemned(after Condemned, limit int) (out []Condemned, err error) {
	if limit <= 0 {
		return nil, nil
	}
	lower, upper := v.table(tableCondemned)
	if after != (Condemned{}) {
		lower = append(v.ofBlockAt(tableCondemned, uint64(after.Epoch), after.Address), 0)
	}
	err = v.Walk(lower, upper, func(row, _ []byte) (bool, error) {
		epoch, a, err := parseAddressAt(v.Tail(row))
		if err != nil {
			return false, err
		}
		out = append(out, Condemned{a, block.Epoch(epoch)})
		return len(out) < limit, nil
	})
	return out, err
}

// Referenced is a block that records name.
type Referenced struct {
	block.Address
	Size  int    // content, in bytes
	Count uint64 // extents that name it
}

// References is how many extents name the block: 0 for garbage and for a block that the index does not know.
func (v *View) References(a block.Address) (uint64, error) {
	ref, err := v.reference(a)
	return ref.GetCount(), err
}

// Referenced is what records say of the block. The error is ErrNotFound when none names it.
func (v *View) Referenced(a block.Address) (Referenced, error) {
	ref, err := v.reference(a)
	if err != nil {
		return Referenced{}, err
	}
	if ref.GetCount() == 0 {
		return Referenced{}, fmt.Errorf("block %s of bucket %s: %w", a.Hash, a.Bucket, ErrNotFound)
	}
	return Referenced{a, int(ref.Size), ref.Count}, nil
}

// Known tells whether the index has anything to say of a block: a record names it, or did and its deletion is still to
// be decided or carried out. A block on a disk that is not known was never named, or is a copy that its deletion
// overlooked.
func (v *View) Known(a block.Address) (bool, error) {
	ref, err := v.reference(a)
	return ref != nil && !ref.Deleted, err
}

// EachReferenced calls f for the referenced blocks in order of (hash, bucket), from (including) on, until f returns
// false. A partition is a range of hashes, so this lists the blocks of a partition for repair, and all blocks for mark
// and sweep.
func (v *View) EachReferenced(from id.Hash, f func(Referenced) bool) error {
	_, upper := v.table(tableRef)
	var m indexpb.Reference
	return v.Walk(append(v.row(tableRef, hashLen), from[:]...), upper, func(row, value []byte) (bool, error) {
		a, err := parseAddress(v.Tail(row))
		if err != nil {
			return false, err
		}
		if err := Decode(value, &m); err != nil {
			return false, fmt.Errorf("reference of %s: %w", a.Hash, err)
		}
		return m.Count == 0 || f(Referenced{a, int(m.Size), m.Count}), nil
	})
}

// EachBucket calls f for the buckets that were ever written, sealed ones included, from (including) on, until f returns
// false.
func (v *View) EachBucket(from id.Bucket, f func(id.Bucket, BucketStats) bool) error {
	_, upper := v.table(tableBucket)
	var m indexpb.Bucket
	return v.Walk(v.InBucket(tableBucket, from), upper, func(row, value []byte) (bool, error) {
		tail := v.Tail(row)
		if len(tail) != bucketLen {
			return false, fmt.Errorf("%w: bucket key of %d bytes", ErrCorrupt, len(tail))
		}
		if err := Decode(value, &m); err != nil {
			return false, err
		}
		return f(id.Bucket(binary.BigEndian.Uint64(tail)), BucketFromPB(&m).BucketStats), nil
	})
}
