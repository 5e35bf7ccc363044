package dnsprovider

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"grange/internal/cluster/catalog"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/dns/dnsprovider/providertest"
)

const testZone = "example.org"

var restKinds = []backend.Kind{backend.Cloudflare, backend.DeSEC, backend.Gandi, backend.Hetzner, backend.OVH}

// memoryStore is the catalog of a test.
type memoryStore struct {
	sync.Mutex
	values    map[string][]byte
	revisions map[string]uint64
	last      uint64
	saveErr   error
}

func (m *memoryStore) Load(_ context.Context, name string) ([]byte, uint64, error) {
	m.Lock()
	defer m.Unlock()
	return m.values[name], m.revisions[name], nil
}

func (m *memoryStore) Save(_ context.Context, name string, value []byte, revision uint64) error {
	m.Lock()
	defer m.Unlock()
	if m.saveErr != nil {
		return m.saveErr
	}
	if m.revisions[name] != revision {
		return catalog.ErrConflict
	}
	m.last++
	m.values[name], m.revisions[name] = value, m.last
	if value == nil {
		delete(m.values, name)
		delete(m.revisions, name)
	}
	return nil
}

func (m *memoryStore) Each(visit func(string, []byte)) error {
	m.Lock()
	defer m.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.values)) {
		visit(name, m.values[name])
	}
	return nil
}

func (m *memoryStore) failSaves(err error) {
	m.Lock()
	defer m.Unlock()
	m.saveErr = err
}

// world is a provider, a catalog, and the first node of a cluster.
type world struct {
	*testNode
	t       *testing.T
	mock    *providertest.Mock
	store   *memoryStore
	account backend.Account
}

type testNode struct {
	*Service
	wanted atomic.Pointer[[]dns.RR]
	writer atomic.Bool
}

func newWorld(t *testing.T, kind backend.Kind) *world {
	w := &world{
		t: t, mock: providertest.New(string(kind), testZone),
		store: &memoryStore{values: map[string][]byte{}, revisions: map[string]uint64{}},
	}
	w.account = backend.Account{Kind: kind, Credentials: w.mock.Credentials()}
	w.testNode = w.startNode("cluster")
	return w
}

func (w *world) startNode(cluster string) *testNode {
	n := &testNode{}
	n.want()
	n.writer.Store(true)
	n.Service = New(Options{
		Store: w.store, Cluster: cluster, Transport: w.mock, IsWriter: n.writer.Load, Logger: slog.New(slog.DiscardHandler),
		Records:      func(context.Context, string) ([]dns.RR, error) { return *n.wanted.Load(), nil },
		IsNameServer: func(host string) bool { return strings.HasPrefix(host, "ns-") },
	})
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
	return n
}

// want sets the cluster's records, each as "NAME TTL TYPE DATA".
func (n *testNode) want(lines ...string) {
	var records []dns.RR
	parser := dns.NewZoneParser(strings.NewReader(strings.Join(lines, "\n")+"\n"), testZone+".", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		records = append(records, rr)
	}
	if parser.Err() != nil {
		panic(parser.Err())
	}
	n.wanted.Store(&records)
}

// inEachWorld runs a test against each HTTP API, in virtual time.
func inEachWorld(t *testing.T, test func(*testing.T, *world)) {
	for _, kind := range restKinds {
		t.Run(string(kind), func(t *testing.T) { inWorld(t, kind, test) })
	}
}

func inWorld(t *testing.T, kind backend.Kind, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, newWorld(t, kind)) })
}

func (w *world) add() *ZonePlan {
	w.t.Helper()
	plan, err := w.Add(w.t.Context(), ZoneSettings{Zone: testZone, Account: w.account})
	if err != nil {
		w.t.Fatal(err)
	}
	return plan
}

func (w *world) apply(choices PlanChoices) ZoneStatus {
	w.t.Helper()
	if _, err := w.Apply(w.t.Context(), testZone, choices); err != nil {
		w.t.Fatal(err)
	}
	w.await("the apply to be carried out", func() bool { return w.state().State != Syncing })
	return w.state()
}

// start adds the zone and applies its plan.
func (w *world) start(lines ...string) ZoneStatus {
	w.t.Helper()
	w.want(lines...)
	w.add()
	return w.apply(PlanChoices{})
}

func (w *world) state() ZoneStatus {
	w.t.Helper()
	zones, err := w.List()
	if err != nil || len(zones) != 1 {
		w.t.Fatalf("got %v, %v, want one zone", zones, err)
	}
	return zones[0]
}

func (w *world) await(what string, done func() bool) {
	w.t.Helper()
	for end := time.Now().Add(3 * time.Minute); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("gave up waiting for %s; the zone is %+v:\n%s", what, w.state(), strings.Join(w.mock.Records(), "\n"))
		}
	}
}

// minTTLs replace the word MIN in expected records.
var minTTLs = map[backend.Kind]int{
	backend.Cloudflare: 60, backend.DeSEC: 3600, backend.Gandi: 300, backend.Hetzner: 60, backend.OVH: 60,
	backend.RFC2136: 30,
}

func (w *world) diff(lines []string) string {
	want := []string{}
	for _, line := range lines {
		want = append(want, strings.Replace(line, " MIN ", fmt.Sprintf(" %d ", minTTLs[w.account.Kind]), 1))
	}
	slices.Sort(want)
	return cmp.Diff(want, w.mock.Records())
}

// awaitRecords waits until the provider's name servers have exactly these records.
func (w *world) awaitRecords(lines ...string) {
	w.t.Helper()
	w.await(fmt.Sprintf("%q", lines), func() bool { return w.diff(lines) == "" })
}

func (w *world) checkRecords(lines ...string) {
	w.t.Helper()
	if diff := w.diff(lines); diff != "" {
		w.t.Fatalf("the zone differs (-want +got):\n%s", diff)
	}
}

func conflictIDs(plan *ZonePlan) (ids []string) {
	for _, c := range plan.Conflicts {
		ids = append(ids, c.ID)
	}
	return ids
}
