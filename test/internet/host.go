//go:build linux

package internet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// Host is a machine: a network namespace with the world's resolver and trusted certificates. It shares the files of
// the real machine.
type Host struct {
	Name string
	// Dir is the host's home directory.
	Dir string
	// Address is the IPv4 address of its interface, which is private in a site.
	Address netip.Addr
	// Address6 is its stable IPv6 address, if it has one.
	Address6 netip.Addr
	// Env is added to the environment of its programs.
	Env []string

	w         *World
	namespace *os.File // the namespace has no name, so it cannot outlive the test's process
}

func (w *World) newHost(name string) *Host {
	w.t.Helper()
	h := &Host{Name: name, Dir: filepath.Join(w.dir, name), w: w}
	w.must(os.MkdirAll(h.Dir, 0o755))
	w.must(onOwnThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("make the network namespace of %s: %w", name, err)
		}
		h.namespace, err = os.Open("/proc/thread-self/ns/net")
		return err
	}))
	w.t.Cleanup(func() { _ = h.namespace.Close() })
	h.sysctl("ipv6/conf/default/accept_dad", "0")
	h.ip("link set lo up")
	return h
}

// onOwnThread lets f change the network namespace of a thread, and changes it back. A thread that cannot be changed
// back ends with its goroutine.
func onOwnThread(f func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		before, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			result <- err
			return
		}
		defer func() { _ = before.Close() }()
		err = f()
		back := unix.Setns(int(before.Fd()), unix.CLONE_NEWNET)
		if back == nil {
			runtime.UnlockOSThread()
		}
		result <- errors.Join(err, back)
	}()
	return <-result
}

// Namespace is the path of the host's network namespace, for nsenter and ip.
func (h *Host) Namespace() string {
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), h.namespace.Fd())
}

// In calls f on a thread of the host. Sockets that f opens belong to the host; goroutines that f starts do not.
func (h *Host) In(f func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(h.namespace.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter the network namespace of %s: %w", h.Name, err)
		}
		return f()
	})
}

// Dial connects from the host to an IP address and port. Names are refused: the real machine would resolve them.
func (h *Host) Dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	if _, err := netip.ParseAddrPort(address); err != nil {
		return nil, fmt.Errorf("dial from %s: %w", h.Name, err)
	}
	err = h.In(func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return c, err
}

// Listen opens a TCP port on the host until the test ends.
func (h *Host) Listen(port int) (l net.Listener) {
	h.w.t.Helper()
	h.w.must(h.In(func() (err error) {
		l, err = new(net.ListenConfig).Listen(h.w.t.Context(), "tcp", fmt.Sprint(":", port))
		return err
	}))
	h.w.t.Cleanup(func() { _ = l.Close() })
	return l
}

// Command is a program that runs on the host, with nothing of the user's environment but PATH.
func (h *Host) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	const script = `mount --bind "$0" /etc/resolv.conf && exec "$@"`
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{
		"--net=" + h.Namespace(), "unshare", "--mount", "sh", "-c", script, filepath.Join(h.w.dir, "resolv.conf"), name,
	}, args...)...)
	cmd.Dir = h.Dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + h.Dir, "LC_ALL=C.UTF-8",
		"SSL_CERT_FILE=" + h.w.TrustFile(), "CURL_CA_BUNDLE=" + h.w.TrustFile(),
	}
	cmd.Env = append(cmd.Env, h.Env...)
	return cmd
}

// Shell is a script that runs on the host. All processes that it starts end with it.
func (h *Host) Shell(ctx context.Context, script string, args ...string) *exec.Cmd {
	// The shell stays: a program that changes its user loses the signal that its parent's death would send.
	return h.Command(ctx, "unshare", append([]string{
		"--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", script + "\nexit", "sh",
	}, args...)...)
}

// tool returns the path of an unpacked program, and the variable with which it finds its libraries.
func (w *World) tool(name string) (path, libraries string) {
	root := filepath.Join(w.tools, "internet")
	dirs, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*") // the pattern is well-formed
	older, _ := filepath.Glob(root + "/lib/*-linux-gnu*")
	return filepath.Join(root, "usr/sbin", name), "LD_LIBRARY_PATH=" + strings.Join(append(dirs, older...), ":")
}

// configure feeds commands to a program that changes the host's network.
func (h *Host) configure(input string, command ...string) {
	h.w.t.Helper()
	cmd := exec.CommandContext(h.w.t.Context(), "nsenter", append([]string{"--net=" + h.Namespace()}, command...)...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		h.w.t.Fatalf("configure %s: %v: %s\n%s", h.Name, err, out, input)
	}
}

func (h *Host) ip(commands ...string) {
	h.w.t.Helper()
	h.configure(lines(commands...), "ip", "-batch", "-")
}

// Firewall applies commands of nftables to the host.
func (h *Host) Firewall(commands ...string) {
	h.w.t.Helper()
	nft, libraries := h.w.tool("nft")
	h.configure(lines(commands...), "env", libraries, nft, "-f", "-")
}

// sysctl sets a value below /proc/sys/net.
func (h *Host) sysctl(path, value string) {
	h.w.t.Helper()
	h.w.must(h.In(func() error { return os.WriteFile("/proc/sys/net/"+path, []byte(value), 0) }))
}

func (h *Host) enableForwarding() {
	h.sysctl("ipv4/ip_forward", "1")
	h.sysctl("ipv6/conf/all/forwarding", "1")
}

// checkPortFree fails while a killed server's children still hold a TCP or UDP port.
func (h *Host) checkPortFree(port int) error {
	return h.In(func() error {
		var config net.ListenConfig
		packets, err := config.ListenPacket(h.w.t.Context(), "udp", fmt.Sprint(":", port))
		if err != nil {
			return err
		}
		defer func() { _ = packets.Close() }()
		l, err := config.Listen(h.w.t.Context(), "tcp", fmt.Sprint(":", port))
		if err != nil {
			return err
		}
		return l.Close()
	})
}
