package kv

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// Ingest is a new content for a whole keyspace, collected outside of memory and put in place in one step. It belongs
// to one goroutine at a time.
type Ingest interface {
	// Set adds a key of the space. The keys of one table (those with one first byte behind the space's prefix) come
	// together and in ascending order; the tables come in any order. [ErrIngestOrder] refuses others.
	Set(key, value []byte) error
	// Bytes is the size of the keys and values so far.
	Bytes() int64
	// Commit replaces all that the space holds by the new content, atomically and durably: a crash at any moment leaves
	// the one or the other, and whatever was committed before. Snapshots and iterators that were made before do not
	// see it. After an error the space holds the old content, unless the store failed.
	Commit() error
	// Close gives up what was not committed. It must be called in any case.
	Close() error
}

// ErrIngestOrder reports a key that does not follow the ones before it, or lies outside of the space.
var ErrIngestOrder = errors.New("kv: key out of order")

var errIngestDone = errors.New("kv: the ingest is closed")

// IngestOrder checks the order of the keys of an [Ingest]. It is for the stores that offer one.
type IngestOrder struct {
	space Space
	last  []byte
	seen  [256]bool
}

// NewIngestOrder checks keys of a space.
func NewIngestOrder(space Space) IngestOrder { return IngestOrder{space: slices.Clone(space)} }

// Accept takes the next key, and tells whether it begins another table.
func (o *IngestOrder) Accept(key []byte) (newTable bool, err error) {
	if !bytes.HasPrefix(key, o.space) || len(key) == len(o.space) {
		return false, fmt.Errorf("%w: %x is not in space %x", ErrIngestOrder, key, []byte(o.space))
	}
	table := key[len(o.space)]
	newTable = o.last == nil || o.last[len(o.space)] != table
	if newTable && o.seen[table] || !newTable && bytes.Compare(key, o.last) <= 0 {
		return false, fmt.Errorf("%w: %x after %x", ErrIngestOrder, key, o.last)
	}
	o.seen[table] = true
	o.last = append(o.last[:0], key...)
	return newTable, nil
}
