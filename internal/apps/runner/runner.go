package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"time"

	"grange/internal/apps/lease"
)

// DefaultStopTimeout is the default of Options.StopTimeout.
const DefaultStopTimeout = 30 * time.Second

// MaxDetachTime is how long Attachment.Detach may take to store the command's last changes. A systemd unit's
// TimeoutStopSec must be longer than this and StopTimeout together.
const MaxDetachTime = 15 * time.Minute

const (
	pollInterval  = 500 * time.Millisecond // of a standby
	retryInterval = 250 * time.Millisecond // of a failed renewal or release
	callTimeout   = 10 * time.Second       // of an acquisition or release

	standbyLeaveTimeout = 3 * time.Second
)

// ErrRefused marks an error of Leases.Acquire that waiting does not fix. Run retries all other errors.
var ErrRefused = errors.New("cannot acquire the lease")

// Leases is what Run needs of a *lease.Service, usually through the admin API.
type Leases interface {
	Acquire(ctx context.Context, name string, c lease.AcquireRequest) (lease.AcquireResult, error)
	Renew(ctx context.Context, name string, r lease.RenewalRequest) (lease.RenewalResult, error)
	Release(ctx context.Context, name string, r lease.ReleaseRequest) error
}

// Options say what Run runs.
type Options struct {
	Leases Leases
	Name   string
	// Command is the program and its arguments. It inherits the standard streams and the working directory.
	Command []string
	// Environ is the environment from which the command's is made.
	Environ []string
	// User is the name or id of the user that runs the command. Empty: that of this process.
	User string
	// TTL defaults to lease.DefaultTTL.
	TTL time.Duration
	// StopTimeout is the time between SIGTERM and SIGKILL, as long as the lease is held.
	StopTimeout time.Duration
	// S3Endpoint returns the URL of the S3 API. It is called after each acquisition.
	S3Endpoint func() (string, error)
	// Attach, if set, prepares what the command needs, after each acquisition. Its context ends when it returns, or
	// earlier if the command is no longer wanted.
	Attach func(context.Context, Grant) (*Attachment, error)
	// Directory must be set if Attach mounts the lease's directory, and only then. It carries out an operator's request
	// before Attach is called.
	Directory func(context.Context, Grant, lease.SnapshotRequest) error
	// ProbeRoutes makes the health checks of the lease's routes the probe of a command whose Attachment has none.
	ProbeRoutes bool
	// StartTimeout is the default of Attachment.StartTimeout.
	StartTimeout time.Duration
	// Signals are passed on to the command's main process, and dropped while there is none.
	Signals <-chan os.Signal
	Logger  *slog.Logger
}

// Grant is what a holder knows of its lease.
type Grant struct {
	Name, Zone, Bucket           string
	AccessKeyID, SecretAccessKey string
	Region, S3Endpoint           string
	Token                        uint64
	// DirectoryKeyID and DirectorySecret are as in lease.HolderGrant.
	DirectoryKeyID, DirectorySecret string
	// UID and GID are those of the command.
	UID, GID int
}

// Attachment is something that lasts as long as the command, such as a mounted directory. All fields are optional.
type Attachment struct {
	// Env is added to the command's environment.
	Env []string
	// Failed kills the command, without SIGTERM, when it yields a value. That counts as a failure of the program.
	Failed <-chan error
	// Interrupt is called after each SIGKILL, to answer the requests that keep killed processes from ending. It must not
	// block.
	Interrupt func()
	// Detach is called after the command's processes are gone, and before the lease is released. If held is false, the
	// lease is lost and nothing can be written any more. The context ends with the lease, or after
	// MaxDetachTime. An error while the lease is held counts as a failure of the program.
	Detach func(ctx context.Context, held bool) error
	// Sync stores the command's changes so far. A hand-over calls it before it stops the command, and is declined if it
	// fails.
	Sync func(context.Context) error
	// Snapshot takes or deletes a snapshot for an operator, while the command runs.
	Snapshot func(context.Context, lease.SnapshotRequest) error

	// Probe checks that the command works. It is called every few seconds, and more often at the start. After 55 s of
	// failures the command is stopped, which counts as a failure of the program. Run then goes on: the first time, it
	// restarts the command here, and after that another site tries first.
	Probe func(context.Context) error
	// StartTimeout is how long the command may take to pass its first probe. Then it is stopped, and Run returns the
	// failure.
	StartTimeout time.Duration
	// Healthy is called once, after the first passed probe. Probes and Detach wait until it has returned.
	Healthy func()
}

// ExitError reports a command that did not end well.
type ExitError struct {
	// Code is the command's exit code, or 128 plus the number of the signal that ended it.
	Code   int
	Reason string
}

// Error implements error.
func (e *ExitError) Error() string { return "the command ended: " + e.Reason }

type runner struct {
	Options
	log       *slog.Logger
	candidate lease.AcquireRequest
	path      string // of the command
	user      commandUser
	// lastHang is set while the runner restarts a command that has failed its probes.
	lastHang *unhealthyError
}

// Run waits for the lease, runs the command while it holds it, and waits again when the lease has moved. It returns,
// with the lease released, when the command ends by itself or never passes a probe, or when ctx ends. A process may
// call Run only once at a time, and its main function must handle [IsGuard].
func Run(ctx context.Context, o Options) error {
	r, err := newRunner(o)
	if err != nil {
		return err
	}
	for {
		grant, err := r.awaitGrant(ctx)
		if err != nil {
			return err
		}
		if grant == nil {
			r.leave(ctx, "", standbyLeaveTimeout)
			return nil
		}
		result := r.hold(ctx, grant)
		if errors.Is(result.err, errUnkillable) { // the lease has to expire
			return result.err
		}
		if result.failure != "" && !result.restart || ctx.Err() != nil {
			r.leave(ctx, result.failure, callTimeout)
			return result.err
		}
		if result.err != nil {
			r.log.LogAttrs(ctx, slog.LevelWarn, "command did not stop cleanly", slog.Any("error", result.err))
		}
		r.lastHang, _ = errors.AsType[*unhealthyError](result.err)
		r.release(ctx, lease.ReleaseRequest{Runner: r.candidate.Runner, Token: grant.Token, Failure: result.failure})
	}
}

// leave gives up the lease and the place as a standby. If the node does not answer in time, both expire.
func (r *runner) leave(ctx context.Context, failure string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	r.release(ctx, lease.ReleaseRequest{Runner: r.candidate.Runner, Failure: failure})
}

func newRunner(o Options) (*runner, error) {
	o.TTL = cmp.Or(o.TTL, lease.DefaultTTL)
	o.StopTimeout = cmp.Or(o.StopTimeout, DefaultStopTimeout)
	r := &runner{Options: o, candidate: lease.AcquireRequest{Runner: rand.Text(), TTLMillis: o.TTL.Milliseconds()}}
	r.candidate.Directory = new(o.Directory != nil)
	r.log = cmp.Or(o.Logger, slog.New(slog.DiscardHandler)).With(slog.String("lease", o.Name))
	if err := cmp.Or(lease.ValidName(o.Name), r.candidate.Validate(), becomeSubreaper()); err != nil {
		return nil, err
	}
	if self, err := os.Readlink("/proc/self"); err != nil || self != strconv.Itoa(os.Getpid()) {
		return nil, errors.New("/proc does not show this process, so the command's processes could not be found")
	}
	var err error
	if r.user, err = lookupUser(o.User); err != nil {
		return nil, err
	}
	if r.path, err = exec.LookPath(o.Command[0]); err != nil {
		return nil, fmt.Errorf("find the command: %w", err)
	}
	return r, nil
}

// awaitGrant is the life of a standby. It returns nil, nil when ctx ends.
func (r *runner) awaitGrant(ctx context.Context) (*lease.HolderGrant, error) {
	logged := ""
	for ctx.Err() == nil {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		a, err := r.Leases.Acquire(call, r.Name, r.candidate)
		cancel()
		level := slog.LevelInfo
		switch {
		case ctx.Err() != nil:
			continue
		case errors.Is(err, ErrRefused):
			return nil, err
		case err != nil:
			level = slog.LevelWarn
			a.Waiting = err.Error()
		case a.Grant != nil:
			return a.Grant, nil
		}
		r.lastHang = nil // it is no restart any more
		if a.Waiting != logged {
			r.log.LogAttrs(ctx, level, "waiting as a standby", slog.String("reason", a.Waiting))
			logged = a.Waiting
		}
		sleep(ctx, pollInterval)
	}
	return nil, nil
}

// release retries until the node has answered or ctx ends.
func (r *runner) release(ctx context.Context, request lease.ReleaseRequest) {
	for first := true; ctx.Err() == nil; first = false {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		err := r.Leases.Release(call, r.Name, request)
		cancel()
		if err == nil {
			return
		}
		if first {
			r.log.LogAttrs(ctx, slog.LevelWarn, "lease release failed, retrying", slog.Any("error", err))
		}
		sleep(ctx, retryInterval)
	}
}
