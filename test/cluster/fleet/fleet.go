//go:build linux

package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"grange/test/geonet/wan"
)

// The key that every fleet has, and the region it signs for.
const (
	AccessKey = "AKIAFLEET00000000001"
	SecretKey = "fleet/of+grange=nodes"
	Region    = "grange"
)

// Ports of each node, on its own host.
const (
	s3Port    = "3900"
	rpcPort   = "3901"
	adminPort = "3903"
)

// Config describes a fleet.
type Config struct {
	// Binary is the program under test.
	Binary string
	// Dir takes the data directories and the logs.
	Dir string
	// Network is how the towns lie: a host for each node, with the zones of the nodes.
	Network wan.Config
	// Args are added to the command line of every server.
	Args []string
	// Reads are the values of cluster.reads, given to the nodes in turn; empty: the default.
	Reads []string
	// AsInstalled lets the nodes listen as they do without settings, and see for themselves where they are: for nodes
	// that move.
	AsInstalled bool
	// Names are what people call the nodes; empty: as the nodes choose.
	Names []string
	// Capacity is what each node offers; empty means 10GiB.
	Capacity string
	// SmallDisks gives the nodes with these numbers a data directory of limited size, in bytes, which can be filled.
	SmallDisks map[int]int64
	// SkipSyncs answers the nodes' syncs without the disk; they can still be delayed or failed. What a killed process has
	// written stays in the page cache either way.
	SkipSyncs bool
	// Patience is how long a cluster may take to form, and a node to start; 0 means two minutes.
	Patience time.Duration
	// Log is told what happens.
	Log func(format string, args ...any)
}

// Fleet is a cluster of nodes, numbered from 1 as their hosts are.
type Fleet struct {
	Net   *wan.Net
	Nodes []*Node // without a number 0: Nodes[0] is node 1

	c       Config
	endNet  context.CancelFunc
	netDone chan error
}

// Missing says why a fleet cannot run here; it is empty when it can.
func Missing() string {
	if os.Geteuid() != 0 {
		return "laying out namespaces needs root"
	}
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		return "this machine has no TUN devices"
	}
	return ""
}

// New lays out the network, and prepares nodes that do not run. Close must be called in the end; ctx does not end what
// it makes.
func New(ctx context.Context, c Config) (*Fleet, error) {
	c.Capacity = cmp.Or(c.Capacity, "10GiB")
	c.Patience = cmp.Or(c.Patience, 2*time.Minute)
	n, err := wan.Up(c.Network)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	f := &Fleet{Net: n, c: c, endNet: cancel, netDone: make(chan error, 1)}
	go func() { f.netDone <- n.Run(ctx) }()
	for i := 1; i <= c.Network.Hosts; i++ {
		node, err := newNode(f, i)
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		f.Nodes = append(f.Nodes, node)
	}
	return f, nil
}

// Start is New, Form and Healthy.
func Start(ctx context.Context, c Config) (*Fleet, error) {
	f, err := New(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := f.Form(ctx); err != nil {
		return f, err
	}
	return f, f.Healthy(ctx)
}

// Node is the node of a number, from 1.
func (f *Fleet) Node(number int) *Node { return f.Nodes[number-1] }

// Form starts the first node alone, invites the others, and applies the layout that they propose, as an administrator
// would.
func (f *Fleet) Form(ctx context.Context) error {
	began := time.Now()
	first := f.Node(1)
	if err := first.Start(ctx); err != nil {
		return err
	}
	for _, n := range f.Nodes[1:] {
		token, err := first.Grange(ctx, "node", "invite", "--accept")
		if err != nil { // the previous release accepts whoever comes
			token, err = first.Grange(ctx, "node", "invite")
		}
		if err != nil {
			return err
		}
		if err := n.Join(ctx, token); err != nil {
			return err
		}
	}
	if len(f.Nodes) > 1 {
		if _, err := first.Grange(ctx, "layout", "apply", "--yes"); err != nil {
			return err
		}
	}
	f.c.Log("a cluster of %d nodes was formed in %v", len(f.Nodes), time.Since(began).Round(time.Millisecond))
	return nil
}

// PollDelay grows with the time that a wait has lasted: an attempt often starts a process, which takes 50 ms of CPU.
func PollDelay(began time.Time) time.Duration {
	return min(max(time.Since(began)/4, 100*time.Millisecond), time.Second)
}

// Backoff pauses between two attempts of a wait, or until ctx ends.
func Backoff(ctx context.Context, began time.Time) {
	select {
	case <-ctx.Done():
	case <-time.After(PollDelay(began)):
	}
}

// eventually asks again and again, until the fleet's patience ends.
func (f *Fleet) eventually(ctx context.Context, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, f.c.Patience)
	defer cancel()
	for began := time.Now(); !holds(); Backoff(ctx, began) {
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// Mend ends all faults that Fleet and Net can make, and starts the nodes that are down.
func (f *Fleet) Mend(ctx context.Context) error {
	f.Net.Heal()
	var all []error
	for _, n := range f.Nodes {
		n.Slow(0)
		n.FailSyncs(0)
		all = append(all, n.Drain())
		if n.Running() {
			all = append(all, n.Resume())
		} else {
			all = append(all, n.Start(ctx))
		}
	}
	return errors.Join(all...)
}

// Panics are the lines of all logs that tell of a panic, a fatal error or a data race.
func (f *Fleet) Panics() (lines []string) {
	for _, n := range f.Nodes {
		for line := range strings.Lines(n.log()) {
			if strings.HasPrefix(line, "panic:") || strings.HasPrefix(line, "fatal error:") ||
				strings.Contains(line, "DATA RACE") {
				lines = append(lines, fmt.Sprintf("node %d: %s", n.Number, strings.TrimSpace(line)))
			}
		}
	}
	return lines
}

// Errors are the last lines of every log that tell of one, such as why a request was answered with 500.
func (f *Fleet) Errors(lines int) (found []string) {
	for _, n := range f.Nodes {
		var all []string
		for line := range strings.Lines(n.log()) {
			if strings.Contains(line, " level=ERROR ") {
				all = append(all, fmt.Sprintf("node %d: %s", n.Number, strings.TrimSpace(line)))
			}
		}
		found = append(found, all[max(0, len(all)-lines):]...)
	}
	return found
}

// Tails are the last lines of every log, for a test that failed.
func (f *Fleet) Tails(lines int) string {
	var b strings.Builder
	for _, n := range f.Nodes {
		all := strings.SplitAfter(n.log(), "\n")
		fmt.Fprintf(&b, "── node %d, %s\n%s", n.Number, n.logPath, strings.Join(all[max(0, len(all)-lines):], ""))
	}
	return b.String()
}

// Close kills the nodes and takes the network down. Logs and data stay.
func (f *Fleet) Close() error {
	var all []error
	for _, n := range f.Nodes {
		if n.Running() {
			all = append(all, n.Resume(), n.Kill())
		}
	}
	f.endNet()
	all = append(all, <-f.netDone)
	for _, n := range f.Nodes {
		all = append(all, n.unmount())
	}
	return errors.Join(append(all, f.Net.Down())...)
}

func (c *Config) nodeDir(number int) string {
	return filepath.Join(c.Dir, fmt.Sprintf("node%d", number))
}
