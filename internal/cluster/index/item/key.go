package item

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// The tables: see the package comment.
const (
	tableItem      = 'i'
	tableChange    = 'c'
	tablePartition = 'k'
	tableTombstone = 'j'
	tableForgotten = 'z'
)

const revisionLen = 8

// Topic is by what a change of the partition is told to those who watch.
func Topic(b id.Bucket, partition string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(b.AppendKey(nil))
	_, _ = h.Write([]byte(partition))
	return h.Sum64()
}

// keys builds the keys of a bucket's rows.
type keys struct {
	engine.Keys
	bucket id.Bucket
}

func (k keys) item(partition, key string) []byte {
	return engine.AppendText(k.OfText(tableItem, k.bucket, partition), key)
}

func (k keys) partition(partition string) []byte {
	return k.OfText(tablePartition, k.bucket, partition)
}

// change is the place of an item in the order of changes.
func (k keys) change(partition string, revision uint64, key string) []byte {
	return engine.AppendText(k.changes(partition, revision), key)
}

// changes is the beginning of all changes of a partition with the revision.
func (k keys) changes(partition string, revision uint64) []byte {
	return binary.BigEndian.AppendUint64(k.OfText(tableChange, k.bucket, partition), revision)
}

func (k keys) tombstone(revision uint64, partition, key string) []byte {
	row := binary.BigEndian.AppendUint64(k.InBucket(tableTombstone, k.bucket), revision)
	return engine.AppendText(engine.AppendText(row, partition), key)
}

func (k keys) forgotten() []byte { return k.InBucket(tableForgotten, k.bucket) }

// readForgotten is up to what revision deletions in partitions that are not there are forgotten.
func (k keys) readForgotten(rows engine.Rows) (uint64, error) {
	var m itempb.Forgotten
	_, err := rows.Read(k.forgotten(), &m)
	return m.GetRevision(), err
}

// span are the rows below a prefix whose last text lies in the span.
func span(prefix []byte, s Span) (lower, upper []byte) {
	lower, upper = engine.AppendText(append([]byte(nil), prefix...), s.From), kv.PrefixEnd(prefix)
	if s.Bounded {
		upper = engine.AppendText(append([]byte(nil), prefix...), s.To)
	}
	return lower, upper
}

// cutRevision splits a revision off the beginning of src.
func cutRevision(src []byte) (uint64, []byte, error) {
	if len(src) < revisionLen {
		return 0, nil, fmt.Errorf("%w: a revision of %d bytes", engine.ErrCorrupt, len(src))
	}
	return binary.BigEndian.Uint64(src), src[revisionLen:], nil
}
