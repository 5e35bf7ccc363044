package inverted

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPostingsSurviveEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		const end = 1 << (32 + TagBits)
		span := uint64(1)<<random.IntN(33+TagBits) - 1
		r := postingRange{last: span + random.Uint64N(end-span)}
		r.first = r.last - span
		ids := []uint64{r.last}
		for range random.IntN(200) {
			ids = append(ids, r.first+random.Uint64N(max(1, span>>random.IntN(12))))
		}
		slices.Sort(ids)
		ids = slices.Compact(ids)
		if got, err := decodePostings(nil, appendPostings(nil, ids, r), len(ids), r); !slices.Equal(got, ids) {
			t.Fatalf("in %v: got %v, %v; want %v", r, got, err, ids)
		}
	}
}
