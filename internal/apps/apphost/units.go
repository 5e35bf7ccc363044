package apphost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	agentUnit     = "grange-apps.service"
	agentUnitPath = "/etc/systemd/system/" + agentUnit
	// The applications' units are gone after a reboot, until the agent has checked their images again.
	appUnitPrefix = "/run/systemd/system/grange-app-"

	// supervisorMiB is added to a recipe's memory for the supervisor, its directory's cache, and Podman.
	supervisorMiB = 256
)

const agentUnitText = `# Written by "grange app enable". "grange app disable" removes it.
[Unit]
Description=Applications of Grange on this machine
Documentation=file:///usr/share/doc/grange/docs/apps/README.md
Wants=grange.service
After=grange.service
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=%s app agent --data-dir %s
Restart=always
RestartSec=2
LimitCORE=0

[Install]
WantedBy=multi-user.target
`

// The containers stay in the unit's control group, so systemd limits them and kills what is left. After makes a
// shutdown stop them before their database and their node.
const appUnitText = `# Written by grange-apps.service.
[Unit]
Description=Application %[3]s of Grange
After=grange.service %[4]s
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=%[1]s app supervise %[3]s --data-dir %[2]s
Restart=always
RestartSec=2
KillMode=mixed
TimeoutStopSec=20min
MemoryMax=%[5]dM
OOMPolicy=continue
TasksMax=4096
LimitNOFILE=65536
LimitCORE=0
`

// Machine is how the units start Grange.
type Machine struct {
	// Program is the path of this program, and DataDir the node's data directory.
	Program, DataDir string
}

var unitArgument = regexp.MustCompile(`^/[A-Za-z0-9_./+-]*$`)

// requiredPackages are Debian's, by a pattern for a file that each brings.
var requiredPackages = [][2]string{
	{"/usr/bin/podman", "podman"},
	{"/usr/bin/crun", "crun"},
	{"/usr/bin/slirp4netns", "slirp4netns"},
	{"/usr/lib/postgresql/*/bin/postgres", "postgresql"},
	{"/usr/bin/patroni", "patroni"},
	{"/usr/lib/python3/dist-packages/etcd", "python3-etcd"},
	{"/usr/bin/pgbackrest", "pgbackrest"},
}

// MissingPackages lists the Debian packages that applications need and this machine lacks.
func MissingPackages() (names []string) {
	for _, required := range requiredPackages {
		if found, _ := filepath.Glob(required[0]); len(found) == 0 { // the patterns are valid
			names = append(names, required[1])
		}
	}
	return names
}

// InstallPackages installs packages with APT, which prints to this process's standard error. PostgreSQL's package
// is told not to create a server of its own.
func InstallPackages(ctx context.Context, names []string) error {
	if _, err := exec.LookPath("apt-get"); err != nil {
		return fmt.Errorf("install these programs first: %s", strings.Join(names, ", "))
	}
	const noServer = "/etc/postgresql-common/createcluster.d/grange.conf"
	err := errors.Join(os.MkdirAll(filepath.Dir(noServer), 0o755), writeFile(noServer, "create_main_cluster = false\n"))
	if err != nil {
		return err
	}
	for _, args := range [][]string{{"update"}, append([]string{"install", "-y", "--no-install-recommends"}, names...)} {
		cmd := exec.CommandContext(ctx, "apt-get", append([]string{"-q"}, args...)...)
		cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
		cmd.Stdout = os.Stderr
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("apt-get %s: %w", args[0], err)
		}
	}
	return nil
}

// Check tells why this machine cannot run applications.
func (m Machine) Check() error {
	if os.Geteuid() != 0 {
		return errors.New("only root can let a machine run applications: use sudo")
	}
	for _, needed := range [][2]string{
		{"/run/systemd/system", "systemd"},
		{"/sys/fs/cgroup/cgroup.controllers", "control groups of version 2"},
		{"/dev/fuse", "FUSE"},
		{"/dev/net/tun", "the kernel's TUN device"},
	} {
		if _, err := os.Stat(needed[0]); err != nil {
			return fmt.Errorf("applications need %s, and this machine has no %s", needed[1], needed[0])
		}
	}
	for _, path := range []string{m.Program, m.DataDir} {
		if !unitArgument.MatchString(path) {
			return fmt.Errorf("the path %q may only have letters, digits and the characters _ . / + -", path)
		}
	}
	return nil
}

// Enable installs and starts the agent.
func (m Machine) Enable(ctx context.Context) error {
	if err := writeFile(agentUnitPath, fmt.Sprintf(agentUnitText, m.Program, m.DataDir)); err != nil {
		return err
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", agentUnit}, {"restart", agentUnit}} {
		if err := run(ctx, "systemctl", args...); err != nil {
			return err
		}
	}
	return nil
}

// Disable stops the agent and the applications, and removes their units and images. PostgreSQL goes on.
func Disable(ctx context.Context) error {
	if _, err := os.Stat(agentUnitPath); err == nil {
		if err := run(ctx, "systemctl", "disable", "--now", agentUnit); err != nil {
			return err
		}
	}
	for _, name := range applicationsWithUnit() {
		if err := removeAppUnit(ctx, name); err != nil {
			return err
		}
	}
	if err := os.Remove(agentUnitPath); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(run(ctx, "systemctl", "daemon-reload"), pruneImages(ctx, nil))
}

func appUnitPath(name string) string { return appUnitPrefix + name + ".service" }

func appUnit(name string) string { return filepath.Base(appUnitPath(name)) }

func applicationsWithUnit() (names []string) {
	paths, _ := filepath.Glob(appUnitPath("*")) // the pattern is valid
	for _, path := range paths {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(path, appUnitPrefix), ".service"))
	}
	return names
}

// startAppUnit writes an application's unit, and starts it unless it runs. A new memory limit applies at once.
func (m Machine) startAppUnit(ctx context.Context, name, after string, memoryMiB int) error {
	text := fmt.Sprintf(appUnitText, m.Program, m.DataDir, name, after, memoryMiB+supervisorMiB)
	if err := writeFile(appUnitPath(name), text); err != nil {
		return err
	}
	if err := run(ctx, "systemctl", "daemon-reload"); err != nil {
		return err
	}
	return run(ctx, "systemctl", "start", appUnit(name))
}

func removeAppUnit(ctx context.Context, name string) error {
	for _, args := range [][]string{{"daemon-reload"}, {"stop", appUnit(name)}} {
		if err := run(ctx, "systemctl", args...); err != nil {
			return err
		}
	}
	if err := os.Remove(appUnitPath(name)); err != nil {
		return err
	}
	return run(ctx, "systemctl", "daemon-reload")
}

// writeFile replaces a public file in one step.
func writeFile(path, text string) error {
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
