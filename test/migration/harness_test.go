//go:build migration

package migration

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var (
	grangeProgram = flag.String("migration.grange", "", "the program under test")
	garageProgram = flag.String("migration.garage", "", "Garage's program")
	oldServers    = flag.String("migration.servers", "", "where the old servers' Debian packages are unpacked")
	fullForm      = flag.Bool("migration.full", false, "move 300 people, not a dozen")
)

const (
	mailDomain = "example.org"
	// waitTimeout bounds every wait for a condition. It is generous because test machines are loaded.
	waitTimeout = 3 * time.Minute
)

// member is somebody who has accounts on the old servers, all with one login name and password.
type member struct {
	Login, FullName, Password string
}

func (m member) address() string { return m.Login + "@" + mailDomain }

func makeMembers(count int) []member {
	members := make([]member, count)
	for i := range members {
		members[i] = member{
			Login: fmt.Sprintf("member%03d", i), FullName: fmt.Sprintf("Zoé Numéro %d", i),
			Password: fmt.Sprintf("old-%d", i),
		}
	}
	return members
}

// oldService is a running server that an association moves away from, filled with data.
type oldService interface {
	// planEntry is the service's part of a plan file.
	planEntry() string
	// checkMoved uses the members' old passwords, keys, URLs and client state at a node, and changes nothing.
	checkMoved(t *testing.T, n *node)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until check returns nil.
func eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatalf("waiting until %s: %v", what, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

var hostCount atomic.Int32

// newHost returns a loopback address that no other server has, so that every server can use its usual ports.
func newHost() string {
	n := hostCount.Add(1)
	return fmt.Sprintf("127.1.%d.%d", n/200, 1+n%200)
}

// newDirectory is t.TempDir with a short path, for Unix sockets, that servers can enter after they give up root.
func newDirectory(t testing.TB) string {
	dir, err := os.MkdirTemp("", "d") //nolint:usetesting // see above
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// writeFile writes a file with its directories, and returns its path.
func writeFile(t testing.TB, path, content string) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

// process is a server that a test started.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{}
}

// startServer runs a server until the test ends, and waits until it accepts connections at address. A failed test
// shows the end of the server's output.
func startServer(t testing.TB, cmd *exec.Cmd, address string) *process {
	t.Helper()
	log, err := os.Create(filepath.Join(newDirectory(t), "log"))
	must(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	p := &process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			output, _ := os.ReadFile(log.Name())
			lines := strings.Split(string(output), "\n")
			t.Logf("%s at %s:\n%s", cmd.Path, address, strings.Join(lines[max(0, len(lines)-20):], "\n"))
		}
	})
	eventually(t, cmd.Path+" listens", func() error {
		select {
		case <-p.ended:
			t.Fatalf("%s ended: %v", cmd.Path, cmd.ProcessState)
		default:
		}
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return p
}

// kill ends the server and its children at once.
func (p *process) kill() {
	select {
	case <-p.ended:
	default:
		syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
		<-p.ended
	}
}
