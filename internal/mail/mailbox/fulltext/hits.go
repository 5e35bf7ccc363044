package fulltext

import "grange/internal/lib/inverted"

// Hits is what an index knows about one condition. The zero value knows nothing.
type Hits struct{ known, found inverted.Set }

// Get reports whether a message meets the condition. If the answer is not known, the caller must read the message.
func (h *Hits) Get(id uint32) (found, known bool) { return h.found.Has(id), h.known.Has(id) }

// record adds the answers for a range: unknown for the ids in any of unsure, else whether the id is in found.
func (h *Hits) record(r inverted.Range, found inverted.Set, unsure ...inverted.Set) {
	for _, s := range []*inverted.Set{&h.known, &h.found} {
		*s = append(*s, make(inverted.Set, max(0, int(r.Last/64)+1-len(*s)))...)
	}
	for i := r.First / 64; i <= r.Last/64; i++ {
		known := ^uint64(0)
		if i == r.First/64 {
			known <<= r.First % 64
		}
		if i == r.Last/64 {
			known &= ^uint64(0) >> (63 - r.Last%64)
		}
		for _, s := range unsure {
			known &^= s.Word(i)
		}
		h.known[i] |= known
		h.found[i] |= known & found.Word(i)
	}
}
