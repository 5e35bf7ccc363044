package object

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// This file has the vocabulary of trees: buckets whose files and folders have lasting ids. DESIGN.md has the reasons.

const (
	// MaxMovedVersions is how many versions of one key a command moves or converts.
	MaxMovedVersions = 10_000
	// SetAsideLasts is how long an editor may take to write a file after it has set the old one aside.
	SetAsideLasts = 15 * time.Minute
	// maxDeletedFolders is how many deleted folders one name can have in a folder.
	maxDeletedFolders = 32
	// maxTreeSteps bounds the folders and moved versions that one command works on. A key counts once for each folder
	// above it, so only very deep paths reach it.
	maxTreeSteps = 200_000
)

// NodeID identifies a file or a folder of a tree for life. It is random, below 2⁵³, and never 0.
type NodeID uint64

// TreeInfo is what a version has in a tree.
type TreeInfo struct {
	// FileID is the same for all versions of a file.
	FileID NodeID
	// Author is the engine.Origin.Principal of the write; "": not known.
	Author string
	// ContentKey and ContentSeq: see the methods of Version. A Put may set the key, if it reuses an envelope.
	ContentKey string
	ContentSeq uint64
	// MovedAt is when the version was moved onto older versions of its key.
	MovedAt time.Time
	// Folder is the number of the version's folder. Only an export sets it.
	Folder uint64
	// Virtual says that a delete marker is that of a deleted folder above the key.
	Virtual bool
}

// Node describes a file or a folder of a tree.
type Node struct {
	ID       NodeID // 0 for the root
	Path     string // where it is, or where its folders were when they were deleted
	IsFolder bool
	// Objects and Bytes count the current files at any depth of a folder. A deleted file has the size of its last version.
	Objects, Bytes int64
	// Changed rises whenever a current file below a folder changes.
	Changed uint64
	// Deleted is the deletion of the node, or else of the innermost folder above it; nil: the node is current.
	Deleted *Deletion
}

// Deletion is an entry of the trash.
type Deletion struct {
	Seq      uint64 // names it
	Node     NodeID // that was deleted
	Time     time.Time
	Author   string // as in TreeInfo
	SetAside bool   // as in Delete
}

// IsPresent reports whether the node is a current file or folder, or a file that an editor is saving.
func (n *Node) IsPresent(now time.Time) bool {
	if d := n.Deleted; d != nil {
		return d.SetAside && now.Sub(d.Time).Abs() < SetAsideLasts
	}
	return !n.IsFolder || n.Objects > 0
}

// Stamp is what a command on a tree gives to the delete markers and the ids that it makes.
type Stamp struct {
	Time   time.Time
	Now    time.Time // as in Delete
	Random [8]byte
	Owner  id.Account
}

// ConvertToTree moves the next keys of a flat bucket into its tree, about Max versions. All other commands work
// meanwhile, but for those below. It is NotAtomic while the next key has more than MaxMovedVersions.
type ConvertToTree struct {
	Bucket id.Bucket
	Max    int
	Random [8]byte
}

// Move gives a file, with its versions, or a folder another path. The paths of a folder end in a slash.
//
// It is NotFound without a source, and PreconditionFailed if To is taken. A version that Object Lock keeps is Locked. A
// folder is NotAtomic in a bucket with Object Lock or notifications, and if a key below it might become too long.
type Move struct {
	Bucket   id.Bucket
	From, To string
	// Replace lets To be taken. A file then becomes the next version of the file there, and leaves its earlier versions
	// in the trash. A folder there is deleted as by DeleteFolder.
	Replace bool
	// Source and Target are conditions on files. Source has the lock tokens for both paths.
	Source, Target Condition
	// A file that has OldMediaType gets NewMediaType.
	OldMediaType, NewMediaType string
	Stamp                      Stamp
}

// DeleteFolder moves a folder to the trash. Result.Version.Seq names the deletion. It is NotFound without a current
// file below Path, and NotAtomic unless versioning is enabled, or in a bucket with Object Lock or notifications.
type DeleteFolder struct {
	Bucket     id.Bucket
	Path       string
	LockTokens []string
	Stamp      Stamp
}

// Undelete takes a file or a folder out of the trash, as it was when it was deleted. It is NotFound unless the trash
// has that deletion at the path From. The other refusals are those of Move.
type Undelete struct {
	Bucket     id.Bucket
	Deletion   uint64 // its Seq
	From, To   string
	LockTokens []string
	Stamp      Stamp
}

func (s Stamp) toPB() *indexpb.Stamp {
	return &indexpb.Stamp{
		Time: engine.Millis(s.Time), Now: engine.Millis(s.Now), Random: binary.BigEndian.Uint64(s.Random[:]),
		Owner: engine.OrNil(s.Owner[:]),
	}
}

// ToPB writes the command into the message that is sent.
func (c ConvertToTree) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_ConvertToTree{ConvertToTree: &indexpb.ConvertToTree{
		Bucket: uint64(c.Bucket), Max: uint32(max(0, c.Max)), Random: binary.BigEndian.Uint64(c.Random[:]),
	}}
}

// ToPB writes the command into the message that is sent.
func (c Move) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Move{Move: &indexpb.Move{
		Bucket: uint64(c.Bucket), From: []byte(c.From), To: []byte(c.To), Replace: c.Replace,
		Source: conditionToPB(c.Source), Target: conditionToPB(c.Target), Stamp: c.Stamp.toPB(),
		OldMediaType: []byte(c.OldMediaType), NewMediaType: []byte(c.NewMediaType),
	}}
}

// ToPB writes the command into the message that is sent.
func (c DeleteFolder) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_DeleteFolder{DeleteFolder: &indexpb.DeleteFolder{
		Bucket: uint64(c.Bucket), Path: []byte(c.Path), LockTokens: bytesOf(c.LockTokens), Stamp: c.Stamp.toPB(),
	}}
}

// ToPB writes the command into the message that is sent.
func (c Undelete) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Undelete{Undelete: &indexpb.Undelete{
		Bucket: uint64(c.Bucket), Deletion: c.Deletion, From: []byte(c.From), To: []byte(c.To),
		LockTokens: bytesOf(c.LockTokens), Stamp: c.Stamp.toPB(),
	}}
}

// spend counts work towards maxTreeSteps, and reports whether the command may still do it.
func (c *change) spend(steps int) bool {
	c.treeSteps += steps
	return c.treeSteps <= maxTreeSteps
}

// spendOnKey is spend for a change of a key.
func (c *change) spendOnKey(key []byte) bool {
	return c.state.Tree.Stage == engine.Flat || c.spend(bytes.Count(key, []byte{'/'}))
}

// admitTreeCommand refuses a command that needs a whole tree, and takes over its stamp.
func (c *change) admitTreeCommand(stamp *indexpb.Stamp, paths ...[]byte) engine.Code {
	isUnsound := func(path []byte) bool { return !soundKey(path) }
	switch {
	case stamp == nil || !soundID(stamp.Owner, len(id.Account{})) || slices.ContainsFunc(paths, isUnsound):
		return engine.Invalid
	case c.state.Tree.Stage != engine.Tree:
		return engine.StateConflict
	}
	c.tx.CorrectDate(&stamp.Time)
	c.tx.Made = stamp.Time
	c.salt = stamp.Random
	return engine.OK
}

// newMarker makes a delete marker that replaces no null version.
func (c *change) newMarker(stamp *indexpb.Stamp) *indexpb.Record {
	return &indexpb.Record{
		Seq: c.tx.NextSeq(), Random: stamp.Random, DeleteMarker: true, Modified: stamp.Time, Owner: stamp.Owner,
		Author: c.tx.Origin().GetPrincipal(),
	}
}
