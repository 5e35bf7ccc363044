//go:build cluster

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// installedApp is an application to which clients make numbered writes.
type installedApp struct {
	name     string
	interval time.Duration
	write    func(ctx context.Context, site string, number int) error
	// check wants the writes with the numbers to be there, as a client at the site sees it.
	check func(site string, numbers []int)

	counter atomic.Int64
	clients *appClients
	earlier []int // what former clients had acknowledged
}

func (a *installedApp) acknowledged() []int {
	return slices.Concat(a.earlier, a.clients.acknowledged())
}

// appHosting is an association with applications, whose clients keep writing.
type appHosting struct {
	*hosting
	apps []*installedApp // the guestbook first
}

// After the first evening, applications are installed with one command each, on machines with systemd and Podman.
// Nothing that they have acknowledged is ever missing. The long form also has Synapse and Gitea.
func TestApplications(t *testing.T) {
	sideBySide(t, heavyLoad)
	h := &appHosting{hosting: typeTheEvening(t)}
	defer h.logApplicationsIfFailed()
	h.machines["lyon"].refuses("grange app install synapse --host chat.example.org", "", "grange app enable")
	for _, site := range siteNames {
		h.machines[site].enableApplications()
	}
	h.awaitMachines(len(siteNames))
	h.add(h.installGuestbook())
	for _, step := range []struct {
		name    string
		isShort bool
		take    func()
	}{
		{"synapse", false, func() { h.add(h.installSynapse()) }},
		{"gitea", false, func() { h.add(h.installForge()) }},
		{"adoption", false, h.adoptWithImageFromRegistry},
		{"credentials", true, h.rotateAppCredentials},
		{"broken image", true, h.upgradeToBrokenImage},
		{"rollback", false, h.upgradeAndRollBack},
		{"power cut", true, func() { h.loseSite(h.cutPower, h.restorePower) }},
		{"cut line", false, func() { h.loseSite(h.cutLine, h.restoreLine) }},
		{"pause", false, func() { h.loseSite(h.pause, h.resume) }},
		{"hang", false, h.hangPrograms},
		{"new grange", false, h.upgradeGrange},
		{"restore", true, h.restoreGuestbook},
		{"removal", false, h.removeAndInstallAgain},
		{"total loss", false, h.loseEverythingWithApps},
		{"deletion", false, h.deleteGuestbook},
	} {
		if *onlySteps != "" && !regexp.MustCompile(*onlySteps).MatchString(step.name) ||
			*onlySteps == "" && !step.isShort && !runsLongPart(t, step.name) {
			continue
		}
		began := time.Now()
		t.Logf("── %s", step.name)
		step.take()
		h.checkApps(siteNames)
		t.Logf("── %s took %.0f s", step.name, time.Since(began).Seconds())
	}
}

func wantMatch(text, pattern string) error {
	if !regexp.MustCompile(pattern).MatchString(text) {
		return fmt.Errorf("%q is not in: %s", pattern, text)
	}
	return nil
}

func (h *hosting) awaitMachines(count int) {
	h.machines["lyon"].repeatLine(fmt.Sprintf(
		`grange app list --json | sed -n '/"machines"/,$p' | grep -c '^    "' | grep -qx %d`, count))
}

// awaitPage waits until the address gives status 200 at every site, with a certificate that visitors trust.
func (h *hosting) awaitPage(address string) {
	h.t.Helper()
	for _, site := range siteNames {
		h.w.Await(address+" answers at "+site, func() error {
			_, err := h.newWebVisitor(site).send(h.t.Context(), http.MethodGet, address, nil, "")
			return err
		})
	}
}

// holderOf waits until an application runs with all its standbys, and returns its machine.
func (h *hosting) holderOf(name string) *debianMachine {
	h.t.Helper()
	var zone string
	h.w.Await(name+" has a holder and its standbys", func() error {
		status, err := h.machines["lyon"].appStatus(name)
		zone = status.Zone
		for _, site := range status.Sites {
			if site.Role == "" || !site.Ready {
				err = errors.Join(err, fmt.Errorf("%+v", site))
			}
		}
		if err == nil && (zone == "" || len(status.Sites) != len(siteNames)) {
			return fmt.Errorf("%+v", status)
		}
		return err
	})
	return h.machines[zone]
}

func (h *appHosting) add(app *installedApp) {
	app.clients = h.startClients(app)
	h.apps = append(h.apps, app)
}

// checkApps waits until each application takes writes at the sites, and wants all earlier ones to be there.
func (h *appHosting) checkApps(sites []string) {
	h.t.Helper()
	since := time.Now()
	for _, app := range h.apps {
		app.clients.awaitWrites(sites, since)
		app.check(sites[0], app.acknowledged())
	}
}

// stopClients returns the function that starts them again.
func (h *appHosting) stopClients(apps ...*installedApp) (start func()) {
	for _, app := range apps {
		app.clients.stop()
	}
	return func() {
		for _, app := range apps {
			app.earlier = app.acknowledged()
			app.clients = h.startClients(app)
		}
	}
}

func (h *appHosting) cutLine(site string)     { h.sites[site].Cut() }
func (h *appHosting) restoreLine(site string) { h.sites[site].Restore() }
func (h *appHosting) pause(site string)       { h.machines[site].freeze() }
func (h *appHosting) resume(site string)      { h.machines[site].thaw() }

func (h *appHosting) cutPower(site string) {
	h.cutLine(site)
	h.pause(site)
	h.machines[site].killServices()
}

func (h *appHosting) restorePower(site string) {
	h.resume(site)
	h.restoreLine(site)
}

// gatherAtPrimary moves all applications to the site of the database's primary, and returns that.
func (h *appHosting) gatherAtPrimary() string {
	h.t.Helper()
	m := h.machines["lyon"]
	out := m.repeatLine("grange postgres status main --json | grep -A1 '\"primary\":' | grep -B1 sync_standby")
	site := regexp.MustCompile(`"primary": "(\w+)"`).FindStringSubmatch(out)[1]
	m.repeatLine("grange postgres status main --json | grep -c '\"state\": \".*standby\"' | grep -qx 2")
	for _, app := range h.apps {
		h.holderOf(app.name)
		m.run("grange lease handover "+app.name+" --zone "+site, "")
	}
	h.checkApps(siteNames)
	return site
}

// loseSite takes the site that has all applications and the primary away, and logs how long writes stop.
func (h *appHosting) loseSite(lose, restore func(site string)) {
	lost := h.gatherAtPrimary()
	survivors := slices.DeleteFunc(slices.Clone(siteNames), func(site string) bool { return site == lost })
	lose(lost)
	h.logRecovery(survivors, time.Now())
	h.checkApps(survivors)
	restore(lost)
}

func (h *appHosting) logRecovery(sites []string, began time.Time) {
	for _, app := range h.apps {
		h.t.Logf("%s takes writes after %.1f s", app.name, app.clients.awaitWrites(sites, began).Sub(began).Seconds())
	}
}

func (h *appHosting) hangPrograms() {
	for _, app := range h.apps {
		h.holderOf(app.name).hangApplication(app.name)
	}
	h.logRecovery(siteNames, time.Now())
}

// upgradeToBrokenImage starts a version that ruins its data and fails, while clients write.
func (h *appHosting) upgradeToBrokenImage() {
	m := h.machines["nantes"]
	m.refuses("grange app upgrade guestbook --image web=localhost/missing:1 --image sidecar=localhost/missing:1", "",
		`failed at the step "image"`)
	m.importImage("guestbook", "localhost/broken:1", "touch broken")
	m.refuses("grange app upgrade guestbook --image web=localhost/broken:1 --image sidecar=localhost/broken:1", "",
		`upgrade failed at the step "start": .*exit status 3`, "keeps its earlier version and data")
	wantIn(h.t, m.run("grange app status guestbook", ""), "image +localhost/guestbook:1")
}

func (h *appHosting) wantEntry(number string, isWanted bool) {
	h.t.Helper()
	for _, kind := range []string{"rows", "files"} {
		if slices.Contains(strings.Fields(h.askGuestbook("lyon", kind)), number) != isWanted {
			h.t.Errorf("entry %s among the %s: want %v", number, kind, isWanted)
		}
	}
}

// upgradeAndRollBack wants a rollback to set later writes aside, and a second one to bring them back.
func (h *appHosting) upgradeAndRollBack() {
	defer h.stopClients(h.apps[0])()
	m := h.machines["lille"]
	m.importImage("guestbook", "localhost/guestbook:2", "touch newer")
	m.typeLine("grange app upgrade guestbook --image web=localhost/guestbook:2 --image sidecar=localhost/guestbook:2", "")
	h.askGuestbook("lyon", "1000001")
	m.refuses("grange app rollback guestbook", "", "--confirm guestbook")
	m.typeLine("grange app rollback guestbook --confirm guestbook", "")
	wantIn(h.t, m.run("grange app status guestbook", ""), "image +localhost/guestbook:1")
	h.wantEntry("1000001", false)
	m.typeLine("grange app rollback guestbook --confirm guestbook", "")
	wantIn(h.t, m.run("grange app status guestbook", ""), "image +localhost/guestbook:2")
	h.wantEntry("1000001", true)
	m.repeatLine(`grange postgres exec main -- psql -Atc "SELECT count(*) FROM pg_database WHERE datname ~ '^guestbook'" |
		grep -qx 2`)
}

func (h *appHosting) backUpDatabase() {
	h.w.Await("the primary takes a base backup", func() (err error) {
		for _, m := range h.machines {
			if _, err = m.try("grange postgres backup main", ""); err == nil {
				break
			}
		}
		return err
	})
}

// restoreGuestbook returns the directory to a snapshot, and the database to that time from its backups.
func (h *appHosting) restoreGuestbook() {
	defer h.stopClients(h.apps[0])()
	m := h.machines["lille"]
	h.backUpDatabase()
	h.askGuestbook("lyon", "1000002")
	m.run(`second=$(date +%s); until [ $(date +%s) -gt $((second + 1)) ]; do sleep 0.2; done`, "") // times have seconds
	m.typeLine("grange lease snapshot create guestbook evening", "")
	status, err := m.appStatus("guestbook")
	must(h.t, err)
	h.askGuestbook("lyon", "1000003")
	m.typeLine("grange app restore guestbook --confirm guestbook --time "+status.Snapshots[0].Format(time.RFC3339), "")
	h.wantEntry("1000002", true)
	h.wantEntry("1000003", false)
	h.checkConsolePages()
	h.machines["lyon"].repeatLine("grange backup /mnt/backup/grange" + passphraseFlag)
	h.machines["lyon"].typeLine(runbookLines(h.t, "backup.md", "Restore drill", "/mnt/usb", "/mnt/backup")[0], "")
}

func (h *appHosting) removeAndInstallAgain() {
	defer h.stopClients(h.apps[0])()
	m := h.machines["lyon"]
	wantIn(h.t, m.typeLine("grange app remove guestbook", ""), "data is kept")
	if out := m.run("grange route list", ""); strings.Contains(out, "book.example.org") {
		h.t.Errorf("the route is left:\n%s", out)
	}
	for _, other := range h.machines {
		other.repeatLine("test ! -e /run/systemd/system/grange-app-guestbook.service")
	}
	m.refuses("grange app install ./guestbook.toml --host other.example.org", "", "has data for the host book.example.org")
	m.typeLine("grange app install ./guestbook.toml --host book.example.org", "")
}

// upgradeGrange installs a newer package at all sites at once. The nodes restart in turn, and no application does.
func (h *appHosting) upgradeGrange() {
	deb, err := buildPackage("1.2")
	must(h.t, err)
	const tokens = "grange lease list --json | grep token"
	before := h.machines["lyon"].run(tokens, "")
	for _, m := range h.machines {
		must(h.t, os.Link(deb, filepath.Join(m.host.Dir, "new.deb")))
		m.run("apt install ./new.deb", "")
	}
	for waiting := slices.Clone(siteNames); len(waiting) > 0; { // a turn takes minutes, and any node may be next
		h.w.Await("another node is upgraded", func() (err error) {
			for i, site := range waiting {
				if _, err = h.machines[site].try(`grange status | grep -E '^version +1\.2$'`, ""); err == nil {
					waiting = slices.Delete(waiting, i, i+1)
					break
				}
			}
			return err
		})
	}
	if after := h.machines["lyon"].repeatLine(tokens); after != before {
		h.t.Errorf("an application was restarted: the tokens were\n%sand are\n%s", before, after)
	}
}

// loseEverythingWithApps wants all that was acknowledged before the last backup back on new machines.
func (h *appHosting) loseEverythingWithApps() {
	defer h.stopClients(h.apps...)()
	m := h.machines["lyon"]
	h.backUpDatabase()
	segment := strings.TrimSpace(m.run(
		"cd /; grange postgres exec main -- psql -Atc 'SELECT pg_walfile_name(pg_switch_wal())'", ""))
	m.repeatLine("grange postgres exec main -- psql -Atc \"SELECT last_archived_wal >= '" + segment +
		"' FROM pg_stat_archiver\" | grep -qx t")
	m.repeatLine("grange backup /mnt/backup/grange" + passphraseFlag)
	h.loseEverything()
	for _, site := range siteNames {
		h.machines[site].enableApplications()
	}
}

func (h *appHosting) deleteGuestbook() {
	h.stopClients(h.apps[0])
	h.apps = h.apps[1:]
	m := h.machines["lille"]
	m.refuses("grange app remove guestbook --delete-data", "", "--confirm guestbook")
	m.typeLine("grange app remove guestbook --delete-data --confirm guestbook", "")
	m.repeatLine("grange app status guestbook 2>&1 | grep -q 'no application'")
	left := m.run(`grange bucket list; grange lease list; grange postgres exec main -- psql -Atc '\l' -c '\du'`, "")
	if strings.Contains(left, "guestbook") {
		h.t.Errorf("something is left:\n%s", left)
	}
}
