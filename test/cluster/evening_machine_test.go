//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"grange/test/internet"
)

// debianMachine is a host with its own /etc, /var/lib and /mnt, on which root types commands at a terminal.
//
// Only "apt" is not the real one: it makes the user and the files as the package does, and the test then starts the
// node as the unit does, as that user and with its one capability. scripts/systemd-test runs the unit itself.
type debianMachine struct {
	t    *testing.T
	w    *internet.World
	host *internet.Host
	pid  string // of a process in its namespaces
	node *internet.Process
}

const prepareMachine = `
hostname "$1"
mkdir -m 755 lib
: > grange_1.0_amd64.deb
mount -t tmpfs -o mode=755 mnt /mnt
mkdir /mnt/backup /mnt/.etc /mnt/.bin
install -m 755 "$2" /mnt/.bin/.grange
install -m 644 "$SSL_CERT_FILE" /mnt/.trust.pem
cp "$3/grange.toml" /mnt/.grange.toml
mount --rbind /etc /mnt/.etc
cat /etc/resolv.conf > /mnt/.resolv.conf
mount -t tmpfs -o mode=755 etc /etc
ln -s /mnt/.etc/* /etc
rm -f /etc/grange /etc/passwd /etc/group /etc/resolv.conf
cp /mnt/.resolv.conf /etc/resolv.conf
echo root:x:0:0::/root:/bin/sh > /etc/passwd
echo root:x:0: > /etc/group
mount --bind lib /var/lib
cat > /mnt/.bin/apt <<'END'
#!/bin/sh -e
[ "$1" = install ] && [ -f "$2" ]
echo grange:x:900:900::/var/lib/grange:/bin/false >> /etc/passwd
echo grange:x:900: >> /etc/group
ln -s .grange /mnt/.bin/grange
install -D -m 640 -g grange /mnt/.grange.toml /etc/grange/grange.toml
install -d -o grange -g grange -m 700 /etc/grange/keys /var/lib/grange
END
chmod +x /mnt/.bin/apt
echo "prepared $$"
exec sleep infinity
`

func newDebianMachine(t *testing.T, w *internet.World, host *internet.Host, name string) *debianMachine {
	t.Helper()
	packaging, err := filepath.Abs("../../packaging")
	must(t, err)
	m := &debianMachine{t: t, w: w, host: host}
	holder := host.Start("machine",
		host.Command(t.Context(), "unshare", "--uts", "sh", "-ec", prepareMachine, "sh", name, binary, packaging))
	w.Await("the machine is prepared", func() error {
		if !holder.Running() {
			t.Fatalf("prepare %s: %s", name, holder.Log())
		}
		_, err := fmt.Sscanf(holder.Log(), "prepared %s", &m.pid)
		return err
	})
	return m
}

// command runs in the machine's namespaces. Without --root it would leave a chroot, and miss the machine's mounts.
func (m *debianMachine) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(m.t.Context(), "nsenter",
		append([]string{"--target", m.pid, "--mount", "--net", "--uts", "--root", "--wd"}, args...)...)
	cmd.Env = []string{"PATH=/mnt/.bin:/usr/sbin:/usr/bin:/sbin:/bin", "SSL_CERT_FILE=/mnt/.trust.pem", "LC_ALL=C.UTF-8"}
	return cmd
}

// startNode does what the unit does. It returns when the node serves or waits to be accepted.
func (m *debianMachine) startNode() {
	m.t.Helper()
	m.node = m.host.Start("grange", m.command("setpriv", "--reuid=900", "--regid=900", "--clear-groups",
		"--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service", "--pdeathsig=KILL",
		"env", "--chdir=/", "STATE_DIRECTORY=/var/lib/grange", "grange", "server"))
	m.w.Await("the node is ready", func() error {
		if !m.node.Running() {
			m.t.Fatalf("the node on %s has ended: %s", m.host.Name, m.node.Log())
		}
		if log := m.node.Log(); !strings.Contains(log, "node is ready") && !strings.Contains(log, "waiting to be accepted") {
			return errors.New("its log does not say so")
		}
		return nil
	})
}

// try has root type a line, and then the input. It returns all that the terminal shows but the input's echo.
func (m *debianMachine) try(line, input string) (string, error) {
	m.t.Helper()
	keyboard, terminal := openTerminal(m.t)
	defer keyboard.Close()
	defer terminal.Close()
	_, err := keyboard.WriteString(input + "\x04\x04\x04") // a question too many gets the end of the input
	must(m.t, err)
	cmd := m.command("sh", "-ec", line)
	cmd.Stdin = terminal
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s on %s: %w:\n%s", line, m.host.Name, err, out)
	}
	if strings.HasPrefix(line, "apt install") {
		m.startNode()
	}
	return string(out), nil
}

// run is try for a line that must succeed.
func (m *debianMachine) run(line, input string) string {
	m.t.Helper()
	out, err := m.try(line, input)
	must(m.t, err)
	return out
}

func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	must(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	return keyboard, terminal
}
