package object

import (
	"cmp"
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// This file keeps the journal of a tree: who changed which current file or folder, in the order of the commands. It is
// what versions cannot tell, above all where a file was before a move. Backups do not have it.

const (
	// JournalLasts is how long an entry is kept at least, unless the journal is full.
	JournalLasts = 31 * 24 * time.Hour
	// maxJournalEntries bounds a journal: about 100 MB.
	maxJournalEntries = 1_000_000
)

// ChangeKind is what an entry of the journal reports. The values are stored.
type ChangeKind uint8

// The kinds of changes.
const (
	Added ChangeKind = iota + 1
	Updated
	Deleted
	Moved
	Restored
)

// JournalEntry is a change of a file, or of a folder with all that is in it.
type JournalEntry struct {
	Number   uint64
	Kind     ChangeKind
	Node     NodeID
	IsFolder bool // false also for a folder's own object, whose path ends in a slash
	Time     time.Time
	Author   string // as in TreeInfo
	// Path is where it was then, and From where it was before a move.
	Path, From string
	// PreviousETag is that of the file that was updated or deleted.
	PreviousETag string
	// Deletion is the seq of a folder's deletion. A file that is restored out of that folder has it too, and its path
	// Inside the folder.
	Deletion uint64
	Inside   string
}

// JournalQuery asks for up to Max entries of the journal, the latest first.
type JournalQuery struct {
	Bucket id.Bucket
	After  uint64 // the Number of the last entry of the page before; 0: from the first on
	Max    int
}

func (JournalQuery) query() {}

// ToPB writes the question into the message that is sent.
func (q JournalQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Journal{Journal: rangeQueryToPB(q.Bucket, q.After, q.Max)}
}

// Journal answers a JournalQuery.
func (v *View) Journal(q JournalQuery) (all []JournalEntry, _ error) {
	lower := v.keys().numbered(tableJournal, q.Bucket, ^(q.After - 1))
	err := v.Walk(lower, kv.PrefixEnd(v.InBucket(tableJournal, q.Bucket)), func(row, value []byte) (bool, error) {
		if len(all) >= min(q.Max, ListMax) {
			return false, nil
		}
		var stored indexpb.JournalEntry
		err := engine.Decode(value, &stored)
		stored.Number = ^binary.BigEndian.Uint64(row[len(row)-seqLen:])
		all = append(all, journalEntryFromPB(&stored))
		return true, err
	})
	return all, err
}

func journalEntryFromPB(p *indexpb.JournalEntry) JournalEntry {
	return JournalEntry{
		Number: p.GetNumber(), Kind: ChangeKind(p.GetKind()), Node: NodeID(p.GetNode()), IsFolder: p.GetIsFolder(),
		Time: engine.FromMillis(p.GetTime()), Author: string(p.GetAuthor()), Path: string(p.GetPath()),
		From: string(p.GetFrom()), PreviousETag: string(p.GetPreviousEtag()), Deletion: p.GetDeletion(),
		Inside: string(p.GetInside()),
	}
}

func (e *JournalEntry) toPB() *indexpb.JournalEntry {
	return &indexpb.JournalEntry{
		Number: e.Number, Kind: uint32(e.Kind), Node: uint64(e.Node), IsFolder: e.IsFolder, Time: engine.Millis(e.Time),
		Author: []byte(e.Author), Path: []byte(e.Path), From: []byte(e.From), PreviousEtag: []byte(e.PreviousETag),
		Deletion: e.Deletion, Inside: []byte(e.Inside),
	}
}

// addToJournal fills in an entry's time and author, and drops up to two old entries.
func (c *change) addToJournal(e JournalEntry) error {
	tree := &c.state.Tree
	if tree.Stage != engine.Tree {
		return nil
	}
	stored := e.toPB()
	stored.Time, stored.Author = cmp.Or(c.tx.Made, c.tx.Time()), c.tx.Origin().GetPrincipal()
	tree.JournalLast++
	if err := c.tx.Set(c.keys().numbered(tableJournal, c.bucket, ^tree.JournalLast), stored); err != nil {
		return err
	}
	for range 2 {
		var oldest indexpb.JournalEntry
		row := c.keys().numbered(tableJournal, c.bucket, ^(tree.JournalDropped + 1))
		found, err := c.Read(row, &oldest)
		isFull := tree.JournalLast-tree.JournalDropped > maxJournalEntries
		if !found || !isFull && stored.Time-oldest.Time < JournalLasts.Milliseconds() {
			return err
		}
		tree.JournalDropped++
		tree.JournalStart = oldest.Time
		if err := c.tx.Delete(row); err != nil {
			return err
		}
	}
	return nil
}

// settleAndJournal is settle for what a client has done to one key. arrival is the kind of a head that comes to a free
// key.
func (ch *chain) settleAndJournal(origin contentOrigin, arrival ChangeKind) error {
	before := ch.settledHead
	if err := ch.settle(origin); err != nil || before.GetSeq() == ch.head.GetSeq() || ch.at.deletion != nil ||
		ch.state.Tree.Stage != engine.Tree {
		return err
	}
	if before == nil && isFolder(ch.key) { // the object of a folder that was there already changes nothing
		if f, err := ch.folder(ch.bucket, ch.at.folder); err != nil || f.Objects > 1 {
			return err
		}
	}
	return ch.journalHeads(before, arrival)
}

// journalHeads notes that the head has taken the place of another. Either may be nil.
func (ch *chain) journalHeads(before *indexpb.Record, arrival ChangeKind) (err error) {
	gone := JournalEntry{
		Kind: Deleted, Node: NodeID(before.GetFile()), Path: ch.key, PreviousETag: string(before.GetEtag()),
	}
	if before.GetFile() == ch.head.GetFile() {
		gone.Kind = Updated
	}
	if before != nil {
		err = ch.addToJournal(gone)
	}
	if ch.head == nil || gone.Kind == Updated {
		return err
	}
	return errors.Join(err, ch.addToJournal(JournalEntry{Kind: arrival, Node: NodeID(ch.head.File), Path: ch.key}))
}

// journal notes a move that has been made. source and replaced were the heads of the two chains.
func (m *fileMove) journal(source, replaced *indexpb.Record) error {
	switch {
	case source == nil:
		return m.to.journalHeads(nil, Restored)
	case m.continues != 0:
		return errors.Join(m.from.journalHeads(source, Added), m.to.journalHeads(replaced, Added))
	}
	return m.to.addToJournal(JournalEntry{Kind: Moved, Node: NodeID(source.File), Path: m.to.key, From: m.from.key})
}

// uncoveredEntry reports that the file of a chain in a deleted folder is restored by the deletion of a marker.
func (ch *chain) uncoveredEntry(marker *indexpb.Record) (JournalEntry, error) {
	e := JournalEntry{Kind: Restored, Path: ch.key}
	if !marker.Virtual {
		return e, nil
	}
	_, deleted, err := ch.locateFolder(ch.bucket, ch.at.folder)
	if err != nil {
		return e, err
	}
	above, _, err := ch.locateFolder(ch.bucket, deleted.GetParent())
	e.Deletion, e.Inside = marker.Seq, strings.TrimPrefix(ch.key, above+string(deleted.GetName()))
	return e, err
}
