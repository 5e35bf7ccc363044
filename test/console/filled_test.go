//go:build accept

package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

var (
	keepFlag  = flag.String("console.keep", "", "keep the filled store in this directory, and use it again")
	serveFlag = flag.String("console.serve", "", "write the filled node's addresses to this file, and serve until SIGINT")
)

// fillLock is held while the filled store is made. Every test gets a copy of that store.
var fillLock sync.Mutex

// browseFilled runs a script against a node of its own with the filled store.
func browseFilled(t *testing.T, script string) {
	t.Helper()
	browse(t, script, newFilledNode(t))
}

// newFilledNode starts a single node with the people, mail, files, events and contacts that fill describes.
func newFilledNode(t *testing.T) *cluster {
	t.Helper()
	c := prepareCluster(t)
	c.must(os.CopyFS(c.DataDir, os.DirFS(filledDataDir(t))))
	c.must(os.Chmod(c.DataDir, 0o700))
	c.must(c.start(c.nodes[0]))
	c.must(c.await(c.nodes[0], "person", "show", "bob"))
	return c
}

// filledDataDir returns the data directory of a stopped node with the filled store. The first call makes it.
func filledDataDir(t *testing.T) string {
	t.Helper()
	fillLock.Lock()
	defer fillLock.Unlock()
	dir := filepath.Join(sharedDir, "filled")
	if *keepFlag != "" {
		dir = *keepFlag
	}
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	c := prepareCluster(t)
	c.must(c.start(c.nodes[0]))
	c.fill()
	c.nodes[0].kill()
	c.must(os.RemoveAll(filepath.Join(c.DataDir, "admin.sock")))
	c.must(os.Rename(c.DataDir, dir))
	return dir
}

// dav sends a request to the first node's WebDAV, CalDAV and CardDAV listener, and returns the response's body.
// header alternates names and values.
func (c *cluster) dav(person, method, path string, body []byte, header ...string) string {
	c.t.Helper()
	url := "http://" + c.Host + ":13906" + strings.ReplaceAll(path, " ", "%20")
	r, err := http.NewRequestWithContext(c.t.Context(), method, url, bytes.NewReader(body))
	c.must(err)
	r.SetBasicAuth(person, adasPassword)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := http.DefaultClient.Do(r)
	c.must(err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	c.must(err)
	if response.StatusCode >= http.StatusMultipleChoices {
		c.t.Fatalf("%s %s: %s\n%s", method, path, response.Status, answer)
	}
	return string(answer)
}

// The other stories count on these contents. With -console.serve the node stays, for looking at pages by hand.
func TestFilledStoreSurvivesBeingCopied(t *testing.T) {
	t.Parallel()
	c := newFilledNode(t)
	listing := c.dav("bob", "PROPFIND", "/files/bob-files/Photos/", nil, "Depth", "1")
	if got := strings.Count(listing, ".jpg</D:href>"); got != filledPhotos {
		t.Fatalf("got %d photographs, want %d:\n%.500s", got, filledPhotos, listing)
	}
	want := fmt.Sprintf("(MESSAGES %d)", filledMessages)
	if got := c.imap("bob")("STATUS INBOX (MESSAGES)"); !strings.Contains(got, want) {
		t.Fatalf("got %q, want %s", got, want)
	}
	if *serveFlag == "" {
		return
	}
	addresses, err := json.Marshal(c)
	c.must(err)
	c.must(os.WriteFile(*serveFlag, addresses, 0o600))
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	<-ctx.Done()
}
