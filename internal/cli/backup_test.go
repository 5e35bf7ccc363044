package cli

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/internal/node/datadir"
)

// machine is a node in a process of its own, and the shell of somebody who sits in front of it.
type machine struct {
	*server
	runtime datadir.Runtime
	shell   []string // its environment
}

func newMachine(t *testing.T, shared string, first ...string) *machine {
	t.Helper()
	m := &machine{server: newServer(t)}
	m.env = append(m.env, first...)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(m.dir, "bin")
	if err := os.MkdirAll(bin, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, filepath.Join(bin, "grange")); err != nil {
		t.Fatal(err)
	}
	m.shell = append(os.Environ(), asProgram+"=1", "GRANGE_DATA_DIR="+m.dir+"/data", "PATH="+bin+":"+os.Getenv("PATH"),
		"HOME="+shared)
	m.start(nil)
	t.Cleanup(m.stop)
	eventually(t, "the node serves requests", func() bool {
		c := exec.CommandContext(t.Context(), filepath.Join(bin, "grange"), "bucket", "list")
		c.Env = m.shell
		return c.Run() == nil
	})
	if m.runtime, err = datadir.ReadRuntime(m.dir + "/data"); err != nil {
		t.Fatal(err)
	}
	return m
}

// types lets a shell carry out what somebody types.
func (m *machine) types(commands string) string {
	m.t.Helper()
	c := exec.CommandContext(m.t.Context(), "sh", "-eu", "-c", commands)
	c.Env = m.shell
	out, err := c.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s\n%s%v\n%s", commands, out, err, m.log())
	}
	return string(out)
}

// object puts an object with the first key, or gets it without a body.
func (m *machine) object(method, path string, body []byte) string {
	m.t.Helper()
	base := strings.TrimPrefix(m.runtime.S3, "http://")
	s := &s3sign.Signer{AccessKey: "firstkey", SecretKey: "firstsecret", Region: "grange"}
	r, err := http.NewRequestWithContext(m.t.Context(), method, m.runtime.S3+path, bytes.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	authorization, date := s.Header(method, base, path, "", s3sign.Hash(body), time.Now())
	r.Header.Set("Authorization", authorization)
	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("X-Amz-Content-Sha256", s3sign.Hash(body))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		m.t.Fatalf("%s %s: got %s %s, %v", method, path, resp.Status, raw, err)
	}
	return resp.Header.Get("Last-Modified") + " " + resp.Header.Get("Etag") + " " + string(raw)
}

// chapter is a section of the manual with what it tells to type.
type chapter struct{ title, commands string }

// chapters reads the sections of a page in docs/operate.
func chapters(t *testing.T, name string) (all []chapter) {
	t.Helper()
	page, err := os.ReadFile("../../docs/operate/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		title, body, _ := strings.Cut(section, "\n")
		c := chapter{title: title}
		for line := range strings.Lines(body) {
			if command, indented := strings.CutPrefix(line, "    "); indented {
				c.commands += command
			}
		}
		all = append(all, c)
	}
	return all
}

// TestTheChapterAboutBackupsDoesWhatItSays types what the manual says, word for word but for paths and addresses.
func TestTheChapterAboutBackupsDoesWhatItSays(t *testing.T) {
	t.Parallel()
	shared := t.TempDir() // a USB disk, and /etc, that are carried from machine to machine
	for _, dir := range []string{"/mnt/usb", "/etc/grange"} {
		if err := os.MkdirAll(shared+dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	ours := newMachine(t, shared)
	friends := newMachine(t, shared)
	friends.types("grange bucket create your-backups --account firstkey")
	here := strings.NewReplacer("/mnt/usb", shared+"/mnt/usb", "/etc/grange", shared+"/etc/grange",
		"https://s3.friends.example", friends.runtime.S3, "GRFRIENDS", "firstkey", "their-secret", "firstsecret")

	ours.types("grange bucket create photos --account firstkey")
	ours.types("grange person create ada")
	large := bytes.Repeat([]byte("a photo of a cat "), 200_000)
	ours.object(http.MethodPut, "/photos/cat.jpg", large)
	want := ours.object(http.MethodGet, "/photos/cat.jpg", nil)

	typed := 0
	for _, c := range append(chapters(t, "backup.md"), chapters(t, "restore.md")...) {
		if c.commands == "" {
			continue
		}
		typed++
		at := ours
		if c.title == "Full restore" {
			at = newMachine(t, shared, "GRANGE_ACCESS_KEY=", "GRANGE_SECRET_KEY=", "GRANGE_BUCKET=")
		}
		out := at.types(here.Replace(c.commands))
		t.Logf("%s:\n%s", c.title, out)
		switch c.title {
		case "Back up to a disk":
			ours.object(http.MethodPut, "/photos/cat.jpg", []byte("overwritten"))
		case "Scheduled off-site backup to S3":
			eventually(t, "the first scheduled backup is complete", func() bool {
				status := ours.types("grange status")
				return strings.Contains(status, "s3://your-backups") && strings.Contains(status, "last drill")
			})
		case "Restore drill":
			if !strings.Contains(out, "can be restored") {
				t.Errorf("the drill: %s", out)
			}
		case "Restore a bucket":
			if got := ours.object(http.MethodGet, "/photos-before/cat.jpg", nil); got != want {
				t.Errorf("the restored object differs: got %.100s, want %.100s", got, want)
			}
		case "Full restore":
			if got := at.object(http.MethodGet, "/photos/cat.jpg", nil); got != want {
				t.Errorf("on the new machine: got %.100s, want %.100s", got, want)
			}
			if !strings.Contains(out, "photos") || !strings.Contains(out, "first ") {
				t.Errorf("the buckets are not listed: %s", out)
			}
		}
	}
	if typed != 7 {
		t.Errorf("%d sections of the chapter tell what to type", typed)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for begun := time.Now(); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Since(begun) > time.Minute {
			t.Fatal("after a minute it does not hold that " + what)
		}
	}
}
