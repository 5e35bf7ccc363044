package engine

import (
	"bytes"
	"errors"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
)

// forgetMin is how many outlived blocks every Condemn forgets besides as many as twice its own blocks, so that the
// table shrinks whatever the pace.
const forgetMin = 64

// condemn decides that blocks which nothing names are deleted from the disks, in a new epoch.
func (tx *Tx) condemn(p *indexpb.Condemn) (*indexpb.Result, error) {
	blocks, err := AddressesFromPB(p.GetBlocks())
	if err != nil {
		return Refuse(Invalid), nil //nolint:nilerr // the command is at fault, not this replica
	}
	tx.group.epoch++
	var condemned []block.Address
	for _, a := range blocks {
		ok, err := tx.condemnOne(a)
		if err != nil {
			return nil, err
		}
		if ok {
			condemned = append(condemned, a)
		}
	}
	if tx.group.epoch > p.GetKeepEpochs() {
		tx.group.floor = max(tx.group.floor, tx.group.epoch-p.GetKeepEpochs())
	}
	if err := tx.forgetOutlived(forgetMin + 2*len(blocks)); err != nil {
		return nil, err
	}
	return &indexpb.Result{Code: uint32(OK), Condemned: AddressesToPB(condemned)}, nil
}

// condemnOne condemns a block in the current epoch, unless a payload names it.
func (tx *Tx) condemnOne(a block.Address) (bool, error) {
	old, err := tx.reference(a)
	if err != nil || old.GetCount() > 0 {
		return false, err
	}
	if err := tx.unlist(a, old); err != nil {
		return false, err
	}
	return true, tx.setCondemned(a, &indexpb.Reference{Size: old.GetSize(), Condemned: tx.group.epoch})
}

func (tx *Tx) setCondemned(a block.Address, ref *indexpb.Reference) error {
	table, at := list(ref)
	if err := tx.SetRaw(tx.ofBlockAt(table, at, a), []byte{Format}); err != nil {
		return err
	}
	return tx.Set(tx.ofBlock(a), ref)
}

// deleted notes that the copies are gone. The blocks are remembered until the floor has passed them: a writer that
// stored such a block before may still ask for it.
func (tx *Tx) deleted(p *indexpb.Deleted) (*indexpb.Result, error) {
	blocks, err := AddressesFromPB(p.GetBlocks())
	if err != nil {
		return Refuse(Invalid), nil //nolint:nilerr // the command is at fault, not this replica
	}
	for _, a := range blocks {
		if err := tx.noteDeleted(a, p.GetEpoch()); err != nil {
			return nil, err
		}
	}
	return Accept(), nil
}

func (tx *Tx) noteDeleted(a block.Address, epoch uint64) error {
	ref, err := tx.reference(a)
	if err != nil || ref.GetCondemned() == 0 || ref.Deleted || ref.Condemned > epoch {
		return err
	}
	if err := tx.unlist(a, ref); err != nil {
		return err
	}
	if ref.Condemned <= tx.group.floor {
		return tx.Delete(tx.ofBlock(a))
	}
	ref.Deleted = true
	return tx.setCondemned(a, ref)
}

// forgetOutlived forgets up to limit deleted blocks that the floor has passed: no accepted writer can be older than
// those. It begins where it last ended, not to step over all that was deleted since.
func (tx *Tx) forgetOutlived(limit int) error {
	type deleted struct {
		row []byte
		block.Address
	}
	var gone []deleted
	next := tx.group.floor + 1
	lower := tx.ofBlockAt(tableDeleted, tx.group.forgot, block.Address{})
	upper := tx.ofBlockAt(tableDeleted, next, block.Address{})
	err := tx.Walk(lower, upper, func(row, _ []byte) (bool, error) {
		epoch, a, err := parseAddressAt(tx.Tail(row))
		if err != nil {
			return false, err
		}
		if len(gone) == limit {
			next = epoch
			return false, nil
		}
		gone = append(gone, deleted{bytes.Clone(row), a})
		return true, nil
	})
	if err != nil {
		return err
	}
	tx.group.forgot = next
	for _, b := range gone {
		if err := errors.Join(tx.Delete(b.row), tx.Delete(tx.ofBlock(b.Address))); err != nil {
			return err
		}
	}
	return nil
}
