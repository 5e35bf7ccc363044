// Package memlimit keeps the Go heap within the node's memory setting, and paces the garbage collector by the load.
package memlimit

import (
	"math"
	"os"
	"runtime/debug"
	gometrics "runtime/metrics"
)

// outsideHeap is what the garbage collector must leave free: for the pages of the program itself, which it does not
// count, and for the passwords that begin to be hashed while it collects.
const outsideHeap = 64 << 20

// Set keeps the process within memory, unless GOMEMLIMIT sets a limit. It returns the limit.
func Set(memory int64) int64 {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memory - min(outsideHeap, memory/6))
		return memory
	}
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return memory
	}
	return limit
}

// Used is what the Go runtime holds of the system's memory, as its limit counts it.
func Used() int64 {
	samples := []gometrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	gometrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
