package pool_test

import (
	"testing"

	"grange/internal/cluster/block/pool"
)

func TestBuffersHaveTheSizeAskedForAndTheWeightTold(t *testing.T) {
	for _, n := range []int{0, 1, pool.SizeMin, pool.SizeMin + 1, 100_000, 1 << 20, 1<<20 + 1, 8 << 20} {
		for range 3 { // the first is new, the others may be used
			b := pool.Get(n)
			if len(b) != n || int64(cap(b)) != pool.Size(n) {
				t.Errorf("a buffer for %d bytes has length %d and capacity %d, want capacity %d", n, len(b), cap(b), pool.Size(n))
			}
			pool.Put(b)
		}
	}
}
