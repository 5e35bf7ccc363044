// Package filestest makes people with files in memory, for the tests of frontends.
package filestest

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/spool"
	"grange/internal/store/storetest"
)

// Password is everybody's.
const Password = "analytical engine"

// Operator is who changes people.
var Operator = people.Actor{Name: "test"}

// Node is one node of a World.
type Node struct {
	Parts  *storetest.Parts
	People *people.People
	Files  *files.Files
}

// World is a cluster where ada has the buckets "adas" and "more", and looks after "choir" together with bob.
type World struct {
	*testing.T
	Node
	// Far has no replica of the buckets.
	Far Node
	Ada *people.Person
	// Passed is how many nanoseconds all clocks are ahead.
	Passed atomic.Int64
}

// New makes a world.
func New(t *testing.T) *World {
	w, ctx, hasher := &World{T: t}, t.Context(), password.NewInsecureHasher()
	now := func() time.Time { return time.Now().Add(time.Duration(w.Passed.Load())) }
	cluster := storetest.NewCluster(t, 4, func(o *storetest.Options) {
		o.Clock = now
		o.LockClock = now
	})
	node := func(p *storetest.Parts) Node {
		all := people.New(people.Options{Store: p.Store, Catalog: p.Catalog, Passwords: hasher, Now: now})
		return Node{p, all, files.New(files.Options{
			Store: p.Store, Catalog: p.Catalog, People: all, Passwords: hasher, Now: now,
			Spool: spool.New(t.TempDir(), 1<<20, files.SpoolBytes),
		})}
	}
	w.Node, w.Far = node(cluster.Nodes[0].Parts), node(cluster.Nodes[3].Parts)
	choir, err := w.People.CreateGroup(ctx, Operator, people.NewGroup{Name: "choir", Account: true})
	w.Must(err)
	for _, name := range []string{"bob", "ada"} {
		p, _, err := w.People.Create(ctx, Operator, people.NewPerson{Name: name, Password: Password})
		w.Must(err)
		w.Must(w.People.Join(ctx, Operator, p.ID, choir.ID, true))
	}
	w.Ada, err = w.People.PersonByName(ctx, "ada")
	w.Must(err)
	w.Must(w.Files.Create(ctx, w.Ada, w.Ada.Account, "adas"))
	w.Must(w.Files.Create(ctx, w.Ada, w.Ada.Account, "more"))
	w.Must(w.Files.Create(ctx, w.Ada, choir.Account, "choir"))
	return w
}

// Must ends the test after an error.
func (w *World) Must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// Tree opens "adas" for one request, as the console does.
func (w *World) Tree() *files.Tree {
	t, err := w.Files.Open(w.Context(), w.Ada, "adas", files.Request{})
	w.Must(err)
	w.Cleanup(t.Close)
	return t
}

// Stores expects all versions in "adas" but for delete markers, as "key=content", the earlier ones in brackets. No
// upload may be in progress.
func (w *World) Stores(want string) {
	w.Helper()
	t, ctx := w.Tree(), w.Context()
	page, err := w.Parts.ListVersions(ctx, t.Bucket, object.VersionsQuery{Max: 100})
	w.Must(err)
	var all []string
	for _, e := range page.Entries {
		if e.DeleteMarker {
			continue
		}
		o, err := t.File(ctx, e.Key, &e.ID)
		w.Must(err)
		body, err := o.Open(ctx, 0, min(o.Size, 100))
		w.Must(err)
		text, err := io.ReadAll(body)
		w.Must(err)
		w.Must(body.Close())
		o.Close()
		one := e.Key + "=" + string(text)
		if !e.Latest {
			one = "[" + one + "]"
		}
		all = append(all, one)
	}
	stats, err := w.Parts.Stats(ctx, t.Bucket)
	if got := strings.Join(all, " "); got != want || stats.Uploads > 0 || err != nil {
		w.Fatalf("stored are %q and %d uploads (%v), want %q", got, stats.Uploads, err, want)
	}
}
