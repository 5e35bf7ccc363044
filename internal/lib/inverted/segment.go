package inverted

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	// paddingBytes is the unit of a chunk's size, which therefore does not show whether one word was new.
	paddingBytes = 1 << 10
)

// Limits of a segment, which keep each chunk and the directory under a megabyte.
const (
	MaxIDs   = 1 << 17
	MaxBytes = 512 << 20
)

// Writer encodes a segment. It stores the chunks from number 1 on, and last the directory as number 0.
type Writer struct {
	ids        Range
	chunkBytes int
	store      func(number int, chunk []byte) error
	chunks     int
	directory  []byte
	chunk      []byte
	lastKey    []byte
	postings   []byte
}

// NewWriter begins a segment. A chunk is full at chunkBytes; its last posting list may make it longer. store must not
// keep the chunk that it gets.
func NewWriter(ids Range, chunkBytes int, store func(number int, chunk []byte) error) *Writer {
	return &Writer{ids: ids, chunkBytes: chunkBytes, store: store}
}

func appendBytes(to, b []byte) []byte { return append(binary.AppendUvarint(to, uint64(len(b))), b...) }

// add takes keys in ascending order. A key without ids is left out.
func (w *Writer) add(key []byte, ids []uint64) error {
	if len(ids) == 0 {
		return nil
	}
	if len(w.chunk) == 0 {
		w.directory = appendBytes(w.directory, key)
		w.lastKey = w.lastKey[:0]
	}
	shared := 0
	for shared < min(len(key), len(w.lastKey)) && key[shared] == w.lastKey[shared] {
		shared++
	}
	w.lastKey = append(w.lastKey[:0], key...)
	w.postings = appendPostings(w.postings[:0], ids, w.ids.postings(key))
	w.chunk = binary.AppendUvarint(w.chunk, uint64(len(ids)))
	w.chunk = binary.AppendUvarint(w.chunk, uint64(shared))
	w.chunk = appendBytes(appendBytes(w.chunk, key[shared:]), w.postings)
	if len(w.chunk) < w.chunkBytes {
		return nil
	}
	return w.flush()
}

func (w *Writer) flush() error {
	w.chunks++
	err := w.store(w.chunks, padded(w.chunk))
	w.chunk = w.chunk[:0]
	return err
}

func (w *Writer) finish() error {
	if len(w.chunk) > 0 {
		if err := w.flush(); err != nil {
			return err
		}
	}
	return w.store(0, padded(w.directory))
}

// padded adds at least one zero byte, which marks the end.
func padded(b []byte) []byte { return append(b, make([]byte, paddingBytes-len(b)%paddingBytes)...) }

// fieldReader reads numbers and byte strings. After the first fault it returns zeros.
type fieldReader struct {
	rest    []byte
	damaged bool
}

func (r *fieldReader) number() uint64 {
	value, size := binary.Uvarint(r.rest)
	if size <= 0 {
		*r = fieldReader{damaged: true}
		return 0
	}
	r.rest = r.rest[size:]
	return value
}

func (r *fieldReader) bytes() []byte {
	size := r.number()
	if size > uint64(len(r.rest)) {
		*r = fieldReader{damaged: true}
		return nil
	}
	b := r.rest[:size]
	r.rest = r.rest[size:]
	return b
}

// Segment reads a stored segment. It keeps the directory and one chunk in memory, and is for one goroutine.
type Segment struct {
	ids       Range
	load      func(number int) ([]byte, error)
	firstKeys [][]byte // of the chunks from number 1 on

	loaded int // the number of chunk; 0: none
	chunk  []byte
}

// Open reads the directory of a segment. The errors of load are passed on, here and later.
func Open(ids Range, load func(number int) ([]byte, error)) (*Segment, error) {
	directory, err := load(0)
	if err != nil {
		return nil, err
	}
	s, r := &Segment{ids: ids, load: load}, fieldReader{rest: directory}
	for key := r.bytes(); len(key) > 0; key = r.bytes() {
		s.firstKeys = append(s.firstKeys, key)
	}
	if r.damaged || ids.First > ids.Last {
		return nil, ErrDamaged
	}
	return s, nil
}

// Range returns the ids that the segment covers.
func (s *Segment) Range() Range { return s.ids }

// Find returns the ids of all keys that have a prefix and are wanted; nil wants all.
func (s *Segment) Find(prefix []byte, wanted func(key []byte) bool) (found Set, err error) {
	c := s.Scan(prefix, nil)
	for c.Next() {
		if wanted == nil || wanted(c.key) {
			if err := c.AddTo(&found); err != nil {
				return nil, err
			}
		}
	}
	return found, c.err
}

// Cursor goes through the keys of a segment in ascending order.
type Cursor struct {
	segment   *Segment
	nextChunk int
	fields    fieldReader
	err       error
	prefix    []byte
	from      []byte // nil: it has been reached

	key      []byte
	count    int
	postings []byte
	buffer   []uint64
}

// seek returns a cursor whose first key is at most from, unless all keys are higher.
func (s *Segment) seek(from []byte) *Cursor {
	after, exact := slices.BinarySearchFunc(s.firstKeys, from, bytes.Compare)
	if exact {
		after++
	}
	return &Cursor{segment: s, nextChunk: max(1, after), fields: fieldReader{rest: []byte{0}}}
}

// Scan returns a cursor before the keys that have a prefix and are at least from.
func (s *Segment) Scan(prefix, from []byte) *Cursor {
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	c := s.seek(from)
	c.prefix, c.from = prefix, from
	return c
}

// Next moves to the next key. It returns false at the end, and after an error; it is then not called again.
func (c *Cursor) Next() bool {
	for c.step() {
		if c.from == nil || bytes.Compare(c.key, c.from) >= 0 {
			c.from = nil
			return bytes.HasPrefix(c.key, c.prefix)
		}
	}
	return false
}

// Key is valid until the next call of Next.
func (c *Cursor) Key() []byte { return c.key }

// Count is the number of the key's postings.
func (c *Cursor) Count() int { return c.count }

// Err is why Next has returned false before the end.
func (c *Cursor) Err() error { return c.err }

func (c *Cursor) step() bool {
	count := c.fields.number()
	for count == 0 && !c.fields.damaged {
		if !c.loadChunk() {
			return false
		}
		count = c.fields.number()
	}
	shared, suffix := c.fields.number(), c.fields.bytes()
	c.postings = c.fields.bytes()
	if c.fields.damaged || shared > uint64(len(c.key)) || int(shared)+len(suffix) > MaxKeyBytes ||
		bytes.Compare(suffix, c.key[shared:]) <= 0 || count > 8*uint64(len(c.postings)) {
		c.err = ErrDamaged
		return false
	}
	c.key = append(c.key[:shared], suffix...)
	c.count = int(count)
	return true
}

func (c *Cursor) loadChunk() bool {
	s := c.segment
	if c.nextChunk > len(s.firstKeys) {
		return false
	}
	if s.loaded != c.nextChunk {
		chunk, err := s.load(c.nextChunk)
		if err != nil {
			c.err = err
			return false
		}
		s.loaded, s.chunk = c.nextChunk, chunk
	}
	c.fields = fieldReader{rest: s.chunk}
	c.nextChunk++
	return true
}

// AppendPostings decodes the postings of the current key: ids, with their tags if the key has TaggedPrefix.
func (c *Cursor) AppendPostings(ids []uint64) ([]uint64, error) {
	return decodePostings(ids, c.postings, c.count, c.segment.ids.postings(c.key))
}

// AddTo adds the ids of the current key to a set.
func (c *Cursor) AddTo(to *Set) (err error) {
	c.buffer, err = c.AppendPostings(c.buffer[:0])
	shift := idShift(c.key)
	for _, posting := range slices.Backward(c.buffer) { // the set grows once
		to.Add(uint32(posting >> shift))
	}
	return err
}

// Merge writes one segment with the ids of others that are in keep. The sources are in the order of their ranges,
// which do not overlap and lie within the writer's.
func Merge(w *Writer, sources []*Segment, keep Set) error {
	var cursors []*Cursor // those that are at a key
	for _, s := range sources {
		c := s.seek(nil)
		if c.Next() {
			cursors = append(cursors, c)
		} else if c.err != nil {
			return c.err
		}
	}
	var key []byte
	var ids []uint64
	for len(cursors) > 0 {
		lowest := slices.MinFunc(cursors, func(a, b *Cursor) int { return bytes.Compare(a.key, b.key) })
		key = append(key[:0], lowest.key...)
		ids = ids[:0]
		for i := 0; i < len(cursors); i++ {
			c := cursors[i]
			if !bytes.Equal(c.key, key) {
				continue
			}
			var err error
			if ids, err = c.AppendPostings(ids); err != nil {
				return err
			}
			if c.Next() {
				continue
			}
			if c.err != nil {
				return c.err
			}
			cursors = slices.Delete(cursors, i, i+1)
			i--
		}
		shift := idShift(key)
		ids = slices.DeleteFunc(ids, func(posting uint64) bool { return !keep.Has(uint32(posting >> shift)) })
		if err := w.add(key, ids); err != nil {
			return err
		}
	}
	return w.finish()
}
