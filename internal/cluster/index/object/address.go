package object

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// This file finds where the versions of a key are stored.
//
// A flat bucket has one chain of versions for each key. In a tree a chain belongs to a name in a folder, and one path
// can lead to several folders: the current one, and those that were deleted there. The key's history is their chains
// one after the other.

const (
	// rootFolder is the number of the folder whose path is empty.
	rootFolder = 0
	// noFolder stands for a folder that does not exist. No row has it.
	noFolder = ^uint64(0)
)

// branch is one of the folders at a path.
type branch struct {
	folder uint64
	// deletion is that of the innermost deleted folder at or above it; nil: it is the current one.
	deletion *indexpb.Record
}

// address is the place of one chain.
type address struct {
	bucket id.Bucket
	key    string
	inTree bool
	branch
}

func flatAddress(b id.Bucket, key string) address { return address{bucket: b, key: key} }

// splitKey cuts a key behind its last slash. So the object "a/" is in the folder "a/", and has the empty name.
func splitKey(key string) (path, name string) {
	i := strings.LastIndexByte(key, '/') + 1
	return key[:i], key[i:]
}

// firstName is the beginning of a path up to and including its first slash.
func firstName(path string) string {
	if i := strings.IndexByte(path, '/'); i >= 0 {
		return path[:i+1]
	}
	return path
}

func (k keyspace) chainRow(at address, flatTable, treeTable byte) []byte {
	if !at.inTree {
		return k.OfText(flatTable, at.bucket, at.key)
	}
	_, name := splitKey(at.key)
	return k.entry(treeTable, at.bucket, at.folder, name)
}

func (k keyspace) headRow(at address) []byte   { return k.chainRow(at, tableHead, tableTreeHead) }
func (k keyspace) nullRow(at address) []byte   { return k.chainRow(at, tableNull, tableTreeNull) }
func (k keyspace) otherRows(at address) []byte { return k.chainRow(at, tableVersion, tableTreeVersion) }

func (k keyspace) otherRow(at address, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(k.otherRows(at), ^seq)
}

// subfolderRow is a folder's entry among the versions of its parent. A deleted folder stands at the seq of its
// deletion. The current one stands above all, so that a path is resolved by point reads.
func (k keyspace) subfolderRow(b id.Bucket, parent uint64, name string, deletion *indexpb.Record) []byte {
	seq := cmp.Or(deletion.GetSeq(), aboveAllSeqs)
	return binary.BigEndian.AppendUint64(k.entry(tableTreeVersion, b, parent, name), ^seq)
}

// subfolder is the number of the current subfolder with a name, or noFolder.
func (r rows) subfolder(b id.Bucket, parent uint64, name string) (uint64, error) {
	entry, err := r.record(r.keys().subfolderRow(b, parent, name, nil))
	if entry == nil {
		return noFolder, err
	}
	return entry.Folder, nil
}

// findFolder is the number of the current folder at a path, or noFolder.
func (r rows) findFolder(b id.Bucket, path string) (folder uint64, err error) {
	for path != "" && folder != noFolder {
		name := firstName(path)
		folder, err = r.subfolder(b, folder, name)
		path = path[len(name):]
	}
	return folder, err
}

// currentAddress is the chain to which new versions of a key are added.
func (r rows) currentAddress(b id.Bucket, tree engine.TreeState, key string) (address, error) {
	if !tree.Holds(key) {
		return flatAddress(b, key), nil
	}
	path, _ := splitKey(key)
	folder, err := r.findFolder(b, path)
	return address{bucket: b, key: key, inTree: true, branch: branch{folder: folder}}, err
}

// subfolders lists the current and the deleted subfolders with a name in any of the parents: the current one first,
// then by their deletions, the latest first.
func (r rows) subfolders(b id.Bucket, parents []branch, name string) (found []branch, _ error) {
	for _, parent := range parents {
		prefix := r.keys().entry(tableTreeVersion, b, parent.folder, name)
		err := r.Walk(prefix, kv.PrefixEnd(prefix), func(_, value []byte) (bool, error) {
			entry := new(indexpb.Record)
			err := engine.Decode(value, entry)
			child := branch{folder: entry.Folder, deletion: parent.deletion}
			if entry.DeleteMarker {
				child.deletion = entry
			}
			found = append(found, child)
			return true, err
		})
		if err != nil {
			return nil, err
		}
	}
	rank := func(x branch) uint64 { return cmp.Or(x.deletion.GetSeq(), aboveAllSeqs) }
	slices.SortFunc(found, func(x, y branch) int { return cmp.Compare(rank(y), rank(x)) })
	return found, nil
}

// addresses lists the chains of a key in the order of its history. The first is always the current one.
func (r rows) addresses(b id.Bucket, tree engine.TreeState, key string) (_ []address, err error) {
	if !tree.Holds(key) {
		return []address{flatAddress(b, key)}, nil
	}
	branches := []branch{{folder: rootFolder}}
	for path, _ := splitKey(key); path != "" && len(branches) > 0; {
		name := firstName(path)
		if branches, err = r.subfolders(b, branches, name); err != nil {
			return nil, err
		}
		path = path[len(name):]
	}
	if len(branches) == 0 || branches[0].deletion != nil {
		branches = slices.Insert(branches, 0, branch{folder: noFolder})
	}
	return addressesIn(b, branches, key), nil
}

func addressesIn(b id.Bucket, branches []branch, key string) []address {
	all := make([]address, len(branches))
	for i := range branches {
		all[i] = address{bucket: b, key: key, inTree: true, branch: branches[i]}
	}
	return all
}
