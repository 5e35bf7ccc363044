package object

import (
	"cmp"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// This file answers the questions that only a tree can. A bucket that is no whole tree has no answer to them.

// maxQueriedNodes is how many ids one NodesQuery may name.
const maxQueriedNodes = 1000

// FolderQuery asks for the current folder at a path. Answer.Nodes is empty if no current file is below it, unless it is
// the root.
type FolderQuery struct {
	Bucket id.Bucket
	Path   string
}

// NodesQuery asks where files and folders are. Answer.Nodes leaves out those that are gone for good.
type NodesQuery struct {
	Bucket id.Bucket
	IDs    []NodeID
}

// TrashQuery asks for up to Max deleted files and folders, the latest deletion first.
type TrashQuery struct {
	Bucket id.Bucket
	After  uint64 // the Deletion.Seq of the last entry of the page before; 0: from the first on
	Max    int
}

func (FolderQuery) query()       {}
func (NodesQuery) query()        {}
func (TrashQuery) query()        {}
func (FolderExportQuery) query() {}

func (v *View) isTree(b id.Bucket) (bool, error) {
	state, err := v.State(b)
	return state.Tree.Stage == engine.Tree, err
}

func (v *View) describeFolder(b id.Bucket, number uint64, path string) (*Node, error) {
	f, err := v.folder(b, number)
	return &Node{ID: NodeID(f.Id), Path: path, IsFolder: true, Objects: f.Objects, Bytes: f.Bytes, Changed: f.Changed}, err
}

// Folder answers a FolderQuery.
func (v *View) Folder(b id.Bucket, path string) ([]Node, error) {
	if ok, err := v.isTree(b); !ok || !isFolder(path) {
		return nil, err
	}
	number, err := v.findFolder(b, path)
	if err != nil || number == noFolder {
		return nil, err
	}
	n, err := v.describeFolder(b, number, path)
	if err != nil || n.Objects == 0 && number != rootFolder {
		return nil, err
	}
	return []Node{*n}, nil
}

// Nodes answers a NodesQuery.
func (v *View) Nodes(b id.Bucket, ids []NodeID) (found []Node, _ error) {
	if ok, err := v.isTree(b); !ok {
		return nil, err
	}
	for _, nodeID := range ids {
		n, err := v.describeNode(b, nodeID)
		if err != nil {
			return nil, err
		}
		if n != nil {
			found = append(found, *n)
		}
	}
	return found, nil
}

// describeNode is nil for what NodesQuery leaves out.
func (v *View) describeNode(b id.Bucket, nodeID NodeID) (*Node, error) {
	stored, err := v.node(b, uint64(nodeID))
	if stored == nil {
		return nil, err
	}
	path, deleted, err := v.locateFolder(b, stored.Folder)
	if err != nil {
		return nil, err
	}
	n := &Node{ID: nodeID, Path: path + string(stored.Name)}
	if stored.IsFolder {
		if n, err = v.describeFolder(b, stored.Folder, path); err != nil {
			return nil, err
		}
	}
	seq := cmp.Or(stored.Deletion, deleted.GetDeletion().GetSeq())
	if seq == 0 {
		return n, nil
	}
	var entry indexpb.Deletion
	_, err = v.Read(v.keys().numbered(tableTrash, b, ^seq), &entry)
	n.Deleted = deletionFromPB(seq, &entry)
	if stored.Deletion != 0 {
		n.Bytes = entry.Size
	}
	return n, err
}

// Trash answers a TrashQuery.
func (v *View) Trash(q TrashQuery) ([]Node, error) {
	var ids []NodeID
	lower := v.keys().numbered(tableTrash, q.Bucket, ^(q.After - 1))
	err := v.Walk(lower, kv.PrefixEnd(v.InBucket(tableTrash, q.Bucket)), func(_, value []byte) (bool, error) {
		if len(ids) >= min(q.Max, maxQueriedNodes) {
			return false, nil
		}
		var entry indexpb.Deletion
		err := engine.Decode(value, &entry)
		ids = append(ids, NodeID(entry.Node))
		return true, err
	})
	if err != nil {
		return nil, err
	}
	return v.Nodes(q.Bucket, ids)
}

// ToPB writes the question into the message that is sent.
func (q FolderQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Folder{Folder: &indexpb.FolderQuery{Bucket: uint64(q.Bucket), Path: []byte(q.Path)}}
}

// ToPB writes the question into the message that is sent.
func (q NodesQuery) ToPB(m *indexpb.Question) {
	p := &indexpb.NodesQuery{Bucket: uint64(q.Bucket)}
	for _, nodeID := range q.IDs {
		p.Ids = append(p.Ids, uint64(nodeID))
	}
	m.Kind = &indexpb.Question_Nodes{Nodes: p}
}

// ToPB writes the question into the message that is sent.
func (q TrashQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Trash{Trash: rangeQueryToPB(q.Bucket, q.After, q.Max)}
}

// ToPB writes the question into the message that is sent.
func (q FolderExportQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_FolderExport{FolderExport: rangeQueryToPB(q.Bucket, q.After, q.Max)}
}

func rangeQueryToPB(b id.Bucket, after uint64, limit int) *indexpb.RangeQuery {
	return &indexpb.RangeQuery{Bucket: uint64(b), After: after, Max: uint32(max(0, limit))}
}

func treeQueryFromPB(m *indexpb.Question) (Query, error) {
	switch k := m.GetKind().(type) {
	case *indexpb.Question_Folder:
		return FolderQuery{Bucket: id.Bucket(k.Folder.GetBucket()), Path: string(k.Folder.GetPath())}, nil
	case *indexpb.Question_Nodes:
		if n := len(k.Nodes.GetIds()); n > maxQueriedNodes {
			return nil, fmt.Errorf("%w: a question about %d nodes", engine.ErrCorrupt, n)
		}
		q := NodesQuery{Bucket: id.Bucket(k.Nodes.GetBucket())}
		for _, nodeID := range k.Nodes.GetIds() {
			q.IDs = append(q.IDs, NodeID(nodeID))
		}
		return q, nil
	case *indexpb.Question_Trash:
		p := k.Trash
		return TrashQuery{Bucket: id.Bucket(p.GetBucket()), After: p.GetAfter(), Max: int(p.GetMax())}, nil
	case *indexpb.Question_Journal:
		p := k.Journal
		return JournalQuery{Bucket: id.Bucket(p.GetBucket()), After: p.GetAfter(), Max: int(p.GetMax())}, nil
	case *indexpb.Question_FolderExport:
		p := k.FolderExport
		return FolderExportQuery{Bucket: id.Bucket(p.GetBucket()), After: p.GetAfter(), Max: int(p.GetMax())}, nil
	default:
		return nil, fmt.Errorf("%w: a question of an unknown kind", engine.ErrFormat)
	}
}

func (n *Node) toPB() *indexpb.NodeEntry {
	if n == nil {
		return nil
	}
	p := &indexpb.NodeEntry{
		Id: uint64(n.ID), Path: []byte(n.Path), IsFolder: n.IsFolder, Objects: n.Objects, Bytes: n.Bytes, Changed: n.Changed,
	}
	if d := n.Deleted; d != nil {
		p.DeletionSeq = d.Seq
		p.Deletion = &indexpb.Deletion{
			Node: uint64(d.Node), Time: engine.Millis(d.Time), Author: []byte(d.Author), SetAside: d.SetAside,
		}
	}
	return p
}

func nodeFromPB(p *indexpb.NodeEntry) Node {
	return Node{
		ID: NodeID(p.GetId()), Path: string(p.GetPath()), IsFolder: p.GetIsFolder(), Objects: p.GetObjects(),
		Bytes: p.GetBytes(), Changed: p.GetChanged(), Deleted: deletionFromPB(p.GetDeletionSeq(), p.GetDeletion()),
	}
}

func deletionFromPB(seq uint64, p *indexpb.Deletion) *Deletion {
	if seq == 0 {
		return nil
	}
	return &Deletion{
		Seq: seq, Node: NodeID(p.GetNode()), Time: engine.FromMillis(p.GetTime()), Author: string(p.GetAuthor()),
		SetAside: p.GetSetAside(),
	}
}

func treeAnswerToPB(a *Answer, m *indexpb.Answer) {
	for i := range a.Nodes {
		m.Nodes = append(m.Nodes, a.Nodes[i].toPB())
	}
	for i := range a.Journal {
		m.Journal = append(m.Journal, a.Journal[i].toPB())
	}
	for _, f := range a.Folders {
		m.Folders = append(m.Folders, &indexpb.Exported{Seq: f.Number, Record: f.Row})
	}
}

func treeAnswerFromPB(m *indexpb.Answer, a *Answer) {
	for _, p := range m.GetNodes() {
		a.Nodes = append(a.Nodes, nodeFromPB(p))
	}
	for _, p := range m.GetJournal() {
		a.Journal = append(a.Journal, journalEntryFromPB(p))
	}
	for _, p := range m.GetFolders() {
		a.Folders = append(a.Folders, ExportedFolder{Number: p.GetSeq(), Row: p.GetRecord()})
	}
}
