//go:build aged

package aged

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"grange/internal/calendar/calendartest"
)

var vdirsyncer = flag.String("aged.vdirsyncer", "", "the path of vdirsyncer")

const mbsyncConfig = `IMAPStore far
Host 127.0.0.1
Port %s
User ada
Pass %s
SSLType None
AuthMechs LOGIN

MaildirStore near
Inbox ~/mail

Channel inbox
Far :far:
Near :near:
Create Near
Expunge Both
SyncState *
`

const vdirsyncerConfig = `[general]
status_path = "~/status"
[pair events]
a = "near"
b = "far"
collections = null
[storage near]
type = "filesystem"
path = "~/events"
fileext = ".ics"
[storage far]
type = "caldav"
url = "http://%s/dav/calendars/ada/personal/"
username = "ada"
password = %q
`

// memberLaptop is the steward's computer with three sync clients.
type memberLaptop struct {
	*Association
	home string
}

func newLaptop(a *Association) *memberLaptop {
	l := &memberLaptop{a, a.TempDir()}
	l.write(".mbsyncrc", fmt.Sprintf(mbsyncConfig, strings.TrimPrefix(a.Address("imap"), "127.0.0.1:"), Password))
	l.write(".vdirsyncer/config", fmt.Sprintf(vdirsyncerConfig, a.Address("dav"), Password))
	l.write("files/readme", "x")
	l.writeEvent()
	l.Must(l.run(*vdirsyncer, "discover"))
	return l
}

func (l *memberLaptop) write(path, content string) {
	path = filepath.Join(l.home, path)
	l.Must(os.MkdirAll(filepath.Dir(path), 0o700))
	l.Must(os.WriteFile(path, []byte(content), 0o600))
}

func (l *memberLaptop) writeEvent() {
	uid := l.unique("marker")
	l.write("events/"+uid+".ics", string(calendartest.Event(uid, "DTSTART:20400101T100000Z")))
}

func (l *memberLaptop) run(program string, args ...string) error {
	cmd := exec.CommandContext(l.Context(), program, args...)
	cmd.Env = []string{"HOME=" + l.home, "LC_ALL=C.UTF-8"}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out[max(0, len(out)-2000):])
	}
	return nil
}

// sync runs all clients, and returns the error of mbsync.
func (l *memberLaptop) sync() error {
	l.Must(l.run("nextcloudcmd", "--non-interactive", "-u", steward, "-p", Password, l.home+"/files",
		"http://"+l.Address("dav")))
	l.Must(l.run(*vdirsyncer, "sync"))
	return l.run("mbsync", "-a")
}

// holds lists the markers in the clients' data, without their hidden state.
func (l *memberLaptop) holds() []string {
	var contents []string
	for _, dir := range []string{"files", "mail", "events"} {
		l.Must(filepath.WalkDir(filepath.Join(l.home, dir), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
				return err
			}
			content, err := os.ReadFile(path)
			contents = append(contents, string(content))
			return err
		}))
	}
	return markersIn(contents...)
}

// vdirsyncer reads no sync token, and cannot tell a lost event from a deleted one. It keeps its events only because the
// member deletes its status, as the manual says.
func TestAttachedClientsLoseNothingOnTheirDisks(t *testing.T) {
	isolatedFormOnly(t, "needs nextcloudcmd, mbsync and vdirsyncer")
	t.Parallel()
	a := newAssociation(NewCluster(t, *current), 0)
	a.addMember(steward)
	a.addFolder(steward, "papers")
	for range 25 { // from 20 on, mbsync would overlook a new UIDVALIDITY
		a.Deliver("ada@example.org", a.unique("marker"))
	}
	l := newLaptop(a)
	for _, rewind := range []func(lose func()){a.RestoreLosing, a.RecoverLosing} {
		l.write("files/edited", "the first draft")
		a.Must(l.sync())
		lostFiles := []string{a.unique("marker"), "papers/" + a.unique("marker")}
		rewind(func() {
			for _, path := range lostFiles {
				l.write("files/"+path, path)
			}
			l.write("files/edited", a.unique("marker"))
			a.addFolder(steward, "later")
			l.writeEvent()
			a.Deliver("ada@example.org", a.unique("marker"))
			a.Must(l.sync())
		})
		l.writeEvent()
		a.Must(os.Remove(l.home + "/status/events.items"))
		before := l.holds()
		for range 2 {
			a.Find("UIDVALIDITY genuinely changed", fmt.Sprint(l.sync()))
		}
		if after := l.holds(); !slices.Equal(after, before) {
			t.Fatalf("the laptop had\n%v\nand has\n%v", before, after)
		}
		for _, path := range lostFiles {
			a.OK(a.DAV(steward, http.MethodGet, syncRoot+path, ""))
		}
		a.Must(os.RemoveAll(l.home + "/mail")) // she syncs into a new Maildir
	}
}

func TestSyncClientsTransferNothingAgainAtTheConversion(t *testing.T) {
	isolatedFormOnly(t, "needs nextcloudcmd, and upgrades a cluster of its own")
	t.Parallel()
	a := newAssociation(NewCluster(t, *earlier), 0)
	a.addMember(steward)
	a.addFolder(steward, "papers")
	var transfers atomic.Int64
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.Address("dav")})
	proxy.Transport = transport
	counter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/remote.php/") && (r.Method == http.MethodGet || r.Method == http.MethodPut) {
			transfers.Add(1)
		}
		proxy.ServeHTTP(w, r)
	}))
	defer counter.Close()
	laptop, desktop := &memberLaptop{a, a.TempDir()}, &memberLaptop{a, a.TempDir()}
	a.Must(os.Mkdir(desktop.home+"/files", 0o700))
	rename := func(from, to string) { a.Must(os.Rename(laptop.home+"/files/"+from, laptop.home+"/files/"+to)) }
	syncBoth := func(after string, want int64) {
		t.Helper()
		for _, l := range []*memberLaptop{laptop, desktop} {
			a.Must(l.run("nextcloudcmd", "--non-interactive", "-u", steward, "-p", Password, l.home+"/files", counter.URL))
		}
		if got := transfers.Swap(0); got != want {
			t.Errorf("%d files were transferred after %s, want %d", got, after, want)
		}
		a.Must(laptop.run("diff", "-r", "--exclude=.*", laptop.home+"/files", desktop.home+"/files"))
	}
	for _, name := range []string{"a", "trip/b", "trip/day/c", "papers/d"} {
		laptop.write("files/"+name, name)
	}
	syncBoth("the first uploads", 4+1+5)
	rename("trip", "journey")
	syncBoth("a rename in the earlier release", 0)
	a.Program = *current
	a.Restart()
	syncBoth("the new program", 0)
	a.FinishUpgrade()
	a.Await("file ids in both folders", func() error {
		if out := a.Run("bucket list --json"); strings.Count(out, `"file_ids": true`) != 2 {
			return errors.New(out)
		}
		return nil
	})
	syncBoth("the conversion", 0)
	rename("journey", "voyage")
	rename("a", "voyage/a")
	syncBoth("two renames", 0)
	laptop.write("files/voyage/day/c", "edited")
	syncBoth("an edit", 2)
}

func TestEachProtocolFollowsTheGenerationAndNotTheUpgrade(t *testing.T) {
	isolatedFormOnly(t, "upgrades a cluster of its own")
	t.Parallel()
	a := newAssociation(NewCluster(t, *earlier), 0)
	a.addMember(steward)
	property := func(path, namespace, name string) string {
		query := fmt.Sprintf(`<propfind xmlns="DAV:"><prop><%s xmlns=%q/></prop></propfind>`, name, namespace)
		return a.Find(name+`[^>]*>([^<]+)`, a.DAV(steward, "PROPFIND", path, query).Body)
	}
	signals := func() map[string]string {
		return map[string]string{
			"fingerprint": property(syncRoot, "http://owncloud.org/ns", "data-fingerprint"),
			"root ETag":   property(syncRoot, "DAV:", "getetag"),
			"CalDAV":      property("/dav/calendars/ada/personal/", "DAV:", "sync-token"),
			"CardDAV":     property("/dav/addressbooks/ada/contacts/", "DAV:", "sync-token"),
			"IMAP":        a.Find(`UIDVALIDITY \d+`, a.IMAP(steward, "EXAMINE INBOX")),
			"JMAP":        a.Find(`"state":("[^"]+")`, a.JMAP(steward, "Email/get", `ACCOUNT, "ids": []`)),
		}
	}
	before := signals()
	a.Program = *current
	raise := func() { a.Run("generation raise") }
	for i, step := range []func(){a.Restart, raise, a.FinishUpgrade, raise} {
		step()
		after, isRaised := signals(), i%2 == 1
		for name := range after {
			if name == "root ETag" && !isRaised { // it is made from other counters now: the apps list their folders once
				continue
			}
			if (after[name] != before[name]) != isRaised {
				t.Errorf("step %d: %s went from %s to %s", i, name, before[name], after[name])
			}
		}
		if isRaised {
			a.Find("cannotCalculateChanges", a.JMAP(steward, "Email/changes", `ACCOUNT, "sinceState": `+before["JMAP"]))
		}
		before = after
	}
}
