package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"grange/internal/lib/panics"
)

const (
	maxCacheBytes = 32 << 20
	// maxCachedRanges bounds the ranges of one object in the cache, which are searched one by one.
	maxCachedRanges  = 256
	parallelRequests = 16
	// maxGapBytes is the largest gap between two ranges of an object that is fetched to save a request.
	maxGapBytes = 256 << 10
	// maxReadAttempts bounds how often a read starts again because the cleaner has moved its content.
	maxReadAttempts = 4
)

// objectRange is the bytes [from, to) of an object.
type objectRange struct {
	object   objectID
	from, to int64
}

func (e extent) objectRange() objectRange {
	return objectRange{e.object, int64(e.position), int64(e.position) + int64(e.length)}
}

func (r objectRange) length() int64 { return r.to - r.from }

// rangeRead asks for a range. Without a destination, it is read ahead into the cache.
type rangeRead struct {
	objectRange
	destination []byte
}

// rangeFetch is one GET. Its result may be cached, and others may wait for it.
type rangeFetch struct {
	objectRange
	done chan struct{}
	data []byte // set before done is closed; nil if the request has failed
}

// readPlan says which requests to send, and from which of them or of the cached ones each read is copied.
type readPlan struct {
	fetches []*rangeFetch
	copies  []rangeCopy
}

type rangeCopy struct {
	rangeRead
	source *rangeFetch
}

// read fills buffer from offset of a regular file, and returns how many bytes the file had there.
func (v *logVolume) read(ctx context.Context, number, offset uint64, buffer []byte) (int, error) {
	for attempt := 1; ; attempt++ {
		plan, length, err := v.planRead(number, offset, buffer)
		if err != nil {
			return 0, err
		}
		err = errors.Join(slices.Collect(maps.Values(v.fetch(ctx, plan)))...)
		if !errors.Is(err, errNoObject) || attempt == maxReadAttempts {
			return length, err
		}
	}
}

func (v *logVolume) isPendingLocked(id objectID) bool {
	return id.kind() == segmentObject && id.number() > v.committed
}

// planRead copies what is not committed yet into buffer, zeroes the gaps, and returns a plan for the rest.
func (v *logVolume) planRead(number, offset uint64, buffer []byte) (plan *readPlan, length int, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	n := v.tree.regularFile(number)
	if v.refusing || n == nil {
		return nil, 0, errStopped
	}
	plan = new(readPlan)
	if offset >= n.size {
		return plan, 0, nil
	}
	end := min(n.size, offset+uint64(len(buffer)))
	clear(buffer[:end-offset])
	var wanted []rangeRead
	for _, e := range n.extents.within(offset, end) {
		destination := buffer[e.offset-offset:][:e.length]
		if v.isPendingLocked(e.object) {
			copy(destination, v.pending[e.object.number()-v.committed-1].content[e.position:])
		} else {
			wanted = append(wanted, rangeRead{e.objectRange(), destination})
		}
	}
	if len(wanted) > 0 {
		stream := v.readAhead.follow(n, offset, end, wanted)
		missing := v.serveFromCache(plan, wanted)
		v.readAhead.earn(wanted, missing)
		if len(missing) > 0 {
			missing = append(missing, v.planReadAheadLocked(n, stream)...)
		}
		for _, speculative := range plan.addFetches(missing, &v.readAhead.credit) {
			v.cacheLocked(speculative)
		}
	}
	return plan, int(end - offset), nil
}

// serveFromCache plans to copy the start of each read from cached ranges as far as they go, and returns the rest.
func (v *logVolume) serveFromCache(plan *readPlan, reads []rangeRead) (missing []rangeRead) {
	for _, r := range reads {
		cached, _ := v.cache.Get(r.object)
		for r.length() > 0 {
			i := slices.IndexFunc(cached, func(c *rangeFetch) bool { return c.from <= r.from && r.from < c.to })
			if i < 0 {
				missing = append(missing, r)
				break
			}
			head := r
			head.to = min(r.to, cached[i].to)
			r.from = head.to
			if r.destination != nil {
				head.destination = r.destination[:head.length()]
				r.destination = r.destination[head.length():]
				plan.copies = append(plan.copies, rangeCopy{head, cached[i]})
			}
		}
	}
	return missing
}

// addFetches plans requests for reads. It merges neighbours, and pays for the gaps between them from credit. It
// returns the requests that fetch more than is copied.
func (p *readPlan) addFetches(reads []rangeRead, credit *int64) (speculative []*rangeFetch) {
	slices.SortFunc(reads, func(a, b rangeRead) int {
		return cmp.Or(cmp.Compare(a.object, b.object), cmp.Compare(a.from, b.from))
	})
	last := new(rangeFetch)
	for _, r := range reads {
		gap := max(0, r.from-last.to)
		if last.done == nil || r.object != last.object || gap > min(maxGapBytes, *credit) {
			gap = 0
			last = &rangeFetch{objectRange: r.objectRange, done: make(chan struct{})}
			p.fetches = append(p.fetches, last)
		}
		*credit -= gap
		last.to = max(last.to, r.to)
		if r.destination != nil {
			p.copies = append(p.copies, rangeCopy{r, last})
		}
		if gap > 0 || r.destination == nil {
			speculative = append(speculative, last)
		}
	}
	return slices.Compact(speculative)
}

// inParallel calls do for each of items, parallelRequests at a time, and returns the first error.
func inParallel[T any](items []T, do func(T) error) error {
	var group errgroup.Group
	group.SetLimit(parallelRequests)
	for _, item := range items {
		group.Go(func() error {
			return panics.Do("directory", func() error { return do(item) })
		})
	}
	return group.Wait()
}

// fetch carries out a plan, and returns an error for each object from which something could not be copied.
func (v *logVolume) fetch(ctx context.Context, plan *readPlan) map[objectID]error {
	var mu sync.Mutex
	fetchErrors := map[objectRange]error{}
	_ = inParallel(plan.fetches, func(f *rangeFetch) (err error) { // the copies that need it report a failure
		defer close(f.done)
		f.data, err = v.readRange(ctx, f.objectRange)
		mu.Lock()
		defer mu.Unlock()
		fetchErrors[f.objectRange] = err
		return nil
	})
	failures := map[objectID]error{}
	for _, c := range plan.copies {
		<-c.source.done
		if c.source.data != nil {
			copy(c.destination, c.source.data[c.from-c.source.from:])
			continue
		}
		// The damage may be in a part that this read does not need.
		err := cmp.Or(failures[c.object], fetchErrors[c.objectRange])
		if err == nil {
			var data []byte
			data, err = v.readRange(ctx, c.objectRange)
			copy(c.destination, data)
		}
		if err != nil {
			failures[c.object] = err
		}
	}
	return failures
}

func (v *logVolume) readRange(ctx context.Context, r objectRange) ([]byte, error) {
	if err := v.readSlots.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer v.readSlots.Release(1)
	data, err := v.store.read(ctx, r.object.key(), r.from, r.length())
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != r.length() {
		return nil, fmt.Errorf("%w: %s is too short", errCorrupt, r.object.key())
	}
	return data, nil
}

func (v *logVolume) cacheLocked(f *rangeFetch) {
	cached, _ := v.cache.Get(f.object)
	v.cache.Put(f.object, slices.Concat([]*rangeFetch{f}, cached[:min(len(cached), maxCachedRanges-1)]))
}

func cacheCost(_ objectID, cached []*rangeFetch) (bytes int64) {
	const overheadBytes = 256
	for _, f := range cached {
		bytes += f.length() + overheadBytes
	}
	return bytes
}

// cacheSmallObject keeps a whole object that the cleaner will soon read.
func (v *logVolume) cacheSmallObject(id objectID, object []byte) {
	if int64(len(object)) <= v.limits.smallObjectBytes {
		whole := &rangeFetch{objectRange{id, 0, int64(len(object))}, make(chan struct{}), object}
		close(whole.done)
		v.cache.Put(id, []*rangeFetch{whole})
	}
}
