package volume

const (
	// maxReadAheadBytes is the most that is fetched beyond one read. It saves round trips between sites.
	maxReadAheadBytes = 2 << 20
	// maxReadAheadExtents bounds the requests for that, in a fragmented file.
	maxReadAheadExtents = 4 * parallelRequests
	// minStreamBytes is how much of a file is read in order before more is fetched than the kernel asks for.
	minStreamBytes = 256 << 10
	// maxStreamGapBytes is how far apart two files may be in an object for their reads to count as one stream.
	maxStreamGapBytes = 4 << 10
	maxCreditBytes    = 8 << 20
)

// readStream is a run of reads in order: within a file, or through files that were written one after the other.
type readStream struct {
	inode  uint64
	offset uint64      // where the last read ended in its file
	last   objectRange // and in its object
	bytes  int64
	// spansFiles means that the stream has gone on from one file to the next.
	spansFiles bool
	// isComplete means that it has read a whole file, and expectsWhole that the stream before it had.
	isComplete, expectsWhole bool
}

// readAheadState decides what to fetch before it is asked for. It is guarded by logVolume.mu.
type readAheadState struct {
	streams [16]readStream // the most recent first
	// credit is how many bytes may be fetched on speculation. Reads earn it, so that the volume never fetches more than
	// 1.75 times what was read.
	credit int64
}

// follow notes a read of [from, to) of a file, whose stored parts are reads, and returns its stream.
func (s *readAheadState) follow(n *inode, from, to uint64, reads []rangeRead) readStream {
	next := readStream{inode: n.number, offset: to, last: reads[len(reads)-1].objectRange, bytes: int64(to - from)}
	next.expectsWhole = from == 0 && s.streams[0].isComplete
	slack := 2 * (to - from) // the kernel's requests can overtake each other
	replaced := len(s.streams) - 1
	for i, old := range s.streams {
		gap := reads[0].from - old.last.to
		inFile := old.inode == n.number && from+slack >= old.offset && from <= old.offset+slack
		inObject := old.inode != n.number && old.last.object == reads[0].object && gap >= 0 && gap <= maxStreamGapBytes
		if inFile || inObject {
			next.bytes += old.bytes
			next.spansFiles = old.spansFiles || inObject
			next.expectsWhole = old.expectsWhole && inFile
			replaced = i
			break
		}
	}
	next.isComplete = to == n.size && uint64(next.bytes) >= n.size
	copy(s.streams[1:replaced+1], s.streams[:replaced])
	s.streams[0] = next
	return next
}

// earn adds three quarters of what is read to the credit, and all that needs no request.
func (s *readAheadState) earn(wanted, missing []rangeRead) {
	for _, r := range wanted {
		s.credit += r.length() * 7 / 4
	}
	for _, r := range missing {
		s.credit -= r.length()
	}
	s.credit = min(s.credit, maxCreditBytes)
}

// planReadAheadLocked returns the uncached ranges that a stream in file n is likely to read next, and pays for them.
func (v *logVolume) planReadAheadLocked(n *inode, stream readStream) []rangeRead {
	window := min(maxReadAheadBytes, v.readAhead.credit)
	switch {
	case stream.expectsWhole:
	case stream.spansFiles || stream.bytes > minStreamBytes:
		window = min(window, 2*stream.bytes)
	default:
		return nil
	}
	end := stream.offset + uint64(window)
	extents := n.extents.within(stream.offset, end)
	var ahead []rangeRead
	last := stream.last
	for _, e := range extents[:min(len(extents), maxReadAheadExtents)] {
		if !v.isPendingLocked(e.object) {
			last = e.objectRange()
			ahead = append(ahead, rangeRead{objectRange: last})
		}
	}
	if stream.spansFiles && end > n.size {
		rest := objectRange{last.object, last.to, min(last.to+int64(end-n.size), v.objects[last.object])}
		ahead = append(ahead, rangeRead{objectRange: rest})
	}
	ahead = v.serveFromCache(nil, ahead)
	for _, r := range ahead {
		v.readAhead.credit -= r.length()
	}
	return ahead
}
