package object

import (
	"encoding/binary"
	"errors"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// This file exports and imports the folders of a tree. Its versions travel as those of a flat bucket do, each with the
// number of its folder. Files, usage and the trash follow from them.

// ExportedFolder is a folder as a backup keeps it. docs/formats/index.md says what the bytes are.
type ExportedFolder struct {
	Number uint64
	Row    []byte
}

// FolderExportQuery asks for up to Max folders of a tree, in the order of their numbers, behind After.
type FolderExportQuery struct {
	Bucket id.Bucket
	After  uint64
	Max    int
}

// ImportFolders makes folders of a backup after BeginImport. Each answers for itself in Result.Results: OK also if it
// is there already, and NotFound while its parent is not.
type ImportFolders struct {
	Bucket id.Bucket
	Rows   [][]byte // as in ExportedFolder
}

// ToPB writes the command into the message that is sent. A row that cannot be read is answered with Invalid.
func (c ImportFolders) ToPB(m *indexpb.Command) {
	p := &indexpb.ImportFolders{Bucket: uint64(c.Bucket)}
	for _, row := range c.Rows {
		f := new(indexpb.Folder)
		if engine.Decode(row, f) != nil {
			f.Reset()
		}
		p.Folders = append(p.Folders, f)
	}
	m.Kind = &indexpb.Command_ImportFolders{ImportFolders: p}
}

// lastingPart is a folder without what its versions add up to.
func lastingPart(f *indexpb.Folder) *indexpb.Folder {
	return &indexpb.Folder{Parent: f.Parent, Name: f.Name, Id: f.Id, Deletion: f.Deletion}
}

// ExportFolders answers a FolderExportQuery. The root is left out.
func (v *View) ExportFolders(q FolderExportQuery) (all []ExportedFolder, _ error) {
	lower := append(v.keys().numbered(tableFolder, q.Bucket, q.After), 0)
	err := v.Walk(lower, kv.PrefixEnd(v.InBucket(tableFolder, q.Bucket)), func(row, value []byte) (bool, error) {
		if len(all) >= min(q.Max, ListMax) {
			return false, nil
		}
		var stored indexpb.Folder
		err := engine.Decode(value, &stored)
		f := lastingPart(&stored)
		f.Number = binary.BigEndian.Uint64(row[len(row)-seqLen:])
		all = append(all, ExportedFolder{Number: f.Number, Row: engine.Encode(f)})
		return true, err
	})
	return all, err
}

func (c *change) importFolders(p *indexpb.ImportFolders) (*indexpb.Result, error) {
	if c.state.Tree.Stage != engine.Tree {
		return engine.Refuse(engine.StateConflict), nil
	}
	result := engine.Accept()
	for _, f := range p.GetFolders() {
		code, err := c.importFolder(f)
		if err != nil {
			return nil, err
		}
		result.Results = append(result.Results, engine.Refuse(code))
	}
	return result, nil
}

func (c *change) hasFolder(number uint64) (bool, error) {
	if number == rootFolder {
		return true, nil
	}
	return c.Read(c.keys().numbered(tableFolder, c.bucket, number), new(indexpb.Folder))
}

func (c *change) importFolder(f *indexpb.Folder) (engine.Code, error) {
	name, d := string(f.GetName()), f.GetDeletion()
	if f.GetNumber() == rootFolder || f.GetNumber() > c.state.Tree.LastNumber || name == "" || !isFolder(name) ||
		firstName(name) != name || d != nil && (!d.DeleteMarker || d.Seq == 0 || d.Seq > c.state.Seq) {
		return engine.Invalid, nil
	}
	if known, err := c.hasFolder(f.Number); known || err != nil {
		return engine.OK, err
	}
	if known, err := c.hasFolder(f.Parent); !known {
		return engine.NotFound, err
	}
	path, _, err := c.locateFolder(c.bucket, f.Parent)
	if err != nil || len(path)+len(name) > KeyMax {
		return engine.Invalid, err
	}
	if taken, err := c.record(c.keys().subfolderRow(c.bucket, f.Parent, name, d)); taken != nil || err != nil {
		return engine.StateConflict, err
	}
	if f.Id != 0 {
		err = c.setNode(f.Id, &indexpb.Node{Folder: f.Number, IsFolder: true})
	}
	return engine.OK, errors.Join(err, c.linkFolder(f.Number, lastingPart(f)))
}

// chainOfImported is the chain in the folder that an imported version names. If the backup has lost that folder, it is
// the current chain of the key.
func (c *change) chainOfImported(key string, rec *indexpb.Record) (*chain, error) {
	if c.state.Tree.Stage != engine.Tree {
		return c.chain([]byte(key))
	}
	known, err := c.hasFolder(rec.Folder)
	if err != nil {
		return nil, err
	}
	if !known {
		return c.chain([]byte(key))
	}
	path, deleted, err := c.locateFolder(c.bucket, rec.Folder)
	if err != nil {
		return nil, err
	}
	if wanted, _ := splitKey(key); wanted != path {
		return c.chain([]byte(key))
	}
	return c.chainAt(address{bucket: c.bucket, key: key, inTree: true, branch: branch{rec.Folder, deleted.GetDeletion()}})
}
