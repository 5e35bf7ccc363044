package object

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// This file keeps the rows of folders.
//
// A folder exists while it has versions or subfolders. It is listed among the heads of its parent while it has a head
// below it; if it is deleted, it is listed in the trash instead.

// contentOrigin says whether heads that arrive in an empty folder continue its life.
type contentOrigin bool

const (
	// newContent gives an empty folder a new id: nothing that was shared under the old one leads to the new files.
	newContent contentOrigin = true
	// formerContent was there before, so the folder keeps its id.
	formerContent contentOrigin = false
)

// folderUsage is a number of heads and their size.
type folderUsage struct{ objects, bytes int64 }

func usageOf(f *indexpb.Folder) folderUsage { return folderUsage{f.Objects, f.Bytes} }
func (u folderUsage) negated() folderUsage  { return folderUsage{-u.objects, -u.bytes} }

// folder reads a folder that another row names. The root has no row before its first change.
func (r rows) folder(b id.Bucket, number uint64) (*indexpb.Folder, error) {
	f := new(indexpb.Folder)
	found, err := r.Read(r.keys().numbered(tableFolder, b, number), f)
	if err == nil && !found && number != rootFolder {
		err = fmt.Errorf("%w: folder %d of bucket %s is missing", engine.ErrCorrupt, number, b)
	}
	return f, err
}

// locateFolder returns the path of a folder, and the innermost deleted folder at or above it; nil: it is current.
func (r rows) locateFolder(b id.Bucket, number uint64) (path string, deleted *indexpb.Folder, _ error) {
	for number != rootFolder {
		f, err := r.folder(b, number)
		if err != nil {
			return "", nil, err
		}
		path = string(f.Name) + path
		if len(path) > KeyMax {
			return "", nil, fmt.Errorf("%w: the folders of bucket %s form a cycle", engine.ErrCorrupt, b)
		}
		if deleted == nil && f.Deletion != nil {
			deleted = f
		}
		number = f.Parent
	}
	return path, deleted, nil
}

func (c *change) setFolder(number uint64, f *indexpb.Folder) error {
	return c.tx.Set(c.keys().numbered(tableFolder, c.bucket, number), f)
}

func (c *change) nextNumber() uint64 {
	c.state.Tree.LastNumber++
	return c.state.Tree.LastNumber
}

// makeFolder returns the current folder at a path, and makes the missing ones. The caller puts something into it.
func (c *change) makeFolder(path string) (uint64, error) {
	parent := uint64(rootFolder)
	for path != "" {
		name := firstName(path)
		path = path[len(name):]
		child, err := c.subfolder(c.bucket, parent, name)
		if err == nil && child == noFolder {
			child = c.nextNumber()
			err = c.linkFolder(child, &indexpb.Folder{Parent: parent, Name: []byte(name), Longest: uint32(len(path))})
		}
		if err != nil {
			return 0, err
		}
		parent = child
	}
	return parent, nil
}

// linkFolder writes a folder, and enters it in its parent. It does not change the parent's usage.
func (c *change) linkFolder(number uint64, f *indexpb.Folder) error {
	entry := &indexpb.Record{}
	if f.Deletion != nil {
		entry = proto.CloneOf(f.Deletion)
	}
	entry.Folder = number
	return errors.Join(
		c.setFolder(number, f),
		c.tx.Set(c.keys().subfolderRow(c.bucket, f.Parent, string(f.Name), f.Deletion), entry),
		c.setListed(number, f, f.Objects > 0),
		c.addRows(f.Parent, 1),
		c.extendLongest(f.Parent, len(f.Name)+int(f.Longest)),
	)
}

// dropEntries deletes what linkFolder has entered. The caller subtracts it from the parent's rows.
func (c *change) dropEntries(number uint64, f *indexpb.Folder) error {
	return errors.Join(
		c.tx.Delete(c.keys().subfolderRow(c.bucket, f.Parent, string(f.Name), f.Deletion)),
		c.setListed(number, f, false),
	)
}

// setListed adds or removes a folder's row among the heads of its parent, or in the trash.
func (c *change) setListed(number uint64, f *indexpb.Folder, listed bool) error {
	row := c.keys().entry(tableTreeHead, c.bucket, f.Parent, string(f.Name))
	var value proto.Message = &indexpb.Record{Folder: number}
	if d := f.Deletion; d != nil {
		row = c.keys().numbered(tableTrash, c.bucket, ^d.Seq)
		value = &indexpb.Deletion{Node: f.Id, Time: d.Modified, Author: d.Author}
	}
	if listed {
		return c.tx.Set(row, value)
	}
	return c.tx.Delete(row)
}

// addRows changes a folder's count of versions and subfolders, and deletes the folders that have none left.
func (c *change) addRows(number uint64, count int) error {
	for count != 0 {
		f, err := c.folder(c.bucket, number)
		if err != nil {
			return err
		}
		f.Rows += int64(count)
		if f.Rows > 0 || number == rootFolder {
			return c.setFolder(number, f)
		}
		err = errors.Join(
			c.dropEntries(number, f), c.dropNode(f.Id), c.tx.Delete(c.keys().numbered(tableFolder, c.bucket, number)),
		)
		if err != nil {
			return err
		}
		number = f.Parent
		count = -1
	}
	return nil
}

// extendLongest notes that a key in a folder has so many bytes behind the folder's path.
func (c *change) extendLongest(number uint64, length int) error {
	for number != rootFolder {
		f, err := c.folder(c.bucket, number)
		if err != nil || int(f.Longest) >= length {
			return err
		}
		f.Longest = uint32(length)
		if err := c.setFolder(number, f); err != nil {
			return err
		}
		number = f.Parent
		length += len(f.Name)
	}
	return nil
}

// addUsage counts a change of heads in a folder and in those above it, up to the root or to a deleted one.
func (c *change) addUsage(number uint64, u folderUsage, origin contentOrigin) error {
	changed := c.nextNumber()
	for {
		f, err := c.folder(c.bucket, number)
		if err != nil {
			return err
		}
		wasListed := f.Objects > 0
		f.Objects += u.objects
		f.Bytes += u.bytes
		f.Changed = changed
		if number == rootFolder {
			return c.setFolder(number, f)
		}
		isListed := f.Objects > 0
		if isListed && !wasListed && (origin == newContent || f.Id == 0) {
			err = c.renewFolderID(number, f)
		}
		if isListed != wasListed {
			err = errors.Join(err, c.setListed(number, f, isListed))
		}
		if err := errors.Join(err, c.setFolder(number, f)); err != nil || f.Deletion != nil {
			return err
		}
		number = f.Parent
	}
}

func (c *change) renewFolderID(number uint64, f *indexpb.Folder) (err error) {
	if err := c.dropNode(f.Id); err != nil {
		return err
	}
	if f.Id, err = c.newNodeID(); err != nil {
		return err
	}
	return c.setNode(f.Id, &indexpb.Node{Folder: number, IsFolder: true})
}

// touchFoldersAbove raises the change counters above a current file.
func (c *change) touchFoldersAbove(key string) error {
	at, err := c.currentAddress(c.bucket, c.state.Tree, key)
	if err != nil || !at.inTree {
		return err
	}
	return c.addUsage(at.folder, folderUsage{}, formerContent)
}

// countHistory brings BucketStats.HistoryBytes up to date.
func (c *change) countHistory() error {
	root, err := c.folder(c.bucket, rootFolder)
	c.state.HistoryBytes = c.state.Bytes - root.GetBytes()
	return err
}
