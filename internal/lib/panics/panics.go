// Package panics keeps a bug in a frontend or a service from stopping the node.
//
// Every goroutine of those packages runs under [Recover] or [Do], which turn a panic into an [*Error] and report it to
// the observers: the node logs it with its stack and counts it. A test in internal/lint finds goroutines without one.
// The goroutine must still release what others wait for, so locks are released by defer and results are sent after Do.
//
// A panic that starts in consensus or storage code is a broken invariant. It is never recovered here.
package panics

import (
	"errors"
	"log/slog"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// Error is a recovered panic. Its text names only the task, because it may reach a client.
type Error struct {
	Task  string // what was being done: "mail delivery"
	Value any
	Stack []byte // nil if the frontend has logged the panic itself
}

func (e *Error) Error() string { return "internal error in " + e.Task }

// Is reports whether err is or wraps a recovered panic.
func Is(err error) bool {
	_, ok := errors.AsType[*Error](err)
	return ok
}

// Log writes the panic at error level, unless the frontend has done so.
func (e *Error) Log(log *slog.Logger) {
	if e.Stack != nil {
		log.Error("recovered from a panic", slog.String("task", e.Task), slog.Any("panic", e.Value),
			slog.String("stack", string(e.Stack)))
	}
}

// Recover must be deferred directly. It reports a panic and stores it in *err, unless err is nil.
func Recover(task string, err *error) {
	value := recover()
	if value == nil {
		return
	}
	if startedInCore() {
		panic(value)
	}
	if e := Report(task, value); err != nil {
		*err = e
	}
}

// Do calls f and returns its error, or its panic as an [*Error].
func Do(task string, f func() error) (err error) {
	defer Recover(task, &err)
	return f()
}

// Run calls f and reports its panic.
func Run(task string, f func()) {
	defer Recover(task, nil)
	f()
}

// Report reports a panic that the caller or a library has recovered. Call it before the deferred function returns,
// while the stack still shows the cause.
func Report(task string, value any) error {
	e := &Error{Task: task, Value: value, Stack: debug.Stack()}
	notify(e)
	return e
}

// Count reports a panic that the caller has recovered and logged with the details of its request.
func Count(task string) { notify(&Error{Task: task}) }

var observers struct {
	sync.Mutex
	all []*func(*Error)
}

// Observe has f called for each recovered panic of the process, until stop is called. Without any observer, panics go
// to the default logger.
func Observe(f func(*Error)) (stop func()) {
	observers.Lock()
	defer observers.Unlock()
	observers.all = append(observers.all, &f)
	return func() {
		observers.Lock()
		defer observers.Unlock()
		observers.all = slices.DeleteFunc(observers.all, func(other *func(*Error)) bool { return other == &f })
	}
}

func notify(e *Error) {
	observers.Lock()
	defer observers.Unlock()
	for _, f := range observers.all {
		(*f)(e)
	}
	if len(observers.all) == 0 {
		e.Log(slog.Default())
	}
}

// corePackages, and the packages below them, hold consensus and storage.
var corePackages = []string{
	"grange/internal/raft/raftgroup", "grange/internal/cluster/replica", "grange/internal/cluster/membership",
	"grange/internal/lib/kv",
	"grange/internal/cluster/block", "grange/internal/cluster/repair", "grange/internal/cluster/rebalance",
	"go.etcd.io/raft", "github.com/cockroachdb/pebble",
}

// startedInCore tells whether the innermost frame of the running panic that is ours or a core library's belongs to
// corePackages. Other libraries count as their caller. A panic that was raised again is judged by its first start.
func startedInCore() bool {
	callers := make([]uintptr, 256)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	core, searching := false, false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch {
		case frame.Function == "runtime.gopanic":
			core, searching = false, true
		case searching && isCore(frame.Function):
			core, searching = true, false
		case strings.HasPrefix(frame.Function, "grange/"):
			searching = false
		}
	}
	return core
}

func isCore(function string) bool {
	return slices.ContainsFunc(corePackages, func(pkg string) bool {
		return strings.HasPrefix(function, pkg+".") || strings.HasPrefix(function, pkg+"/")
	})
}
