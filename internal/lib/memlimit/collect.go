package memlimit

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"grange/internal/lib/cadence"
)

const (
	collectLook = time.Second
	// collectOften is how many collections in one look are much. A small node at full load has a dozen.
	collectOften = 4
	// collectBusy and collectQuiet are how much may be allocated before the next collection, in percent of what is in
	// use. The memory limit holds in any case.
	collectBusy, collectQuiet = 300, 100
	// collectRest is for how many looks there must be few collections before the node is quiet again.
	collectRest = 10
	// releaseBytes is how much must have been allocated for a quiet node to return memory again. A slow machine leaves
	// as much garbage as a fast one, without ever collecting often.
	releaseBytes = 16 << 20
)

// PaceCollector lets garbage wait longer while there is much of it, and memory for it. A node uses little memory, so
// that the collector would run all the time under load, for a tenth of the processor and for the slowest of the
// requests. What the start or a busy time has left is given back to the system: an idle node makes too little garbage
// for that to happen soon by itself. GOGC decides where it is set.
func PaceCollector(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	defer debug.SetGCPercent(collectQuiet)
	samples := []metrics.Sample{{Name: "/gc/cycles/automatic:gc-cycles"}, {Name: "/gc/heap/allocs:bytes"}}
	tick := cadence.NewTicker(collectLook)
	defer tick.Stop()
	var pacer collectorPacer
	for first := true; ; first = false {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		metrics.Read(samples)
		wasBusy := pacer.isBusy
		release := pacer.observe(samples[0].Value.Uint64(), samples[1].Value.Uint64())
		switch {
		case pacer.isBusy && !wasBusy:
			debug.SetGCPercent(collectBusy)
		case wasBusy && !pacer.isBusy:
			debug.SetGCPercent(collectQuiet)
		}
		if release || first {
			debug.FreeOSMemory()
		}
	}
}

// collectorPacer decides from the runtime's counters whether the node is busy, and when to return memory.
type collectorPacer struct {
	isBusy     bool
	cycles     uint64 // at the last look; 0: there was none
	quietLooks int    // in a row without a collection
	releasedAt uint64 // the allocated bytes when memory was last returned
}

// observe takes the numbers of collections and of allocated bytes since the start.
func (p *collectorPacer) observe(cycles, allocated uint64) (release bool) {
	p.isBusy = p.isBusy || p.cycles > 0 && cycles-p.cycles >= collectOften
	p.quietLooks++
	if cycles > p.cycles {
		p.quietLooks = 0
	}
	p.cycles = cycles
	if p.quietLooks < collectRest {
		return false
	}
	p.isBusy = false
	if allocated-p.releasedAt < releaseBytes {
		return false
	}
	p.quietLooks = 0
	p.releasedAt = allocated
	return true
}
