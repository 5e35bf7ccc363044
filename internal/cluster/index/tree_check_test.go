package index

import (
	"encoding/binary"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/engine/enginetest"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// treePlace is a name in a folder.
type treePlace struct {
	bucket id.Bucket
	folder uint64
	name   string
}

// numberedRow is a row of the folders, the nodes or the trash.
type numberedRow struct {
	Bucket id.Bucket
	Number uint64
}

func numberOf(row enginetest.Row) numberedRow {
	return numberedRow{id.Bucket(binary.BigEndian.Uint64(row.Tail)), binary.BigEndian.Uint64(row.Tail[8:])}
}

func placeOf(t testing.TB, row enginetest.Row) (_ treePlace, rest []byte) {
	t.Helper()
	name, rest, err := engine.CutText(row.Tail[16:])
	if err != nil {
		t.Fatal(err)
	}
	return treePlace{numberOf(row).Bucket, numberOf(row).Number, name}, rest
}

// treeCheck recomputes the folders, the nodes and the trash of all trees from their versions.
type treeCheck struct {
	t               testing.TB
	stored, counted map[numberedRow]*indexpb.Folder
	nodes           map[numberedRow]*indexpb.Node
	hasHead         map[numberedRow]bool   // by file
	newest          map[numberedRow]uint64 // by file
	entries, listed map[numberedRow]int    // by folder: its rows among the versions and the heads of its parent
}

// checkTrees also takes the heads in deleted folders out of the counts of objects.
func checkTrees(t testing.TB, r kv.Reader, stats map[id.Bucket]*engine.BucketStats) {
	t.Helper()
	c := &treeCheck{
		t: t, stored: map[numberedRow]*indexpb.Folder{}, counted: map[numberedRow]*indexpb.Folder{},
		nodes: map[numberedRow]*indexpb.Node{}, hasHead: map[numberedRow]bool{}, newest: map[numberedRow]uint64{},
		entries: map[numberedRow]int{}, listed: map[numberedRow]int{},
	}
	for _, row := range tableRows(t, r, 'D') {
		c.stored[numberOf(row)], c.counted[numberOf(row)] = new(indexpb.Folder), new(indexpb.Folder)
		row.Into(t, c.stored[numberOf(row)])
	}
	for _, table := range []byte{'H', 'V'} {
		for _, row := range tableRows(t, r, table) {
			var rec indexpb.Record
			row.Into(t, &rec)
			at, _ := placeOf(t, row)
			if strings.HasSuffix(at.name, "/") {
				c.seeSubfolder(at, &rec, table == 'H')
			} else if isHidden := c.seeVersion(at, &rec, table == 'H'); isHidden {
				stats[at.bucket].Objects--
			}
		}
	}
	trash := map[numberedRow]uint64{} // the seq of each node's deletion
	for _, row := range tableRows(t, r, 'T') {
		var entry indexpb.Deletion
		row.Into(t, &entry)
		node := numberedRow{numberOf(row).Bucket, entry.Node}
		if trash[node] != 0 {
			t.Errorf("node %v is in the trash twice", node)
		}
		trash[node] = ^numberOf(row).Number
	}
	for _, row := range tableRows(t, r, 'b') {
		var m indexpb.Bucket
		row.Into(t, &m)
		if b := id.Bucket(binary.BigEndian.Uint64(row.Tail)); engine.BucketFromPB(&m).Tree.Stage == engine.Tree {
			statsOf(stats, b).HistoryBytes = statsOf(stats, b).Bytes - c.stored[numberedRow{b, 0}].GetBytes()
		}
	}
	wantTrash := c.checkFolders()
	maps.Copy(wantTrash, c.checkNodes(r))
	if diff := cmp.Diff(wantTrash, trash); diff != "" {
		t.Errorf("the trash (-counted +stored):\n%s", diff)
	}
}

func (c *treeCheck) seeSubfolder(at treePlace, entry *indexpb.Record, amongHeads bool) {
	child := numberedRow{at.bucket, entry.Folder}
	f := c.stored[child]
	if f == nil || f.Parent != at.folder || string(f.Name) != at.name || f.Deletion.GetSeq() != entry.Seq {
		c.t.Fatalf("%+v leads to the folder %v", at, f)
	}
	if amongHeads {
		c.listed[child]++
		return
	}
	c.entries[child]++
	c.counted[numberedRow{at.bucket, at.folder}].Rows++
}

// seeVersion reports whether it is a head in a deleted folder.
func (c *treeCheck) seeVersion(at treePlace, rec *indexpb.Record, isHead bool) (isHidden bool) {
	c.counted[numberedRow{at.bucket, at.folder}].Rows++
	length := len(at.name)
	for folder := (numberedRow{at.bucket, at.folder}); ; folder.Number = c.stored[folder].Parent {
		if isHead && !isHidden {
			c.counted[folder].Objects++
			c.counted[folder].Bytes += rec.Size
			isHidden = c.stored[folder].Deletion != nil
		}
		if folder.Number == 0 {
			break
		}
		if int(c.stored[folder].Longest) < length {
			c.t.Errorf("folder %v has a key of %d bytes", c.stored[folder], length)
		}
		length += len(c.stored[folder].Name)
	}
	if length > object.KeyMax || rec.Virtual || rec.Folder != 0 {
		c.t.Errorf("%+v has a key of %d bytes and the record %v", at, length, rec)
	}
	if rec.DeleteMarker {
		return false
	}
	file := numberedRow{at.bucket, rec.File}
	if c.nodes[file] == nil {
		c.nodes[file] = &indexpb.Node{Folder: at.folder, Name: []byte(at.name)}
	}
	if n := c.nodes[file]; rec.File == 0 || n.Folder != at.folder || string(n.Name) != at.name {
		c.t.Errorf("file %d is at %+v and at %v", rec.File, at, n)
	}
	c.nodes[file].Versions++
	c.hasHead[file] = c.hasHead[file] || isHead
	c.newest[file] = max(c.newest[file], rec.Seq)
	return isHidden
}

// checkFolders adds their nodes, and returns those that belong in the trash.
func (c *treeCheck) checkFolders() map[numberedRow]uint64 {
	trash := map[numberedRow]uint64{}
	for number, f := range c.stored {
		if want := c.counted[number]; f.Objects != want.Objects || f.Bytes != want.Bytes || f.Rows != want.Rows {
			c.t.Errorf("folder %v is %v, counted %v", number, f, want)
		}
		if number.Number == 0 {
			continue
		}
		wantListed := 0
		if f.Objects > 0 && f.Deletion == nil {
			wantListed = 1
		}
		if f.Rows == 0 || c.entries[number] != 1 || c.listed[number] != wantListed || f.Objects > 0 && f.Id == 0 {
			c.t.Errorf("folder %v, %v, has %d entries and is listed %d times", number, f, c.entries[number], c.listed[number])
		}
		if f.Id != 0 {
			c.nodes[numberedRow{number.Bucket, f.Id}] = &indexpb.Node{Folder: number.Number, IsFolder: true}
		}
		if f.Objects > 0 && f.Deletion != nil {
			trash[numberedRow{number.Bucket, f.Id}] = f.Deletion.Seq
		}
	}
	return trash
}

// checkNodes returns the files that belong in the trash.
func (c *treeCheck) checkNodes(r kv.Reader) map[numberedRow]uint64 {
	trash, stored := map[numberedRow]uint64{}, map[numberedRow]*indexpb.Node{}
	for _, row := range tableRows(c.t, r, 'F') {
		n, file := new(indexpb.Node), numberOf(row)
		row.Into(c.t, n)
		if isDeleted := !n.IsFolder && !c.hasHead[file]; isDeleted != (n.Deletion != 0) ||
			isDeleted && n.Deletion < c.newest[file] {
			c.t.Errorf("node %v is %v; its newest version is %d, a head: %t", file, n, c.newest[file], c.hasHead[file])
		}
		if n.Deletion != 0 {
			trash[file] = n.Deletion
		}
		n.Deletion = 0
		stored[file] = n
	}
	if !maps.EqualFunc(c.nodes, stored, func(a, b *indexpb.Node) bool { return proto.Equal(a, b) }) {
		c.t.Errorf("nodes (-counted +stored):\n%s", cmp.Diff(c.nodes, stored, protocmp.Transform()))
	}
	return trash
}
