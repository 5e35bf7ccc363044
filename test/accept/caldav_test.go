//go:build accept

package accept

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

const calendarTools = "../../.tools/calendars/"

// withCalendars runs a test against a server at which ada@example.org has calendars.
func withCalendars(t *testing.T, test func(p *postbox, url string)) {
	withoutNetwork(t, func() {
		address := freeAddress(t)
		test(startPostbox(t, "--dav-listen", address), "http://"+address)
	})
}

// calendarScript runs a script of ./py that needs the clients of calendars.
func (p *postbox) calendarScript(name, url string, args ...string) {
	p.t.Log(p.run(calendarTools+"bin/python", append([]string{"-B", "py/" + name, url, adaPassword}, args...)...))
}

func TestTheAssociationsNamesLeadToTheCalendars(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		door := freeAddress(t)
		p := startPostbox(t, "--dav-listen", freeAddress(t), "--dav-domain", "dav.example.org", "--web-listen", door)
		leads := func(host, path string) string {
			return p.run("curl", "-so/dev/null", "-w%{redirect_url}", "-HHost: "+host, "http://"+door+path)
		}
		for _, path := range []string{"/.well-known/carddav", "/SOGo/dav/public/ada/Calendar/personal.ics"} {
			mustContain(t, leads("example.org", path), "https://dav.example.org"+path)
			mustNotContain(t, leads("a-members-site.test", path), "dav.example.org")
		}
		said, _, _ := p.tryGrange("dns", "check", "--server", "127.0.0.1:53")
		mustContain(t, said, "_caldavs._tcp.example.org.", "0 1 443 dav.example.org.", `"path=/dav/"`)
	})
}

func TestCaldavServerTesterFindsOnlyTheKnownDeviations(t *testing.T) {
	t.Parallel()
	withCalendars(t, func(p *postbox, url string) {
		bob := p.member("bob", "Bob")
		p.grange("mail", "address", "add", "bob@example.org", "--person", "bob")
		p.calendarScript("caldav_tester.py", url, bob.Password, t.TempDir())
	})
}

func TestVdirsyncersOwnStorageTestsPass(t *testing.T) {
	t.Parallel()
	withCalendars(t, func(p *postbox, url string) {
		sources, _ := filepath.Glob(calendarTools + "sources/vdirsyncer-*/tests")
		if len(sources) != 1 {
			t.Fatal("vdirsyncer's tests are missing; run scripts/test-deps")
		}
		dir := t.TempDir()
		must(t, os.CopyFS(dir+"/tests", os.DirFS(sources[0])))
		server, err := os.ReadFile("py/vdirsyncer_server.py")
		must(t, err)
		writeFile(t, dir+"/tests/storage/servers/grange.py", server)
		t.Log(p.run("env", "DAV_SERVER=grange", "DAV_URL="+url, "DAV_PASSWORD="+adaPassword, calendarTools+"bin/python",
			"-m", "pytest", "-q", "--show-capture=no", "--tb=short", "--rootdir", dir, dir+"/tests/storage/dav"))
	})
}

// desktop sets up vdirsyncer, khal and khard in a directory, and gives a function that runs them.
func (p *postbox) desktop(url string) (dir string, run func(program string, args ...string) string) {
	dir = p.t.TempDir()
	settings := fmt.Appendf(nil, "[general]\nstatus_path = %q\n", dir+"/status")
	for kind, extension := range map[string]string{"caldav": ".ics", "carddav": ".vcf"} {
		settings = fmt.Appendf(settings, "[pair %s]\na = \"%[1]s_near\"\nb = \"%[1]s_far\"\ncollections = [\"from b\"]\n"+
			"implicit = \"create\"\n[storage %[1]s_near]\ntype = \"filesystem\"\npath = %[2]q\nfileext = %q\n"+
			"[storage %[1]s_far]\ntype = %[1]q\nurl = %[4]q\nusername = \"ada@example.org\"\npassword = %q\n",
			kind, dir, extension, url, adaPassword)
	}
	writeFile(p.t, dir+"/vdirsyncer", settings)
	writeFile(p.t, dir+"/khard", []byte("[addressbooks]\n[[contacts]]\npath = "+dir+"/contacts\n"))
	writeFile(p.t, dir+"/khal", []byte("[calendars]\n[[personal]]\npath = "+dir+"/personal\n[sqlite]\npath = "+dir+"/db\n"+
		"[locale]\nlocal_timezone = Europe/Paris\ndefault_timezone = Europe/Paris\ntimeformat = %H:%M\n"+
		"longdateformat = %Y-%m-%d\nlongdatetimeformat = %Y-%m-%d %H:%M\n"))
	run = func(program string, args ...string) string {
		return p.run(calendarTools+"bin/"+program, append([]string{"-c", dir + "/" + program}, args...)...)
	}
	run("vdirsyncer", "discover")
	return dir, run
}

func TestKhalAndKhardSeeWhatAnotherDesktopWrote(t *testing.T) {
	t.Parallel()
	withCalendars(t, func(p *postbox, url string) {
		dir, one := p.desktop(url)
		_, other := p.desktop(url)
		one("khal", "new", "-a", "personal", "--repeat", "weekly", "2030-03-25", "19:00", "21:00", "Choir")
		writeFile(t, dir+"/new", []byte("First name: Grace\nLast name: Hopper\n"))
		one("khard", "new", "-a", "contacts", "-i", dir+"/new")
		one("vdirsyncer", "sync")
		other("vdirsyncer", "sync")
		mustContain(t, other("khal", "list", "2030-04-01", "1d"), "19:00-21:00 Choir")
		mustContain(t, other("khard", "remove", "--force", "Hopper"), "Grace Hopper")
		other("vdirsyncer", "sync", "--force-delete")
		mustContain(t, one("vdirsyncer", "sync", "--force-delete"), "Deleting item")
	})
}

func TestFilesOfRealProgramsComeBackAsWritten(t *testing.T) {
	t.Parallel()
	withCalendars(t, func(p *postbox, url string) { p.calendarScript("caldav_corpus.py", url, calendarTools+"sources") })
}

func TestThunderbirdFindsReadsAndWritesCalendarsAndContacts(t *testing.T) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withCalendars(t, func(p *postbox, url string) {
		t.Log(p.run("../../.tools/mail-clients/bin/python", "-B", "py/thunderbird_dav.py", url, adaPassword, t.TempDir()))
	})
}

func TestCalendarsAreAsFastAsPromised(t *testing.T) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withCalendars(t, func(p *postbox, url string) {
		p.calendarScript("caldav_speed.py", url, fmt.Sprint(p.proc.cmd.Process.Pid))
	})
}
