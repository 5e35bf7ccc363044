//go:build accept && compare

package accept

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	idleSettling = 20 * time.Second
	idleWindow   = 30 * time.Second
)

// idleCounters are totals of three nodes.
type idleCounters struct {
	bytes, packets int // on loopback, with IP and TCP headers
	wakeUps        int // voluntary context switches of all threads
}

var voluntarySwitches = regexp.MustCompile(`(?m)^voluntary_ctxt_switches:\s*(\d+)`)

func readIdleCounters(t *testing.T, nodes []*server) (c idleCounters) {
	devices, err := os.ReadFile("/proc/net/dev")
	must(t, err)
	_, loopback, _ := strings.Cut(string(devices), " lo:")
	c.bytes = atoi(t, strings.Fields(loopback)[0])
	c.packets = atoi(t, strings.Fields(loopback)[1])
	for _, n := range nodes {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", n.proc.cmd.Process.Pid))
		must(t, err)
		for _, thread := range threads {
			status, err := os.ReadFile(thread)
			must(t, err)
			c.wakeUps += atoi(t, string(voluntarySwitches.FindSubmatch(status)[1]))
		}
	}
	return c
}

func TestCompareIdleCluster(t *testing.T) {
	var nodes []*server
	for _, zone := range []string{"a", "b", "c"} {
		args := []string{"--name", zone, "--zone", zone, "--capacity", "10GiB", "--reads", "lease"}
		if len(nodes) > 0 {
			args = append(args, "--join", strings.TrimSpace(nodes[0].grange("node", "invite", "--accept")))
		}
		nodes = append(nodes, start(t, with(args...), func(s *server) { s.env = nil }))
	}
	nodes[0].grange("layout", "apply", "--yes")
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		out, _, err := nodes[0].tryGrange("status", "--check")
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the cluster is not healthy:\n%s", out)
		}
	}
	time.Sleep(idleSettling)
	before := readIdleCounters(t, nodes)
	time.Sleep(idleWindow)
	after := readIdleCounters(t, nodes)
	perSecond := func(count int) float64 { return float64(count) / idleWindow.Seconds() }
	fmt.Printf("%-30s %.0f MB a day and %.0f packets a second together; each wakes %.0f times a second\n",
		"three idle nodes", perSecond(after.bytes-before.bytes)*86400/1e6, perSecond(after.packets-before.packets),
		perSecond(after.wakeUps-before.wakeUps)/float64(len(nodes)))
}
