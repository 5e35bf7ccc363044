package runner

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// killTimeout is how long killed processes may take to go.
const killTimeout = 10 * time.Second

// errUnkillable reports processes that outlive SIGKILL, which happens while they wait for a disk or a mount.
var errUnkillable = errors.New("processes of the command survive SIGKILL")

// guardProcess is the runner's end of a guard.
type guardProcess struct {
	cmd     *exec.Cmd
	pipes   []*os.File
	orders  *gob.Encoder
	reports <-chan guardReport
	// spared are the runner's descendants from before the guard, such as the server of a mount.
	spared []process
	// interrupt is Attachment.Interrupt. It may be nil.
	interrupt func()
}

func startGuard(spec commandSpec, interrupt func()) (*guardProcess, error) {
	ordersOut, ordersIn, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("start the guard: %w", err)
	}
	reportsOut, reportsIn, err := os.Pipe()
	if err != nil {
		closeAll(ordersOut, ordersIn)
		return nil, fmt.Errorf("start the guard: %w", err)
	}
	g := &guardProcess{
		pipes: []*os.File{ordersIn, reportsOut}, orders: gob.NewEncoder(ordersIn), spared: descendants(nil),
		interrupt: interrupt,
	}
	// /proc/self/exe is this very program, also after an upgrade has replaced its file. In a session of its own, the guard
	// gets no signal that is meant for the runner's process group.
	g.cmd = &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{os.Args[0], guardArgument}, Env: []string{},
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, ExtraFiles: []*os.File{ordersOut, reportsIn},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	err = g.cmd.Start()
	closeAll(ordersOut, reportsIn)
	if err != nil {
		closeAll(g.pipes...)
		return nil, fmt.Errorf("start the guard: %w", err)
	}
	g.reports = receiveAll[guardReport](gob.NewDecoder(reportsOut))
	if err := g.send(spec, killTimeout); err != nil {
		return nil, errors.Join(fmt.Errorf("start the guard: %w", err), g.close())
	}
	return g, nil
}

func (g *guardProcess) send(message any, timeout time.Duration) error {
	if err := g.pipes[0].SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	return g.orders.Encode(message)
}

// commandProcesses lists the command and its descendants.
func (g *guardProcess) commandProcesses() []process {
	return slices.DeleteFunc(descendants(g.spared), func(p process) bool { return p.pid == g.cmd.Process.Pid })
}

func (g *guardProcess) isCommandSuspended() bool {
	return slices.ContainsFunc(g.commandProcesses(), func(p process) bool { return p.suspended })
}

// kill sends SIGKILL, and then interrupts what the processes may be waiting for. The guard's own end needs none of it.
func (g *guardProcess) kill(processes []process) {
	signalAll(processes, syscall.SIGKILL)
	isCommand := func(p process) bool { return p.pid != g.cmd.Process.Pid }
	if g.interrupt != nil && slices.ContainsFunc(processes, isCommand) {
		g.interrupt()
	}
}

// close kills whatever is left of the guard and the command, and waits until it is gone.
func (g *guardProcess) close() error {
	defer closeAll(g.pipes...)
	tick := time.NewTicker(checkInterval / 5)
	defer tick.Stop()
	for began := time.Now(); time.Since(began) < killTimeout; <-tick.C {
		left := descendants(g.spared)
		if len(left) == 0 {
			return nil
		}
		g.kill(left)
		for _, p := range left {
			switch {
			case !p.zombie || p.parent != os.Getpid():
			case p.pid == g.cmd.Process.Pid:
				_ = g.cmd.Wait() // the guard's report is what counts
			default:
				_, _ = syscall.Wait4(p.pid, nil, syscall.WNOHANG, nil)
			}
		}
	}
	return errUnkillable
}

func closeAll(pipes ...*os.File) {
	for _, pipe := range pipes {
		_ = pipe.Close()
	}
}
