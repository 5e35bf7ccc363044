//go:build accept

package main

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"grange/internal/admin/adminclient"
	"grange/internal/ops/timeseries"
)

// An operator looks after three real nodes in a browser, in English with the mouse and in French with the keyboard.
// The machine that serves her pages is killed, and she replaces it: see operator.js.
func TestAnOperatorReplacesADeadMachineInABrowser(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	dresser := c.add("dresser", "amsterdam")
	// It stands for a webhook, a program behind a route, and the friend who starts the new machine.
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token := r.URL.Query().Get("join"); token != "" {
			if err := c.start(dresser, "--join", token); err != nil { //nolint:contextcheck // the node outlives the request
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		}
	}))
	t.Cleanup(other.Close)
	c.grange("webhook", "set", "printer", "--url", other.URL, "--account", "ada")
	site, picture := t.TempDir(), make([]byte, 200_000)
	for i := range 30 {
		rand.Read(picture)
		c.must(os.WriteFile(filepath.Join(site, fmt.Sprint(i, ".jpg")), picture, 0o600))
	}
	c.must(os.WriteFile(filepath.Join(site, "index.html"), []byte("We sing."), 0o600))
	c.grange("site", "create", "choir", "--account", "bob")
	c.grange("site", "deploy", site, "choir")
	for _, command := range []string{
		"mail domain add barn.test", "alert add mail late --from cloud@barn.test --to zoe@late.test",
		"alert test late", "alert remove late",
	} {
		c.grange(strings.Fields(command)...)
	}

	browse(t, "operator.js", struct {
		*cluster
		Other string `json:"other"`
	}{c, other.URL})

	for command, want := range map[string]string{
		"layout what-if": "Without node dresser: ", "bucket setting letters versioning": "<Status>Enabled</Status>",
	} {
		if said, err := c.try(dresser, strings.Fields(command)...); err != nil || !strings.Contains(said, want) {
			t.Errorf("grange %s: got %q, %v; want %q", command, said, err, want)
		}
	}

	basement := c.nodes[1] // it served the pages after the kill
	c.must(basement.process.Process.Signal(syscall.SIGTERM))
	c.must(basement.process.Wait())
	c.must(c.start(basement))
	token, err := os.ReadFile(filepath.Join(basement.dir, "admin-token"))
	c.must(err)
	h, err := adminclient.New("http://"+basement.host+":13903", strings.TrimSpace(string(token))).
		History(t.Context(), timeseries.Day, basement.name)
	if !slices.ContainsFunc(h.Points, func(p timeseries.Point) bool { return p.RequestsPerSecond > 0 }) {
		t.Errorf("the graphs have forgotten the requests from before the restart (%v)", err)
	}
}
