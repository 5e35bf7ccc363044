package repair

import (
	"encoding/binary"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
)

const (
	hashBytes    = 32
	spanBytes    = 2 * hashBytes
	addressBytes = hashBytes + 8
	namedBytes   = addressBytes + 4
)

// hasher makes a digest of addresses, which are given in their order.
type hasher struct {
	h   *blake3.Hasher
	buf [addressBytes]byte
	n   Tally
}

func newHasher() *hasher { return &hasher{h: blake3.New()} }

func (h *hasher) add(a block.Address, size int) {
	copy(h.buf[:], a.Hash[:])
	binary.BigEndian.PutUint64(h.buf[hashBytes:], uint64(a.Bucket))
	_, _ = h.h.Write(h.buf[:]) // never fails
	h.n.count(size)
}

// sum gives the digest and begins a new one.
func (h *hasher) sum() (d digest) {
	d.Tally = h.n
	h.h.Sum(d.sum[:0])
	h.h.Reset()
	h.n = Tally{}
	return d
}
