// Package pool keeps buffers for the content of blocks, so that each block that passes through a node does not cost the
// garbage collector a fresh one.
//
// Buffers have capacities of powers of two, at least [SizeMin]. What a buffer holds is whatever its last user left. A
// buffer that is never given back costs only its memory. Both functions may be called concurrently.
package pool

import (
	"math/bits"
	"sync"
)

// SizeMin is the smallest capacity of a buffer, in bytes.
const SizeMin = 4 << 10

var buffers [64]sync.Pool // by the logarithm of the capacity

// Size is the capacity of the buffer that Get gives for n bytes: what it weighs in memory.
func Size(n int) int64 { return 1 << class(n) }

// Get gives a buffer of n bytes.
func Get(n int) []byte {
	c := class(n)
	if b, ok := buffers[c].Get().(*[]byte); ok {
		return (*b)[:n]
	}
	return make([]byte, n, 1<<c)
}

// Put takes a buffer back. Nothing may use it any more.
func Put(b []byte) {
	b = b[:cap(b)]
	buffers[class(len(b))].Put(&b)
}

func class(n int) int { return bits.Len64(uint64(max(n, SizeMin) - 1)) }
