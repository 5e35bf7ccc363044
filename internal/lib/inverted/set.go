package inverted

import (
	"iter"
	"math/bits"
	"slices"
)

// Set is a set of ids, as a bitmap. The zero value is empty.
type Set []uint64

// Has reports whether an id is in the set.
func (s Set) Has(id uint32) bool { return int(id/64) < len(s) && s[id/64]&(1<<(id%64)) != 0 }

// Add puts an id into the set.
func (s *Set) Add(id uint32) {
	if missing := int(id/64) + 1 - len(*s); missing > 0 {
		*s = append(*s, make(Set, missing)...)
	}
	(*s)[id/64] |= 1 << (id % 64)
}

// Intersect removes the ids that another set lacks.
func (s *Set) Intersect(other Set) {
	*s = (*s)[:min(len(*s), len(other))]
	for i := range *s {
		(*s)[i] &= other[i]
	}
}

// Word returns the bits of the 64 ids from 64*i.
func (s Set) Word(i uint32) uint64 {
	if int(i) < len(s) {
		return s[i]
	}
	return 0
}

// Unite adds the ids of another set.
func (s *Set) Unite(other Set) {
	*s = append(*s, make(Set, max(0, len(other)-len(*s)))...)
	for i, word := range other {
		(*s)[i] |= word
	}
}

// IsEmpty reports whether the set has no id.
func (s Set) IsEmpty() bool {
	for range s.Descending() {
		return false
	}
	return true
}

// Descending yields the ids, the highest first.
func (s Set) Descending() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for i, word := range slices.Backward(s) {
			for word != 0 {
				bit := bits.Len64(word) - 1
				word &^= 1 << bit
				if !yield(uint32(i*64 + bit)) {
					return
				}
			}
		}
	}
}
