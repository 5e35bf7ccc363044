package object

import (
	"errors"
	"slices"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
)

// This file applies S3's commands on single versions to the keys in deleted folders.

// hidesFileInDeletedFolder reports whether a version is the delete marker that keeps a file of a deleted folder from
// being the newest version of its chain. Such a marker cannot simply be removed: the file would come back with the
// folder although it was deleted before, or stay hidden although a client has undeleted it.
func (ch *chain) hidesFileInDeletedFolder(rec *indexpb.Record) (hides bool, err error) {
	if rec.Virtual || ch.at.deletion == nil || ch.head != nil || !rec.DeleteMarker {
		return rec.Virtual, nil
	}
	var top []*indexpb.Record
	err = ch.newestOthers(func(other *indexpb.Record) bool {
		top = append(top, other)
		return len(top) < 2
	})
	return len(top) == 2 && top[0].Seq == rec.Seq && !top[1].DeleteMarker, err
}

// uncover deletes such a marker. If it is the newest version of its key, the chain moves to the current folder, with
// its version ids. Otherwise the marker stays until the versions below it are gone.
func (ch *chain) uncover(p *indexpb.Delete, marker *indexpb.Record) (*indexpb.Result, error) {
	all, err := ch.addresses(ch.bucket, ch.state.Tree, ch.key)
	if err != nil {
		return nil, err
	}
	if newest, err := ch.newest(all); err != nil || newest.GetSeq() != marker.Seq {
		return ch.wrote(marker, false), err
	}
	if ch.isBlocked(p.GetCondition(), true) {
		return engine.Refuse(engine.FileLocked), nil
	}
	versions, err := ch.storedVersions()
	if err != nil || len(versions) > MaxMovedVersions || !ch.spend(len(versions)) {
		return engine.Refuse(engine.NotAtomic), err
	}
	current, err := ch.chainAt(all[0])
	if err != nil {
		return nil, err
	}
	entry, err := ch.uncoveredEntry(marker)
	if err != nil {
		return nil, err
	}
	ch.salt = p.GetRandom()
	for _, rec := range slices.Backward(versions) {
		if err := ch.unlink(rec); err != nil {
			return nil, err
		}
		if rec.Seq == marker.Seq {
			continue
		}
		if err := current.push(rec); err != nil {
			return nil, err
		}
	}
	entry.Node = NodeID(current.head.GetFile())
	if err := errors.Join(current.settle(newContent), ch.settle(formerContent), ch.addToJournal(entry)); err != nil {
		return nil, err
	}
	return ch.wrote(marker, false), ch.tell(EventDelete, ch.key, marker)
}

// storedVersions reads the chain, the newest first. It stops behind MaxMovedVersions.
func (ch *chain) storedVersions() (all []*indexpb.Record, err error) {
	if ch.head != nil {
		all = append(all, ch.head)
	}
	err = ch.newestOthers(func(rec *indexpb.Record) bool {
		all = append(all, rec)
		return len(all) <= MaxMovedVersions
	})
	return all, err
}

// isNoncurrentInDeletedFolder is isNoncurrent across the chains of a key, whose seqs need not descend.
func (ch *chain) isNoncurrentInDeletedFolder(rec *indexpb.Record, e *indexpb.Expiry) (bool, error) {
	all, err := ch.addresses(ch.bucket, ch.state.Tree, ch.key)
	if err != nil {
		return false, err
	}
	if _, newest, err := ch.findBySeq(all, e.GetNewest()); newest == nil {
		return false, err
	}
	left := int(e.GetKeep()) + 1 // the current version is newer too
	_, err = ch.eachVersion(all, aboveAllSeqs, func(_ address, other *indexpb.Record) (bool, error) {
		if other.Seq == rec.Seq {
			return false, nil
		}
		left--
		return left > 0, nil
	})
	return left == 0, err
}
