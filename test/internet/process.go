//go:build linux

package internet

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// logLines is how much of each log a failed test shows.
const logLines = 30

// Process is a program that runs until it is stopped or the test ends.
type Process struct {
	cmd     *exec.Cmd
	logPath string
	done    chan struct{}
	err     error // read it after done
}

// Start starts a command of the host. What it prints goes to a log, unless the command has a Stdout.
func (h *Host) Start(name string, cmd *exec.Cmd) *Process {
	t := h.w.t
	t.Helper()
	log, err := os.CreateTemp(h.Dir, filepath.Base(name)+"-*.log")
	h.w.must(err)
	defer func() { _ = log.Close() }()
	p := &Process{cmd: cmd, logPath: log.Name(), done: make(chan struct{})}
	cmd.Stderr = log
	cmd.Stdout = cmp.Or(cmd.Stdout, cmd.Stderr)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error, 1)
	go func() {
		defer close(p.done)
		runtime.LockOSThread() // Pdeathsig is sent when the starting thread ends
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
		}
	}()
	h.w.must(<-started)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			all := strings.SplitAfter(p.Log(), "\n")
			t.Logf("── %s on %s\n%s", name, h.Name, strings.Join(all[max(0, len(all)-logLines):], ""))
		}
	})
	return p
}

// Log is what the program has printed.
func (p *Process) Log() string {
	text, err := os.ReadFile(p.logPath)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Signal sends a signal, unless the program has ended.
func (p *Process) Signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// Running tells whether the program has not ended yet.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Wait returns how the program ended.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Kill ends the program at once.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.done
}
