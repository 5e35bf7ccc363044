package inverted

// maxMergeWidth is how many segments one merge reads.
const maxMergeWidth = 32

// Size describes a segment for ChooseMerge.
type Size struct {
	Bytes int64
	IDs   int
	// AfterGap says that the segment cannot be merged with the one before it.
	AfterGap bool
}

// ChooseMerge returns the neighbours segments[from:to] to rewrite as one of at most maxBytes; from == to if there are
// none. No segment of a merge is more than half of it, so an id is rewritten at most once each time an index doubles.
func ChooseMerge(segments []Size, maxBytes int64) (from, to int) {
	const minWidth = 3
	for first := range segments {
		var total, largest int64
		ids := 0
		for last := first; last < min(len(segments), first+maxMergeWidth); last++ {
			total += segments[last].Bytes
			largest = max(largest, segments[last].Bytes)
			ids += segments[last].IDs
			if total > maxBytes || ids > MaxIDs || last > first && segments[last].AfterGap {
				break
			}
			if width := last - first + 1; width >= minWidth && width > to-from && 2*largest <= total {
				from, to = first, last+1
			}
		}
	}
	return from, to
}
