package checksum

import (
	"hash"
	"sync"
)

// parallelMin is the length of a Write in bytes from which each costly algorithm beyond the first gets a goroutine. On
// two cores MD5 with SHA-256 goes from 0.55 to 0.73 GB/s at 1 MiB; at 64 KiB the goroutine costs what it saves
// (BenchmarkHasher).
const parallelMin = 256 << 10

// Hasher computes several checksums in one pass. It implements io.Writer and never returns an error. The goroutines
// that a Write may start have ended when it returns.
type Hasher struct {
	set   Set
	cheap []hash.Hash // those that run at memory speed
	heavy []hash.Hash // cryptographic hashes
	sums  [len(algorithms)]hash.Hash
	size  int64

	lane *laneMD5 // MD5, computed together with others; nil: by itself
}

// NewHasher returns a hasher of all algorithms in the set, which may be empty.
func NewHasher(set Set) *Hasher { return newHasher(set, nil) }

// NewLargeHasher is NewHasher for a content of megabytes. Several that are used at a time compute MD5 together. The
// caller closes it.
func NewLargeHasher(set Set) *Hasher {
	if !set.Has(MD5) {
		return newHasher(set, nil)
	}
	return newHasher(set, newLane())
}

func newHasher(set Set, lane *laneMD5) *Hasher {
	h := &Hasher{set: set, lane: lane}
	for a := range set.All() {
		if a == MD5 && lane != nil {
			h.sums[a] = lane
			continue
		}
		f := a.New()
		h.sums[a] = f
		if algorithms[a].heavy {
			h.heavy = append(h.heavy, f)
		} else {
			h.cheap = append(h.cheap, f)
		}
	}
	return h
}

// Close gives back what a large hasher shares with others. Nothing else may be called after it.
func (h *Hasher) Close() {
	if h.lane != nil {
		h.lane.close()
		h.lane = nil
	}
}

// Write adds p to all checksums.
func (h *Hasher) Write(p []byte) (int, error) {
	h.Add(p)()
	return len(p), nil
}

// Add is Write for a caller that has other things to do with p: of a large content, MD5 may still read it until hashed
// returns. The hasher can be used meanwhile, and hashed may be called by any goroutine.
func (h *Hasher) Add(p []byte) (hashed func()) {
	hashed = func() {}
	if m := h.lane; m != nil {
		n := m.add(p)
		hashed = func() { m.wait(n) }
	}
	h.write(p)
	return hashed
}

func (h *Hasher) write(p []byte) {
	h.size += int64(len(p))
	if len(p) >= parallelMin && len(h.heavy) > 1 {
		h.writeParallel(p)
		return
	}
	for _, f := range h.heavy {
		f.Write(p)
	}
	for _, f := range h.cheap {
		f.Write(p)
	}
}

func (h *Hasher) writeParallel(p []byte) {
	var wg sync.WaitGroup
	for _, f := range h.heavy[1:] {
		wg.Go(func() { f.Write(p) })
	}
	h.heavy[0].Write(p)
	for _, f := range h.cheap {
		f.Write(p)
	}
	wg.Wait()
}

// Set returns the algorithms that are computed.
func (h *Hasher) Set() Set { return h.set }

// Size returns the number of bytes written since the start or the last Reset.
func (h *Hasher) Size() int64 { return h.size }

// Sum returns the full-object checksum of what was written so far, and the zero Value if the algorithm is not in the
// set.
func (h *Hasher) Sum(a Algorithm) Value {
	if !h.set.Has(a) {
		return Value{}
	}
	return Value{Algorithm: a, Type: FullObject, Sum: h.sums[a].Sum(nil)}
}

// Reset makes the hasher as good as new.
func (h *Hasher) Reset() {
	h.size = 0
	for a := range h.set.All() {
		h.sums[a].Reset()
	}
}
