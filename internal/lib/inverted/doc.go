// Package inverted writes, merges and reads the segments of an inverted index. The searches of mail and of files share
// it. It does no I/O: a segment is a sequence of chunks that the caller stores. docs/formats/fulltext.md has the bytes.
//
// A segment never changes. It covers a [Range] of ids, and maps sorted keys to the ids that have them. What the keys
// and the ids mean is up to the caller.
package inverted

import "errors"

// ErrDamaged reports chunks that no Writer has made.
var ErrDamaged = errors.New("inverted: the segment is damaged")

// Range is the ids from First to Last, both included.
type Range struct{ First, Last uint32 }

const (
	// MaxKeyBytes is the length of the longest key.
	MaxKeyBytes = 66
	// TaggedPrefix begins the keys whose postings have TagBits of the caller's below each id.
	TaggedPrefix = "\x01"
	// TagBits is the size of such a tag.
	TagBits = 5
)

// idShift is the number of bits below the id in the postings of a key.
func idShift(key []byte) uint {
	if len(key) > 0 && key[0] == TaggedPrefix[0] {
		return TagBits
	}
	return 0
}

// postingRange is the lowest and the highest posting that a key can have.
type postingRange struct{ first, last uint64 }

func (r Range) postings(key []byte) postingRange {
	shift := idShift(key)
	return postingRange{uint64(r.First) << shift, (uint64(r.Last)+1)<<shift - 1}
}
