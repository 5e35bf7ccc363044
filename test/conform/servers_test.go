//go:build conform

package conform

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"grange/internal/lib/freeport"
)

var grangeFlag = flag.String("conform.grange", "", "the grange binary under test; built from the source if empty")

// The key that every server is given at its first start.
const (
	accessKey = "AKIACONFORM000000001"
	secretKey = "conform/of+grange=to-what-is-documented"
	region    = "us-east-1"
)

const adminToken = "the-admin-token-of-the-conformance-tests"

// lifecycleDay is how long a day of lifecycle rules takes.
const lifecycleDay = time.Second

// deployment is a cluster that the behaviours run against, started when the first of them needs it.
type deployment struct {
	name  string
	count int
	// prepareBucket, if set, runs before a behaviour uses its new bucket.
	prepareBucket func(*world)

	once  sync.Once
	err   error
	nodes []*node
	guest credential // of another account
}

// credential is a key with its secret.
type credential struct{ id, secret string }

var deployments = []*deployment{
	{name: "one node", count: 1},
	{name: "three nodes", count: 3},
	{name: "trees", count: 1, prepareBucket: (*world).convertToTree},
}

// grangeBinary is the program under test, and tempRoot the directory of everything that a run writes.
var grangeBinary, tempRoot string

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(runAll(m))
}

func runAll(m *testing.M) int {
	err := prepare()
	defer os.RemoveAll(tempRoot)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	// The larger one forms while the smaller one is used.
	var forming sync.WaitGroup
	for _, d := range deployments {
		forming.Go(func() { d.once.Do(d.start) })
	}
	code := m.Run()
	forming.Wait()
	for _, d := range deployments {
		if !d.stop() || d.err != nil {
			code = max(code, 1)
		}
	}
	return code
}

// prepare makes the directory and finds the program. The directory is in memory where there is such a place: what
// survives a power cut is shown elsewhere.
func prepare() (err error) {
	parent := os.Getenv("TMPDIR")
	if _, err := os.Stat("/dev/shm"); err == nil && parent == "" {
		parent = "/dev/shm"
	}
	if tempRoot, err = os.MkdirTemp(parent, "conform"); err != nil {
		return err
	}
	// Objects are encrypted, as they are on AWS.
	var key [32]byte
	_, _ = rand.Read(key[:]) // never fails
	if err := os.WriteFile(filepath.Join(tempRoot, "encryption-keys"),
		[]byte(base64.StdEncoding.EncodeToString(key[:])+"\n"), 0o600); err != nil {
		return err
	}
	if *grangeFlag != "" {
		grangeBinary, err = filepath.Abs(*grangeFlag)
		return err
	}
	grangeBinary = filepath.Join(tempRoot, "grange")
	build := exec.CommandContext(context.Background(), "go", "build", "-o", grangeBinary, "grange/cmd/grange")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build grange: %w\n%s", err, out)
	}
	return nil
}

// start forms the cluster as an administrator would: one node, invitations for the others, a layout.
func (d *deployment) start() { d.err = d.form() }

func (d *deployment) form() error {
	for i := range d.count {
		n := &node{
			zone: fmt.Sprintf("zone-%d", i+1),
			dir:  filepath.Join(tempRoot, fmt.Sprintf("%s-%d", strings.ReplaceAll(d.name, " ", "-"), i+1)),
		}
		d.nodes = append(d.nodes, n)
		join := ""
		if i > 0 {
			token, err := d.nodes[0].grange("node", "invite", "--accept")
			if err != nil {
				return err
			}
			join = strings.TrimSpace(token)
		}
		if err := n.start(join); err != nil {
			return err
		}
	}
	if d.count > 1 {
		if _, err := d.nodes[0].grange("layout", "apply", "--yes"); err != nil {
			return err
		}
	}
	if err := d.settle(); err != nil {
		return err
	}
	return d.makeGuest()
}

// settle waits until every node is a full member of the cluster.
func (d *deployment) settle() error {
	deadline := time.Now().Add(2 * time.Minute)
	for {
		_, err := d.nodes[0].grange("status", "--check")
		if err == nil || d.count == 1 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the cluster of %s is not well after two minutes: %w", d.name, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// makeGuest makes an account besides the one that owns the buckets.
func (d *deployment) makeGuest() error {
	out, err := d.nodes[0].grange("key", "create", "--name", "guest", "--account", "guest", "--json")
	if err != nil {
		return err
	}
	var key struct {
		ID     string `json:"id"`
		Secret string `json:"secret"`
	}
	if err := json.Unmarshal([]byte(out), &key); err != nil || key.ID == "" || key.Secret == "" {
		return fmt.Errorf("no key in %q: %w", out, cmp.Or(err, errors.New("empty")))
	}
	d.guest = credential{key.ID, key.Secret}
	return nil
}

// stop ends the nodes, and says whether their logs tell of nothing that must not happen.
func (d *deployment) stop() bool {
	well := true
	for _, n := range d.nodes {
		n.kill()
		for line := range strings.Lines(n.log()) {
			if strings.Contains(line, "panic") || strings.HasPrefix(line, "fatal error:") {
				fmt.Fprintf(os.Stderr, "%s of %s: %s", n.zone, d.name, line)
				well = false
			}
		}
	}
	if d.err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", d.name, d.err)
	}
	return well
}

// node is a server process.
type node struct {
	zone, dir string
	s3, admin string // host:port
	cmd       *exec.Cmd
	done      chan struct{} // closed when the process has ended
}

// start starts the server and waits until it serves requests.
func (n *node) start(join string) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	var addresses [5]string
	for i := range addresses {
		var err error
		if addresses[i], err = freeAddress(); err != nil {
			return err
		}
	}
	n.s3, n.admin = addresses[0], addresses[1]
	args := []string{
		"server", "--zone", n.zone, "--capacity", "4GiB", "--reserve-space", "64MiB", "--s3-listen", n.s3, "--admin-listen",
		n.admin,
		"--rpc-listen", addresses[2], "--web-listen", addresses[3], "--k2v-listen", addresses[4], "--region", region,
	}
	if join != "" {
		args = append(args, "--join", join)
	}
	log, err := os.Create(n.logPath())
	if err != nil {
		return err
	}
	defer log.Close()
	n.cmd = exec.CommandContext(context.Background(), grangeBinary, args...)
	n.cmd.Env = append(n.environment(), "GRANGE_ACCESS_KEY="+accessKey, "GRANGE_SECRET_KEY="+secretKey,
		"GRANGE_ENCRYPTION_KEY_FILE="+filepath.Join(tempRoot, "encryption-keys"), "GRANGE_LIFECYCLE_DAY="+
			lifecycleDay.String())
	n.cmd.Stdout, n.cmd.Stderr = log, log
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.cmd.Start(); err != nil {
		return err
	}
	n.done = make(chan struct{})
	go func() {
		defer close(n.done)
		_ = n.cmd.Wait() // it is killed in the end
	}()
	return n.wait()
}

func (n *node) wait() error {
	deadline := time.After(time.Minute)
	for !n.healthy() {
		select {
		case <-n.done:
			return fmt.Errorf("the server of %s ended while starting:\n%s", n.zone, n.log())
		case <-deadline:
			return fmt.Errorf("the server of %s does not serve after a minute:\n%s", n.zone, n.log())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

func (n *node) healthy() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.admin+"/health", http.NoBody)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func (n *node) kill() {
	if n.cmd == nil || n.done == nil {
		return
	}
	_ = n.cmd.Process.Kill() // it may have ended
	<-n.done
}

func (n *node) logPath() string { return filepath.Join(n.dir, "log") }

func (n *node) log() string {
	b, err := os.ReadFile(n.logPath())
	if err != nil {
		return ""
	}
	return string(b)
}

// environment has nothing of the user's settings.
func (n *node) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + n.dir, "TMPDIR=" + n.dir, "LC_ALL=C.UTF-8", "GRANGE_DATA_DIR=" +
		filepath.Join(n.dir, "data"), "GRANGE_ADMIN_TOKEN=" + adminToken}
}

// grange runs a subcommand against the node and gives its standard output.
func (n *node) grange(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, grangeBinary, args...)
	cmd.Env = n.environment()
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("grange %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(errOut.String()))
	}
	return out.String(), nil
}

func freeAddress() (string, error) {
	address, err := freeport.Pick(context.Background(), netip.MustParseAddr("127.0.0.1"))
	return address.String(), err
}
