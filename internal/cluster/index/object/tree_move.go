package object

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
)

// This file decides the commands that move, delete and restore, and carries them out for folders.

// isWithin reports whether a path is another one, or below it.
func isWithin(path, other string) bool {
	return path == other || isFolder(other) && strings.HasPrefix(path, other)
}

func (c *change) move(p *indexpb.Move) (*indexpb.Result, error) {
	if code := c.admitTreeCommand(p.GetStamp(), p.GetFrom(), p.GetTo()); code != engine.OK {
		return engine.Refuse(code), nil
	}
	from, to := string(p.GetFrom()), string(p.GetTo())
	if isFolder(from) != isFolder(to) || isWithin(to, from) || isWithin(from, to) {
		return engine.Refuse(engine.Invalid), nil
	}
	if !isFolder(from) {
		return c.moveFile(p)
	}
	number, f, err := c.currentFolder(from)
	if err != nil || f.GetObjects() == 0 {
		return engine.Refuse(engine.NotFound), err
	}
	if blocked, err := c.isAnythingLocked(p.GetSource().GetLockTokens(), from, to); err != nil || blocked {
		return engine.Refuse(engine.FileLocked), err
	}
	return c.placeFolder(number, from, to, p.GetReplace(), p.GetStamp())
}

func (c *change) deleteFolder(p *indexpb.DeleteFolder) (*indexpb.Result, error) {
	if code := c.admitTreeCommand(p.GetStamp(), p.GetPath()); code != engine.OK {
		return engine.Refuse(code), nil
	}
	path := string(p.GetPath())
	if !isFolder(path) {
		return engine.Refuse(engine.Invalid), nil
	}
	number, f, err := c.currentFolder(path)
	if err != nil || f.GetObjects() == 0 {
		return engine.Refuse(engine.NotFound), err
	}
	if blocked, err := c.isAnythingLocked(p.GetLockTokens(), path); err != nil || blocked {
		return engine.Refuse(engine.FileLocked), err
	}
	if ok, err := c.canTrashFolder(f); err != nil || !ok {
		return engine.Refuse(engine.NotAtomic), err
	}
	if err := c.trashFolder(number, f, path, p.GetStamp()); err != nil {
		return nil, err
	}
	return c.wrote(f.Deletion, true), nil
}

func (c *change) undelete(p *indexpb.Undelete) (*indexpb.Result, error) {
	if code := c.admitTreeCommand(p.GetStamp(), p.GetFrom(), p.GetTo()); code != engine.OK {
		return engine.Refuse(code), nil
	}
	from, to := string(p.GetFrom()), string(p.GetTo())
	if isFolder(from) != isFolder(to) {
		return engine.Refuse(engine.Invalid), nil
	}
	var entry indexpb.Deletion
	if found, err := c.Read(c.keys().numbered(tableTrash, c.bucket, ^p.GetDeletion()), &entry); !found {
		return engine.Refuse(engine.NotFound), err
	}
	n, err := c.node(c.bucket, entry.Node)
	if n == nil {
		return engine.Refuse(engine.NotFound), err
	}
	path, deleted, err := c.locateFolder(c.bucket, n.Folder)
	if err != nil || path+string(n.Name) != from {
		return engine.Refuse(engine.NotFound), err
	}
	if !n.IsFolder {
		at := address{bucket: c.bucket, key: from, inTree: true, branch: branch{n.Folder, deleted.GetDeletion()}}
		return c.undeleteFile(p, at, entry.Node, n)
	}
	if blocked, err := c.isAnythingLocked(p.GetLockTokens(), to); err != nil || blocked {
		return engine.Refuse(engine.FileLocked), err
	}
	return c.placeFolder(n.Folder, from, to, false, p.GetStamp())
}

// currentFolder reads the current folder at a path; nil: there is none.
func (c *change) currentFolder(path string) (uint64, *indexpb.Folder, error) {
	number, err := c.findFolder(c.bucket, path)
	if err != nil || number == noFolder {
		return noFolder, nil, err
	}
	f, err := c.folder(c.bucket, number)
	return number, f, err
}

// isAnythingLocked reports whether a file lock without its token keeps a folder, or anything below it, from coming or
// going.
func (c *change) isAnythingLocked(lockTokens [][]byte, paths ...string) (bool, error) {
	if err := c.readFileLocks(); err != nil {
		return false, err
	}
	tokens := textsOf(lockTokens)
	for _, path := range paths {
		blocksInside := func(l FileLock) bool {
			return isWithin(l.Key, path) && Blocking(c.locks, tokens, l.Key, false) != nil
		}
		if Blocking(c.locks, tokens, path, true) != nil || slices.ContainsFunc(c.locks, blocksInside) {
			return true, nil
		}
	}
	return false, nil
}

// looksAtEachKey reports whether a change must visit every key that it affects: for its lock, or for its event.
func (c *change) looksAtEachKey() bool { return c.state.Lock.Enabled || c.state.Notifies }

func (c *change) canTrashFolder(f *indexpb.Folder) (bool, error) {
	if c.looksAtEachKey() || f.Objects > 0 && c.state.Versioning != engine.Enabled {
		return false, nil
	}
	namesakes, err := c.subfolders(c.bucket, []branch{{folder: f.Parent}}, string(f.Name))
	return len(namesakes) <= maxDeletedFolders, err
}

// trashFolder marks a current folder as deleted, which frees its name.
func (c *change) trashFolder(number uint64, f *indexpb.Folder, path string, stamp *indexpb.Stamp) error {
	if err := c.dropEntries(number, f); err != nil {
		return err
	}
	f.Deletion = c.newMarker(stamp)
	if err := c.linkFolder(number, f); err != nil {
		return err
	}
	if f.Objects > 0 {
		entry := JournalEntry{Kind: Deleted, Node: NodeID(f.Id), IsFolder: true, Path: path, Deletion: f.Deletion.Seq}
		if err := c.addToJournal(entry); err != nil {
			return err
		}
	}
	c.state.Objects -= f.Objects
	return errors.Join(c.addRows(f.Parent, -1), c.addUsage(f.Parent, usageOf(f).negated(), formerContent))
}

// placeFolder makes a current or a deleted folder the current one at a path. A folder there that has only history goes
// to the trash with it.
func (c *change) placeFolder(
	number uint64, from, to string, replace bool, stamp *indexpb.Stamp,
) (*indexpb.Result, error) {
	f, err := c.folder(c.bucket, number)
	if err != nil {
		return nil, err
	}
	occupantNumber, occupant, err := c.currentFolder(to)
	switch {
	case err != nil:
		return nil, err
	case occupant.GetObjects() > 0 && !replace:
		return engine.Refuse(engine.PreconditionFailed), nil
	case c.looksAtEachKey() || len(to)+int(f.Longest) > KeyMax:
		return engine.Refuse(engine.NotAtomic), nil
	}
	origin := newContent
	if occupant != nil {
		if ok, err := c.canTrashFolder(occupant); err != nil || !ok {
			return engine.Refuse(engine.NotAtomic), err
		}
		if occupant.Objects > 0 {
			origin = formerContent // the folders above are empty only within this command
		}
		if err := c.trashFolder(occupantNumber, occupant, to, stamp); err != nil {
			return nil, err
		}
	}
	entry := JournalEntry{Kind: Moved, Node: NodeID(f.Id), IsFolder: true, Path: to, From: from}
	if f.Deletion != nil {
		entry.Kind, entry.From = Restored, ""
	}
	return engine.Accept(), errors.Join(c.relinkFolder(number, f, to, origin), c.addToJournal(entry))
}

// relinkFolder gives a folder a free path. The new parents count it before the old ones give it up, so that none that
// they have in common seems empty.
func (c *change) relinkFolder(number uint64, old *indexpb.Folder, to string, origin contentOrigin) error {
	parentPath := folderOf(to)
	parent, err := c.makeFolder(parentPath)
	if err != nil {
		return err
	}
	if parent == old.Parent {
		origin = formerContent
	}
	f := proto.CloneOf(old)
	f.Parent = parent
	f.Name = []byte(to[len(parentPath):])
	f.Deletion = nil
	if err := errors.Join(c.dropEntries(number, old), c.linkFolder(number, f)); err != nil {
		return err
	}
	if err := c.addUsage(parent, usageOf(f), origin); err != nil {
		return err
	}
	if old.Deletion != nil {
		c.state.Objects += f.Objects
	} else if err := c.addUsage(old.Parent, usageOf(f).negated(), formerContent); err != nil {
		return err
	}
	return c.addRows(old.Parent, -1)
}
