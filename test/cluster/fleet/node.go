//go:build linux

package fleet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"grange/test/geonet/wan"
)

// Node is one process after the other on the same data.
type Node struct {
	Number int

	// Program is what the node runs from its next start on, and with which it is asked: Config.Binary, unless a test says
	// otherwise.
	Program string

	f       *Fleet
	dir     string // of everything that it writes
	logPath string
	join    string   // the token of its first start
	place   []string // what it offers: flags of the server
	mounted bool
	syncs   syncs
	offset  atomic.Int64 // nanoseconds
	proc    *process     // nil while it is down
	client  *http.Client
}

func newNode(f *Fleet, number int) (*Node, error) {
	n := &Node{
		Number: number, Program: f.c.Binary, f: f, dir: f.c.nodeDir(number),
		place: []string{"--capacity", f.c.Capacity}, syncs: syncs{skip: f.c.SkipSyncs},
	}
	n.logPath = filepath.Join(n.dir, "log")
	n.client = &http.Client{Transport: &http.Transport{
		DialContext: n.dial, MaxIdleConnsPerHost: 64, DisableCompression: true,
		// Below the server's limit, or a POST could go to a connection that the server is closing.
		IdleConnTimeout: 90 * time.Second,
	}}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	size, small := f.c.SmallDisks[number]
	if !small {
		return n, nil
	}
	if err := os.MkdirAll(n.disk(), 0o700); err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	if err := unix.Mount("tmpfs", n.disk(), "tmpfs", 0, fmt.Sprintf("size=%d", size)); err != nil {
		return nil, fmt.Errorf("fleet: a disk for node %d: %w", number, err)
	}
	n.mounted = true
	return n, nil
}

func (n *Node) disk() string { return filepath.Join(n.dir, "disk") }

// DataDir is the node's data directory.
func (n *Node) DataDir() string { return filepath.Join(n.disk(), "data") }

// S3 is the host and port of the node's S3 API, which its own host and all others reach. Of a node that may move only
// its own does.
func (n *Node) S3() string {
	if n.f.c.AsInstalled {
		return "127.0.0.1:" + s3Port
	}
	return wan.Address(n.Number) + ":" + s3Port
}

// URL is the endpoint of the node's S3 API.
func (n *Node) URL() string { return "http://" + n.S3() }

// Client speaks to any host from the node's own, as a client in the same house does.
func (n *Node) Client() *http.Client { return n.client }

// dial opens a connection from the node's host.
func (n *Node) dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	err = n.f.Net.In(n.Number, func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return c, err
}

// Now is what the node's clock shows.
func (n *Node) Now() time.Time { return time.Now().Add(n.Offset()) }

// Offset is by how much the node's clock is ahead of the machine's.
func (n *Node) Offset() time.Duration { return time.Duration(n.offset.Load()) }

// SetClock makes the node's wall clock run ahead by some seconds, or behind, from now on and after restarts.
func (n *Node) SetClock(offset time.Duration) error {
	offset = offset.Truncate(time.Second)
	if n.Running() {
		if err := n.proc.clock.set(offset); err != nil {
			return err
		}
	}
	n.offset.Store(int64(offset))
	return nil
}

// Running tells whether the node's process is there; a paused one is.
func (n *Node) Running() bool { return n.proc != nil && !n.proc.ended() }

// Start starts the node, and waits until it serves requests.
func (n *Node) Start(ctx context.Context) error {
	if err := n.Launch(ctx); err != nil {
		return err
	}
	return n.Serving(ctx)
}

// Join starts the node with an invitation. Without a place, such as "--witness", it offers the capacity of all nodes.
func (n *Node) Join(ctx context.Context, token string, place ...string) error {
	n.join = strings.TrimSpace(token)
	if len(place) > 0 {
		n.place = place
	}
	return n.Start(ctx)
}

// Serving waits until the node serves requests.
func (n *Node) Serving(ctx context.Context) error {
	err := n.f.eventually(ctx, func() bool { return n.proc.ended() || n.serves(ctx) })
	if n.proc.ended() {
		return fmt.Errorf("node %d ended while it started: %w", n.Number, n.proc.err)
	}
	if err != nil {
		return fmt.Errorf("node %d does not serve requests: %w", n.Number, err)
	}
	return nil
}

// Launch starts the node without waiting for it. The process does not end with ctx.
func (n *Node) Launch(ctx context.Context) error {
	if n.Running() {
		return fmt.Errorf("node %d runs already", n.Number)
	}
	args := append([]string{"server", "--data-dir", n.DataDir(), "--zone", n.Zone(), "--log-level", "info"}, n.place...)
	if !n.f.c.AsInstalled {
		args = append(args, "--rpc-listen", wan.Address(n.Number)+":"+rpcPort, "--rpc-public-addr",
			wan.Address(n.Number)+":"+rpcPort,
			"--s3-listen", n.S3(), "--admin-listen", "127.0.0.1:"+adminPort)
	}
	if len(n.f.c.Names) > 0 {
		args = append(args, "--name", n.f.c.Names[n.Number-1])
	}
	if modes := n.f.c.Reads; len(modes) > 0 {
		args = append(args, "--reads", modes[(n.Number-1)%len(modes)])
	}
	if n.join != "" {
		args = append(args, "--join", n.join)
	}
	log, err := os.OpenFile(n.logPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("fleet: %w", err)
	}
	defer func() { _ = log.Close() }()
	fmt.Fprintf(log, "── started at %s, clock %+v\n", time.Now().Format(time.StampMilli), n.Offset())
	cmd := exec.CommandContext(context.WithoutCancel(ctx), n.Program, slices.Concat(args, n.f.c.Args)...)
	cmd.Env = n.environment()
	cmd.Stdout, cmd.Stderr = log, log
	n.proc, err = launch(n.f.Net, n.Number, cmd, &n.syncs, n.Offset())
	return err
}

// environment is that of the server and of the commands: nothing of the user's settings. The first node makes the key.
func (n *Node) environment() []string {
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + n.dir, "TMPDIR=" + n.dir, "LC_ALL=C.UTF-8", "GRANGE_DATA_DIR=" +
		n.DataDir()}
	if n.Number == 1 {
		env = append(env, "GRANGE_ACCESS_KEY="+AccessKey, "GRANGE_SECRET_KEY="+SecretKey)
	}
	return env
}

// Zone is where the node stands: in the zone of its host, or in one of its own.
func (n *Node) Zone() string {
	if zones := n.f.c.Network.Zones; len(zones) > 0 {
		return "zone-" + zones[n.Number-1]
	}
	return fmt.Sprintf("zone-%d", n.Number)
}

// serves tells whether the node has started: it answers requests, or would if it could reach a majority of the others.
func (n *Node) serves(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:"+adminPort+"/health", http.NoBody)
	if err != nil {
		return false
	}
	resp, err := n.client.Do(req)
	if err != nil {
		return false
	}
	text, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK || err == nil && strings.Contains(string(text), "no majority")
}

// Kill ends the process at once: kill -9.
func (n *Node) Kill() error { return n.end(syscall.SIGKILL, 30*time.Second) }

// Stop asks the process to end, and waits for that.
func (n *Node) Stop() error {
	if err := n.end(syscall.SIGTERM, time.Minute); err != nil {
		return err
	}
	if err := n.proc.err; err != nil {
		return fmt.Errorf("node %d was asked to stop: %w", n.Number, err)
	}
	return nil
}

// AskToStop asks the process to end, and does not wait.
func (n *Node) AskToStop() error { return n.signal(syscall.SIGTERM) }

// end sends a signal that ends the process. One that just ended by itself has done what was wanted.
func (n *Node) end(s syscall.Signal, patience time.Duration) error {
	if err := n.signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	defer n.client.CloseIdleConnections()
	select {
	case <-n.proc.done:
		return nil
	case <-time.After(patience):
		return fmt.Errorf("node %d did not end within %v of %v", n.Number, patience, s)
	}
}

// Pause stops all threads of the process: SIGSTOP.
func (n *Node) Pause() error { return n.signal(syscall.SIGSTOP) }

// Resume lets a paused process go on.
func (n *Node) Resume() error { return n.signal(syscall.SIGCONT) }

func (n *Node) signal(s syscall.Signal) error {
	if n.proc == nil {
		return fmt.Errorf("node %d is down", n.Number)
	}
	if err := n.proc.signal(s); err != nil {
		return fmt.Errorf("node %d: %v: %w", n.Number, s, err)
	}
	return nil
}

// Slow makes each sync of the node take longer by d, until it is called again.
func (n *Node) Slow(d time.Duration) { n.syncs.delay.Store(int64(d)) }

// FailSyncs makes each sync of the node fail, until it is called with 0.
func (n *Node) FailSyncs(errno syscall.Errno) { n.syncs.fails.Store(int32(errno)) }

// Syncs is how often the node has synced a file.
func (n *Node) Syncs() int64 { return n.syncs.seen.Load() }

// Fill makes the disk of a node with a small one as large as what is on it: there is no room for another byte.
func (n *Node) Fill() error {
	if !n.mounted {
		return fmt.Errorf("node %d has no disk of its own to fill", n.Number)
	}
	// The node writes meanwhile: what was counted may be too little by now, which the kernel refuses.
	for tries := 0; ; tries++ {
		var s unix.Statfs_t
		if err := unix.Statfs(n.disk(), &s); err != nil {
			return fmt.Errorf("fleet: fill a disk: %w", err)
		}
		err := n.resize(int64(s.Blocks-s.Bfree) * s.Bsize)
		if err == nil || tries == 100 {
			return err
		}
	}
}

// Occupy grows a file of somebody else on the disk of a node with a small one, so that at most some bytes stay free.
func (n *Node) Occupy(free int64) error {
	var s unix.Statfs_t
	if err := unix.Statfs(n.disk(), &s); err != nil {
		return fmt.Errorf("fleet: occupy a disk: %w", err)
	}
	f, err := os.OpenFile(n.foreign(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("fleet: occupy a disk: %w", err)
	}
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		err = unix.Fallocate(int(f.Fd()), 0, end, max(int64(s.Bavail)*s.Bsize-free, 1))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("fleet: occupy a disk: %w", err)
	}
	return nil
}

// Vacate removes what Occupy put there.
func (n *Node) Vacate() error {
	if err := os.Remove(n.foreign()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("fleet: %w", err)
	}
	return nil
}

func (n *Node) foreign() string { return filepath.Join(n.disk(), "holidays.iso") }

// Drain gives the disk its size back.
func (n *Node) Drain() error {
	if !n.mounted {
		return nil
	}
	return n.resize(n.f.c.SmallDisks[n.Number])
}

func (n *Node) resize(size int64) error {
	if err := unix.Mount("tmpfs", n.disk(), "tmpfs", unix.MS_REMOUNT, fmt.Sprintf("size=%d", max(size, 1))); err != nil {
		return fmt.Errorf("fleet: resize the disk of node %d to %d bytes: %w", n.Number, size, err)
	}
	return nil
}

// Wipe takes the node's data away, as a new disk would. The node must be down.
func (n *Node) Wipe() error {
	if n.Running() {
		return fmt.Errorf("node %d runs", n.Number)
	}
	if err := os.RemoveAll(n.DataDir()); err != nil {
		return fmt.Errorf("fleet: %w", err)
	}
	return nil
}

func (n *Node) unmount() error {
	if !n.mounted {
		return nil
	}
	n.mounted = false
	if err := unix.Unmount(n.disk(), unix.MNT_DETACH); err != nil {
		return fmt.Errorf("fleet: the disk of node %d: %w", n.Number, err)
	}
	return nil
}

// Command is a program on the node's host, with nothing but env in its environment besides what every program needs.
func (n *Node) Command(ctx context.Context, env []string, name string, args ...string) *exec.Cmd {
	cmd := n.f.Net.Command(ctx, n.Number, name, args...)
	cmd.Env = slices.Concat(n.environment(), env)
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// Grange runs a command of the program under test against the node, and gives what it says on its standard output.
func (n *Node) Grange(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, n.f.c.Patience)
	defer cancel()
	cmd := n.Command(ctx, []string{"GOGC=400"}, n.Program, args...) // most commands end before a collection
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("grange %s at node %d: %w: %s", strings.Join(args, " "), n.Number, err,
			strings.TrimSpace(errOut.String()))
	}
	return out.String(), nil
}

// Said tells whether the node's log has a text.
func (n *Node) Said(text string) bool { return strings.Contains(n.log(), text) }

// PeakMemory is the most anonymous memory that the running process had, in bytes.
func (n *Node) PeakMemory() (int64, error) {
	if !n.Running() {
		return 0, fmt.Errorf("node %d is down", n.Number)
	}
	peak, err := n.proc.memory("VmHWM")
	if err != nil {
		return 0, err
	}
	files, err := n.proc.memory("RssFile") // the kernel keeps no peak of anonymous memory alone
	return peak - files, err
}

// Sent is how many bytes the node's host has sent over its line, with all headers.
func (n *Node) Sent() (int64, error) {
	if !n.Running() {
		return 0, fmt.Errorf("node %d is down", n.Number)
	}
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", n.proc.pid))
	if err != nil {
		return 0, fmt.Errorf("fleet: %w", err)
	}
	const sentAt = 9 // after the name: eight columns of what was received, and the bytes that were sent
	for line := range strings.Lines(string(raw)) {
		words := strings.Fields(line)
		if len(words) > sentAt && words[0] == "eth0:" {
			return strconv.ParseInt(words[sentAt], 10, 64)
		}
	}
	return 0, fmt.Errorf("fleet: node %d has no line", n.Number)
}

func (n *Node) log() string {
	raw, err := os.ReadFile(n.logPath)
	if err != nil {
		return err.Error() + "\n"
	}
	return string(raw)
}
