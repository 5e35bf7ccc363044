//go:build cluster

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"

	"grange/internal/apps/application"
)

// enableApplications gives a machine what APT would, and then has root type the enabling command.
func (m *debianMachine) enableApplications() {
	m.t.Helper()
	tools, err := filepath.Abs("../../.tools")
	must(m.t, err)
	const copyFiles = `tar -c -C "$0/patroni" usr -C "$0/postgres" usr -C / etc/containers |
		nsenter --target "$1" --all --root tar -x -C / --keep-directory-symlink`
	if out, err := exec.CommandContext(m.t.Context(), "sh", "-c", copyFiles, tools, m.pid).CombinedOutput(); err != nil {
		m.t.Fatalf("copy PostgreSQL and Patroni: %v: %s", err, out)
	}
	m.run(`ldconfig
		adduser --system --group --quiet --home /var/lib/postgresql postgres
		mknod -m 666 /dev/tty c 5 0; mknod -m 666 /dev/fuse c 10 229; mkdir /dev/net; mknod -m 666 /dev/net/tun c 10 200
		printf '%s\n' '[containers]' 'default_sysctls = []' >/etc/containers/containers.conf # /proc/sys is read-only
		# The kernel lets a user namespace mount proc only where one is visible with nothing mounted over it.
		mkdir /.proc; mount -t proc proc /.proc
		cd /etc/systemd/system
		mkdir grange-app-.service.d; touch grange-app-.service.d/log.conf
		printf '%s\n' '[Service]' Type=notify ExecStart=/usr/lib/systemd/systemd-journald >systemd-journald.service
		systemctl daemon-reload; systemctl start systemd-journald`, "")
	m.typeLine("grange app enable", "")
}

// logApplicationsIfFailed must be deferred: the machines end with the test's context, before its clean-up.
func (h *hosting) logApplicationsIfFailed() {
	if !h.t.Failed() {
		return
	}
	for _, m := range h.machines {
		m.thaw()
		out, _ := m.try("journalctl --no-pager --lines=60 --unit='grange-app-*'", "")
		h.t.Logf("── applications on %s\n%s", m.host.Name, out)
	}
}

// importImage gives root's Podman an image that assemble-image lays out, after extra has run in its root.
func (m *debianMachine) importImage(kind, name, extra string, settings ...string) {
	m.t.Helper()
	script, err := filepath.Abs("assemble-image")
	must(m.t, err)
	root := filepath.Join(m.t.TempDir(), "root")
	cmd := exec.CommandContext(m.t.Context(), "sh", "-ec", `"$0" "$1" "$2"; cd "$2"; `+extra, script, kind, root)
	cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+m.w.TrustFile())
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("assemble the image %s: %v: %s", name, err, out)
	}
	line := "tar -C " + root + " -c . | podman import --quiet --change 'ENV PATH=/usr/local/bin:/bin'"
	for _, setting := range settings {
		line += " --change 'ENV " + setting + "'"
	}
	m.run(line+" - "+name, "")
	must(m.t, os.RemoveAll(root))
}

func (m *debianMachine) appStatus(name string) (status application.Status, _ error) {
	out, err := m.try("grange app status "+name+" --json", "")
	if err != nil {
		return status, err
	}
	return status, json.Unmarshal([]byte(out), &status)
}

func (m *debianMachine) writeCgroup(file, value string) {
	m.t.Helper()
	must(m.t, os.WriteFile(filepath.Join(m.cgroup, file), []byte(value), 0))
}

// freeze stops all of the machine's processes until thaw. Its kernel still acknowledges packets.
func (m *debianMachine) freeze() { m.writeCgroup("cgroup.freeze", "1") }

func (m *debianMachine) thaw() { m.writeCgroup("cgroup.freeze", "0") }

// killServices ends all processes but systemd and its journal at once, and systemd starts them again.
func (m *debianMachine) killServices() {
	m.t.Helper()
	units, err := filepath.Glob(m.cgroup + "/system.slice/grange*.service")
	must(m.t, err)
	for _, unit := range units {
		m.writeCgroup("system.slice/"+filepath.Base(unit)+"/cgroup.kill", "1")
	}
}

// hangApplication stops the processes in an application's containers, which have user IDs of their own.
func (m *debianMachine) hangApplication(name string) {
	m.t.Helper()
	stopped := 0
	for _, text := range m.processes(fmt.Sprintf("system.slice/grange-app-%s.service", name)) {
		pid, err := strconv.Atoi(text)
		must(m.t, err)
		if info, err := os.Stat("/proc/" + text); err == nil && info.Sys().(*syscall.Stat_t).Uid != 0 {
			syscall.Kill(pid, syscall.SIGSTOP)
			stopped++
		}
	}
	if stopped == 0 {
		m.t.Fatalf("%s has no process on %s", name, m.host.Name)
	}
}
