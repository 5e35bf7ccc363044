// Package panicstest injects panics into running code. A test that uses it cannot run in parallel with others.
package panicstest

import (
	"bytes"
	"runtime/debug"
	"sync/atomic"
	"testing"

	"grange/internal/lib/panics"
)

// Value is what an injected panic carries.
const Value = "injected by a test"

// Injection makes goroutines panic.
type Injection struct {
	// Stop ends the injection before the test does.
	Stop func()
	hits atomic.Int64
}

// Hits is how many panics were injected.
func (i *Injection) Hits() int { return int(i.hits.Load()) }

// Inject makes each goroutine panic at its next failpoint if its stack trace contains a text, such as a function name.
func Inject(t testing.TB, within string) *Injection {
	i := new(Injection)
	i.Stop = panics.SetFailpoint(func() {
		if bytes.Contains(debug.Stack(), []byte(within)) {
			i.hits.Add(1)
			panic(Value)
		}
	})
	t.Cleanup(i.Stop)
	return i
}
