package panics

import "sync/atomic"

var failpoint atomic.Pointer[func()]

// Failpoint is where tests inject panics. It stands in a few functions that every frontend and worker calls, and does
// nothing in the program.
func Failpoint() {
	if f := failpoint.Load(); f != nil {
		(*f)()
	}
}

// SetFailpoint has every Failpoint of the process call f, until remove is called. It is for tests; see panicstest.
func SetFailpoint(f func()) (remove func()) {
	failpoint.Store(&f)
	return func() { failpoint.Store(nil) }
}
