//go:build linux

package internet

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// Node is a Grange server on a host. A host has one data directory, so a second node there continues the first.
type Node struct {
	*Process

	Host    *Host
	program string
}

// StartNode runs "grange server" with the given flags, and waits until it serves requests.
func (h *Host) StartNode(program string, flags ...string) *Node {
	t := h.w.t
	t.Helper()
	n := &Node{Host: h, program: program}
	n.Process = h.Start("grange", n.Command(append([]string{"server"}, flags...)...))
	t.Cleanup(func() {
		for line := range strings.Lines(n.Log()) {
			if strings.HasPrefix(line, "panic:") || strings.HasPrefix(line, "fatal error:") {
				t.Errorf("the node on %s: %s", h.Name, line)
			}
		}
	})
	h.w.Await("the node on "+h.Name+" is ready", func() error {
		if !n.Running() {
			t.Fatalf("the node on %s has ended: %v", h.Name, n.Wait())
		}
		if !strings.Contains(n.Log(), "node is ready") {
			return errors.New("its log does not say so")
		}
		return nil
	})
	return n
}

// Command is a command of Grange on the node's host.
func (n *Node) Command(args ...string) *exec.Cmd {
	cmd := n.Host.Command(n.Host.w.t.Context(), n.program, args...)
	cmd.Env = append(cmd.Env, "GRANGE_DATA_DIR="+filepath.Join(n.Host.Dir, "data"))
	return cmd
}

// Try runs a command of Grange and returns its standard output. The error has its standard error.
func (n *Node) Try(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := n.Command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("grange %s on %s: %w: %s%s", strings.Join(args, " "), n.Host.Name, err, out, &stderr)
	}
	return string(out), err
}

// Run is Try for a command that must succeed.
func (n *Node) Run(args ...string) string {
	n.Host.w.t.Helper()
	out, err := n.Try(args...)
	n.Host.w.must(err)
	return out
}
