//go:build cluster

package cluster

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"grange/test/cluster/fleet"
)

// Three replicas need two bytes between sites for each byte. Joining the chunks must add none.
func TestChunkedUploadCrossesEachUplinkOnce(t *testing.T) {
	sideBySide(t, normalLoad)
	const chunks, chunkBytes = 4, 10_000_000
	const upload, file = "/remote.php/dav/uploads/ada/film", "/remote.php/dav/files/ada/film.mp4"
	f := start(t, fleet.Config{Network: three(), Args: []string{"--dav-listen", davAddress}})
	password := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(password, []byte(mailPassword), 0o600))
	_, err := f.Node(1).Grange(t.Context(), "person", "create", "ada", "--password-file", password)
	must(t, err)
	send := func(node int, method, path string, body []byte, header ...string) string {
		app := &device{f: f, person: "ada", nodes: []int{node}}
		status, text, _ := app.do(t.Context(), method, path, string(body), header...)
		if status/100 != 2 {
			t.Fatalf("%s %s: %d %s", method, path, status, text)
		}
		return text
	}
	sent := func() (total int64) {
		for _, n := range f.Nodes {
			bytes, err := n.Sent()
			must(t, err)
			total += bytes
		}
		return total
	}
	content := make([]byte, chunks*chunkBytes)
	rand.NewChaCha8([32]byte{}).Read(content)
	send(1, "PROPFIND", "/remote.php/webdav/", nil, "Depth", "0")

	before := sent()
	send(1, "MKCOL", upload, nil, "Destination", file)
	for i := range chunks {
		send(1, http.MethodPut, fmt.Sprint(upload, "/", i+1), content[i*chunkBytes:][:chunkBytes], "Destination", file)
	}
	send(1, "MOVE", upload+"/.file", nil, "Destination", file, "OC-Checksum", fmt.Sprintf("SHA1:%x", sha1.Sum(content)))
	// The third replica follows the acknowledgement. A read before its arrival would fetch it a second time.
	soon(t, "both replicas have left", func() error {
		if bytes := sent() - before; bytes < 2*int64(len(content)) {
			return fmt.Errorf("%d bytes were sent", bytes)
		}
		return nil
	})
	for node := 2; node <= 3; node++ { // whatever else they lack is fetched, and counted
		if send(node, http.MethodGet, file, nil) != string(content) {
			t.Errorf("node %d has other content", node)
		}
	}
	ratio := float64(sent()-before) / float64(len(content))
	t.Logf("%.2f bytes between sites for each byte", ratio)
	if ratio > 2.2 {
		t.Errorf("%.2f bytes between sites for each byte, want at most 2.2", ratio)
	}
}
