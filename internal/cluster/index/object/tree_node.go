package object

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// This file keeps the ids of files, and their entries in the trash, in step with the chains.
//
// All versions of a file are in one chain, one after the other. The file has a node while it has a version, and an
// entry in the trash while none of them is the head.

const maxNodeID = 1<<53 - 1 // ids stay exact as JSON numbers

// node is nil if no file or folder has the id.
func (r rows) node(b id.Bucket, nodeID uint64) (*indexpb.Node, error) {
	n := new(indexpb.Node)
	if found, err := r.Read(r.keys().numbered(tableNode, b, nodeID), n); !found {
		return nil, err
	}
	return n, nil
}

func (c *change) setNode(nodeID uint64, n *indexpb.Node) error {
	return c.tx.Set(c.keys().numbered(tableNode, c.bucket, nodeID), n)
}

func (c *change) dropNode(nodeID uint64) error {
	if nodeID == 0 {
		return nil
	}
	return c.tx.Delete(c.keys().numbered(tableNode, c.bucket, nodeID))
}

// newNodeID draws an id from the command's random number. A counter would give an id twice after a restore.
func (c *change) newNodeID() (uint64, error) {
	for {
		var input []byte
		for _, n := range []uint64{uint64(c.bucket), c.salt, c.nextNumber()} {
			input = binary.BigEndian.AppendUint64(input, n)
		}
		sum := sha256.Sum256(input)
		nodeID := binary.BigEndian.Uint64(sum[:])%maxNodeID + 1
		if taken, err := c.node(c.bucket, nodeID); taken == nil {
			return nodeID, err
		}
	}
}

// assignFile sets what a new version has in a tree.
func (ch *chain) assignFile(rec *indexpb.Record) (err error) {
	contentKey := rec.ContentKey
	clearTreeFields(ch.key, rec)
	if !ch.at.inTree {
		return nil
	}
	rec.Author = ch.tx.Origin().GetPrincipal()
	rec.File = ch.head.GetFile()
	if rec.DeleteMarker {
		return nil
	}
	rec.ContentKey = []byte(cmp.Or(string(contentKey), ch.key))
	if rec.File, err = ch.continuedFile(max(rec.Modified, rec.ImportedAt)); rec.File != 0 || err != nil {
		return err
	}
	rec.File, err = ch.newNodeID()
	return err
}

// continuedFile is the file whose next version is what arrives at a time: the current one, or one that was set aside
// just before; 0: none.
func (ch *chain) continuedFile(at int64) (uint64, error) {
	if ch.head != nil || !ch.hasOthers() {
		return ch.head.GetFile(), nil
	}
	marker, err := ch.firstOther(ch.at)
	if !marker.GetSetAside() || max(at-marker.Modified, marker.Modified-at) >= SetAsideLasts.Milliseconds() {
		return 0, err
	}
	if n, err := ch.node(ch.bucket, marker.File); !ch.holds(n) {
		return 0, err
	}
	return marker.File, nil
}

// clearTreeFields makes a record fit for a flat bucket. It reports whether its content is then still found.
func clearTreeFields(key string, rec *indexpb.Record) bool {
	contentKey, contentSeq := contentOf(key, rec)
	rec.File, rec.Folder, rec.ContentSeq, rec.MovedAt = 0, 0, 0, 0
	rec.Author, rec.ContentKey = nil, nil
	rec.Virtual, rec.SetAside = false, false
	return contentKey == key && contentSeq == rec.Seq
}

// holds reports whether the versions of a file are in this chain. n may be nil.
func (ch *chain) holds(n *indexpb.Node) bool {
	_, name := splitKey(ch.key)
	return n != nil && !n.IsFolder && n.Folder == ch.at.folder && string(n.Name) == name
}

// settle brings the files and folders of a tree up to date with the changes of the chain. It is called once for a whole
// operation, so that a file whose only version is replaced never seems to be gone.
func (ch *chain) settle(origin contentOrigin) error {
	if len(ch.added)+len(ch.removed) == 0 {
		return nil
	}
	for _, f := range ch.changedFiles() {
		if err := ch.settleFile(f); err != nil {
			return err
		}
	}
	var err error
	if before := ch.settledHead; before.GetSeq() != ch.head.GetSeq() {
		u := folderUsage{objects: countOf(ch.head) - countOf(before), bytes: ch.head.GetSize() - before.GetSize()}
		err = ch.addUsage(ch.at.folder, u, origin)
	}
	if err == nil && len(ch.added) > 0 {
		_, name := splitKey(ch.key)
		err = ch.extendLongest(ch.at.folder, len(name))
	}
	if err == nil {
		err = ch.addRows(ch.at.folder, len(ch.added)-len(ch.removed))
	}
	ch.settledHead = ch.head
	ch.added, ch.removed = nil, nil
	return err
}

func countOf(head *indexpb.Record) int64 {
	if head == nil {
		return 0
	}
	return 1
}

// fileChange is what an operation has done to one file of a chain.
type fileChange struct {
	id       uint64
	versions int64           // added, less removed
	arrived  bool            // a version was added
	newest   *indexpb.Record // of the added versions and the heads
}

// changedFiles lists the files whose versions or heads have changed, in an order that all replicas share.
func (ch *chain) changedFiles() (all []*fileChange) {
	byID := map[uint64]*fileChange{}
	note := func(rec *indexpb.Record, versions int64) {
		if rec == nil || rec.DeleteMarker {
			return
		}
		f := byID[rec.File]
		if f == nil {
			f = &fileChange{id: rec.File}
			byID[rec.File] = f
			all = append(all, f)
		}
		f.versions += versions
		f.arrived = f.arrived || versions > 0
		if versions >= 0 && rec.Seq > f.newest.GetSeq() {
			f.newest = rec
		}
	}
	for _, rec := range ch.added {
		note(rec, 1)
	}
	for _, rec := range ch.removed {
		note(rec, -1)
	}
	note(ch.settledHead, 0)
	note(ch.head, 0)
	return all
}

func (ch *chain) settleFile(f *fileChange) error {
	n, err := ch.node(ch.bucket, f.id)
	if err != nil {
		return err
	}
	n = cmp.Or(n, new(indexpb.Node))
	n.Versions += f.versions
	if f.arrived {
		_, name := splitKey(ch.key)
		n.Folder = ch.at.folder
		n.Name = []byte(name)
	}
	switch {
	case n.Versions <= 0:
		return errors.Join(ch.takeFromTrash(n), ch.dropNode(f.id))
	case !ch.holds(n): // it has moved on
	case f.id == ch.head.GetFile():
		err = ch.takeFromTrash(n)
	case n.Deletion == 0 && f.newest != nil:
		err = ch.putInTrash(n, f.newest)
	}
	return errors.Join(err, ch.setNode(f.id, n))
}

func (c *change) takeFromTrash(n *indexpb.Node) error {
	if n.Deletion == 0 {
		return nil
	}
	row := c.keys().numbered(tableTrash, c.bucket, ^n.Deletion)
	n.Deletion = 0
	return c.tx.Delete(row)
}

// putInTrash enters a file under the delete marker that follows its last version. If that marker is gone, the version
// itself stands in.
func (ch *chain) putInTrash(n *indexpb.Node, last *indexpb.Record) error {
	event := last
	err := ch.WalkBack(ch.keys().otherRows(ch.at), ch.keys().otherRow(ch.at, last.Seq),
		func(_, value []byte) (bool, error) {
			next := new(indexpb.Record)
			err := engine.Decode(value, next)
			if next.DeleteMarker {
				event = next
			}
			return false, err
		})
	if err != nil {
		return err
	}
	n.Deletion = event.Seq
	return ch.tx.Set(ch.keys().numbered(tableTrash, ch.bucket, ^event.Seq), &indexpb.Deletion{
		Node: last.File, Time: event.Modified, Author: event.Author, Size: last.Size, SetAside: event.SetAside,
	})
}
