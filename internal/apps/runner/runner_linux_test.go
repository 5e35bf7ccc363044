package runner

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"grange/internal/apps/lease"
)

// The test binary plays three roles: the tests, a runner that they start, and that runner's guard.
func TestMain(m *testing.M) {
	if IsGuard(os.Args[1:]) {
		os.Exit(Guard())
	}
	if len(os.Args) > 1 && os.Args[1] == "as-runner" {
		os.Exit(actAsRunner(os.Args[2]))
	}
	os.Exit(m.Run())
}

// fileLeases is a lease server that the test steers by creating files in the working directory. It prints its events.
type fileLeases struct {
	mu    sync.Mutex
	token uint64
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func (f *fileLeases) Acquire(context.Context, string, lease.AcquireRequest) (lease.AcquireResult, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if os.Remove("free") != nil {
		fmt.Println("standby")
		return lease.AcquireResult{Waiting: "taken"}, nil
	}
	f.token++
	grant := &lease.HolderGrant{Token: f.token, AccessKeyID: "id", SecretAccessKey: "s3cret"}
	return lease.AcquireResult{Grant: grant}, nil
}

func (f *fileLeases) Renew(_ context.Context, _ string, r lease.RenewalRequest) (lease.RenewalResult, error) {
	for exists("hang") { // and the context does not help
		time.Sleep(10 * time.Millisecond)
	}
	switch {
	case exists("down"):
		fmt.Println("renewal failed")
		return lease.RenewalResult{}, errors.New("node is down")
	case exists("lost"):
		return lease.RenewalResult{}, nil
	case r.Declined == "h":
		fmt.Println("declined", os.Remove("handover"))
	case exists("handover"):
		return lease.RenewalResult{Held: true, Stop: "hand-over", Handover: "h"}, nil
	case r.Snapshot != nil:
		fmt.Println("answered", r.Snapshot.ID, os.Remove(r.Snapshot.ID))
	case exists("revert"):
		return lease.RenewalResult{Held: true, Snapshot: &lease.SnapshotRequest{ID: "revert", Action: "revert"}}, nil
	case exists("take"):
		return lease.RenewalResult{Held: true, Snapshot: &lease.SnapshotRequest{ID: "take", Action: "take"}}, nil
	}
	fmt.Println("renewed")
	return lease.RenewalResult{Held: true}, nil
}

func (f *fileLeases) Release(_ context.Context, _ string, r lease.ReleaseRequest) error {
	fmt.Printf("released with %d processes: %s\n", len(descendants(nil)), r.Failure)
	return nil
}

// failIf fails with the name of a file if that exists.
func failIf(name string) error {
	if exists(name) {
		return errors.New(name)
	}
	return nil
}

func attachByFiles(context.Context, Grant) (*Attachment, error) {
	if exists("no-mount") {
		return nil, errors.New("cannot mount")
	}
	broken := make(chan error, 1)
	go func() {
		for !exists("broken") {
			time.Sleep(10 * time.Millisecond)
		}
		broken <- errors.New("mount broke")
	}()
	return &Attachment{
		Env: []string{"MOUNT=/here"}, Failed: broken, Interrupt: func() { fmt.Println("interrupted") },
		Detach: func(_ context.Context, held bool) error {
			fmt.Printf("detached with %d processes, held: %v\n", len(descendants(nil)), held)
			return failIf("no-flush")
		},
		Sync: func(context.Context) error { return failIf("no-sync") },
		Snapshot: func(_ context.Context, r lease.SnapshotRequest) error {
			fmt.Println("mounted", r.Action)
			return nil
		},
		Probe: func(context.Context) error { return failIf("ill") }, StartTimeout: time.Nanosecond,
	}, nil
}

func actAsRunner(script string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	ttl, _ := time.ParseDuration(os.Getenv("TTL"))
	stopTimeout, _ := time.ParseDuration(os.Getenv("STOP"))
	err := Run(ctx, Options{
		Leases: &fileLeases{}, Name: "pads", Command: []string{"sh", "-c", script}, Environ: os.Environ(),
		TTL: ttl, StopTimeout: stopTimeout, User: os.Getenv("AS"), Signals: signals, Attach: attachByFiles,
		Directory: func(_ context.Context, _ Grant, r lease.SnapshotRequest) error {
			fmt.Println("unmounted", r.Action)
			return nil
		},
		S3Endpoint: func() (string, error) { return "http://127.0.0.1:3900", nil },
	})
	if ended, ok := errors.AsType[*ExitError](err); ok {
		return ended.Code
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

const (
	// polite ends at SIGTERM. stubborn does not, and has a grandchild that left its session and its parent.
	polite   = `trap 'echo terminated; exit 0' TERM; echo "ready $PPID $$"; while :; do sleep 0.05; done`
	stubborn = `trap '' TERM; (setsid sleep 600 & echo "daemon $!"); trap 'echo terminated' TERM
		echo "ready $PPID $$"; while :; do sleep 0.05; done`

	shortTTL = "TTL=6s" // SIGTERM after 4.25 s, SIGKILL after 5 s
	longTTL  = "TTL=1h"
	oftenTTL = "TTL=12s" // a renewal every second
)

// site is a runner process with its output.
type site struct {
	t     *testing.T
	dir   string
	cmd   *exec.Cmd
	lines chan string
	seen  []string

	guard, command, daemon int
}

func startSite(t *testing.T, script string, files []string, env ...string) *site {
	t.Helper()
	s := &site{t: t, dir: t.TempDir(), lines: make(chan string, 10_000)}
	for _, name := range files {
		s.touch(name)
	}
	self, err := os.Executable()
	s.must(err)
	out, in, err := os.Pipe()
	s.must(err)
	defer in.Close()
	s.cmd = &exec.Cmd{
		Path: self, Args: []string{self, "as-runner", script}, Dir: s.dir, Stdout: in, Stderr: in,
		Env: append([]string{"PATH=" + os.Getenv("PATH"), "STOP=1h"}, env...),
	}
	s.must(s.cmd.Start())
	go func() {
		defer close(s.lines)
		defer out.Close()
		for scanner := bufio.NewScanner(out); scanner.Scan(); {
			s.lines <- scanner.Text()
		}
	}()
	t.Cleanup(func() {
		s.cmd.Process.Kill()
		s.cmd.Wait()
		for _, pid := range []int{s.guard, s.command, s.daemon} {
			if t.Failed() && isAlive(pid) {
				syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	})
	return s
}

// startHolder returns once the script has printed its process ids.
func startHolder(t *testing.T, script string, env ...string) *site {
	t.Helper()
	s := startSite(t, script, []string{"free"}, env...)
	if script == stubborn {
		fmt.Sscan(s.expect("daemon "), &s.daemon)
	}
	fmt.Sscan(s.expect("ready "), &s.guard, &s.command)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) touch(name string) { s.must(os.WriteFile(filepath.Join(s.dir, name), nil, 0o644)) }

func (s *site) remove(name string) { s.must(os.Remove(filepath.Join(s.dir, name))) }

// expect reads up to the next line with a prefix, and returns the rest of that line.
func (s *site) expect(prefix string) string {
	s.t.Helper()
	timeout := time.After(time.Minute)
	for {
		select {
		case line, ok := <-s.lines:
			if !ok {
				s.t.Fatalf("the output ended without %q: %q", prefix, s.seen)
			}
			s.seen = append(s.seen, line)
			if rest, ok := strings.CutPrefix(line, prefix); ok {
				return rest
			}
		case <-timeout:
			s.t.Fatalf("no %q in %q", prefix, s.seen)
		}
	}
}

func (s *site) expectNotSeen(line string) {
	s.t.Helper()
	if slices.Contains(s.seen, line) {
		s.t.Errorf("got %q in %q", line, s.seen)
	}
}

func (s *site) expectExit(code int) {
	s.t.Helper()
	s.cmd.Wait()
	if got := s.cmd.ProcessState.ExitCode(); got != code {
		s.t.Errorf("got exit code %d, want %d", got, code)
	}
}

func isAlive(pid int) bool {
	p, ok := readProcess(strconv.Itoa(pid))
	return ok && !p.zombie
}

func (s *site) awaitCommandGone() {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); isAlive(s.command) || isAlive(s.daemon); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("the command or its daemon is still running: %q", s.seen)
		}
	}
}

func (s *site) signal(signal syscall.Signal, pids ...int) {
	s.t.Helper()
	for _, pid := range pids {
		s.must(syscall.Kill(pid, signal))
	}
}

func TestDeadlinesEndBeforeTheTTLAndOutlastANodeRestart(t *testing.T) {
	for _, ttl := range []time.Duration{lease.MinTTL, lease.DefaultTTL, lease.MaxTTL} {
		d := deadlinesAfter(time.Hour, ttl)
		if d.Term <= time.Hour+ttl/2 || d.Kill <= d.Term || d.Kill+guardGrace >= time.Hour+ttl {
			t.Errorf("TTL %v: got %+v", ttl, d)
		}
	}
	if outage := deadlinesAfter(0, lease.DefaultTTL).Term - lease.DefaultTTL/12; outage < 17*time.Second {
		t.Errorf("the program outlives only %v without its node", outage)
	}
}

// The cases mostly wait, so all run at once, whatever -parallel says.
func TestRunner(t *testing.T) {
	var running sync.WaitGroup
	for name, test := range runnerCases {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

var runnerCases = map[string]func(*testing.T){
	"the command gets the grant and never the admin token": func(t *testing.T) {
		s := startSite(t, `echo env $(env | grep -E '^(AWS|GRANGE|MOUNT|KEPT)' | sort)
			echo guard $(tr '\0' ' ' </proc/$PPID/environ) $(tr '\0' ' ' </proc/$PPID/cmdline); echo fds $(ls /proc/self/fd)`,
			[]string{"free"}, longTTL, "GRANGE_ADMIN_TOKEN=admin", "AWS_ACCESS_KEY_ID=old", "AWS_SESSION_TOKEN=old", "KEPT=1")
		want := "AWS_ACCESS_KEY_ID=id AWS_DEFAULT_REGION= AWS_ENDPOINT_URL=http://127.0.0.1:3900 AWS_REGION= " +
			"AWS_SECRET_ACCESS_KEY=s3cret GRANGE_RUN_BUCKET= GRANGE_RUN_NAME=pads GRANGE_RUN_TOKEN=1 GRANGE_RUN_ZONE= " +
			"KEPT=1 MOUNT=/here"
		if got := s.expect("env "); got != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
		if got, want := s.expect("guard "), s.cmd.Path+" run-guard"; got != want {
			t.Errorf("the guard shows %q, want %q", got, want)
		}
		if got := strings.Fields(s.expect("fds ")); slices.Contains(got, strconv.Itoa(reportsFD)) {
			t.Errorf("the command has the guard's pipes: %v", got)
		}
		s.expect("released with 0 processes: exit status 0")
		s.expectExit(0)
	},
	"another user needs root": func(t *testing.T) {
		s := startSite(t, `echo "I am $(id -un) $USER"`, []string{"free"}, longTTL, "AS=nobody")
		if os.Geteuid() == 0 {
			s.expect("I am nobody nobody")
		} else {
			s.expect("only root can run the command as user nobody")
		}
	},
	"a standby runs nothing, and leaves at SIGTERM": func(t *testing.T) {
		s := startSite(t, "echo ran", nil, longTTL)
		s.expect("standby")
		s.signal(syscall.SIGTERM, s.cmd.Process.Pid)
		s.expect("released")
		s.expectExit(0)
		s.expectNotSeen("ran")
	},
	"a grant that cannot be renewed runs nothing": func(t *testing.T) {
		s := startSite(t, "echo ran", []string{"free", "down"}, shortTTL)
		s.expect("standby")
		s.expectNotSeen("ran")
	},
	"an exit code is passed on after the leftovers are gone": func(t *testing.T) {
		s := startSite(t, `trap '' TERM; setsid sleep 600 & exit 7`, []string{"free"}, longTTL, "STOP=100ms")
		s.expect("detached with 0 processes, held: true")
		s.expect("released with 0 processes: exit status 7")
		s.expectExit(7)
	},
	"death by a signal is 128 and its number": func(t *testing.T) {
		s := startSite(t, `kill -USR1 $$`, []string{"free"}, longTTL)
		s.expect("released with 0 processes: signal: user defined signal 1")
		s.expectExit(128 + int(syscall.SIGUSR1))
	},
	"SIGHUP is passed on, and SIGTERM releases after a clean stop": func(t *testing.T) {
		s := startHolder(t, `trap 'echo reloaded' HUP; `+polite, longTTL)
		s.signal(syscall.SIGHUP, s.cmd.Process.Pid)
		s.expect("reloaded")
		s.signal(syscall.SIGTERM, s.cmd.Process.Pid)
		s.expect("terminated")
		if failure := s.expect("released with 0 processes: "); failure != "" {
			t.Errorf("got the failure %q", failure)
		}
		s.expectExit(0)
	},
	"a slow stop keeps the lease until SIGKILL": func(t *testing.T) {
		s := startHolder(t, stubborn, oftenTTL, "STOP=5s")
		s.signal(syscall.SIGTERM, s.cmd.Process.Pid)
		s.expect("terminated")
		s.expect("renewed")
		s.expect("detached with 0 processes, held: true")
		s.expectExit(128 + int(syscall.SIGKILL))
	},
	"after a hand-over the runner is a standby, and can take over again": func(t *testing.T) {
		s := startHolder(t, `echo "token $GRANGE_RUN_TOKEN"; `+polite, oftenTTL)
		s.touch("handover")
		s.expect("terminated")
		s.expect("released with 0 processes")
		s.expect("standby")
		s.remove("handover")
		s.touch("free")
		s.expect("token 2")
	},
	"a short outage of the node does not stop the command": func(t *testing.T) {
		s := startHolder(t, polite, "TTL=24s")
		s.touch("down")
		s.expect("renewal failed")
		s.expect("renewal failed")
		s.remove("down")
		s.expect("renewed")
		s.expectNotSeen("terminated")
	},
	"a lost lease kills at once": func(t *testing.T) {
		s := startHolder(t, stubborn, oftenTTL)
		s.touch("lost")
		s.expect("detached with 0 processes, held: false")
		s.expect("standby")
		s.expectNotSeen("terminated")
	},
	"hanging renewals stop the command": func(t *testing.T) {
		s := startHolder(t, stubborn, shortTTL)
		s.touch("hang")
		s.awaitCommandGone()
		s.expect("detached with 0 processes")
	},
	"a killed runner leaves nothing running": func(t *testing.T) {
		s := startHolder(t, stubborn, longTTL, "STOP=4s")
		s.signal(syscall.SIGKILL, s.cmd.Process.Pid)
		s.expect("terminated")
		s.awaitCommandGone()
	},
	"a stopped runner leaves nothing running": func(t *testing.T) {
		s := startHolder(t, stubborn, shortTTL)
		s.signal(syscall.SIGSTOP, s.cmd.Process.Pid)
		s.awaitCommandGone()
		s.signal(syscall.SIGCONT, s.cmd.Process.Pid)
		s.expect("standby")
	},
	"a killed guard leaves nothing running": func(t *testing.T) {
		s := startHolder(t, stubborn, longTTL)
		s.signal(syscall.SIGKILL, s.guard)
		s.expect("interrupted")
		s.expect("released with 0 processes: killed because its guard process died")
		s.awaitCommandGone()
	},
	"a stopped guard leaves nothing running": func(t *testing.T) {
		s := startHolder(t, stubborn, oftenTTL)
		s.signal(syscall.SIGSTOP, s.guard)
		s.touch("lost")
		s.expect("released with 0 processes")
		s.awaitCommandGone()
	},
	"after a pause past the lease the command is killed without SIGTERM": func(t *testing.T) {
		s := startHolder(t, stubborn, shortTTL)
		s.signal(syscall.SIGSTOP, s.cmd.Process.Pid, s.guard)
		time.Sleep(5 * time.Second) // the pause itself, which may be longer
		s.touch("down")
		s.signal(syscall.SIGCONT, s.guard, s.cmd.Process.Pid)
		s.expect("standby")
		s.awaitCommandGone()
		s.expectNotSeen("terminated")
	},
	"a command that never passes its probe is stopped, and Run returns": func(t *testing.T) {
		s := startSite(t, `trap '' TERM; kill -STOP $$; sleep 600`, []string{"free", "ill"}, longTTL)
		s.expect("released with 0 processes: health probe failed since the start: ill")
		s.expectExit(1)
	},
	"a suspended command is continued to handle SIGTERM": func(t *testing.T) {
		s := startHolder(t, polite, longTTL)
		s.signal(syscall.SIGSTOP, s.command)
		for p := (process{}); !p.suspended; time.Sleep(time.Millisecond) {
			p, _ = readProcess(strconv.Itoa(s.command))
		}
		s.signal(syscall.SIGTERM, s.cmd.Process.Pid)
		s.expect("terminated")
	},
	"a hand-over is declined if changes cannot be stored": func(t *testing.T) {
		s := startHolder(t, polite, oftenTTL)
		s.touch("no-sync")
		s.touch("handover")
		s.expect("declined")
		s.expect("renewed")
		s.expect("renewed")
		s.expectNotSeen("terminated")
	},
	"a planned stop that loses changes is a failure": func(t *testing.T) {
		s := startHolder(t, polite, longTTL)
		s.touch("no-flush")
		s.signal(syscall.SIGTERM, s.cmd.Process.Pid)
		s.expect("released with 0 processes: no-flush")
		s.expectExit(1)
	},
	"a revert is acknowledged before the command starts, and a snapshot is taken beside it": func(t *testing.T) {
		s := startSite(t, polite, []string{"free", "revert"}, oftenTTL)
		s.expect("unmounted revert")
		s.expect("answered revert")
		s.expect("ready")
		s.touch("take")
		s.expect("mounted take")
		s.expect("answered take")
	},
	"a failed attachment is a failure of the program": func(t *testing.T) {
		s := startSite(t, "echo ran", []string{"free", "no-mount"}, longTTL)
		s.expect("released with 0 processes: cannot mount")
		s.expectExit(1)
		s.expectNotSeen("ran")
	},
	"an attachment that breaks kills the command": func(t *testing.T) {
		s := startHolder(t, stubborn, longTTL)
		s.touch("broken")
		s.expect("interrupted")
		s.expect("released with 0 processes: mount broke")
		s.expectExit(1)
		s.expectNotSeen("terminated")
	},
}
