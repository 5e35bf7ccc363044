//go:build accept

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/test/cluster/fleet"
)

var (
	full        = flag.Bool("console.full", false, "every number as large as promised")
	programFlag = flag.String("console.program", "", "test this program instead of building one")
)

// sharedDir holds what several tests use: the program, and the filled store.
var sharedDir string

func TestMain(m *testing.M) {
	var err error
	if sharedDir, err = os.MkdirTemp("", "grange-console"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(sharedDir)
	m.Run()
	printScriptFailures()
}

// cluster is three nodes of the real program on loopback, behind one address. Its people are "ada", an administrator,
// and "bob". Scripts are told its exported fields.
type cluster struct {
	URL     string `json:"url"`
	Door    string `json:"door"`    // where browsers find all names under localhost by HTTPS
	Control string `json:"control"` // kills and starts nodes: see machine in look.js
	Dir     string `json:"dir"`     // for files of the test
	Full    bool   `json:"full"`
	Program string `json:"program"`
	Host    string `json:"host"`    // address of the first node
	DataDir string `json:"dataDir"` // of the first node

	t     *testing.T
	nodes []*node
	flags []string // of each node
}

// node is a machine of a cluster. Each has an address of its own, so that its ports are still free after a kill.
type node struct {
	name, zone, host, dir string

	mu      sync.Mutex
	process *exec.Cmd // nil: it does not run
}

// newCluster starts "attic" in amsterdam, "basement" in berlin and "cupboard" in copenhagen. Browsers are led to the
// first of them that runs.
func newCluster(t *testing.T, flags ...string) *cluster {
	t.Helper()
	c := prepareCluster(t)
	c.flags = flags
	c.must(c.start(c.nodes[0]))
	for _, n := range []*node{c.add("basement", "berlin"), c.add("cupboard", "copenhagen")} {
		c.must(c.start(n, "--join", strings.TrimSpace(c.grange("node", "invite", "--accept"))))
	}
	c.grange("layout", "apply", "--yes")
	file := filepath.Join(c.Dir, "password")
	c.must(os.WriteFile(file, []byte(adasPassword), 0o600))
	c.grange("person", "create", "ada", "--administrator", "--password-file", file)
	c.grange("person", "create", "bob", "--password-file", file)
	c.must(c.await(c.nodes[0], "status", "--check"))
	return c
}

// prepareCluster starts the reverse proxy and the control server of a cluster whose only node, "attic", is stopped.
func prepareCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, Dir: t.TempDir(), URL: "https://barn.localhost", Full: *full, Program: build(t)}
	first := c.add("attic", "amsterdam")
	c.Host, c.DataDir = first.host, first.dir

	proxy := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "any-node" },
		Transport: &http.Transport{DialContext: c.dial, MaxIdleConnsPerHost: 16},
	}
	door := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Else net/http closes the request's body with the first byte of the response, and if the proxy has not yet seen
		// the end of an upload, it breaks the response off.
		_ = http.NewResponseController(w).EnableFullDuplex()
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(door.Close)
	control := httptest.NewServer(http.HandlerFunc(c.control))
	t.Cleanup(control.Close)
	c.Door, c.Control = door.Listener.Addr().String(), control.URL
	return c
}

var buildOnce = sync.OnceValues(func() (string, error) {
	if *programFlag != "" {
		return *programFlag, nil
	}
	program := filepath.Join(sharedDir, "grange")
	said, err := exec.CommandContext(context.Background(), "go", "build", "-o", program, "grange/cmd/grange").
		CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build the program: %w\n%s", err, said)
	}
	return program, nil
})

// build makes the real program.
func build(t *testing.T) string {
	t.Helper()
	program, err := buildOnce()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// add prepares a node, and does not start it.
func (c *cluster) add(name, zone string) *node {
	n := &node{
		name: name, zone: zone, dir: filepath.Join(c.Dir, name),
		host: fmt.Sprintf("127.%d.%d.%d", 1+rand.N(250), rand.N(250), 2+len(c.nodes)),
	}
	c.nodes = append(c.nodes, n)
	c.t.Cleanup(func() {
		n.kill()
		if log, _ := os.ReadFile(n.dir + ".log"); c.t.Failed() {
			c.t.Logf("the end of the log of %s:\n%s", n.name, log[max(0, len(log)-1500):])
		}
	})
	return n
}

// start returns when the node answers.
func (c *cluster) start(n *node, more ...string) error {
	log, err := os.OpenFile(n.dir+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.CommandContext(c.t.Context(), c.Program, slices.Concat([]string{
		"server", "--data-dir", n.dir, "--name", n.name, "--zone", n.zone, "--capacity", "20GB",
		"--s3-listen", n.host + ":13900", "--rpc-listen", n.host + ":13901", "--web-listen", n.host + ":13902",
		"--admin-listen", n.host + ":13903", "--console-listen", n.host + ":13905", "--web-domain", "sites.localhost",
		"--console-domain", "barn.localhost", "--console-name", "Les Granges de l’Yvette",
		"--dav-domain", "dav.localhost", "--dav-listen", n.host + ":13906",
		"--smtp-listen", n.host + ":13925", "--imap-listen", n.host + ":13943", "--mail-resolver", n.host + ":13953",
		"--submission-listen", n.host + ":13987", "--sftp-listen", n.host + ":13922",
	}, c.flags, more)...)
	process.Stdout, process.Stderr = log, log
	if err := process.Start(); err != nil {
		return err
	}
	n.mu.Lock()
	n.process = process
	n.mu.Unlock()
	return c.await(n, "status")
}

func (n *node) kill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		n.process.Process.Kill()
		n.process.Wait()
		n.process = nil
	}
}

// grange runs a command at the first node, and gives what it printed.
func (c *cluster) grange(args ...string) string {
	c.t.Helper()
	said, err := c.try(c.nodes[0], args...)
	c.must(err)
	return said
}

func (c *cluster) try(n *node, args ...string) (string, error) {
	said, err := exec.CommandContext(c.t.Context(), c.Program, append(args, "--data-dir", n.dir)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("grange %v at %s: %w\n%s%s", args, n.name, err, said, exit.Stderr)
	}
	return string(said), err
}

// await repeats a command until it succeeds.
func (c *cluster) await(n *node, args ...string) error {
	for began := time.Now(); ; fleet.Backoff(c.t.Context(), began) {
		if _, err := c.try(n, args...); err == nil || time.Since(began) > 2*time.Minute {
			return err
		}
	}
}

// dial connects to the first node that runs, as a browser does with a name that has several addresses.
func (c *cluster) dial(ctx context.Context, network, _ string) (conn net.Conn, err error) {
	for _, n := range c.nodes {
		if conn, err = new(net.Dialer).DialContext(ctx, network, n.host+":13902"); err == nil {
			break
		}
	}
	return conn, err
}

func (c *cluster) control(w http.ResponseWriter, r *http.Request) {
	for _, n := range c.nodes {
		switch r.URL.Path {
		case "/kill/" + n.name:
			n.kill()
			return
		case "/start/" + n.name:
			if err := c.start(n); err != nil { //nolint:contextcheck // the node outlives the request
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
			return
		}
	}
	http.NotFound(w, r)
}
