package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// The tables of the engine: the first byte of a row's key within the group's state. Bytes are never reused for another
// purpose. Those of the objects are in package object, those of other models in theirs.
const (
	tableMachine   = 'm' // the one row of the group itself
	tableBucket    = 'b' // bucket
	tableRef       = 'r' // hash, bucket: how often a block is named, or in which epoch it was condemned
	tableGarbage   = 'g' // log index, hash, bucket: blocks that no record names, oldest first
	tableCondemned = 'e' // epoch, hash, bucket: condemned blocks whose copies are still to be deleted
	tableDeleted   = 'f' // epoch, hash, bucket: condemned blocks that were deleted and are only remembered
	tableRelease   = 'x' // log index, place in the command: the release queue, oldest first
	tableReleased  = 'y' // bucket, log index, place: extents that wait for release and have no other row
	tableOutbox    = 'o' // bucket, target: the queue of its events, while there are any
	tableEvent     = 'a' // bucket, target, seq: the events, oldest first
)

// Escapes of key text: a zero byte is written as 00 FF, and the text ends with 00 01. So the order of the keys is the
// order of the texts, and no encoded text is the beginning of another.
const (
	escape     = 0x00
	escapeZero = 0xff
	escapeEnd  = 0x01
)

const (
	seqLen     = 8
	bucketLen  = 8
	hashLen    = len(id.Hash{})
	addressLen = hashLen + bucketLen
	placeLen   = 4
)

// AppendText appends a text to a row's key with its end, so that more can follow.
func AppendText(dst []byte, text string) []byte {
	return append(appendPrefix(dst, text), escape, escapeEnd)
}

// appendPrefix appends a text without its end: the beginning of every text that begins with it.
func appendPrefix(dst []byte, text string) []byte {
	for i := range len(text) {
		dst = append(dst, text[i])
		if text[i] == escape {
			dst = append(dst, escapeZero)
		}
	}
	return dst
}

// CutText splits the text that AppendText wrote off the beginning of src.
func CutText(src []byte) (text string, rest []byte, err error) {
	end := bytes.IndexByte(src, escape)
	if end >= 0 && end+1 < len(src) && src[end+1] == escapeEnd {
		return string(src[:end]), src[end+2:], nil // by far the most: no zero byte in the text
	}
	var cut []byte
	for i := 0; i+1 < len(src); i++ {
		switch {
		case src[i] != escape:
			cut = append(cut, src[i])
		case src[i+1] == escapeZero:
			cut = append(cut, escape)
			i++
		case src[i+1] == escapeEnd:
			return string(cut), src[i+2:], nil
		default:
			return "", nil, fmt.Errorf("%w: key with escape %#x", ErrCorrupt, src[i+1])
		}
	}
	return "", nil, fmt.Errorf("%w: key without end", ErrCorrupt)
}

// Keys builds the keys of rows in one group's state.
type Keys struct{ space kv.Space }

// row begins a key, with room for size more bytes.
func (k Keys) row(table byte, size int) []byte {
	return append(append(make([]byte, 0, len(k.space)+1+size), k.space...), table)
}

// table are the bounds of a table.
func (k Keys) table(table byte) (lower, upper []byte) { return k.space.Sub(table).Bounds() }

func (k Keys) machine() []byte { return k.row(tableMachine, 0) }

// InBucket is the beginning of all rows of the bucket in the table.
func (k Keys) InBucket(table byte, b id.Bucket) []byte {
	return b.AppendKey(k.row(table, bucketLen))
}

// OfText is the row of the text, such as an object's key, in a table with one row for each, and the beginning of its
// rows in others. There is room to append a few numbers.
func (k Keys) OfText(table byte, b id.Bucket, text string) []byte {
	const tail = 2 + 32
	return AppendText(b.AppendKey(k.row(table, bucketLen+len(text)+tail)), text)
}

// WithPrefix is the beginning of all rows of the bucket in the table whose text begins with prefix.
func (k Keys) WithPrefix(table byte, b id.Bucket, prefix string) []byte {
	return appendPrefix(b.AppendKey(k.row(table, bucketLen+len(prefix)+2)), prefix)
}

func appendAddress(dst []byte, a block.Address) []byte {
	return a.Bucket.AppendKey(append(dst, a.Hash[:]...))
}

// ofBlock is the row of a block in the table of references.
func (k Keys) ofBlock(a block.Address) []byte {
	return appendAddress(k.row(tableRef, addressLen), a)
}

// ofBlockAt is the row of a block in a table that is ordered by a number first.
func (k Keys) ofBlockAt(table byte, at uint64, a block.Address) []byte {
	return appendAddress(binary.BigEndian.AppendUint64(k.row(table, seqLen+addressLen), at), a)
}

func (k Keys) releaseAt(index uint64, place uint32) []byte {
	row := k.row(tableRelease, seqLen+placeLen)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(row, index), place)
}

func (k Keys) releasedAt(b id.Bucket, index uint64, place uint32) []byte {
	row := b.AppendKey(k.row(tableReleased, bucketLen+seqLen+placeLen))
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(row, index), place)
}

func (k Keys) event(b id.Bucket, target string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(k.OfText(tableEvent, b, target), seq)
}

// Tail is what follows the table byte in a row's key.
func (k Keys) Tail(row []byte) []byte { return row[len(k.space)+1:] }

// CutBucket splits the bucket off the beginning of src.
func CutBucket(src []byte) (id.Bucket, []byte, error) {
	if len(src) < bucketLen {
		return 0, nil, fmt.Errorf("%w: row key of %d bytes", ErrCorrupt, len(src))
	}
	return id.Bucket(binary.BigEndian.Uint64(src)), src[bucketLen:], nil
}

func parseAddress(src []byte) (a block.Address, err error) {
	if len(src) != addressLen {
		return a, fmt.Errorf("%w: block address of %d bytes", ErrCorrupt, len(src))
	}
	copy(a.Hash[:], src)
	a.Bucket = id.Bucket(binary.BigEndian.Uint64(src[hashLen:]))
	return a, nil
}

func parseAddressAt(src []byte) (at uint64, a block.Address, err error) {
	if len(src) != seqLen+addressLen {
		return 0, a, fmt.Errorf("%w: row key of %d bytes", ErrCorrupt, len(src))
	}
	a, err = parseAddress(src[seqLen:])
	return binary.BigEndian.Uint64(src), a, err
}
