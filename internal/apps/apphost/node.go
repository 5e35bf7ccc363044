package apphost

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"grange/internal/apps/application"
)

const (
	// pollInterval is how often the agent and the supervisors ask their node.
	pollInterval = 2 * time.Second
	callTimeout  = 20 * time.Second
)

// Node is the admin API of this machine's node.
type Node interface {
	SyncAppAgent(ctx context.Context, report application.AgentReport) (application.AgentOrders, error)
	// AppAssignment takes "true" for fresh to read behind a barrier.
	AppAssignment(ctx context.Context, name, fresh string) (application.Assignment, error)
	AdvanceApp(ctx context.Context, name string, p application.Progress) error
	PinAppImage(ctx context.Context, name string, pin application.Pin) error
	PutAppImage(ctx context.Context, name, digest string, archive io.Reader, size int64) error
	GetAppImage(ctx context.Context, name, digest string, to io.Writer) error
}

// Connect finds the node. It is called for each request, because a node may restart at another address.
type Connect func() (Node, error)

// call makes one short request.
func (c Connect) call(ctx context.Context, request func(context.Context, Node) error) error {
	node, err := c()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return request(ctx, node)
}

// assignment reads an application: behind a barrier if fresh is set.
func (c Connect) assignment(ctx context.Context, name string, fresh bool) (a application.Assignment, err error) {
	err = c.call(ctx, func(ctx context.Context, node Node) (err error) {
		a, err = node.AppAssignment(ctx, name, strconv.FormatBool(fresh))
		return err
	})
	return a, err
}

// advance reports the end of the record's phase, or of its first start if no change is under way.
func (c Connect) advance(ctx context.Context, r *application.Record, failure *application.Failure) error {
	progress := application.Progress{ReleaseID: r.Current.ID, Failure: failure}
	if r.Change != nil {
		progress = application.Progress{ChangeID: r.Change.ID, Phase: r.Change.Phase, Failure: failure}
	}
	return c.call(ctx, func(ctx context.Context, node Node) error { return node.AdvanceApp(ctx, r.Name, progress) })
}

// output runs a program, and returns its trimmed standard output. An error has the last line of its standard error.
func output(ctx context.Context, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if text := strings.TrimSpace(stderr.String()); err != nil && text != "" {
		return "", fmt.Errorf("%s %s: %s", filepath.Base(program), args[0], text[strings.LastIndexByte(text, '\n')+1:])
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", filepath.Base(program), args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

func run(ctx context.Context, program string, args ...string) error {
	_, err := output(ctx, program, args...)
	return err
}

// isReplaced reports whether an upgrade has replaced this program's file, which was at path.
func isReplaced(path string) bool {
	running, err := os.Stat("/proc/self/exe")
	installed, errInstalled := os.Stat(path)
	return err == nil && errInstalled == nil && !os.SameFile(running, installed)
}

// sleep waits for d, and reports false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
