package inverted

import (
	"encoding/binary"
	"maps"
	"slices"
)

// keyOverheadBytes is about what a key takes in memory besides its postings.
const keyOverheadBytes = 112

// postingList is ascending postings, as varints of their differences.
type postingList struct {
	last   uint64
	deltas []byte
}

// Builder collects postings in memory, and writes them as one segment. The zero value is empty. The postings of each
// key are above 0, and come in ascending order.
type Builder struct {
	bytes  int
	keys   map[string]*postingList
	tagged []postingList // by the number of the key
}

// Bytes is about how much memory the Builder takes, besides 32 bytes for each tagged key up to the highest.
func (b *Builder) Bytes() int { return b.bytes }

// Add gives an id a key of at most MaxKeyBytes, without TaggedPrefix. It may be repeated.
func (b *Builder) Add(key []byte, id uint32) {
	list := b.keys[string(key)]
	if list == nil {
		if b.keys == nil {
			b.keys = map[string]*postingList{}
		}
		list = new(postingList)
		b.keys[string(key)] = list
		b.bytes += keyOverheadBytes + len(key)
	}
	b.addPosting(list, uint64(id))
}

// Has reports whether the last id that was added has a key.
func (b *Builder) Has(key []byte, id uint32) bool {
	list := b.keys[string(key)]
	return list != nil && list.last == uint64(id)
}

// TaggedKey is the key with TaggedPrefix that has a number.
func TaggedKey(number uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte(TaggedPrefix), number)
}

// AddTagged gives an id the TaggedKey of a number, with a tag of TagBits.
func (b *Builder) AddTagged(number uint16, id, tag uint32) {
	if missing := int(number) + 1 - len(b.tagged); missing > 0 {
		b.tagged = append(b.tagged, make([]postingList, missing)...)
	}
	b.addPosting(&b.tagged[number], uint64(id)<<TagBits|uint64(tag))
}

func (b *Builder) addPosting(list *postingList, posting uint64) {
	if list.last == posting {
		return
	}
	before := cap(list.deltas)
	list.deltas = binary.AppendUvarint(list.deltas, posting-list.last)
	list.last = posting
	b.bytes += cap(list.deltas) - before
}

// Write encodes the segment. The writer's range includes all ids that were added.
func (b *Builder) Write(w *Writer) error {
	var ids []uint64
	write := func(key []byte, list *postingList) error {
		ids = ids[:0]
		id := uint64(0)
		for deltas := (fieldReader{rest: list.deltas}); len(deltas.rest) > 0; {
			id += deltas.number()
			ids = append(ids, id)
		}
		return w.add(key, ids)
	}
	writeKeys := func(keys []string) error {
		for _, key := range keys {
			if err := write([]byte(key), b.keys[key]); err != nil {
				return err
			}
		}
		return nil
	}
	keys := slices.Sorted(maps.Keys(b.keys))
	untagged, _ := slices.BinarySearch(keys, TaggedPrefix)
	if err := writeKeys(keys[:untagged]); err != nil {
		return err
	}
	for number := range b.tagged {
		if err := write(TaggedKey(uint16(number)), &b.tagged[number]); err != nil {
			return err
		}
	}
	if err := writeKeys(keys[untagged:]); err != nil {
		return err
	}
	return w.finish()
}
