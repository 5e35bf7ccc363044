//go:build linux

package fleet

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"grange/internal/lib/systemtest"
	"grange/test/geonet/wan"
)

// helper is what this test binary does when it is started as the program on a host, instead of testing.
const helper = "FLEET_HELPER"

func TestMain(m *testing.M) {
	if os.Getenv(helper) != "" {
		tellTimeAndSync()
	}
	os.Exit(m.Run())
}

// tellTimeAndSync writes, for each line that it reads, what its clocks show and how its sync went.
func tellTimeAndSync() {
	file, err := os.CreateTemp("", "")
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	_ = os.Remove(file.Name())
	began := time.Now()
	for {
		var word string
		if _, err := fmt.Scanln(&word); err != nil {
			os.Exit(0)
		}
		before := time.Now()
		_, _ = file.WriteString(word)
		err := file.Sync()
		now := time.Now()
		fmt.Printf("%d %d %d %t\n", now.UnixMilli(), now.Sub(began).Milliseconds(), now.Sub(before).Milliseconds(),
			err != nil)
	}
}

// told is what the helper says.
type told struct {
	wall           time.Time
	running, syncs time.Duration // on the clock that only goes forward
	failed         bool
}

// helperOn starts the helper on a host, and gives a function that asks it once.
func helperOn(t *testing.T, n *wan.Net, s *syncs, offset time.Duration) (p *process, ask func() told) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self)
	cmd.Env = []string{helper + "=1", "TMPDIR=" + t.TempDir()}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p, err = launch(n, 1, cmd, s, offset)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.signal(syscall.SIGKILL)
		<-p.done
	})
	return p, func() (x told) {
		t.Helper()
		fmt.Fprintln(in, "now")
		var wall, running, took int64
		if _, err := fmt.Fscan(out, &wall, &running, &took, &x.failed); err != nil {
			t.Fatal(err)
		}
		x.wall, x.running, x.syncs = time.UnixMilli(wall), time.Duration(running)*time.Millisecond,
			time.Duration(took)*time.Millisecond
		return x
	}
}

// network lays out a network of one host.
func network(t *testing.T) *wan.Net {
	t.Helper()
	systemtest.Require(t, "root and TUN devices", Missing() == "")
	n, err := wan.Up(wan.Config{Name: fltName(0), Hosts: 1})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := n.Down(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestClockIsShiftedFromTheStartAndStepsWhileRunning(t *testing.T) {
	net := network(t)
	p, ask := helperOn(t, net, &syncs{}, -5*time.Hour)
	for _, offset := range []time.Duration{-5 * time.Hour, 0, 26 * time.Hour} {
		if err := p.clock.set(offset); err != nil {
			t.Skip(err)
		}
		got := ask()
		if d := time.Until(got.wall) - offset; d.Abs() > 2*time.Second {
			t.Errorf("a clock set %v ahead shows %v too much", offset, d)
		}
		if got.running > time.Minute {
			t.Errorf("the clock that only goes forward went %v", got.running)
		}
	}
}

func TestSyncsAreSlowOrFailAsAsked(t *testing.T) {
	net := network(t)
	var s syncs
	_, ask := helperOn(t, net, &s, 0)
	ask()
	if got := ask(); got.syncs > 250*time.Millisecond || got.failed {
		t.Errorf("an ordinary sync took %v, failed: %v", got.syncs, got.failed)
	}
	s.delay.Store(int64(300 * time.Millisecond))
	if got := ask(); got.syncs < 300*time.Millisecond || got.failed {
		t.Errorf("a sync made slower by 300 ms took %v, failed: %v", got.syncs, got.failed)
	}
	s.delay.Store(0)
	s.fails.Store(int32(syscall.EIO))
	if got := ask(); !got.failed {
		t.Error("a sync that should fail did not")
	}
	s.fails.Store(0)
	if got := ask(); got.failed || got.syncs > 250*time.Millisecond {
		t.Errorf("an ordinary sync after that took %v, failed: %v", got.syncs, got.failed)
	}
	if got := s.seen.Load(); got != 5 {
		t.Errorf("%d syncs were seen, want 5", got)
	}
}

func TestAKilledProcessLeavesNothing(t *testing.T) {
	net := network(t)
	s := &syncs{}
	s.delay.Store(int64(time.Hour)) // a sync that hangs
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self)
	cmd.Env = []string{helper + "=1", "TMPDIR=" + t.TempDir()}
	cmd.Stdin = strings.NewReader("now\n")
	p, err := launch(net, 1, cmd, s, 0)
	if err != nil {
		t.Fatal(err)
	}
	for s.seen.Load() == 0 {
		time.Sleep(5 * time.Millisecond)
	}
	if err := p.signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(10 * time.Second):
		t.Fatal("a process that hung in a sync is not gone after kill -9")
	}
	if err := p.signal(syscall.SIGKILL); err == nil {
		t.Error("a process that has ended takes a signal")
	}
}

func TestProgramThatIsNotThere(t *testing.T) {
	net := network(t)
	if _, err := launch(net, 1, exec.Command("/no/such/program"), &syncs{}, 0); err == nil {
		t.Error("want an error")
	}
}

func TestASmallDiskIsFilledToItsEndAndDrained(t *testing.T) {
	systemtest.Require(t, "root and TUN devices", Missing() == "")
	f, err := New(t.Context(), Config{
		Binary: "/bin/true", Dir: t.TempDir(), Network: wan.Config{Name: fltName(1), Hosts: 1},
		SmallDisks: map[int]int64{1: 8 << 20}, Log: t.Logf,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	n := f.Node(1)
	if err := os.WriteFile(filepath.Join(n.disk(), "something"), make([]byte, 5000), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := n.Fill(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(n.disk(), "more")
	if err := os.WriteFile(file, make([]byte, 1), 0o600); err == nil {
		t.Error("a full disk takes a byte")
	}
	if err := n.Drain(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, make([]byte, 1<<20), 0o600); err != nil {
		t.Error(err)
	}
	var s unix.Statfs_t
	if err := unix.Statfs(n.disk(), &s); err != nil || int64(s.Blocks)*s.Bsize != 8<<20 {
		t.Errorf("the disk has %d bytes: %v", int64(s.Blocks)*s.Bsize, err)
	}
}

// fltName names a network, another one in each process.
func fltName(number int) string {
	name := []byte{'f', 'l', byte('a' + number)}
	for pid := os.Getpid(); len(name) < 8; pid /= 26 {
		name = append(name, byte('a'+pid%26))
	}
	return string(name)
}
