package node

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// member is a node of a cluster under test.
type member struct {
	*running
	settings *config.Loaded
	api      *adminclient.Client
}

// clustersAtATime is how many tests run beside each other that have several nodes: these wait most of the time.
const clustersAtATime = "4"

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", clustersAtATime); err != nil { // what the command line says goes before
		panic(err)
	}
	os.Exit(m.Run())
}

func startMember(t *testing.T, dir, zone string, more ...string) *member {
	t.Helper()
	if testing.Short() {
		t.Skip("a cluster takes long: make test runs it")
	}
	l := settings(t, filepath.Join(dir, zone), append([]string{"GRANGE_ZONE=" + zone, "GRANGE_CAPACITY=1GiB"}, more...)...)
	m := &member{running: start(t, l), settings: l}
	m.api = m.client(t, l)
	return m
}

// startThree forms a cluster of three homes. Its layout is applied, and not carried out yet.
func startThree(t *testing.T, dir string) (a, b, c *member) {
	t.Helper()
	a = startMember(t, dir, "a")
	b, c = startMember(t, dir, "b", a.invite(t)), startMember(t, dir, "c", a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	return a, b, c
}

// restart starts the node again, on other ports.
func (m *member) restart(t *testing.T) {
	t.Helper()
	m.running = start(t, m.settings)
	m.api = m.client(t, m.settings)
}

func (m *member) invite(t *testing.T) string {
	t.Helper()
	i, err := m.api.Invite(t.Context(), admin.InviteOptions{Accept: true})
	must(t, err)
	return "GRANGE_JOIN=" + i.Token
}

// eventually asks until the answer is empty, and fails with the last one after a while.
func eventually(t *testing.T, what string, ask func() string) {
	t.Helper()
	var last string
	timeout := 40 * time.Second
	for began := time.Now(); time.Since(began) < timeout; time.Sleep(50 * time.Millisecond) {
		if last = ask(); last == "" {
			return
		}
		// A round of repair that meets a group without a leader is repeated a minute later.
		if strings.Contains(last, "could not ask all groups") {
			timeout = 2 * time.Minute
		}
	}
	t.Fatalf("%s: %s", what, last)
}

// healthy waits until the cluster says that everything has all its copies.
func (m *member) healthy(t *testing.T) {
	t.Helper()
	eventually(t, "the cluster is not healthy", func() string {
		s, err := m.api.Status(t.Context())
		switch {
		case err != nil:
			return err.Error()
		case s.Whole == nil:
			return "the node knows of no others"
		case s.Whole.State != admin.Healthy:
			return string(s.Whole.State) + ": " + fmt.Sprint(s.Whole.Summary)
		}
		for _, n := range s.Whole.Nodes {
			if n.Voter < 17 {
				return "node " + n.ID + " does not vote everywhere yet"
			}
		}
		return ""
	})
}

func (m *member) wants(t *testing.T, path, content string) {
	t.Helper()
	if status, got := m.do(t, http.MethodGet, path, nil); status != http.StatusOK || got != content {
		t.Errorf("get %s: got status %d and %d bytes, want %d bytes", path, status, len(got), len(content))
	}
}

func (m *member) put(t *testing.T, path, content string) {
	t.Helper()
	if status, text := m.send(t, http.MethodPut, m.link(http.MethodPut, path), strings.NewReader(content),
		int64(len(content))); status != http.StatusOK {
		t.Errorf("put %s: status %d: %s", path, status, text)
	}
}

func TestThreeNodesBecomeOneStoreThatSurvivesEachOfThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	old, small := strings.Repeat("written while there was one node. ", 10_000), "small"
	a.put(t, "/first/old", old)
	b := startMember(t, dir, "b", a.invite(t))
	c := startMember(t, dir, "c", b.invite(t)) // any member may invite
	v, err := c.api.Layout(t.Context())
	must(t, err)
	if v.Staged == nil || len(v.Staged.Proposals) != 2 || len(v.Staged.Problems) != 0 || v.Staged.Plan.Copies != 3 {
		t.Fatalf("the layout of two newcomers: got %+v", v.Staged)
	}
	if _, err := c.api.Apply(t.Context(), admin.ApplyOptions{Revision: v.Revision}); err != nil {
		t.Fatal(err)
	}
	b.healthy(t)
	b.put(t, "/first/small", small)

	members := []*member{a, b, c}
	var stops []time.Duration // of nodes that led groups
	for i, down := range members {
		next, third := members[(i+1)%3], members[(i+2)%3]
		leads := down.leads(t)
		began := time.Now()
		must(t, down.stop())
		if leads > 0 {
			stops = append(stops, time.Since(began))
		}
		next.wants(t, "/first/old", old)
		third.wants(t, "/first/small", small)
		late := strings.Repeat("while "+down.settings.Zone+" was down. ", 20_000)
		third.put(t, "/first/"+down.settings.Zone, late)
		down.restart(t) // at another address
		down.wants(t, "/first/"+down.settings.Zone, late)
		next.healthy(t)
	}
	// Who cannot hand over gives up after two seconds. One stop of several may be slow for other reasons.
	if len(stops) == 0 || slices.Min(stops) > 1900*time.Millisecond {
		t.Errorf("nodes that stopped did not hand their groups over to others: it took them %v", stops)
	}
}

// leads counts the groups that the node leads.
func (m *member) leads(t *testing.T) (n int) {
	t.Helper()
	s, err := m.api.Status(t.Context())
	must(t, err)
	for _, g := range s.Groups {
		if g.Leader {
			n++
		}
	}
	return n
}

func TestInvitationsAreForOneNodeOfOneCluster(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	token := a.invite(t)
	b := startMember(t, dir, "b", token)
	must(t, b.stop())
	b.restart(t) // with the token still in its settings
	other := startMember(t, dir, "other")
	foreign := other.invite(t)
	must(t, other.stop())
	cases := map[string]struct {
		settings *config.Loaded
		want     string
	}{
		"used by another node": {settings(t, filepath.Join(dir, "late"), token), "was used by another node"},
		"cut short":            {settings(t, filepath.Join(dir, "late"), token[:len(token)-3]), "not copied whole"},
		"no token at all":      {settings(t, filepath.Join(dir, "late"), "GRANGE_JOIN=hello"), "neither a token"},
		"of another cluster than the node's": {
			settings(t, filepath.Join(dir, "other"), token), "belongs to another cluster than the invitation",
		},
		"of a cluster that cannot be reached": {settings(t, filepath.Join(dir, "late"), foreign), "connection refused"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if err := refused(t, c.settings); !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want something with %q", err, c.want)
			}
		})
	}
	nodes, err := a.api.Nodes(t.Context())
	if err != nil || len(nodes) != 2 {
		t.Errorf("got %d nodes, %v, want the two", len(nodes), err)
	}
}

func TestANodeWithoutARoleIsForgottenAndGetsNothingMore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	b := startMember(t, dir, "b", a.invite(t))
	a.put(t, "/first/object", "x")
	if status, body := b.do(t, http.MethodGet, "/first/object", nil); status != http.StatusOK {
		t.Fatalf("before it is forgotten it answers %d %s", status, body)
	}
	s, err := b.api.Status(t.Context())
	must(t, err)
	must(t, a.api.Forget(t.Context(), s.Node[:8]))
	eventually(t, "the node that was forgotten still gets answers", func() string {
		if status, _ := b.do(t, http.MethodGet, "/first/object", nil); status == http.StatusOK {
			return "status 200"
		}
		return ""
	})
	nodes, err := a.api.Nodes(t.Context())
	if err != nil || len(nodes) != 1 {
		t.Errorf("got %d nodes, %v, want one", len(nodes), err)
	}
	if err := a.api.Forget(t.Context(), nodes[0].ID); err == nil {
		t.Error("the last node was forgotten")
	}
}

// place stages and applies a place for a node.
func (m *member) place(t *testing.T, node string, capacity int64) {
	t.Helper()
	_, err := m.api.Assign(t.Context(), admin.AssignOptions{Node: node, Capacity: &capacity})
	must(t, err)
	_, err = m.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
}

// forgets waits until the node can be forgotten.
func (m *member) forgets(t *testing.T, node string) {
	t.Helper()
	eventually(t, "the node cannot be forgotten", func() string {
		if err := m.api.Forget(t.Context(), node); err != nil {
			return err.Error()
		}
		return ""
	})
}

func (m *member) id(t *testing.T) string {
	t.Helper()
	s, err := m.api.Status(t.Context())
	must(t, err)
	return s.Node
}

// The layout changes ten times while a node is dead that holds a third of everything. Then it is replaced, and let go
// as soon as the others have proven that they have all copies: nobody waits for an answer of it, and no time has to
// pass.
func TestADeadNodeIsReplacedAndForgottenAfterTenChangesOfTheLayout(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, b, c := startThree(t, dir)
	content := strings.Repeat("in three homes. ", 20_000)
	a.put(t, "/first/object", content)
	a.healthy(t)
	dead, other := c.id(t), b.id(t)
	must(t, c.stop())
	for i := range int64(10) {
		b.place(t, other, 1<<30+(i+1)<<20)
	}
	d := startMember(t, dir, "d", a.invite(t))
	a.place(t, dead, 0)
	if err := a.api.Forget(t.Context(), dead); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("before anything was proven: got %v", err)
	}
	a.forgets(t, dead)
	a.healthy(t)
	must(t, a.stop())
	d.wants(t, "/first/object", content)
}

func TestADrainedNodeIsForgottenAsSoonAsTheOthersHaveItsCopies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	b := startMember(t, dir, "b", a.invite(t))
	a.put(t, "/first/object", strings.Repeat("on the first node. ", 20_000))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	startMember(t, dir, "c", a.invite(t))
	drained := a.id(t)
	b.place(t, drained, 0)
	b.forgets(t, drained)
	b.healthy(t)
	must(t, a.stop())
	b.wants(t, "/first/object", strings.Repeat("on the first node. ", 20_000))
}

// What a node gave away is deleted there, once the others have it, and every object stays whole.
func TestANodeThatGavePartitionsAwayGetsItsRoomBack(t *testing.T) {
	t.Parallel()
	dir, grace := t.TempDir(), "GRANGE_GC_GRACE=1s"
	a := startMember(t, dir, "a", grace)
	b := startMember(t, dir, "b", grace, "GRANGE_CAPACITY=2GiB", a.invite(t)) // else a has room for everything
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	objects := map[string]string{}
	for i := range 20 {
		random := make([]byte, 50_000)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(random) // never fails
		objects[fmt.Sprint("/first/", i)] = string(random)
	}
	for path, content := range objects {
		a.put(t, path, content)
	}
	a.healthy(t)
	before := a.stored(t)
	second := startMember(t, dir, "second", grace, "GRANGE_ZONE=a", a.invite(t))
	_, err = a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	eventually(t, "the node keeps what it gave away", func() string {
		if now, there := a.stored(t), second.stored(t); now > before*3/4 || now+there > before*11/10 ||
			now+there < before*9/10 {
			return fmt.Sprintf("it has %d of %d bytes, and the other one %d", now, before, there)
		}
		return ""
	})
	for path, content := range objects {
		b.wants(t, path, content)
		second.wants(t, path, content)
	}
}

// Two homes and a witness are a good cluster: either home can be away, and what is written then has two copies all the
// same.
func TestTwoHomesAndAWitnessGoOnWithoutOneHome(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	b := startMember(t, dir, "b", a.invite(t))
	w := startMember(t, dir, "w", "GRANGE_WITNESS=true", "GRANGE_CAPACITY=256MiB", a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	a.healthy(t)
	content := make([]byte, 300_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	must(t, b.stop())
	a.put(t, "/first/late", string(content))
	if kept := w.stored(t); kept < int64(len(content)) {
		t.Errorf("the witness keeps %d bytes for the home that is away, want %d", kept, len(content))
	}
	b.restart(t)
	eventually(t, "the witness still keeps copies", func() string {
		if kept := w.stored(t); kept > 10_000 {
			return fmt.Sprint(kept, " bytes")
		}
		return ""
	})
	must(t, a.stop())
	b.wants(t, "/first/late", string(content))
	b.put(t, "/first/later", string(content))
	w.wants(t, "/first/later", string(content))
}

// Copies are a choice that can be changed while the store is in use. With two copies in three homes each home can still
// be away.
func TestCopiesAreLoweredAndRaisedAgain(t *testing.T) {
	t.Parallel()
	dir, grace := t.TempDir(), "GRANGE_GC_GRACE=1s"
	a := startMember(t, dir, "a", grace)
	b := startMember(t, dir, "b", grace, a.invite(t))
	c := startMember(t, dir, "c", grace, a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	objects := map[string]string{}
	put := func(at *member, name string) {
		for i := range 10 {
			random := make([]byte, 50_000)
			_, _ = rand.NewChaCha8([32]byte{byte(i), name[0]}).Read(random) // never fails
			path := fmt.Sprint("/first/", name, i)
			objects[path] = string(random)
			at.put(t, path, objects[path])
		}
	}
	put(a, "early")
	a.healthy(t)
	copies := func(n int) {
		t.Helper()
		l, err := a.api.StageCopies(t.Context(), n)
		must(t, err)
		if l.Staged == nil || l.Staged.Copies != n || l.Staged.Plan == nil || l.Staged.Plan.Copies != n {
			t.Fatalf("%d copies are staged: got %+v", n, l.Staged)
		}
		_, err = a.api.Apply(t.Context(), admin.ApplyOptions{Revision: l.Revision})
		must(t, err)
		eventually(t, fmt.Sprint(n, " copies are wanted"), func() string {
			size := int64(len(objects)) * 50_000
			if all := a.stored(t) + b.stored(t) + c.stored(t); all < size*int64(n) || all > size*int64(n)*21/20 {
				return fmt.Sprintf("%d bytes are stored for %d", all, size)
			}
			return ""
		})
		a.healthy(t)
	}
	copies(2)
	must(t, b.stop())
	put(c, "late")
	for path, content := range objects {
		a.wants(t, path, content)
	}
	b.restart(t)
	a.healthy(t)
	copies(3)
	must(t, a.stop())
	for path, content := range objects {
		b.wants(t, path, content)
	}
}

// Films are kept in two homes and letters in three, whatever is chosen for films while a home is away.
func TestABucketHasANumberOfCopiesOfItsOwn(t *testing.T) {
	t.Parallel()
	dir, grace := t.TempDir(), "GRANGE_GC_GRACE=1s"
	a := startMember(t, dir, "a", grace)
	b := startMember(t, dir, "b", grace, a.invite(t))
	c := startMember(t, dir, "c", grace, a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	own, err := a.api.Bucket(t.Context(), "first")
	must(t, err)
	_, err = a.api.CreateBucket(t.Context(), admin.NewBucket{Name: "films", Account: own.Account})
	must(t, err)
	objects := map[string]string{}
	const size = 50_000
	films, letters := int64(0), int64(0)
	put := func(at *member, name string) {
		t.Helper()
		for i := range 12 {
			random := make([]byte, size)
			_, _ = rand.NewChaCha8([32]byte{byte(i), name[0], name[1]}).Read(random) // never fails
			path := fmt.Sprint("/first/", name, i)
			if i%2 == 0 {
				path, films = fmt.Sprint("/films/", name, i), films+size
			} else {
				letters += size
			}
			objects[path] = string(random)
			at.put(t, path, objects[path])
		}
	}
	choose := func(at *member, copies int) {
		t.Helper()
		shown, err := at.api.ChooseCopies(t.Context(), "films", copies)
		must(t, err)
		if shown.Copies.Number != copies || !shown.Copies.Chosen {
			t.Errorf("%d copies were chosen: got %+v", copies, shown.Copies)
		}
	}
	// settled waits until there are as many copies as there are to be, and that is proven.
	settled := func(of int64) {
		t.Helper()
		eventually(t, fmt.Sprint("films have ", of, " copies"), func() string {
			want := films*of + letters*3
			if all := a.stored(t) + b.stored(t) + c.stored(t); all < want || all > want*21/20 {
				return fmt.Sprintf("%d bytes are stored, want %d", all, want)
			}
			shown, err := c.api.Bucket(t.Context(), "films")
			if must(t, err); !shown.Copies.Proven || int64(shown.Copies.Number) != of {
				return fmt.Sprintf("%+v", shown.Copies)
			}
			return ""
		})
		a.healthy(t)
	}
	wants := func(at *member) {
		t.Helper()
		for path, content := range objects {
			at.wants(t, path, content)
		}
	}
	put(a, "early")
	a.healthy(t)
	choose(a, 2)
	settled(2)
	s, err := b.api.Status(t.Context())
	must(t, err)
	if text := fmt.Sprint(s.Whole.Summary); !strings.Contains(text, "3 copies, and 2 in 1 bucket") {
		t.Errorf("the status says %s", text)
	}

	must(t, b.stop())
	put(c, "late")
	wants(a)
	choose(c, 3)
	put(a, "more")
	choose(a, 2)
	choose(a, 3)
	b.restart(t)
	settled(3)
	must(t, a.stop())
	wants(b)
	a.restart(t)
	choose(b, 2)
	settled(2)
	must(t, c.stop())
	wants(b)
}

func TestANodeThatLostItsDiskGetsEverythingBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, b, c := startThree(t, dir)
	content := strings.Repeat("to be lost and fetched. ", 50_000)
	a.put(t, "/first/object", content)
	a.healthy(t)

	must(t, b.stop())
	disks, err := datadir.KnownDisks(b.settings.DataDir)
	if err != nil || len(disks) != 1 {
		t.Fatalf("disks: got %v, %v", disks, err)
	}
	must(t, os.RemoveAll(disks[0].Path))
	if err := refused(t, b.settings); !isDiskError(err) {
		t.Errorf("a start without the disk: got %v", err)
	}
	if _, err := datadir.ForgetDisk(b.settings.DataDir, "another"); err == nil {
		t.Error("a disk that nobody knows was forgotten")
	}
	if _, err := datadir.ForgetDisk(b.settings.DataDir, disks[0].ID); err != nil {
		t.Fatal(err)
	}
	b.restart(t)
	b.healthy(t)
	must(t, a.stop())
	c.wants(t, "/first/object", content)
	must(t, c.stop())
	if b.stored(t) == 0 {
		t.Error("the node has no blocks, and says that it has them all")
	}
}

// stored is how many bytes of blocks the node has.
func (m *member) stored(t *testing.T) (live int64) {
	t.Helper()
	s, err := m.api.Status(t.Context())
	must(t, err)
	for _, d := range s.Disks {
		live += d.Live
	}
	return live
}

// A node that lost its role and gets it back has left its groups, or is still leaving them: it becomes another replica
// of each.
func TestANodeThatLeftItsGroupsCanComeBackToThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	startMember(t, dir, "b", a.invite(t))
	c, d := startMember(t, dir, "c", a.invite(t)), startMember(t, dir, "d", a.invite(t))
	assign := func(m *member, capacity int64) {
		t.Helper()
		s, err := m.api.Status(t.Context())
		must(t, err)
		_, err = a.api.Assign(t.Context(), admin.AssignOptions{Node: s.Node, Capacity: &capacity})
		must(t, err)
		_, err = a.api.Apply(t.Context(), admin.ApplyOptions{})
		must(t, err)
	}
	inGroups := func(m *member, least, most int) {
		t.Helper()
		eventually(t, fmt.Sprintf("the node in zone %s is to be in %d to %d groups", m.settings.Zone, least, most),
			func() string {
				s, err := m.api.Status(t.Context())
				if err != nil || len(s.Groups) < least || len(s.Groups) > most {
					return fmt.Sprint(len(s.Groups), " groups, ", err)
				}
				return ""
			})
	}
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	assign(d, 0)
	inGroups(c, 17, 17)
	assign(d, 1<<30)
	assign(c, 0)
	inGroups(c, 1, 12) // it has left some and still leaves others
	assign(c, 1<<30)
	assign(d, 0)
	inGroups(c, 17, 17)
	inGroups(d, 1, 1)
	a.put(t, "/first/object", "content")
	c.wants(t, "/first/object", "content")
}
