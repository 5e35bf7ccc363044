package repair

import (
	"encoding/binary"
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/block"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
)

const (
	wireVersion   = 1 // of every message and record of this package but requests with ranges
	rangesVersion = 2 // of these: those of version 1 had consecutive ranges, or a single one
)

// versioned is a message of this package.
type versioned interface {
	proto.Message
	GetVersion() uint32
}

func encode(m versioned) []byte {
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("repair: encode a message: %v", err)) // only text that is not UTF-8 can fail, and none is sent
	}
	return raw
}

func decode(raw []byte, m versioned) error { return decodeVersion(raw, m, wireVersion) }

func decodeVersion(raw []byte, m versioned, version uint32) error {
	if err := proto.Unmarshal(raw, m); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if v := m.GetVersion(); v != version {
		return fmt.Errorf("%w: message of version %d, this program knows %d", ErrVersion, v, version)
	}
	return nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

func hashFrom(raw []byte) (h id.Hash, err error) {
	if len(raw) != len(h) {
		return h, invalid("hash of %d bytes", len(raw))
	}
	return id.Hash(raw), nil
}

func encodeSpans(spans []span) []byte {
	out := make([]byte, 0, len(spans)*spanBytes)
	for i := range spans {
		out = append(append(out, spans[i].first[:]...), spans[i].last[:]...)
	}
	return out
}

// decodeSpans reads from one to spansMax ranges, which ascend and have no hash in common.
func decodeSpans(raw []byte) (spans []span, err error) {
	if n := len(raw) / spanBytes; n < 1 || n > spansMax || len(raw)%spanBytes != 0 {
		return nil, invalid("%d bytes of ranges", len(raw))
	}
	for ; len(raw) > 0; raw = raw[spanBytes:] {
		s := span{id.Hash(raw[:hashBytes]), id.Hash(raw[hashBytes:spanBytes])}
		if compareHashes(s.first, s.last) > 0 {
			return nil, invalid("a range ends before it begins")
		}
		if n := len(spans); n > 0 && compareHashes(spans[n-1].last, s.first) >= 0 {
			return nil, invalid("a range begins before the end of the one before")
		}
		spans = append(spans, s)
	}
	return spans, nil
}

func encodeDigestRequest(g id.Group, share *Share, spans []span) []byte {
	return encode(&repairpb.DigestRequest{
		Version: rangesVersion, Group: uint32(g), Ranges: encodeSpans(spans),
		Share: shareToPB(share),
	})
}

func decodeDigestRequest(raw []byte) (g id.Group, share *Share, spans []span, err error) {
	var m repairpb.DigestRequest
	if err := decodeVersion(raw, &m, rangesVersion); err != nil {
		return 0, nil, nil, err
	}
	if share, err = shareFromPB(m.GetShare()); err != nil {
		return 0, nil, nil, err
	}
	spans, err = decodeSpans(m.GetRanges())
	return id.Group(m.GetGroup()), share, spans, err
}

func encodeDigestAnswer(digests []digest) []byte {
	m := &repairpb.DigestAnswer{Version: wireVersion}
	for i := range digests {
		d := &digests[i]
		m.Digests = append(m.Digests, &repairpb.Digest{Sum: d.sum[:], Blocks: uint64(d.Blocks), Bytes: uint64(d.Bytes)})
	}
	return encode(m)
}

// decodeDigestAnswer reads the digests of the first of n ranges, at least one.
func decodeDigestAnswer(raw []byte, n int) (digests []digest, err error) {
	var m repairpb.DigestAnswer
	if err := decode(raw, &m); err != nil {
		return nil, err
	}
	if got := len(m.GetDigests()); got < 1 || got > n {
		return nil, invalid("%d digests of %d ranges", got, n)
	}
	for _, p := range m.GetDigests() {
		sum, err := hashFrom(p.GetSum())
		if err != nil {
			return nil, err
		}
		if p.GetBlocks() > math.MaxInt64 || p.GetBytes() > math.MaxInt64 {
			return nil, invalid("digest of %d blocks and %d bytes", p.GetBlocks(), p.GetBytes())
		}
		digests = append(digests, digest{sum, Tally{int64(p.GetBlocks()), int64(p.GetBytes())}})
	}
	return digests, nil
}

func encodeListRequest(g id.Group, share *Share, want place) []byte {
	return encode(&repairpb.ListRequest{
		Version: rangesVersion, Group: uint32(g), From: encodeAddresses([]block.Address{want.from}),
		Ranges: encodeSpans(want.spans),
		Share:  shareToPB(share),
	})
}

func decodeListRequest(raw []byte) (g id.Group, share *Share, want place, err error) {
	var m repairpb.ListRequest
	if err := decodeVersion(raw, &m, rangesVersion); err != nil {
		return 0, nil, place{}, err
	}
	if share, err = shareFromPB(m.GetShare()); err != nil {
		return 0, nil, place{}, err
	}
	if len(m.GetFrom()) != addressBytes {
		return 0, nil, place{}, invalid("address of %d bytes", len(m.GetFrom()))
	}
	want.from = addressFrom(m.GetFrom())
	want.spans, err = decodeSpans(m.GetRanges())
	return id.Group(m.GetGroup()), share, want, err
}

func encodeListAnswer(page []named, more bool) []byte {
	blocks := make([]byte, 0, len(page)*namedBytes)
	for _, n := range page {
		blocks = appendAddress(blocks, n.Address)
		blocks = binary.BigEndian.AppendUint32(blocks, uint32(n.size))
	}
	return encode(&repairpb.ListAnswer{Version: wireVersion, Blocks: blocks, More: more})
}

// decodeListAnswer reads a page of a list. What is out of order or range is refused: a comparison would go wrong
// without a word.
func decodeListAnswer(raw []byte, want place) (page []named, more bool, err error) {
	var m repairpb.ListAnswer
	if err := decode(raw, &m); err != nil {
		return nil, false, err
	}
	blocks := m.GetBlocks()
	if len(blocks)%namedBytes != 0 || len(blocks) > pageMax*namedBytes || m.GetMore() && len(blocks) == 0 {
		return nil, false, invalid("page of %d bytes", len(blocks))
	}
	page = make([]named, 0, len(blocks)/namedBytes)
	for ; len(blocks) > 0; blocks = blocks[namedBytes:] {
		n := named{Address: addressFrom(blocks), size: int(binary.BigEndian.Uint32(blocks[addressBytes:]))}
		if len(page) > 0 {
			want = want.behind(page[len(page)-1].Address)
		}
		if !want.has(n.Address) || uint(n.size) > block.SizeMax { // also where an int has 32 bits
			return nil, false, invalid("page with block %s of %d bytes where it has no place", n.Hash, n.size)
		}
		page = append(page, n)
	}
	return page, m.GetMore(), nil
}

func appendAddress(dst []byte, a block.Address) []byte {
	return a.Bucket.AppendKey(append(dst, a.Hash[:]...))
}

// addressFrom reads the first addressBytes.
func addressFrom(raw []byte) block.Address {
	return block.Address{Hash: id.Hash(raw[:hashBytes]), Bucket: id.Bucket(binary.BigEndian.Uint64(raw[hashBytes:]))}
}

func encodeAddresses(blocks []block.Address) []byte {
	out := make([]byte, 0, len(blocks)*addressBytes)
	for _, a := range blocks {
		out = appendAddress(out, a)
	}
	return out
}

func decodeAddresses(raw []byte) ([]block.Address, error) {
	if len(raw)%addressBytes != 0 || len(raw) > checkMax*addressBytes {
		return nil, invalid("%d bytes of addresses", len(raw))
	}
	out := make([]block.Address, 0, len(raw)/addressBytes)
	for ; len(raw) > 0; raw = raw[addressBytes:] {
		out = append(out, addressFrom(raw))
	}
	return out, nil
}

func encodeCheckRequest(g id.Group, blocks []block.Address) []byte {
	return encode(&repairpb.CheckRequest{Version: wireVersion, Group: uint32(g), Addresses: encodeAddresses(blocks)})
}

func decodeCheckRequest(raw []byte) (id.Group, []block.Address, error) {
	var m repairpb.CheckRequest
	if err := decode(raw, &m); err != nil {
		return 0, nil, err
	}
	blocks, err := decodeAddresses(m.GetAddresses())
	return id.Group(m.GetGroup()), blocks, err
}

func encodeCheckAnswer(sizes []uint64, epoch block.Epoch) []byte {
	return encode(&repairpb.CheckAnswer{Version: wireVersion, Epoch: uint64(epoch), Sizes: sizes})
}

// decodeCheckAnswer reads the answer about n blocks.
func decodeCheckAnswer(raw []byte, n int) (sizes []uint64, epoch block.Epoch, err error) {
	var m repairpb.CheckAnswer
	if err := decode(raw, &m); err != nil {
		return nil, 0, err
	}
	if len(m.GetSizes()) != n {
		return nil, 0, invalid("answer about %d of %d blocks", len(m.GetSizes()), n)
	}
	for _, s := range m.GetSizes() {
		if s > block.SizeMax+1 {
			return nil, 0, invalid("block of %d bytes", s-1)
		}
	}
	return m.GetSizes(), block.Epoch(m.GetEpoch()), nil
}

func encodeSuspectRequest(blocks []block.Address) []byte {
	return encode(&repairpb.SuspectRequest{Version: wireVersion, Addresses: encodeAddresses(blocks)})
}

func decodeSuspectRequest(raw []byte) ([]block.Address, error) {
	var m repairpb.SuspectRequest
	if err := decode(raw, &m); err != nil {
		return nil, err
	}
	return decodeAddresses(m.GetAddresses())
}
