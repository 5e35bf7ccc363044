package inverted

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// A posting list is the gaps between ascending numbers in a Rice code, least significant bit first: the gap's high bits
// as so many zeros and a one, then its low bits. The number of low bits follows from the list's density.

func riceBits(r postingRange, count int) uint {
	meanGap := (r.last - r.first + 1) / uint64(count)
	return uint(max(bits.Len64(meanGap*7/8), 1) - 1)
}

// appendPostings encodes at least one id. The ids are ascending, and within the range.
func appendPostings(to []byte, ids []uint64, r postingRange) []byte {
	low := riceBits(r, len(ids))
	var pending, pendingBits uint64
	next := r.first
	for _, id := range ids {
		gap := id - next
		next = id + 1
		pendingBits += gap >> low
		for ; pendingBits >= 8; pendingBits -= 8 {
			to = append(to, byte(pending))
			pending >>= 8
		}
		pending |= (1 | gap&(1<<low-1)<<1) << pendingBits
		pendingBits += uint64(low) + 1
	}
	for range (pendingBits + 7) / 8 {
		to = append(to, byte(pending))
		pending >>= 8
	}
	return to
}

// peekBits is how many bits peek returns.
const peekBits = 56

// peek returns the bits from a position on, and zeros behind the end.
func peek(data []byte, position uint64) uint64 {
	var word uint64
	if at := position / 8; at+8 <= uint64(len(data)) {
		word = binary.LittleEndian.Uint64(data[at:])
	} else {
		for i := uint64(len(data)); i > at; i-- {
			word = word<<8 | uint64(data[i-1])
		}
	}
	return word >> (position % 8) & (1<<peekBits - 1)
}

// decodePostings appends count ids, which is at least one.
func decodePostings(ids []uint64, data []byte, count int, r postingRange) ([]uint64, error) {
	low, end := riceBits(r, count), 8*uint64(len(data))
	next, position := r.first, uint64(0)
	ids = slices.Grow(ids, count)
	for range count {
		start := position
		word := peek(data, position)
		for word == 0 && position < end {
			position += peekBits
			word = peek(data, position)
		}
		position += uint64(bits.TrailingZeros64(word))
		id := next + (position-start)<<low + peek(data, position+1)&(1<<low-1)
		position += uint64(low) + 1
		if position > end || id > r.last {
			return nil, ErrDamaged
		}
		ids = append(ids, id)
		next = id + 1
	}
	return ids, nil
}
