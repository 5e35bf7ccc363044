package imapwire

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
)

// Range is the numbers from First to Last.
type Range struct{ First, Last uint32 }

// Set is sequence numbers or UIDs. As it is parsed, 0 stands for "*" and nothing is in order: see Resolve.
type Set []Range

// Set reads a set such as 1,4:7,9:*.
func (p *Parser) Set() (s Set) {
	number := func() uint32 {
		if p.Take("*") {
			return 0
		}
		return p.Positive()
	}
	for more := true; more; more = p.Take(",") {
		first := number()
		r := Range{first, first}
		if p.Take(":") {
			r.Last = number()
		}
		s = append(s, r)
	}
	return s
}

// Resolve puts a number in the place of "*", and gives ranges that ascend and do not overlap.
func (s Set) Resolve(star uint32) Set {
	sorted := make(Set, len(s))
	for i, r := range s {
		a, b := cmp.Or(r.First, star), cmp.Or(r.Last, star)
		sorted[i] = Range{min(a, b), max(a, b)}
	}
	slices.SortFunc(sorted, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	merged := sorted[:0]
	for _, r := range sorted {
		if n := len(merged) - 1; n >= 0 && r.First <= merged[n].Last {
			merged[n].Last = max(merged[n].Last, r.Last)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

// Contains looks for a number in a resolved set.
func (s Set) Contains(n uint32) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].Last >= n })
	return i < len(s) && s[i].First <= n
}

// SetOf makes ranges of numbers, and keeps their order.
func SetOf(numbers []uint32) (s Set) {
	for _, n := range numbers {
		if last := len(s) - 1; last >= 0 && s[last].Last+1 == n {
			s[last].Last = n
		} else {
			s = append(s, Range{n, n})
		}
	}
	return s
}

// String writes a set that has no "*".
func (s Set) String() string {
	var b []byte
	for i, r := range s {
		if i > 0 {
			b = append(b, ',')
		}
		if b = strconv.AppendUint(b, uint64(r.First), 10); r.Last != r.First {
			b = strconv.AppendUint(append(b, ':'), uint64(r.Last), 10)
		}
	}
	return string(b)
}
