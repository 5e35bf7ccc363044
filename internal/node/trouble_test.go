package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/certfile"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// waitForProblem waits until the status of the node has a problem with these words.
func (r *running) waitForProblem(t *testing.T, l *config.Loaded, words string) {
	t.Helper()
	var got []string
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		s, err := r.client(t, l).Status(t.Context())
		must(t, err)
		got = s.Problems
		if strings.Contains(strings.Join(got, "\n"), words) {
			return
		}
	}
	t.Fatalf("got %q, want a problem with %q", got, words)
}

// A node that is alone has nobody to fetch from: what was on a lost disk must not look like good health.
func TestANodeAloneTellsWhatALostDiskTookWithIt(t *testing.T) {
	t.Parallel()
	l := settings(t, t.TempDir())
	r := start(t, l)
	if status, body := r.do(t, http.MethodPut, "/first/film",
		strings.NewReader(strings.Repeat("frame", 100_000))); status != http.StatusOK {
		t.Fatalf("put: got %d %s", status, body)
	}
	must(t, r.stop())
	must(t, os.RemoveAll(filepath.Join(l.DataDir, datadir.BlocksName)))
	err := refused(t, l)
	disks, listErr := datadir.KnownDisks(l.DataDir)
	must(t, listErr)
	if !strings.Contains(err.Error(), "grange disk forget "+disks[0].ID+" --yes") {
		t.Errorf("got %v, want the command that helps", err)
	}
	_, err = datadir.ForgetDisk(l.DataDir, disks[0].ID)
	must(t, err)
	r = start(t, l)
	r.waitForProblem(t, l, "1 block (488 KiB) is on none of the disks")
}

func TestACertificateThatEndsIsAProblem(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	writeCertificate(t, certFile, keyFile, 1) // good for an hour
	c, err := certfile.Open(certFile, keyFile, nil)
	must(t, err)
	n := new(node)
	n.cert = c
	for at, want := range map[time.Duration]string{-72 * time.Hour: "", 0: "expires at", 2 * time.Hour: "expired on"} {
		got := ""
		for _, f := range n.certificateFileFindings(time.Now().Add(at)) {
			got += f.String()
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s from now: got %q, want %q", at, got, want)
		}
	}
	if got := new(node).certificateFileFindings(time.Now()); len(got) > 0 {
		t.Errorf("without a certificate: got %q", got)
	}
}

// Whoever looks at one node must not miss what only another one knows.
func TestTheStatusOfAnyNodeTellsTheProblemsOfAll(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	writeCertificate(t, certFile, keyFile, 1) // ends within the hour
	a := startMember(t, dir, "a")
	b := startMember(t, dir, "b", a.invite(t), "GRANGE_NAME=bob", "GRANGE_TLS_CERT_FILE="+certFile,
		"GRANGE_TLS_KEY_FILE="+keyFile)
	a.waitForProblem(t, a.settings, "Node bob (zone b): the certificate in "+certFile)
	b.waitForProblem(t, b.settings, "the certificate in "+certFile)
}
