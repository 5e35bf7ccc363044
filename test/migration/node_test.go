//go:build migration

package migration

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// ports are those of every node, by the name in the flag --NAME-listen.
var ports = map[string]string{
	"s3": "3900", "rpc": "3901", "web": "3902", "admin": "3903", "k2v": "3904", "console": "8080", "dav": "5232",
	"sftp": "2022", "smtp": "25", "submission": "587", "imap": "143", "managesieve": "4190", "ldap": "389",
}

// node is a process of the program with all services on, at a loopback address of its own.
type node struct {
	t       testing.TB
	host    string
	dataDir string
	args    []string
	process *process
}

// startNode starts a cluster of one node. args are added to "grange server".
func startNode(t testing.TB, args ...string) *node { return startCluster(t, 1, args...)[0] }

// startCluster starts nodes in as many zones, with an encryption key and the administrator "root1".
func startCluster(t testing.TB, size int, args ...string) []*node {
	t.Helper()
	key := make([]byte, 32)
	rand.Read(key)
	keyFile := filepath.Join(newDirectory(t), "key")
	must(t, os.WriteFile(keyFile, []byte(base64.StdEncoding.EncodeToString(key)), 0o600))
	nodes := make([]*node, size)
	for i := range nodes {
		n := &node{t: t, host: newHost(), dataDir: filepath.Join(newDirectory(t), "data")}
		n.args = []string{
			"server", "--data-dir", n.dataDir, "--encryption-key-file", keyFile, "--zone", fmt.Sprint("zone", i),
			"--capacity", "10GiB", "--lan-discovery=false", "--mail-host", "mail." + mailDomain,
			"--mail-resolver", "127.0.0.1:9", "--mail-trusted-clients", "127.0.0.0/8",
			"--mail-private-targets", "127.0.0.0/8",
		}
		for service := range ports {
			n.args = append(n.args, "--"+service+"-listen", n.address(service))
		}
		n.args = append(n.args, args...)
		if i == 0 {
			n.start()
			password := writeFile(t, filepath.Join(newDirectory(t), "password"), "correct-horse-battery")
			n.grange("person", "create", "root1", "--administrator", "--password-file", password)
		} else {
			n.start("--join", strings.TrimSpace(nodes[0].grange("node", "invite", "--accept")))
		}
		nodes[i] = n
	}
	if size > 1 {
		nodes[0].grange("layout", "apply", "--yes")
		for _, n := range nodes {
			n.waitUntilHealthy()
		}
	}
	return nodes
}

// address is the host and port of a service.
func (n *node) address(service string) string { return net.JoinHostPort(n.host, ports[service]) }

func (n *node) url(service string) string { return "http://" + n.address(service) }

func (n *node) tokenFile() string { return filepath.Join(n.dataDir, "admin-token") }

func (n *node) start(args ...string) {
	n.t.Helper()
	cmd := exec.CommandContext(context.Background(), *grangeProgram, append(n.args, args...)...)
	n.process = startServer(n.t, cmd, n.address("admin"))
	eventually(n.t, "the node serves", func() error {
		_, err := n.try("person", "list")
		return err
	})
}

// kill is a power cut.
func (n *node) kill() { n.process.kill() }

func (n *node) waitUntilHealthy() {
	n.t.Helper()
	eventually(n.t, "the cluster is healthy", func() error {
		_, err := n.try("status", "--check")
		return err
	})
}

// command is a command of the program that speaks to this node.
func (n *node) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(n.t.Context(), *grangeProgram, args...)
	cmd.Env = append(os.Environ(), "GRANGE_DATA_DIR="+n.dataDir)
	return cmd
}

// try runs a command and returns its standard output. Its error has both outputs, and wraps an *exec.ExitError.
func (n *node) try(args ...string) (string, error) {
	cmd := n.command(args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("grange %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

// grange runs a command that must succeed.
func (n *node) grange(args ...string) string {
	n.t.Helper()
	out, err := n.try(args...)
	must(n.t, err)
	return out
}

// incomplete runs a command that must end with exit code 1, and checks that its output has each of the texts.
func (n *node) incomplete(args []string, texts ...string) {
	n.t.Helper()
	_, err := n.try(args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 {
		n.t.Fatalf("grange %s: got %v, want exit code 1", strings.Join(args, " "), err)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			n.t.Errorf("want %q in the output of %v", text, err)
		}
	}
}

// writePlan writes a plan file with the entries, and returns its path.
func writePlan(t testing.TB, entries ...string) string {
	return writeFile(t, filepath.Join(newDirectory(t), "plan.toml"), strings.Join(entries, "\n"))
}
