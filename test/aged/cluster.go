//go:build linux

package aged

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/format"
	"grange/internal/ops/health"
	"grange/test/cluster/fleet"
)

// Password is everybody's, and the passphrase of the backups.
const Password = "correct-horse-battery"

// waitTimeout bounds each wait for a condition.
const waitTimeout = 90 * time.Second

var services = strings.Fields("s3 web web-tls admin k2v console dav sftp smtp submission imap managesieve etcd")

type nodeProcess struct {
	name, dir string
	// rpcPort stays for life. The ports of the services begin at ports.
	rpcPort, ports int
	cmd            *exec.Cmd
}

// Cluster runs nodes on loopback. Its first node serves the clients, at addresses that outlast restores and recoveries.
type Cluster struct {
	*testing.T

	// Program is what nodes start as, and what commands run.
	Program string
	// ClockOffset is how far ahead the clocks of nodes are that start from now on.
	ClockOffset time.Duration

	remote     Remote // nil: the nodes are this cluster's own
	flags      []string
	frontPorts int
	nodes      []*nodeProcess
	browsers   map[string]*Browser
}

// NewCluster starts one encrypted node.
func NewCluster(t *testing.T, program string, flags ...string) *Cluster {
	c := &Cluster{T: t, Program: program, frontPorts: newPortBlock()}
	key := base64.StdEncoding.EncodeToString([]byte("the key of the aged association."))
	c.flags = slices.Concat(flags, []string{"--encryption-key-file", c.File("keys", key+"\n")})
	c.StartEmpty()
	return c
}

// Must ends the test after an error.
func (c *Cluster) Must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// Await repeats an attempt until it succeeds.
func (c *Cluster) Await(what string, attempt func() error) {
	c.Helper()
	for began := time.Now(); ; fleet.Backoff(c.Context(), began) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Since(began) > waitTimeout {
			c.Fatalf("waiting for %s: %v", what, err)
		}
	}
}

// File writes a file into a new directory, and returns its path.
func (c *Cluster) File(name, content string) string {
	path := filepath.Join(c.TempDir(), name)
	c.Must(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// Address is where clients reach a service.
func (c *Cluster) Address(service string) string {
	if c.remote != nil {
		return c.remote.Address(service)
	}
	return loopback(c.frontPorts + slices.Index(services, service))
}

// AdminToken is that of the node which serves the clients.
func (c *Cluster) AdminToken() string {
	token, err := os.ReadFile(c.nodes[0].dir + "/data/admin-token")
	c.Must(err)
	return strings.TrimSpace(string(token))
}

func (c *Cluster) runAt(n *nodeProcess, command string) (string, error) {
	cmd := exec.CommandContext(c.Context(), c.Program, strings.Fields(command)...)
	cmd.Env = n.environment("GRANGE_DATA_DIR="+n.dir+"/data", "GRANGE_BACKUP_PASSPHRASE="+Password)
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("grange %s: %w: %s%s", command, err, out, &complaint)
	}
	return string(out), err
}

// Try runs a command of grange, whose words are separated by spaces, and returns its output.
func (c *Cluster) Try(command ...string) (string, error) {
	if c.remote != nil {
		return c.remote.Try(strings.Join(command, " "))
	}
	return c.runAt(c.nodes[0], strings.Join(command, " "))
}

// Run is Try for a command that must succeed.
func (c *Cluster) Run(command ...string) string {
	c.Helper()
	out, err := c.Try(command...)
	c.Must(err)
	return out
}

// ID is that of a "person", a "group" or an "account".
func (c *Cluster) ID(kind, name string) string {
	var shown struct{ ID string }
	c.Must(json.Unmarshal([]byte(c.Run(kind, "show --json", name)), &shown))
	return shown.ID
}

// AwaitOutput repeats a command until it prints a text.
func (c *Cluster) AwaitOutput(command, text string) {
	c.Helper()
	c.Await(fmt.Sprintf("%q from %q", text, command), func() error {
		if out, err := c.Try(command); !strings.Contains(out, text) {
			return fmt.Errorf("got %s (%w)", out, err)
		}
		return nil
	})
}

func (c *Cluster) addNode(ports int, flags ...string) {
	n := &nodeProcess{dir: c.TempDir(), rpcPort: newPortBlock(), ports: ports}
	n.name = fmt.Sprint("zone-", n.rpcPort)
	c.nodes = append(c.nodes, n)
	c.Cleanup(func() {
		isRunning := n.cmd != nil
		n.stop(syscall.SIGKILL)
		if log, err := os.ReadFile(n.dir + "/log"); err == nil && isRunning && c.Failed() {
			c.Logf("the log of %s ends with:\n%s", n.name, log[max(0, len(log)-1500):])
		}
	})
	c.launch(n, flags...)
}

func (c *Cluster) launch(n *nodeProcess, flags ...string) {
	args := []string{
		"server", "--data-dir", n.dir + "/data", "--name", n.name, "--zone", n.name, "--capacity", "1GiB",
		"--rpc-listen", loopback(n.rpcPort), "--mail-resolver", closedAddress, "--mail-trusted-clients", "127.0.0.1",
	}
	for i, service := range services {
		if service != "web-tls" || slices.Contains(c.flags, "--acme-email") {
			args = append(args, "--"+service+"-listen", loopback(n.ports+i))
		}
	}
	log, err := os.OpenFile(n.dir+"/log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	c.Must(err)
	defer func() { c.Must(log.Close()) }()
	cmd := exec.CommandContext(c.Context(), c.Program, slices.Concat(args, c.flags, flags)...)
	cmd.Env = n.environment("GRANGE_LAN_DISCOVERY=false")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a test that times out runs no cleanup
	cmd.Stderr = log
	if c.ClockOffset == 0 {
		c.Must(cmd.Start())
	} else {
		c.Must(fleet.StartWithClock(cmd, c.ClockOffset))
	}
	n.cmd = cmd
}

// environment has none of the machine's settings or proxies. Fewer garbage collections make commands start faster.
func (n *nodeProcess) environment(more ...string) []string {
	return append(more, "PATH="+os.Getenv("PATH"), "HOME="+n.dir, "TMPDIR="+n.dir, "GRANGE_CONFIG="+os.DevNull, "GOGC=400")
}

func (n *nodeProcess) stop(signal syscall.Signal) {
	if n.cmd != nil {
		_ = n.cmd.Process.Signal(signal) // it may have ended
		_ = n.cmd.Wait()
		n.cmd = nil
	}
}

func (c *Cluster) awaitServing() {
	for _, n := range c.nodes {
		c.Await(n.name, func() error {
			_, err := c.runAt(n, "bucket list")
			return err
		})
	}
}

// Kill ends all nodes as a power cut does.
func (c *Cluster) Kill() {
	for _, n := range c.nodes {
		n.stop(syscall.SIGKILL)
	}
}

// StartEmpty replaces all nodes by one that has no data.
func (c *Cluster) StartEmpty() {
	c.Kill()
	c.nodes = nil
	c.browsers = map[string]*Browser{}
	c.addNode(c.frontPorts)
	c.awaitServing()
}

// Restart kills all nodes, and starts them again.
func (c *Cluster) Restart() {
	c.Kill()
	for _, n := range c.nodes {
		c.launch(n)
	}
	c.awaitServing()
}

// Grow adds nodes until there are three, and waits until each has all data.
func (c *Cluster) Grow() {
	if len(c.nodes) < 3 {
		for len(c.nodes) < 3 {
			c.addNode(newPortBlock(), "--join", strings.TrimSpace(c.Run("node invite --accept")))
		}
		c.awaitServing()
		c.Run("layout apply --yes")
	}
	c.AwaitOutput("status", "has its 3 copies")
	c.Await("three current voters in each group", c.checkReplicas)
}

func (c *Cluster) checkReplicas() error {
	out, err := c.Try("status --json")
	if err != nil {
		return err
	}
	var status health.Status
	c.Must(json.Unmarshal([]byte(out), &status))
	for _, g := range status.Whole.Groups {
		isBehind := func(m health.GroupMember) bool { return !m.Voter || m.Lag == nil || *m.Lag > 0 }
		if len(g.Members) != 3 || slices.ContainsFunc(g.Members, isBehind) {
			return fmt.Errorf("group %d has the members %+v", g.ID, g.Members)
		}
	}
	return nil
}

// FinishUpgrade waits until all nodes are known to run Program, raises the format, and waits until the members' home
// folders have file ids.
func (c *Cluster) FinishUpgrade() {
	c.AwaitOutput("upgrade finish --yes", fmt.Sprint("format ", format.Current))
	c.Await("file ids in all home folders", func() error {
		var listed admin.BucketList
		c.Must(json.Unmarshal([]byte(c.Run("bucket list --json")), &listed))
		for _, b := range listed.Buckets {
			if strings.HasSuffix(b.Name, "-files") && !b.FileIDs {
				return fmt.Errorf("%s has none", b.Name)
			}
		}
		return nil
	})
}

// Backup makes a backup at a new target, and returns that.
func (c *Cluster) Backup() string {
	target := c.TempDir()
	c.Run("backup init", target)
	c.Run("backup", target)
	return target
}

// Restore replaces the cluster by one node with the content of a backup. An administrator has used that node before.
func (c *Cluster) Restore(target string) {
	c.StartEmpty()
	c.Run("person create rescuer --administrator --password-file", c.File("password", Password))
	c.Browser("rescuer").Post("/files?do=home", "open", "yes")
	c.DAV("rescuer", "PROPFIND", syncRoot, "")
	c.IMAP("rescuer", "SELECT INBOX")
	c.Run("restore", target)
	c.Restart()
}

// Recover stops one of three nodes and calls lose. Then the other two are destroyed, and the first goes on alone.
func (c *Cluster) Recover(lose func()) {
	c.Grow()
	survivor, lost := c.nodes[2], c.nodes[0].name+","+c.nodes[1].name
	survivor.stop(syscall.SIGTERM)
	lose()
	c.Kill()
	c.nodes = []*nodeProcess{survivor}
	c.browsers = map[string]*Browser{}
	survivor.ports = c.frontPorts
	c.launch(survivor)
	c.Await("the recovery", func() error {
		_, err := c.Try("recover --lost", lost)
		return err
	})
	c.awaitServing()
}
