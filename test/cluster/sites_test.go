//go:build cluster

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/test/cluster/fleet"
)

// webAddress is where the nodes show sites, each on its own host.
const webAddress = "127.0.0.1:3902"

// visit looks at the page of the site through a node. gone tells that the node ended meanwhile, or is down.
func visit(ctx context.Context, n *fleet.Node, path string) (status int, text string, gone error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+webAddress+path, http.NoBody)
	if err != nil {
		return 0, "", err
	}
	r.Host = "blog.localhost"
	resp, err := n.Client().Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body), err
}

// A site is deployed again and again, through one node after the other, while homes are lost in turn. Whoever asks a
// node that lives gets a whole page, and never one that is older than a deploy that had ended before.
func TestASiteIsWholeWhileHomesAreLost(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{Network: three(), Args: []string{"--web-listen", webAddress}})
	ctx := t.Context()
	grange := func(args ...string) string {
		t.Helper()
		var errs []error
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			for _, n := range f.Nodes {
				out, err := n.Grange(ctx, args...)
				if err == nil {
					return out
				}
				errs = append(errs, err)
			}
		}
		t.Fatalf("%v: %v", args, errors.Join(errs[max(0, len(errs)-3):]...))
		return ""
	}
	grange("account", "create", "ada")
	grange("site", "create", "blog", "--account", "ada")
	dir := t.TempDir()
	deploy := func(n int) {
		page := strings.Repeat(fmt.Sprintf("%04d ", n), 4000)
		for _, name := range []string{"index.html", "again.html"} {
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(page), 0o600))
		}
		grange("site", "deploy", dir, "blog")
	}
	deploy(0)

	stopKilling, stop := context.WithCancel(ctx)
	killed := make(chan error, 1)
	kills := 0
	go func() {
		n, err := killer(stopKilling, t, f, pick(7*time.Second, 20*time.Second), 3*time.Second)
		kills = n
		killed <- err
	}()
	var deployed, pages atomic.Int64
	var visitors sync.WaitGroup
	done := make(chan struct{})
	for i := range 6 {
		visitors.Go(func() {
			for turn := i; ; turn++ {
				select {
				case <-done:
					return
				case <-time.After(thinkTime(10 * time.Millisecond)):
				}
				least := deployed.Load()
				status, text, gone := visit(ctx, f.Nodes[turn%len(f.Nodes)], []string{"/", "/again"}[turn%2])
				if gone != nil {
					time.Sleep(50 * time.Millisecond)
					continue
				}
				got, err := strconv.ParseInt(text[:min(4, len(text))], 10, 64)
				if status != http.StatusOK || err != nil || got < least || text != strings.Repeat(text[:5], 4000) {
					t.Errorf("after deploy %d a visitor got %d %.60q", least, status, text)
					return
				}
				pages.Add(1)
			}
		})
	}
	until := time.Now().Add(pick(20*time.Second, 3*time.Minute))
	n := 1
	for ; time.Now().Before(until); n++ {
		deploy(n)
		deployed.Store(int64(n))
	}
	close(done)
	visitors.Wait()
	stop()
	must(t, <-killed)
	t.Logf("%d deploys, %d pages, %d kills", n, pages.Load(), kills)
	if kills == 0 || pages.Load() == 0 {
		t.Error("nothing was tried")
	}
	must(t, f.Mend(ctx))
	grange("site", "rollback", "blog", "1")
	for _, node := range f.Nodes {
		if _, text, err := visit(ctx, node, "/"); err != nil || !strings.HasPrefix(text, "0000 ") {
			t.Errorf("after going back node %d shows %.20q, %v", node.Number, text, err)
		}
	}
}
