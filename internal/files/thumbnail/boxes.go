package thumbnail

import (
	"encoding/binary"
	"iter"
	"slices"
)

// boxReader reads the fields and boxes of the ISO base media file format (ISO/IEC 14496-12). After a read past the
// end, truncated is set and all reads give zero.
type boxReader struct {
	rest      []byte
	truncated bool
}

func (r *boxReader) bytes(length uint64) []byte {
	if length > uint64(len(r.rest)) {
		*r = boxReader{truncated: true}
		return nil
	}
	field := r.rest[:length]
	r.rest = r.rest[length:]
	return field
}

// number reads a big-endian field of so many bytes, which may be none.
func (r *boxReader) number(length uint64) (value uint64) {
	for _, b := range r.bytes(length) {
		value = value<<8 | uint64(b)
	}
	return value
}

// fullBoxHeader reads what precedes the fields of a full box (section 4.2).
func (r *boxReader) fullBoxHeader() (version, flags uint64) { return r.number(1), r.number(3) }

// boxes reads the remaining boxes, and yields the type and content of each. It ends at one that is not whole.
func (r *boxReader) boxes() iter.Seq2[string, *boxReader] {
	return func(yield func(string, *boxReader) bool) {
		for len(r.rest) > 0 {
			available := uint64(len(r.rest))
			size, boxType := r.number(4), string(r.bytes(4))
			switch size {
			case 0: // to the end
				size = available
			case 1:
				size = r.number(8)
			}
			headerBytes := available - uint64(len(r.rest))
			content := r.bytes(size - headerBytes) // a size below the header's wraps around, and is too long
			if r.truncated || !yield(boxType, &boxReader{rest: content}) {
				return
			}
		}
	}
}

// child returns the first of the remaining boxes that has a type, or an empty one. It does not advance r.
func (r *boxReader) child(wanted string) *boxReader {
	for boxType, content := range (&boxReader{rest: r.rest}).boxes() {
		if boxType == wanted {
			return content
		}
	}
	return &boxReader{}
}

// encodeBox returns a box of less than 4 GiB.
func encodeBox(boxType string, content ...[]byte) []byte {
	const headerBytes = 8
	body := slices.Concat(content...)
	return slices.Concat(uint32Field(headerBytes+len(body)), []byte(boxType), body)
}

func uint16Field(value int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(value)) }
func uint32Field(value int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(value)) }
