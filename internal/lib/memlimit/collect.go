package memlimit

import (
	"context"
	"os"
	"runtime/debug"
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
	cycles := func() int64 {
		var stats debug.GCStats
		debug.ReadGCStats(&stats)
		return stats.NumGC
	}
	tick := cadence.NewTicker(collectLook)
	defer tick.Stop()
	busy, quiet := false, 0
	for last, first := cycles(), true; ; first = false {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now := cycles()
		switch {
		case now-last >= collectOften && !busy:
			busy = true
			debug.SetGCPercent(collectBusy)
		case first:
			debug.FreeOSMemory()
		case now > last && busy:
			quiet = 0
		case busy:
			if quiet++; quiet >= collectRest {
				busy, quiet = false, 0
				debug.SetGCPercent(collectQuiet)
				debug.FreeOSMemory()
			}
		}
		last = now
	}
}
