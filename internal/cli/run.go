package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/lease"
	"grange/internal/apps/runner"
	"grange/internal/node/datadir"
)

type runFlags struct {
	user           string
	ttl            time.Duration
	startTimeout   time.Duration
	stopTimeout    time.Duration
	s3Endpoint     string
	dir            string
	dirSync        bool
	dirSyncOnClose bool
}

func (a *app) runCommand() *cobra.Command {
	var flags runFlags
	c := &cobra.Command{
		Use: "run NAME -- COMMAND [ARGUMENT...]", Short: "Run a program on exactly one site, with failover",
		Long: `Run a command while this site holds the lease NAME. Start the same line on
several sites: one runs the command, and the others wait as standbys. If the
holder's site is lost, a standby takes over after the TTL.

The command gets a fencing token in GRANGE_RUN_TOKEN, and credentials for the
bucket app-NAME in the AWS_* variables. They stop working before another site
starts the command.

With --dir, the command also gets a directory that follows it from site to
site. What it has synced there is on a majority of the sites.

If a route follows the lease and has a health path, a command that fails that
check for a minute is restarted, and moved if that does not help.

SIGTERM and SIGINT stop the command and release the lease. SIGHUP, SIGUSR1 and
SIGUSR2 are passed on. When the command ends by itself, the lease is released
and its exit code is returned. See "grange lease" for managing the program.`,
		Args: checkRunArguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.runOptions(flags, args[0], args[1:])
			if err != nil {
				return err
			}
			if err := attachDirectory(&o, flags); err != nil {
				return err
			}
			return runWithSignals(cmd.Context(), o)
		},
	}
	f := c.Flags()
	f.StringVar(&flags.user, "user", "", "run the command as `USER` (needs root)")
	f.DurationVar(&flags.ttl, "ttl", lease.DefaultTTL, "`DURATION` without a renewal after which a standby takes over")
	f.DurationVar(&flags.startTimeout, "start-timeout", runner.DefaultStartTimeout,
		"`DURATION` that the command may take to pass the health check of its route")
	f.DurationVar(&flags.stopTimeout, "stop-timeout", runner.DefaultStopTimeout,
		"`DURATION` between SIGTERM and SIGKILL in a planned stop")
	f.StringVar(&flags.s3Endpoint, "s3-endpoint", "", "S3 `URL` for the command (default: that of the local node)")
	f.StringVar(&flags.dir, "dir", "", "mount the program's replicated directory at `PATH` while it runs (needs root)")
	f.BoolVar(&flags.dirSync, "dir-sync", false, "make every change in --dir durable at once, without fsync")
	f.BoolVar(&flags.dirSyncOnClose, "dir-sync-on-close", false, "make each file in --dir durable when it is closed")
	return a.onNode(c)
}

func checkRunArguments(c *cobra.Command, args []string) error {
	if c.ArgsLenAtDash() != 1 || len(args) < 2 {
		return usage("give one name, then --, then the command: %s", c.UseLine())
	}
	if err := lease.ValidName(args[0]); err != nil {
		return usage("%w", err)
	}
	return nil
}

func (a *app) runOptions(flags runFlags, name string, command []string) (runner.Options, error) {
	o := runner.Options{
		Leases: &nodeLeases{connect: a.client}, Name: name, Command: command, Environ: a.environ,
		User: flags.user, TTL: flags.ttl, StopTimeout: flags.stopTimeout,
		ProbeRoutes: true, StartTimeout: flags.startTimeout,
		S3Endpoint: a.localS3Endpoint, Logger: slog.New(slog.NewTextHandler(a.err, nil)),
	}
	if flags.ttl < lease.MinTTL || flags.ttl > lease.MaxTTL {
		return o, usage("--ttl must be between 3s and 1h")
	}
	if flags.stopTimeout <= 0 {
		return o, usage("--stop-timeout must be positive")
	}
	if flags.startTimeout <= 0 {
		return o, usage("--start-timeout must be positive")
	}
	if flags.s3Endpoint != "" {
		if u, err := url.Parse(flags.s3Endpoint); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return o, usage("--s3-endpoint must be a URL such as https://s3.example.org")
		}
		o.S3Endpoint = func() (string, error) { return flags.s3Endpoint, nil }
	}
	_, err := a.settings()
	return o, err
}

func (a *app) localS3Endpoint() (string, error) {
	l, err := a.settings()
	if err != nil {
		return "", err
	}
	runtime, err := datadir.ReadRuntime(l.DataDir)
	if err != nil || runtime.S3 == "" {
		return "", fmt.Errorf("no node serves S3 from %s: give --s3-endpoint", l.DataDir)
	}
	return runtime.S3, nil
}

func runWithSignals(ctx context.Context, o runner.Options) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	forwarded := make(chan os.Signal, 8)
	signal.Notify(forwarded, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(forwarded)
	o.Signals = forwarded
	return runner.Run(ctx, o)
}

// nodeLeases is runner.Leases through the admin API. It looks for the node again while that is unreachable, because a
// node may start later than the runner, or restart at another address.
type nodeLeases struct {
	connect func() (*adminclient.Client, error)
	client  atomic.Pointer[adminclient.Client]
}

func (n *nodeLeases) call(f func(*adminclient.Client) error) (err error) {
	c := n.client.Load()
	if c == nil {
		if c, err = n.connect(); err != nil {
			return err
		}
		n.client.Store(c)
	}
	err = f(c)
	if errors.Is(err, adminclient.ErrUnreachable) || errors.Is(err, &admin.Error{Code: admin.Unauthorized}) {
		n.client.Store(nil)
	}
	return err
}

// Acquire implements runner.Leases.
func (n *nodeLeases) Acquire(
	ctx context.Context, name string, r lease.AcquireRequest,
) (result lease.AcquireResult, err error) {
	err = n.call(func(c *adminclient.Client) (err error) {
		result, err = c.AcquireLease(ctx, name, r)
		if errors.Is(err, &admin.Error{Code: admin.Invalid}) && strings.Contains(err.Error(), `unknown field "directory"`) {
			r.Directory = nil // the node still runs a release before format 6
			result, err = c.AcquireLease(ctx, name, r)
		}
		return err
	})
	if errors.Is(err, &admin.Error{Code: admin.Invalid}) || errors.Is(err, &admin.Error{Code: admin.Unauthorized}) ||
		errors.Is(err, os.ErrPermission) && !errors.Is(err, adminclient.ErrUnreachable) {
		err = fmt.Errorf("%w: %w", runner.ErrRefused, err)
	}
	return result, err
}

// Renew implements runner.Leases.
func (n *nodeLeases) Renew(
	ctx context.Context, name string, r lease.RenewalRequest,
) (result lease.RenewalResult, err error) {
	err = n.call(func(c *adminclient.Client) (err error) {
		result, err = c.RenewLease(ctx, name, r)
		return err
	})
	return result, err
}

// Release implements runner.Leases.
func (n *nodeLeases) Release(ctx context.Context, name string, r lease.ReleaseRequest) error {
	return n.call(func(c *adminclient.Client) error { return c.ReleaseLease(ctx, name, r) })
}
