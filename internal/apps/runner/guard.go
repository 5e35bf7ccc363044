package runner

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"grange/internal/lib/panics"
)

// guardArgument is the only argument of the guard process. All else comes through a pipe, so no process list shows it.
const guardArgument = "run-guard"

// The guard's pipes from and to the runner.
const (
	ordersFD  = 3
	reportsFD = 4
)

// checkInterval is how often deadlines are checked. Timers would not do, because they stand still during a suspend.
const checkInterval = 50 * time.Millisecond

// commandSpec is the runner's first message to the guard.
type commandSpec struct {
	Path        string
	Args, Env   []string
	User        *syscall.Credential // nil: that of the runner
	StopTimeout time.Duration
	Deadlines   deadlines
}

// deadlines are the values of bootTime at which the command gets SIGTERM and SIGKILL.
type deadlines struct{ Term, Kill time.Duration }

// guardOrder is each later message to the guard.
type guardOrder struct {
	Deadlines deadlines
	Stop      bool
	Signal    syscall.Signal // for the command's main process; 0: none
}

// guardReport is a message to the runner: one when the command has started, and one when all its processes are gone.
type guardReport struct {
	Ended bool
	// Stopped means that the guard ended the command, on an order or at a deadline.
	Stopped bool
	// Code is the command's exit code as a shell reports it, and Reason the same in words.
	Code   int
	Reason string
}

// IsGuard reports whether the program's arguments are those of a guard. Its main function must then call Guard.
func IsGuard(args []string) bool { return slices.Equal(args, []string{guardArgument}) }

// Guard is the main function of the guard process, and returns its exit code.
func Guard() int {
	runtime.LockOSThread() // the command dies with the thread that started it
	// Caught and not ignored, because the command would inherit that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1,
		syscall.SIGUSR2)
	syscall.CloseOnExec(ordersFD)
	syscall.CloseOnExec(reportsFD)
	orders := gob.NewDecoder(os.NewFile(ordersFD, "orders"))
	reports := gob.NewEncoder(os.NewFile(reportsFD, "reports"))
	var g guard
	if err := errors.Join(becomeSubreaper(), orders.Decode(&g.commandSpec)); err != nil {
		fmt.Fprintf(os.Stderr, "grange: %s is started by \"grange run\" only: %v\n", guardArgument, err)
		return 2
	}
	if g.start() {
		_ = reports.Encode(guardReport{}) // a dead runner is noticed on the other pipe
		g.supervise(orders)
	}
	g.result.Ended = true
	_ = reports.Encode(g.result)
	return 0
}

// guard is the state of the guard process.
type guard struct {
	commandSpec
	pid    int           // of the command's main process; 0 once it has ended
	killAt time.Duration // when the stop timeout ends; 0 until SIGTERM has been sent
	result guardReport
}

// start starts the command, or sets the result.
func (g *guard) start() bool {
	if bootTime() >= g.Deadlines.Term {
		g.result.Stopped = true
		return false
	}
	pid, err := syscall.ForkExec(g.Path, g.Args,
		&syscall.ProcAttr{Env: g.Env, Files: []uintptr{0, 1, 2}, Sys: commandAttributes(g.User)})
	if err != nil {
		g.result = guardReport{Code: 126, Reason: fmt.Sprintf("cannot execute %s: %v", g.Path, err)}
		return false
	}
	g.pid = pid
	return true
}

// supervise returns when the guard has no descendants left.
func (g *guard) supervise(from *gob.Decoder) {
	orders := receiveAll[guardOrder](from)
	exits := reapChildren(g.pid)
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case status, ok := <-exits:
			if !ok {
				return
			}
			g.pid = 0
			g.result.Code, g.result.Reason = describeExit(status)
			g.terminate()
		case order, ok := <-orders:
			if !ok { // the runner has died
				orders = nil
				order = guardOrder{Deadlines: g.Deadlines, Stop: true}
			}
			g.obey(order)
		case <-tick.C:
		}
		g.enforceDeadlines()
	}
}

func (g *guard) obey(order guardOrder) {
	g.Deadlines = order.Deadlines
	if order.Signal != 0 && g.pid != 0 {
		_ = syscall.Kill(g.pid, order.Signal) // it may be ending
	}
	if order.Stop {
		g.terminate()
	}
}

func (g *guard) enforceDeadlines() {
	now := bootTime()
	if now >= g.Deadlines.Term {
		g.terminate()
	}
	if now >= g.Deadlines.Kill || g.killAt != 0 && now >= g.killAt {
		signalAll(descendants(nil), syscall.SIGKILL)
	}
}

// terminate sends SIGTERM to all descendants, once. Past the last deadline it leaves them to SIGKILL.
func (g *guard) terminate() {
	if g.killAt != 0 {
		return
	}
	now := bootTime()
	g.killAt = now + g.StopTimeout
	g.result.Stopped = g.pid != 0
	if now < g.Deadlines.Kill {
		processes := descendants(nil)
		signalAll(processes, syscall.SIGTERM)
		signalAll(slices.DeleteFunc(processes, func(p process) bool { return !p.suspended }), syscall.SIGCONT)
	}
}

// reapChildren waits for all children. It sends the status of one of them, and closes the channel when none is left.
func reapChildren(main int) <-chan syscall.WaitStatus {
	exits := make(chan syscall.WaitStatus, 1)
	go func() {
		defer panics.Recover("wait for the command", nil)
		defer close(exits)
		for {
			var status syscall.WaitStatus
			pid, err := syscall.Wait4(-1, &status, 0, nil)
			if err != nil && !errors.Is(err, syscall.EINTR) {
				return
			}
			if pid == main {
				exits <- status
			}
		}
	}()
	return exits
}

// receiveAll decodes the messages of a pipe, and closes the channel at its end. The buffer holds all of a guard's
// reports, so the goroutine ends even if they are not read.
func receiveAll[T any](from *gob.Decoder) <-chan T {
	messages := make(chan T, 2)
	go func() {
		defer panics.Recover("pipe of the guard", nil)
		defer close(messages)
		for {
			var message T
			if from.Decode(&message) != nil {
				return
			}
			messages <- message
		}
	}()
	return messages
}

func describeExit(status syscall.WaitStatus) (code int, reason string) {
	if status.Signaled() {
		return 128 + int(status.Signal()), "signal: " + status.Signal().String()
	}
	return status.ExitStatus(), fmt.Sprintf("exit status %d", status.ExitStatus())
}
