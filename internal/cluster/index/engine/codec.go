package engine

import (
	"bytes"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Format is the first byte of every stored value, command and result.
const Format = 1

// Encode is the byte form of a message. It cannot fail: no message has a text field that must be UTF-8, or a required
// one.
func Encode(m proto.Message) []byte {
	options := proto.MarshalOptions{Deterministic: true}
	out, err := options.MarshalAppend(append(make([]byte, 0, 1+options.Size(m)), Format), m)
	if err != nil {
		panic(fmt.Sprintf("index: encode %T: %v", m, err))
	}
	return out
}

// Decode reads what Encode wrote into m, which may be used again and again.
func Decode(raw []byte, m proto.Message) error {
	switch {
	case len(raw) == 0:
		return fmt.Errorf("%w: %T of no bytes", ErrCorrupt, m)
	case raw[0] != Format:
		return fmt.Errorf("%w: %T in format %d, this program knows %d", ErrFormat, m, raw[0], Format)
	}
	if err := proto.Unmarshal(raw[1:], m); err != nil {
		return fmt.Errorf("%w: %T: %w", ErrCorrupt, m, err)
	}
	return nil
}

// Millis is the stored form of a time; 0 is the zero time.
func Millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// FromMillis reads what Millis wrote.
func FromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// OrNil leaves the zero value of an id out of a message.
func OrNil(b []byte) []byte {
	if bytes.Count(b, []byte{0}) == len(b) {
		return nil
	}
	return b
}

// Fill copies an id of fixed length out of a message; an absent one stays zero.
func Fill(dst, src []byte) error {
	if len(src) != 0 && len(src) != len(dst) {
		return fmt.Errorf("%w: id of %d bytes, not %d", ErrCorrupt, len(src), len(dst))
	}
	copy(dst, src)
	return nil
}

// ExtentsToPB is the stored form of extents.
func ExtentsToPB(extents []Extent) []*indexpb.Extent {
	out := make([]*indexpb.Extent, 0, len(extents))
	for i := range extents {
		e := &extents[i]
		out = append(out, &indexpb.Extent{Hash: e.Hash[:], Size: e.Size, Offset: e.Offset, Length: e.Length})
	}
	return out
}

// ExtentsFromPB reads what ExtentsToPB wrote.
func ExtentsFromPB(ps []*indexpb.Extent) ([]Extent, error) {
	if len(ps) == 0 {
		return nil, nil
	}
	out := make([]Extent, len(ps))
	for i, m := range ps {
		if len(m.GetHash()) != hashLen {
			return nil, fmt.Errorf("%w: hash of %d bytes", ErrCorrupt, len(m.GetHash()))
		}
		out[i] = Extent{id.Hash(m.GetHash()), m.GetSize(), m.GetOffset(), m.GetLength()}
	}
	return out, nil
}

// AddressesToPB is the sent form of blocks.
func AddressesToPB(blocks []block.Address) (out []*indexpb.Address) {
	for i := range blocks {
		out = append(out, &indexpb.Address{Bucket: uint64(blocks[i].Bucket), Hash: blocks[i].Hash[:]})
	}
	return out
}

// AddressesFromPB reads what AddressesToPB wrote.
func AddressesFromPB(ps []*indexpb.Address) (out []block.Address, err error) {
	for _, p := range ps {
		a := block.Address{Bucket: id.Bucket(p.GetBucket())}
		if len(p.GetHash()) != hashLen {
			return nil, fmt.Errorf("%w: hash of %d bytes", ErrCorrupt, len(p.GetHash()))
		}
		copy(a.Hash[:], p.GetHash())
		out = append(out, a)
	}
	return out, nil
}
