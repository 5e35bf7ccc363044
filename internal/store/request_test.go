package store_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// farGroups makes every barrier take a round trip, and counts them.
type farGroups struct {
	raftgroup.Proposer
	trip    time.Duration
	catalog time.Duration // what one of the catalog takes longer
	mu      sync.Mutex
	seen    map[id.Group]int
}

func (f *farGroups) Barrier(ctx context.Context, g id.Group) error {
	f.mu.Lock()
	f.seen[g]++
	f.mu.Unlock()
	if g == id.SystemGroup {
		time.Sleep(f.catalog)
	}
	time.Sleep(f.trip)
	return f.Proposer.Barrier(ctx, g)
}

// take gives the barriers since the last take: of the catalog, and of index groups.
func (f *farGroups) take() (ofCatalog, ofIndex int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for g, n := range f.seen {
		if g == id.SystemGroup {
			ofCatalog += n
		} else {
			ofIndex += n
		}
	}
	clear(f.seen)
	return ofCatalog, ofIndex
}

// farCluster is a cluster with a round trip of 50 ms between any node and the leaders.
func farCluster(t *testing.T) (*storetest.Cluster, []*farGroups) {
	var far []*farGroups
	c := storetest.NewCluster(t, 4, func(o *storetest.Options) {
		f := &farGroups{Proposer: o.Replica.Proposer, trip: trip, seen: map[id.Group]int{}}
		far = append(far, f)
		o.Replica.Proposer = f
	})
	return c, far
}

const trip = 50 * time.Millisecond

// asS3 does what a GetObject of the S3 face does, from the key's secret to the last byte.
func asS3(ctx context.Context, p *storetest.Parts, bucket, key string) ([]byte, error) {
	if _, err := p.Identity(ctx, p.Key.ID, ""); err != nil {
		return nil, err
	}
	b, err := p.Store.Bucket(ctx, bucket)
	if err != nil {
		return nil, err
	}
	return tryGet(ctx, p, b, key)
}

func TestReadsOfARequestShareOneRoundTrip(t *testing.T) {
	for name, c := range map[string]struct {
		node      int
		hint      *store.RequestOptions // nil: no request
		want      time.Duration
		ofCatalog int
		ofIndex   int // on that node
	}{
		"with a replica": {
			1, &store.RequestOptions{Bucket: "far", Key: "k", Reads: true, Latest: true}, trip, 1,
			1,
		},
		"without a replica": {
			3, &store.RequestOptions{Bucket: "far", Key: "k", Reads: true, Latest: true}, trip, 1,
			0,
		},
		"a replica, and no idea of the key":  {1, &store.RequestOptions{Bucket: "far", Reads: true}, trip, 1, 1},
		"no replica, and no idea of the key": {3, &store.RequestOptions{Bucket: "far", Reads: true}, 2 * trip, 1, 0},
		"a hint to a bucket that is not": {
			1, &store.RequestOptions{Bucket: "near", Key: "k", Reads: true}, 2 * trip, 1,
			1,
		},
		"a hint to another bucket": {
			3, &store.RequestOptions{Bucket: "other", Key: "k", Reads: true, Latest: true},
			2 * trip, 1, 0,
		},
		"no hint":                             {1, &store.RequestOptions{}, 2 * trip, 1, 1},
		"no request, which asks at each step": {1, nil, 3 * trip, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, far := farCluster(t)
				p := cluster.Nodes[c.node].Parts
				put(t, p, p.Bucket(t, "far"), "k", []byte("content"))
				p.Bucket(t, "other")
				if _, err := asS3(t.Context(), p, "far", "k"); err != nil { // it has seen the catalog
					t.Fatal(err)
				}
				far[c.node].take()
				ctx := t.Context()
				if c.hint != nil {
					p = p.Begin(ctx, *c.hint)
					defer p.End()
				}
				began := time.Now()
				if got, err := asS3(ctx, p, "far", "k"); err != nil || string(got) != "content" {
					t.Fatalf("got %q, %v", got, err)
				}
				if took := time.Since(began); took != c.want {
					t.Errorf("it took %v, want %v", took, c.want)
				}
				if catalogs, indexes := far[c.node].take(); catalogs != c.ofCatalog || indexes != c.ofIndex {
					t.Errorf("%d barriers of the catalog and %d of index groups, want %d and %d", catalogs, indexes, c.ofCatalog,
						c.ofIndex)
				}
			})
		})
	}
}

// What a node remembers of the name may be of a bucket that is gone. The guess is wrong then, and the answer is not.
func TestGuessFromAnOldCatalogIsNotBelieved(t *testing.T) {
	for name, at := range map[string]int{"with a replica": 2, "without a replica": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := farCluster(t)
				p, behind := c.Nodes[0].Parts, c.Nodes[at].Parts
				old := p.Bucket(t, "name")
				put(t, p, old, "k", []byte("old"))
				if _, err := asS3(t.Context(), behind, "name", "k"); err != nil {
					t.Fatal(err)
				}
				remove(t, p, old, "k")
				if err := p.DeleteBucket(t.Context(), old); err != nil {
					t.Fatal(err)
				}
				for i := range 3 { // so that the next one is in the other group, once at least
					p.Bucket(t, []string{"one", "two", "three"}[i])
					again := p.Bucket(t, "name")
					put(t, p, again, "k", []byte{byte('0' + i)})
					r := behind.Begin(t.Context(), store.RequestOptions{Bucket: "name", Key: "k", Reads: true, Latest: true})
					got, err := asS3(t.Context(), r, "name", "k")
					r.End()
					if err != nil || string(got) != string([]byte{byte('0' + i)}) {
						t.Errorf("round %d: got %q, %v", i, got, err)
					}
					remove(t, p, again, "k")
					if err := p.DeleteBucket(t.Context(), again); err != nil {
						t.Fatal(err)
					}
				}
			})
		})
	}
}

// The state behind a barrier may name blocks that are condemned while the request goes on. A request that reads keeps
// its generation until its end, so that they stay; another one crosses the barrier again, since it may last long and
// keeps nothing.
func TestBarriersOfARequestAreGoodForTheirGeneration(t *testing.T) {
	for name, c := range map[string]struct {
		hint     store.RequestOptions
		advances bool
		barriers int
		ended    bool // before the end of the request
	}{
		"it reads":                             {store.RequestOptions{Bucket: "far", Key: "k", Reads: true}, false, 1, false},
		"it reads, and a generation ends":      {store.RequestOptions{Bucket: "far", Key: "k", Reads: true}, true, 1, false},
		"it does more":                         {store.RequestOptions{}, false, 1, true},
		"it does more, and a generation ended": {store.RequestOptions{}, true, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, far := farCluster(t)
				p := cluster.Nodes[1].Parts
				b := p.Bucket(t, "far")
				put(t, p, b, "k", []byte("content"))
				far[1].take()
				r := p.Begin(t.Context(), c.hint)
				if _, err := asS3(t.Context(), r, "far", "k"); err != nil {
					t.Fatal(err)
				}
				if c.advances {
					readsEnded(t, p)
				}
				if _, err := tryGet(t.Context(), r, b, "k"); err != nil {
					t.Fatal(err)
				}
				if _, indexes := far[1].take(); indexes != c.barriers {
					t.Errorf("%d barriers of the group, want %d", indexes, c.barriers)
				}
				if got := readsEnded(t, p); got != c.ended {
					t.Errorf("before the end of the request its generation has ended: %v, want %v", got, c.ended)
				}
				r.End()
				if !readsEnded(t, p) {
					t.Error("after the end of the request its generation goes on")
				}
			})
		})
	}
}

// readsEnded ends a generation of reads, and tells whether all before it have ended.
func readsEnded(t *testing.T, p *storetest.Parts) bool {
	t.Helper()
	v, err := p.Replicas.NewVigil(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	return v.Ended(t.Context(), time.Now())
}

// Whoever decides on a write has the catalog of after the request began: a key that was taken away on one node is
// unknown on all.
func TestPermissionIsThatOfAfterTheRequestBegan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := farCluster(t)
		behind := c.Nodes[3].Parts
		if _, err := behind.Identity(t.Context(), behind.Key.ID, ""); err != nil {
			t.Fatal(err)
		}
		if err := c.Nodes[0].Catalog.DeleteKey(t.Context(), behind.Key.ID); err != nil {
			t.Fatal(err)
		}
		r := behind.Begin(t.Context(), store.RequestOptions{})
		defer r.End()
		if _, err := r.Identity(t.Context(), behind.Key.ID, ""); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("got %v, want ErrNotFound", err)
		}
	})
}

// A request that is over leaves nothing behind that was begun for it.
func TestEndOfARequestEndsWhatWasGuessed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := farCluster(t)
		p := c.Nodes[3].Parts
		put(t, p, p.Bucket(t, "far"), "k", []byte("content"))
		for _, n := range c.Nodes[:3] {
			n.Member.Hang(true)
		}
		r := p.Begin(t.Context(), store.RequestOptions{Bucket: "far", Key: "k", Reads: true, Latest: true})
		if _, err := r.Identity(t.Context(), p.Key.ID, ""); err != nil {
			t.Fatal(err)
		}
		r.End() // synctest fails the test if something is left
	})
}

// A node without replicas finds out which of them answers soonest, and asks it first; one that hangs costs one request
// a second, not each.
func TestQuickestReplicaIsAskedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var far []*farGroups
		trips := []time.Duration{100 * time.Millisecond, 100 * time.Millisecond, 10 * time.Millisecond, 0}
		c := storetest.NewCluster(t, 4, func(o *storetest.Options) {
			f := &farGroups{Proposer: o.Replica.Proposer, trip: trips[len(far)], seen: map[id.Group]int{}}
			far = append(far, f)
			o.Replica.Proposer = f
		})
		p := c.Nodes[3].Parts
		b := p.Bucket(t, "far")
		put(t, p, b, "k", []byte("content"))
		run := func() (took time.Duration) {
			began := time.Now()
			for range 30 {
				get(t, p, b, "k")
			}
			return time.Since(began)
		}
		run()
		if took := run(); took > 30*10*time.Millisecond+200*time.Millisecond {
			t.Errorf("30 reads took %v: the quickest replica answers within 10 ms", took)
		}
		c.Nodes[2].Member.Hang(true)
		if took := run(); took > time.Second+30*100*time.Millisecond+200*time.Millisecond {
			t.Errorf("30 reads took %v while the quickest replica hangs: the next answer within 100 ms", took)
		}
		c.Nodes[2].Member.Hang(false)
		for range 10 {
			run()
		}
		if took := run(); took > 30*10*time.Millisecond+200*time.Millisecond {
			t.Errorf("30 reads took %v: the quickest replica is back", took)
		}
	})
}

// What a request reads after its own command includes it, whichever node carried the command out.
func TestRequestReadsItsOwnChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, far := farCluster(t)
		for _, at := range []int{1, 3} {
			p := c.Nodes[at].Parts
			b := p.Bucket(t, []string{1: "one", 3: "three"}[at])
			put(t, p, b, "k", []byte("old"))
			r := p.Begin(t.Context(), store.RequestOptions{Bucket: b.Name, Key: "k", Reads: true, Latest: true})
			if got, err := asS3(t.Context(), r, b.Name, "k"); err != nil || string(got) != "old" {
				t.Fatalf("got %q, %v", got, err)
			}
			far[at].take()
			if _, err := r.PutObject(t.Context(), b, store.PutOptions{
				Key: "k", Body: strings.NewReader("new"),
				Size: 3,
			}); err != nil {
				t.Fatal(err)
			}
			if got, err := tryGet(t.Context(), r, b, "k"); err != nil || string(got) != "new" {
				t.Errorf("got %q, %v", got, err)
			}
			if _, indexes := far[at].take(); at == 1 && indexes != 1 {
				t.Errorf("%d barriers after the command, want 1", indexes)
			}
			r.End()
		}
	})
}

// An object is replaced, and then others may read it, while one of them waits for the catalog. What was there before is
// none of his business.
func TestWhoMayReadNowDoesNotSeeWhatWasReplacedBefore(t *testing.T) {
	for name, node := range map[string]int{"with a replica": 1, "without a replica": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, far := farCluster(t)
				admin, p := c.Nodes[0].Parts, c.Nodes[node].Parts
				b := admin.Bucket(t, "box")
				put(t, admin, b, "k", []byte("secret"))
				setPolicy(t, admin, "box", "deny")
				if _, _, _, err := readAsS3(t.Context(), p, "box", "k"); !errors.Is(err, errDenied) {
					t.Fatalf("got %v", err)
				}
				far[node].catalog = 10 * time.Second // it elects a leader
				var wait sync.WaitGroup
				wait.Go(func() {
					time.Sleep(time.Second)
					put(t, admin, b, "k", []byte("public"))
					setPolicy(t, admin, "box", "allow")
				})
				r := p.Begin(t.Context(), store.RequestOptions{Bucket: "box", Key: "k", Reads: true, Latest: true})
				defer r.End()
				if saw, got, err := decideAndGet(t.Context(), r, "box", "k"); saw != "allow" || got != "public" || err != nil {
					t.Errorf("got %q where others may %s, %v", got, saw, err)
				}
				wait.Wait()
			})
		})
	}
}
