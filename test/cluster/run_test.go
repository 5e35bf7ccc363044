//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"grange/internal/admin"
)

const (
	writerArgument = "numbered-writer"
	writerAddress  = "127.0.0.1:8099"
	writerHost     = "writer.example.org"
)

// The test binary doubles as the program under "grange run".
func init() {
	if len(os.Args) == 2 && os.Args[1] == writerArgument {
		fmt.Println(writeNumberedObjects())
		os.Exit(1)
	}
}

// writeNumberedObjects writes the objects TOKEN/1, TOKEN/2, … for ever, whatever it is told, and answers HTTP requests
// with its token and the keys in its bucket. It first prints how many objects the earlier holders have left.
func writeNumberedObjects() error {
	token, bucket := os.Getenv("GRANGE_RUN_TOKEN"), os.Getenv("GRANGE_RUN_BUCKET")
	client, err := minio.New(strings.TrimPrefix(os.Getenv("AWS_ENDPOINT_URL"), "http://"),
		&minio.Options{Creds: credentials.NewEnvAWS(), Region: os.Getenv("AWS_REGION"), MaxRetries: 1})
	if err != nil {
		return err
	}
	list := func() (keys []string, err error) {
		for object := range client.ListObjectsIter(context.Background(), bucket, minio.ListObjectsOptions{Recursive: true}) {
			keys = append(keys, object.Key)
			err = errors.Join(err, object.Err)
		}
		return keys, err
	}
	found, err := list()
	if err != nil {
		return err
	}
	fmt.Println("writer-found", token, len(found), os.Getpid())
	go http.ListenAndServe(writerAddress, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		keys, err := list()
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(w, token, strings.Join(keys, " "))
	}))
	for n := 1; ; n++ {
		body := strings.NewReader("x")
		_, err := client.PutObject(context.Background(), bucket, fmt.Sprint(token, "/", n), body, 1, minio.PutObjectOptions{})
		if err == nil {
			fmt.Println("writer-stored", token, n)
		} else if minio.ToErrorResponse(err).StatusCode == http.StatusForbidden {
			fmt.Println("writer-refused", token, n)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// writerCluster is three sites that each run "grange run writer".
type writerCluster struct {
	*appCluster
	runners map[*appSite]*siteProgram
}

// writerEvent is a line that the program has printed.
type writerEvent struct {
	token      uint64
	count, pid int
}

func (c *writerCluster) events(s *appSite, kind string) (all []writerEvent) {
	for line := range strings.Lines(c.runners[s].log()) {
		var e writerEvent
		if n, _ := fmt.Sscanf(line, "writer-"+kind+" %d %d %d", &e.token, &e.count, &e.pid); n >= 2 {
			all = append(all, e)
		}
	}
	return all
}

// isRunning reports whether the last program that the site has started is still there.
func (c *writerCluster) isRunning(s *appSite) bool {
	starts := c.events(s, "found")
	return len(starts) > 0 && syscall.Kill(starts[len(starts)-1].pid, 0) == nil
}

// visit asks the program through the route at a site.
func (c *writerCluster) visit(s *appSite) (token uint64, keys []string, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+webAddress, http.NoBody)
	must(c.t, err)
	request.Host = writerHost
	response, err := s.Client().Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	words := strings.Fields(string(body))
	if err != nil || response.StatusCode != http.StatusOK || len(words) == 0 {
		return 0, nil, fmt.Errorf("%s, %w", response.Status, err)
	}
	token, err = strconv.ParseUint(words[0], 10, 64)
	return token, words[1:], err
}

// awaitWriter waits until a holder with a greater token has stored an object, and is behind the route at all the sites.
func (c *writerCluster) awaitWriter(after uint64, sites ...*appSite) (holder *appSite, token uint64) {
	c.t.Helper()
	soon(c.t, "a new holder writes and is behind the route", func() error {
		holder = nil
		for _, s := range c.sites {
			stored := c.events(s, "stored")
			if len(stored) > 0 && stored[len(stored)-1].token > max(after, token-min(token, 1)) {
				holder = s
				token = stored[len(stored)-1].token
			}
		}
		if holder == nil {
			return errors.New("none writes")
		}
		for _, s := range sites {
			if got, _, err := c.visit(s); err != nil || got != token {
				return fmt.Errorf("site %d leads to token %d, not %d: %w", s.Number, got, token, err)
			}
		}
		return nil
	})
	return holder, token
}

func (c *writerCluster) awaitStandbys(asked *appSite, count int) {
	c.t.Helper()
	soon(c.t, "the standbys are listed", func() error {
		var l admin.Lease
		out, err := asked.Grange(c.t.Context(), "lease", "show", "writer", "--json")
		if err != nil || json.Unmarshal([]byte(out), &l) != nil || len(l.Standbys) != count {
			return fmt.Errorf("%s%w", out, err)
		}
		return nil
	})
}

func (c *writerCluster) awaitStatus(asked *appSite, text string) {
	c.t.Helper()
	soon(c.t, "status says "+text, func() error {
		out, err := asked.Grange(c.t.Context(), "status")
		if !strings.Contains(out, text) {
			return fmt.Errorf("%s%w", out, err)
		}
		return nil
	})
}

// checkObjects fails if an acknowledged object is missing, or if a holder stored one after its successor had started.
func (c *writerCluster) checkObjects(asked *appSite) {
	c.t.Helper()
	var starts, acknowledged []writerEvent
	for _, s := range c.sites {
		starts = append(starts, c.events(s, "found")...)
		acknowledged = append(acknowledged, c.events(s, "stored")...)
	}
	stored := map[writerEvent]bool{}
	soon(c.t, "list the bucket", func() error {
		_, keys, err := c.visit(asked)
		for _, key := range keys {
			var e writerEvent
			fmt.Sscanf(key, "%d/%d", &e.token, &e.count)
			stored[e] = true
		}
		return err
	})
	for _, e := range acknowledged {
		if !stored[e] {
			c.t.Errorf("the acknowledged object %d/%d is missing", e.token, e.count)
		}
	}
	for _, start := range starts {
		earlier := 0
		for e := range stored {
			if e.token < start.token {
				earlier++
			}
		}
		if earlier != start.count {
			c.t.Errorf("holder %d found %d objects, but earlier holders have stored %d", start.token, start.count, earlier)
		}
	}
	c.t.Logf("%d holders, %d acknowledged objects", len(starts), len(acknowledged))
}

func TestProgramUnderALeaseHasOneWriterWhileSitesFail(t *testing.T) {
	sideBySide(t, lightLoad)
	c := &writerCluster{startAppCluster(t, "--web-listen", webAddress), map[*appSite]*siteProgram{}}
	self, err := os.Executable()
	must(t, err)
	ttl := pick("12s", "25s")
	for _, s := range c.sites {
		// The loop does what Restart=always does, should the program fail while the cluster recovers.
		c.runners[s] = s.startProgram("writer", nil, "sh", "-c", `while :; do "$@"; sleep 1; done`, "sh",
			binary, "run", "writer", "--ttl", ttl, "--", self, writerArgument)
	}
	c.sites[0].grange("route", "add", writerHost, "--to", "http://"+writerAddress, "--lease", "writer")
	holder, token := c.awaitWriter(0, c.sites...)

	// move makes something happen to the holder, and returns its former site when another one has taken over.
	move := func(event string, cause func(from *appSite)) *appSite {
		t.Helper()
		from := holder
		c.awaitStandbys(from, 2)
		began := time.Now()
		cause(from)
		holder, token = c.awaitWriter(token, c.otherSites(from)...)
		t.Logf("failover with a TTL of %s: %-10s %.1f s", ttl, event, time.Since(began).Seconds())
		return from
	}

	target := c.otherSites(holder)[1]
	move("hand-over", func(from *appSite) { from.grange("lease", "handover", "writer", "--zone", target.Zone()) })
	if holder != target {
		t.Errorf("the program went to site %d, not %d", holder.Number, target.Number)
	}

	paused := move("pause", (*appSite).pause)
	// Only the node and the program wake up, so nothing but the store's fence holds the program back.
	starts, refusals := c.events(paused, "found"), len(c.events(paused, "refused"))
	must(t, paused.Resume())
	must(t, syscall.Kill(starts[len(starts)-1].pid, syscall.SIGCONT))
	soon(t, "the former holder's writes are refused", func() error {
		if len(c.events(paused, "refused")) == refusals {
			return errors.New("not yet")
		}
		return nil
	})
	paused.resume()
	c.awaitStandbys(holder, 2)

	move("kill", (*appSite).kill).boot()

	cut := move("cut", (*appSite).cut)
	if c.isRunning(cut) || c.isRunning(paused) && paused != holder {
		t.Error("a former holder's program is still running")
	}
	c.awaitStatus(cut, "writer cannot run here without a majority")

	// With a second site cut off, no two nodes reach each other.
	last := holder
	last.cut()
	c.awaitStatus(c.otherSites(last)[0], "writer cannot run here without a majority")
	c.awaitStatus(c.otherSites(last)[1], "writer cannot run here without a majority")
	soon(t, "the program stops", func() error {
		if c.isRunning(last) {
			return errors.New("it runs")
		}
		return nil
	})
	for _, s := range c.sites {
		if c.isRunning(s) {
			t.Errorf("the program runs in site %d without a majority", s.Number)
		}
	}
	c.heal()
	holder, token = c.awaitWriter(token, c.sites...)

	if runsLongPart(t, "restart of the node") { // the short form's TTL is too short for that on a busy machine
		must(t, holder.Stop())
		must(t, holder.Start(t.Context()))
		if _, now := c.awaitWriter(token-1, c.sites...); now != token {
			t.Errorf("a restart of the node has moved the lease from token %d to %d", token, now)
		}
	}
	c.checkObjects(holder)
}
