//go:build aged

package aged

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/node"
	"grange/test/cluster/fleet"
)

var (
	current = flag.String("aged.grange", "", "the program under test")
	earlier = flag.String("aged.earlier", "", "the release that stores the past")
	pebble  = flag.String("aged.pebble", "", "the ACME test CA")
	seed    = flag.Uint64("aged.seed", 1, "seed of the events")
	rounds  = flag.Int("aged.rounds", 1, "how often each event happens")

	loopbackForm = flag.Bool("aged.loopback", false, "run without namespaces, and leave out what needs them")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if err := Confine(*loopbackForm); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

func isolatedFormOnly(t *testing.T, reason string) {
	t.Helper()
	if *loopbackForm {
		t.Skip("make test-system: " + reason)
	}
}

// skipPart reports a part of a test as skipped, and lets the rest go on.
func skipPart(t *testing.T, name, reason string) {
	t.Run(name, func(t *testing.T) { t.Skip(reason) })
}

// possibleEvents are all, but for the clock leap on a machine that cannot shift the clock of a process.
func possibleEvents(t *testing.T) []Event {
	events := slices.Concat(EverydayEvents, RareEvents)
	probe := exec.CommandContext(t.Context(), *current, "version")
	if err := fleet.StartWithClock(probe, time.Hour); err != nil {
		skipPart(t, clockLeap, err.Error())
		return slices.DeleteFunc(events, func(e Event) bool { return e.Name == clockLeap })
	}
	if err := probe.Wait(); err != nil {
		t.Fatal(err)
	}
	return events
}

func TestNothingChangesHandsByAccident(t *testing.T) {
	t.Parallel()
	began := time.Now()
	t.Logf("repeat with -aged.seed=%d -aged.rounds=%d", *seed, *rounds)
	if *loopbackForm {
		skipPart(t, "samples that need a network", "make test-system: "+strings.Join(isolatedKinds, ", "))
	}
	if *earlier == "" {
		skipPart(t, "past of the earlier release", "make test-system: builds that release")
	}
	a := New(t, Programs{Current: *current, Earlier: cmp.Or(*earlier, *current), Pebble: *pebble}, *seed)
	a.CheckSamples()
	a.Check()
	a.CheckDrill(node.Kinds())
	events := slices.Repeat(possibleEvents(t), *rounds)
	a.random.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	for _, event := range events {
		t.Logf("%3.0f s: %s", time.Since(began).Seconds(), event.Name)
		event.Apply(a)
		if slices.ContainsFunc(RareEvents, func(rare Event) bool { return rare.Name == event.Name }) {
			a.CheckSamples()
			a.CheckDeparted()
		}
		a.Check()
	}
}

// The earlier release's own restore gives the ids of a link, a domain and a PostgreSQL cluster to other buckets.
func TestReferencesFromTheEarlierReleaseHoldOrFailClosed(t *testing.T) {
	isolatedFormOnly(t, "upgrades a cluster of its own")
	t.Parallel()
	a := newAssociation(NewCluster(t, *earlier), 0)
	a.addMember(steward)
	a.AwaitOutput("bucket list --json", "_mta") // created in the background; it must not take one of the ids below
	a.deleteFolder(a.addFolder(steward, "trial"))
	flyers := a.addFolder(steward, "flyers")
	taxes := a.addFolder(steward, "taxes")
	createPostgres(a)
	a.addFolder(steward, "thesis")
	for _, site := range []string{"blog", "shop"} {
		a.Run("site create --account", steward, site)
		a.Run("site deploy", filepath.Dir(a.File("index.html", "the "+site)), site)
	}
	a.Run("site domain add blog", siteDomain)
	link := a.publish(flyers)
	visitSite := func() Reply { return a.Request("web", http.MethodGet, "/", "", "Host", siteDomain) }
	target := a.Backup()

	a.Program = *current
	a.Restore(target)
	a.Check()
	a.Find("the blog", visitSite().Body)

	a.Program = *earlier
	a.StartEmpty()
	a.Run("restore", target)
	a.Find(taxes, visit("console", link)(a))
	a.publish(flyers)
	delete(a.model.links, link)

	a.Program = *current
	for _, step := range []func(){a.Restart, a.FinishUpgrade, func() { a.Restore(a.Backup()) }} {
		step()
		a.Check()
		if reply := visitSite(); reply.Status != http.StatusNotFound {
			t.Errorf("the domain shows %d %s", reply.Status, reply.Body)
		}
		a.AwaitOutput("status", "generation prune-links")
		a.AwaitOutput("status", "site domain add blog "+siteDomain)
	}
	a.Find("links of ada: 1", a.Run("generation show"))
	a.Run("generation prune-links")
	a.Run("site domain add blog", siteDomain)
	a.Run("postgres remove main --confirm main --delete-backups")
	a.Check()
	a.Find("the blog", visitSite().Body)
	if left := a.Run("status --json") + a.Run("bucket list"); strings.Contains(left, `"restore-`) ||
		strings.Contains(left, "pg-main") {
		t.Errorf("after the repairs: %s", left)
	}
}
