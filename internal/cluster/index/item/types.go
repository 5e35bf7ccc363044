package item

import (
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
)

// Limits of what is stored.
const (
	// KeyMax is the longest partition key and the longest sort key, in bytes.
	KeyMax = 1024
	// ValueMax is the largest content of a value, in bytes.
	ValueMax = 1 << 20
	// ValuesMax is how many values an item can have that nobody merges, and ItemMax how many bytes they have together.
	ValuesMax = 100
	ItemMax   = 8 << 20
	// InlineMax is the largest content, in bytes as it is stored, that stands in the item itself instead of in blocks.
	InlineMax = 16 << 10
	// WritesMax is the most writes of one Change.
	WritesMax = 1000
	// PageMax is the most entries of any answer.
	PageMax = 10_000
	// KeepDeleted is how long deletions are remembered.
	KeepDeleted = 90 * 24 * time.Hour
)

// Value is one content of an item, or a tombstone.
type Value struct {
	Revision uint64 // of the change that wrote it
	Deleted  bool   // a tombstone: nothing else is set
	Size     int64  // of the content, in bytes
	// Inline is the content as it is stored. Else it is in the Extents.
	Inline  []byte
	Extents []engine.Extent
	// Envelope is the sealed data key of encrypted content in the form of internal/lib/seal, and Salt that of the one run
	// as which it is sealed; empty: it is stored as it is.
	Envelope []byte
	Salt     []byte
}

// Item is what stands under a partition key and a sort key.
type Item struct {
	Partition string
	Key       string
	Revision  uint64  // of its last change
	Values    []Value // the oldest first
}

// Deleted tells whether there is nothing but a tombstone.
func (i *Item) Deleted() bool { return len(i.Values) == 1 && i.Values[0].Deleted }

// Rule is what a write asks of the item as it is.
type Rule uint8

const (
	// Always writes, and replaces whatever is there.
	Always Rule = iota
	// Absent writes if there is no item, or a deleted one.
	Absent
	// Unchanged writes if the item still has the revision.
	Unchanged
	// Seen writes in any case, and replaces the values up to the revision. Later ones stay beside it.
	Seen
)

// Condition is a rule, with the revision that Unchanged and Seen are about.
type Condition struct {
	Rule     Rule
	Revision uint64
}

// Write is a new value of an item.
type Write struct {
	Key       string
	Value     Value // Revision is given by the group
	Condition Condition
}

// Change writes items of one partition in one step. Writes to the same key follow each other. It is refused with
// PreconditionFailed and the places of the writes whose conditions do not hold, with StateConflict when an item would
// get more values than it can have, and as an object's put is.
type Change struct {
	Partition string
	Writes    []Write
	Epoch     block.Epoch // read before the first block was stored
	Layout    uint64      // by which the blocks were placed, or an older one
	Limits    engine.Limits
}

// Purge forgets deletions that are older than KeepDeleted, the oldest first, at most Max.
type Purge struct{ Max int }

// Result is what a command answers beside its code.
type Result struct {
	Revision uint64 // of the change, or of the last one when it had nothing to do
	Failed   []int  // writes whose conditions did not hold, by their places
	Purged   int
}

// Span is a range of keys in the order of their bytes. The zero Span is all of them.
type Span struct {
	From    string
	To      string // exclusive
	Bounded bool   // there is a To
}

// WithPrefix is the span of all keys that begin with the prefix.
func WithPrefix(prefix string) Span {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return Span{From: prefix, To: prefix[:i] + string([]byte{prefix[i] + 1}), Bounded: true}
		}
	}
	return Span{From: prefix}
}

// Contains tells whether the key lies in the span.
func (s Span) Contains(key string) bool { return key >= s.From && (!s.Bounded || key < s.To) }

// And is what two spans have in common.
func (s Span) And(o Span) Span {
	s.From = max(s.From, o.From)
	if o.Bounded && (!s.Bounded || o.To < s.To) {
		s.To, s.Bounded = o.To, true
	}
	return s
}

// Read asks for one item.
type Read struct {
	Partition string
	Key       string
}

// Range asks for items of a partition, in the order of their keys.
type Range struct {
	Partition  string
	Span       Span
	Reverse    bool // from the last on
	Conflicts  bool // only items with more than one value
	Tombstones bool // deleted items, too
	Limit      int
}

// Partitions asks for the partitions of a bucket that have items, with their counts.
type Partitions struct {
	Span    Span
	Reverse bool
	Limit   int
}

// Changes asks for items of a partition that changed since a revision, deleted ones included, in the order of their
// last changes. What one Change wrote comes together, also beyond Limit.
type Changes struct {
	Partition string
	Span      Span
	Since     uint64
	// Began is that of the answer before, while the changes from the beginning on are read page by page.
	Began uint64
	Limit int
}

// Partition are the counts of the items with one partition key.
type Partition struct {
	Key       string
	Items     int64 // that are not deleted
	Conflicts int64 // with more than one value
	Values    int64 // without tombstones
	Bytes     int64 // of these
}

// Answer is what a question finds. Only what was asked for is set.
type Answer struct {
	Items      []Item
	Partitions []Partition
	// More says that there is more than the page shows. A page can have fewer entries than were asked for, and none, and
	// still have more behind it.
	More bool
	// Next, with More, is the first key that was not looked at, in the order of the question.
	Next string
	// Revision, of Read and Changes: what changed up to it is in the answer.
	Revision uint64
	// TooOld says, of Changes, that deletions since then are forgotten: whoever watches has to read all anew.
	TooOld bool
	// Began, of Changes, is to be given with the next question.
	Began uint64
}
