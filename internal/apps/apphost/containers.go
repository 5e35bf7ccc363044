package apphost

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"grange/internal/apps/application"
	"grange/internal/apps/recipe"
)

// runRoot is a tmpfs, so that no secret reaches the disk.
const runRoot = "/run/grange-apps"

// startScript runs the containers that Podman has created, and ends with the first that ends. The others use the first
// one's network, so they wait for it. Podman's status 125 may only mean that the first has ended, which says more.
const startScript = `set -- $GRANGE_APP_CONTAINERS
start() { podman start ` + noEvents + ` --attach "$1"; }
start "$1" &
for name in "${@:2}"; do
	(podman wait --condition running "$1" >/dev/null && start "$name"; code=$?; [ $code != 125 ] || sleep 2; exit $code) &
done
wait -n`

// noEvents keeps Podman's own lines out of an application's log.
const noEvents = "--events-backend=none"

// plan is what the holder runs. When it changes, the containers are restarted.
type plan struct {
	// Recipe is filled in.
	Recipe *recipe.Recipe
	Images map[string]application.Image
	// Hosts are entries for the containers' /etc/hosts, as NAME:ADDRESS.
	Hosts []string
}

func newPlan(a application.Assignment) (*plan, error) {
	release := a.Record.Running()
	parsed, err := release.Parse()
	if err != nil {
		return nil, err
	}
	p := &plan{Images: release.Images}
	if p.Recipe, err = parsed.Render(a.Values); err != nil {
		return nil, err
	}
	if address := machineAddress(); address != "" {
		for _, host := range a.LocalHosts {
			p.Hosts = append(p.Hosts, host+":"+address)
		}
	}
	return p, nil
}

// machineAddress returns the first IPv4 address of this machine that is not local to it or to a link; "" if none.
func machineAddress() string {
	addresses, _ := net.InterfaceAddrs() // without any, containers use DNS
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.To4() != nil && network.IP.IsGlobalUnicast() {
			return network.IP.String()
		}
	}
	return ""
}

// runDir is an application's directory below runRoot. It is never removed as a whole: its data may be mounted in it.
type runDir string

func runDirOf(name string) runDir { return runDir(filepath.Join(runRoot, name)) }

func (d runDir) data() string   { return filepath.Join(string(d), "data") }
func (d runDir) config() string { return filepath.Join(string(d), "config") }
func (d runDir) socket() string { return filepath.Join(d.config(), "postgresql", ".s.PGSQL.5432") }

func (d runDir) file(container string, index int) string {
	return filepath.Join(d.config(), fmt.Sprint(container, ".", index))
}

func (d runDir) environment(container string) string {
	return filepath.Join(d.config(), container+".env")
}

// write puts the containers' variables and files into place. Only root, and the root of the containers' namespace,
// which mounts them, can enter the directory.
func (d runDir) write(r *application.Record, p *plan) error {
	err := errors.Join(os.MkdirAll(string(d), 0o711), os.Chown(string(d), 0, r.HostUser(0)), os.Chmod(string(d), 0o710),
		os.RemoveAll(d.config()), os.MkdirAll(filepath.Dir(d.socket()), 0o755))
	if err != nil {
		return err
	}
	for _, c := range p.Recipe.Containers {
		var variables strings.Builder
		for _, name := range slices.Sorted(maps.Keys(c.Env)) {
			variables.WriteString(name + "=" + c.Env[name] + "\n")
		}
		err = errors.Join(err, os.WriteFile(d.environment(c.Name), []byte(variables.String()), 0o600))
		for i, file := range c.Files {
			path, owner := d.file(c.Name, i), r.HostUser(*c.User)
			err = errors.Join(err, os.WriteFile(path, []byte(file.Content), 0o444), os.Chown(path, owner, owner))
		}
		if c.Script != "" {
			err = errors.Join(err, os.WriteFile(d.file(c.Name, len(c.Files)), []byte(c.Script), 0o444))
		}
	}
	return err
}

func containerName(app, container string) string { return "grange-" + app + "." + container }

func appLabel(app string) string { return "org.grange.app=" + app }

// scriptPath is where a container has its recipe's script. In an argument, all users of the machine could read it.
const scriptPath = "/grange-start"

// createArguments are those of "podman create" for the index-th container.
func createArguments(r *application.Record, p *plan, index int) []string {
	c, dir := p.Recipe.Containers[index], runDirOf(r.Name)
	args := []string{
		"create", noEvents, "--name", containerName(r.Name, c.Name), "--label", appLabel(r.Name), "--pull", "never",
		"--user", fmt.Sprint(*c.User, ":", *c.User), "--security-opt", "no-new-privileges",
		"--cgroups", "disabled", "--ulimit", "host", "--oom-score-adj", "500", "--systemd", "false", "--sdnotify", "ignore",
		"--log-driver", "none", "--no-healthcheck", "--image-volume", "ignore", "--http-proxy=false",
		"--env-file", dir.environment(c.Name),
	}
	if *c.User != 0 {
		args = append(args, "--cap-drop", "all")
	}
	if index == 0 {
		args = append(args, namespaceArguments(r, p)...)
	} else {
		first := "container:" + containerName(r.Name, p.Recipe.Containers[0].Name)
		args = append(args, "--userns", first, "--network", first)
	}
	if p.Recipe.Database != nil {
		args = append(args, "--volume", filepath.Dir(dir.socket())+":"+application.DatabaseSocket+":ro")
	}
	for _, path := range c.Tmpfs {
		args = append(args, "--tmpfs", path+":rw,exec,size=64m,mode=755,U") // U gives it to the container's user
	}
	for i, file := range c.Files {
		args = append(args, "--volume", dir.file(c.Name, i)+":"+file.Path+":ro")
	}
	image := ownTag(p.Images[c.Name].Digest)
	if c.Script == "" {
		return append(args, image)
	}
	return append(args, "--volume", dir.file(c.Name, len(c.Files))+":"+scriptPath+":ro", "--entrypoint", "/bin/sh", image,
		"-e", scriptPath)
}

// namespaceArguments give the first container its users, its network and the directory.
func namespaceArguments(r *application.Record, p *plan) []string {
	users := fmt.Sprint("0:", r.HostUser(0), ":", application.UserCount)
	// Unlike Podman's own, slirp4netns's port handler keeps the address of a UDP sender.
	args := []string{
		"--uidmap", users, "--gidmap", users, "--network", "slirp4netns:allow_host_loopback=false,port_handler=slirp4netns",
	}
	for i, port := range p.Recipe.TCPPorts() {
		args = append(args, "--publish", fmt.Sprint(loopback(r.ContainerPort(i)), ":", port))
	}
	for _, port := range p.Recipe.Ports {
		if port.Protocol == "udp" {
			args = append(args, "--publish", fmt.Sprintf("%d:%[1]d/udp", port.Number))
		}
	}
	for _, host := range p.Hosts {
		args = append(args, "--add-host", host)
	}
	if d := p.Recipe.Directory; d != nil {
		args = append(args, "--volume", runDirOf(r.Name).data()+":"+d.Path)
	}
	return args
}

// createContainers returns their names, for startScript.
func createContainers(ctx context.Context, r *application.Record, p *plan) (names []string, _ error) {
	for i, c := range p.Recipe.Containers {
		if err := run(ctx, "podman", createArguments(r, p, i)...); err != nil {
			return nil, err
		}
		names = append(names, containerName(r.Name, c.Name))
	}
	return names, nil
}

// removeContainers removes all of an application's containers, also those that a crash has left.
func removeContainers(ctx context.Context, app string) error {
	ids, err := output(ctx, "podman", "ps", "--all", "--quiet", "--filter", "label="+appLabel(app))
	for id := range strings.FieldsSeq(ids) {
		err = errors.Join(err, run(ctx, "podman", "rm", noEvents, "--force", "--ignore", "--depend", "--time", "0", id))
	}
	return err
}
