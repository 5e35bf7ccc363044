package engine

import (
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// named is a block that a payload names, with what the index knows of it.
type named struct {
	block.Address
	extents uint64 // of the payload
	size    uint32
	ref     *indexpb.Reference // nil when there is none
}

// isProven tells that the block was named before and not condemned since, be its count zero: its copies are on the
// disks.
func (n *named) isProven() bool { return n.ref != nil && n.ref.Condemned == 0 }

// collect gathers the blocks of extents: each once, in the order of their first use.
func (tx *Tx) collect(b id.Bucket, extents []Extent) ([]*named, error) {
	blocks := make([]*named, 0, len(extents))
	seen := make(map[id.Hash]*named, len(extents))
	for i := range extents {
		e := &extents[i]
		n := seen[e.Hash]
		if n == nil {
			n = &named{Address: block.Address{Bucket: b, Hash: e.Hash}, size: e.Size}
			seen[e.Hash] = n
			blocks = append(blocks, n)
			var err error
			if n.ref, err = tx.reference(n.Address); err != nil {
				return nil, err
			}
		}
		n.extents++
	}
	return blocks, nil
}

// Claimed are the blocks of a payload that may be named.
type Claimed []*named

// Writer is what a command says of how it stored its blocks.
type Writer interface {
	// GetEpoch is the group's epoch, read before the first block was stored; GetLayout the layout by which the blocks
	// were placed, or an older one. GetCopied says that they were taken from what is stored, and not put anew.
	GetEpoch() uint64
	GetLayout() uint64
	GetCopied() bool
}

// Claim finds out whether a payload may name its blocks; a result is the refusal. Package block has the argument.
//
// A block that is not proven must have been put in an epoch in which it was not yet condemned; below the floor, that is
// forgotten. All that were put, proven or not, must stand where a layout wants them that is new enough. Copied ones are
// named already: whoever compares finds them.
func (tx *Tx) Claim(extents []Extent, w Writer) (blocks Claimed, refusal *indexpb.Result, err error) {
	epoch, copied := w.GetEpoch(), w.GetCopied()
	if len(extents) > 0 && !copied && w.GetLayout() < tx.group.layout {
		return nil, Refuse(OldLayout), nil
	}
	if blocks, err = tx.collect(tx.bucket, extents); err != nil {
		return nil, nil, err
	}
	var missing [][]byte
	for _, n := range blocks {
		switch {
		case copied && n.ref.GetCount() == 0:
			return nil, Refuse(SourceChanged), nil
		case copied || n.isProven():
		case epoch < tx.group.floor || epoch < n.ref.GetCondemned():
			missing = append(missing, n.Hash[:])
		}
	}
	if missing != nil {
		return nil, &indexpb.Result{Code: uint32(EpochTooOld), Missing: missing}, nil
	}
	return blocks, nil, nil
}

// Refer counts the extents of claimed blocks.
func (tx *Tx) Refer(blocks Claimed) error {
	for _, n := range blocks {
		if err := tx.unlist(n.Address, n.ref); err != nil {
			return err
		}
		ref := &indexpb.Reference{Count: n.ref.GetCount() + n.extents, Size: n.size}
		if err := tx.Set(tx.ofBlock(n.Address), ref); err != nil {
			return err
		}
	}
	return nil
}

// unlist takes a block off the list that it stands on with the given reference: garbage, condemned, deleted, or none.
func (tx *Tx) unlist(a block.Address, ref *indexpb.Reference) error {
	if ref == nil || ref.Count > 0 {
		return nil
	}
	table, at := list(ref)
	return tx.Delete(tx.ofBlockAt(table, at, a))
}

// list is the table that lists a block whose count is zero, and its place there.
func list(ref *indexpb.Reference) (table byte, at uint64) {
	switch {
	case ref.Condemned == 0:
		return tableGarbage, ref.Fell
	case ref.Deleted:
		return tableDeleted, ref.Condemned
	default:
		return tableCondemned, ref.Condemned
	}
}

// dropReferences takes back the extents of a payload. Blocks that nothing names any more become garbage.
func (tx *Tx) dropReferences(b id.Bucket, extents []Extent) error {
	blocks, err := tx.collect(b, extents)
	if err != nil {
		return err
	}
	for _, n := range blocks {
		if n.ref.GetCount() < n.extents {
			return fmt.Errorf("%w: block %s of bucket %s is named %d times, and %d are to go", ErrCorrupt, n.Hash, b,
				n.ref.GetCount(), n.extents)
		}
		n.ref.Count -= n.extents
		if n.ref.Count == 0 {
			n.ref.Fell = tx.index
			garbage := &indexpb.Garbage{Size: n.ref.Size, Epoch: tx.group.epoch, Time: tx.Made}
			if err := tx.Set(tx.ofBlockAt(tableGarbage, tx.index, n.Address), garbage); err != nil {
				return err
			}
		}
		if err := tx.Set(tx.ofBlock(n.Address), n.ref); err != nil {
			return err
		}
	}
	return nil
}
