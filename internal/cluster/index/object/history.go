package object

import (
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// This file reads the versions of one key across its chains.

// virtualMarker is the delete marker that a deleted folder puts on a head; nil: there is no head, or it is current.
func (b branch) virtualMarker(head *indexpb.Record) *indexpb.Record {
	if b.deletion == nil || head == nil {
		return nil
	}
	d := b.deletion
	return &indexpb.Record{
		Seq: d.Seq, Random: d.Random, DeleteMarker: true, Modified: d.Modified, Owner: d.Owner, Author: d.Author,
		File: head.File, Virtual: true,
	}
}

// aliasID is a second id of a null version in a tree. Each chain of a key can have a null version, so listings show
// those in deleted folders under this id.
func aliasID(rec *indexpb.Record) id.Version { return id.NewVersion(rec.GetSeq(), [8]byte{}) }

// hasID reports whether an id names a version of this chain. rec may be nil.
func (at address) hasID(rec *indexpb.Record, v id.Version) bool {
	return rec != nil && (recordID(rec) == v || at.inTree && rec.Null && aliasID(rec) == v)
}

// versionVisitor gets a version and its chain. It may keep and change the record.
type versionVisitor func(at address, rec *indexpb.Record) (more bool, err error)

// eachVersion visits the versions of chains in their order. Of the first chain it visits only those whose seq is lower
// than below. more is false if visit has ended the walk.
func (r rows) eachVersion(chains []address, below uint64, visit versionVisitor) (more bool, _ error) {
	for _, at := range chains {
		head, err := r.head(at)
		if err != nil {
			return false, err
		}
		for _, rec := range []*indexpb.Record{at.virtualMarker(head), head} {
			if rec == nil || rec.Seq >= below {
				continue
			}
			if more, err := visit(at, rec); !more || err != nil {
				return false, err
			}
		}
		more = true
		err = r.eachOther(at, below, func(rec *indexpb.Record) (_ bool, err error) {
			more, err = visit(at, rec)
			return more, err
		})
		if !more || err != nil {
			return false, err
		}
		below = aboveAllSeqs
	}
	return true, nil
}

// newest is the first version of chains; nil: they have none.
func (r rows) newest(chains []address) (first *indexpb.Record, err error) {
	_, err = r.eachVersion(chains, aboveAllSeqs, func(_ address, rec *indexpb.Record) (bool, error) {
		first = rec
		return false, nil
	})
	return first, err
}

// findByID returns a version and the index of its chain; nil: none has it.
func (r rows) findByID(chains []address, v id.Version) (int, *indexpb.Record, error) {
	matches := func(rec *indexpb.Record) bool { return chains[0].hasID(rec, v) }
	return r.findInChains(chains, matches, func(at address) (*indexpb.Record, error) { return r.otherByID(at, v) })
}

// findBySeq is findByID for a seq.
func (r rows) findBySeq(chains []address, seq uint64) (int, *indexpb.Record, error) {
	matches := func(rec *indexpb.Record) bool { return rec.Seq == seq }
	return r.findInChains(chains, matches, func(at address) (*indexpb.Record, error) {
		return r.record(r.keys().otherRow(at, seq))
	})
}

func (r rows) findInChains(
	chains []address, matches func(*indexpb.Record) bool, findOther func(address) (*indexpb.Record, error),
) (int, *indexpb.Record, error) {
	for i, at := range chains {
		head, err := r.head(at)
		if err != nil {
			return 0, nil, err
		}
		for _, rec := range []*indexpb.Record{at.virtualMarker(head), head} {
			if rec != nil && matches(rec) {
				return i, rec, nil
			}
		}
		if rec, err := findOther(at); rec != nil || err != nil {
			return i, rec, err
		}
	}
	return 0, nil, nil
}
