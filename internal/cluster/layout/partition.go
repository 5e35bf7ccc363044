package layout

import (
	"encoding/binary"
	"math/bits"

	"grange/internal/lib/id"
)

// Partition is the partition of a block among n of them, a power of two: the first bits of its hash.
func Partition(h id.Hash, n int) int {
	return int(binary.BigEndian.Uint64(h[:]) >> (64 - bits.TrailingZeros(uint(n))))
}

// First is the lowest hash in a partition among n of them.
func First(partition, n int) (h id.Hash) {
	binary.BigEndian.PutUint64(h[:], uint64(partition)<<(64-bits.TrailingZeros(uint(n))))
	return h
}
