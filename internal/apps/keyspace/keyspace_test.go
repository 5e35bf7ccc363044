package keyspace

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"grange/internal/apps/keyspace/etcdpb"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

var errRevoked = errors.New("revoked")

// testNode is a running Service, and its caller.
type testNode struct {
	*Service
	t             *testing.T
	revoked, lost atomic.Bool
}

func (n *testNode) KeyID() string     { return "tester" }
func (n *testNode) Reserve(int) error { return nil }

func (n *testNode) Authorize(ctx context.Context, s *store.Store, _ bool) (*catalog.Bucket, error) {
	if n.revoked.Load() {
		return nil, errRevoked
	}
	return s.Bucket(ctx, "config")
}

func startNodes(t *testing.T, parts *storetest.Parts) (nodes []*testNode) {
	parts.Bucket(t, "config")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, p := range parts.All() {
		n := &testNode{t: t}
		lost := func(id.Group) bool { return n.lost.Load() }
		n.Service = New(Options{Store: p.Store, Catalog: p.Catalog, MajorityLost: lost})
		running.Go(func() { n.Run(t.Context()) })
		nodes = append(nodes, n)
	}
	return nodes
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *testNode) put(key string, size int, lease int64) {
	n.t.Helper()
	_, err := n.Put(n.t.Context(), n, &etcdpb.PutRequest{Key: []byte(key), Value: make([]byte, size), Lease: lease})
	check(n.t, err)
}

func (n *testNode) all(revision int64) (*etcdpb.RangeResponse, error) {
	return n.Range(n.t.Context(), n, &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision})
}

func (n *testNode) want(keys, revision int64) {
	n.t.Helper()
	r, err := n.all(0)
	if err != nil || r.GetCount() != keys || r.GetHeader().GetRevision() != revision {
		n.t.Fatalf("got %d keys at %v, %v; want %d at revision %d", r.GetCount(), r.GetHeader(), err, keys, revision)
	}
}

func putOp(key string, value byte) *etcdpb.RequestOp {
	put := &etcdpb.PutRequest{Key: []byte(key), Value: []byte{value}}
	return &etcdpb.RequestOp{Request: &etcdpb.RequestOp_RequestPut{RequestPut: put}}
}

// The model is the revision. A write, which is conditional on it, sets two keys; a read must see them together.
func TestHistoriesOfSeveralNodesAreLinearizable(t *testing.T) {
	type outcome struct{ expected, revision, first, second int64 } // expected is -1 for a read
	var clock atomic.Int64
	var mu sync.Mutex
	var history []porcupine.Operation
	var clients sync.WaitGroup
	nodes := startNodes(t, storetest.NewCluster(t, 4).Nodes[0].Parts)
	writes := []*etcdpb.RequestOp{putOp("a", 1), putOp("b", 1)}
	_, err := nodes[0].Txn(t.Context(), nodes[0], &etcdpb.TxnRequest{Success: writes})
	check(t, err)
	read := &etcdpb.RequestOp{Request: &etcdpb.RequestOp_RequestRange{
		RequestRange: &etcdpb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("c")},
	}}
	for range 6 {
		clients.Go(func() {
			var seen int64
			for range 40 {
				n := nodes[rand.IntN(len(nodes))]
				o := outcome{expected: -1}
				r := &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{read}}
				if rand.IntN(2) == 0 {
					o.expected = seen
					r = &etcdpb.TxnRequest{Success: append(writes[:2:2], read), Failure: r.GetSuccess()}
					r.Compare = []*etcdpb.Compare{{
						Key: []byte("b"), Target: etcdpb.Compare_MOD, TargetUnion: &etcdpb.Compare_ModRevision{ModRevision: seen},
					}}
				}
				began := clock.Add(1)
				response, err := n.Txn(t.Context(), n, r)
				if err != nil {
					t.Error(err)
					return
				}
				kvs := response.GetResponses()[len(response.GetResponses())-1].GetResponseRange().GetKvs()
				seen = response.GetHeader().GetRevision()
				o = outcome{o.expected, seen, kvs[0].GetModRevision(), kvs[1].GetModRevision()}
				mu.Lock()
				history = append(history, porcupine.Operation{Call: began, Output: o, Return: clock.Add(1)})
				mu.Unlock()
			}
		})
	}
	clients.Wait()
	model := porcupine.Model{
		Init: func() any { return int64(2) },
		Step: func(state, _, output any) (bool, any) {
			revision := state.(int64)
			o := output.(outcome)
			if o.expected == revision {
				revision++
			}
			return o == outcome{o.expected, revision, revision, revision}, revision
		},
	}
	if !porcupine.CheckOperations(model, history) {
		t.Errorf("not linearizable: %v", history)
	}
}

func TestLeaseExpiresAfterItsTTLAndCountsAnewAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNodes(t, storetest.NewCluster(t, 3).Nodes[0].Parts)[:3]
		lease, err := n[0].Grant(t.Context(), n[0], &etcdpb.LeaseGrantRequest{TTL: 10})
		check(t, err)
		for _, key := range []string{"a", "b", "c"} { // more than the history keeps of previous values
			n[0].put(key, MaxValueBytes, lease.GetID())
		}
		time.Sleep(9 * time.Second)
		n[0].want(3, 4)
		_, err = n[1].KeepAlive(t.Context(), n[1], &etcdpb.LeaseRequest{ID: lease.GetID()})
		check(t, err)
		time.Sleep(9 * time.Second)
		for _, lost := range []bool{true, false} {
			for _, node := range n {
				node.lost.Store(lost)
			}
			time.Sleep(9 * time.Second)
			n[2].want(3, 4)
		}
		time.Sleep(1500 * time.Millisecond)
		n[2].want(0, 5)
	})
}

func TestRingOfHistoryServesPastReadsUntilItWraps(t *testing.T) {
	n := startNodes(t, storetest.New(t))[0]
	for i := range 40 { // more than one page
		n.put(fmt.Sprintf("\xfd%02d", i), 1, 0)
	}
	for range 17 { // 134 chunks each
		n.put("large", MaxValueBytes, 0)
	}
	_, err := n.DeleteRange(t.Context(), n, &etcdpb.DeleteRangeRequest{Key: []byte("\xfd10"), RangeEnd: []byte{0}})
	check(t, err)
	n.want(11, 59)
	if past, err := n.all(57); err != nil || past.GetCount() != 41 || past.GetKvs()[0].GetModRevision() != 57 {
		t.Errorf("at revision 57: %d keys, %v", past.GetCount(), err)
	}
	if _, err := n.all(41); !errors.Is(err, ErrCompacted) {
		t.Errorf("at revision 41: %v", err)
	}

	requests := make(chan *etcdpb.WatchRequest, 1)
	watchFrom := func(revision int64) {
		requests <- &etcdpb.WatchRequest{RequestUnion: &etcdpb.WatchRequest_CreateRequest{
			CreateRequest: &etcdpb.WatchCreateRequest{Key: []byte("\xfd39"), StartRevision: revision},
		}}
	}
	watchFrom(2)
	compactions := 0
	err = n.Watch(t.Context(), n, requests, func(r *etcdpb.WatchResponse) error {
		if r.GetCanceled() {
			compactions++
			watchFrom(r.GetCompactRevision())
		}
		if len(r.GetEvents()) == 1 && r.GetEvents()[0].GetKv().GetModRevision() == 59 {
			n.revoked.Store(true)
		}
		return nil
	})
	if compactions != 1 || !errors.Is(err, errRevoked) {
		t.Errorf("the watch ended with %v after %d compactions", err, compactions)
	}
}

func TestNodeThatNoClientCallsFollowsKeyspacesWithLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parts := storetest.New(t)
		idle := startNodes(t, parts)[0]
		time.Sleep(time.Minute)
		dead := &testNode{t: t, Service: New(idle.o)} // does not run
		_, err := dead.Grant(t.Context(), dead, &etcdpb.LeaseGrantRequest{ID: 1, TTL: 10})
		check(t, err)
		dead.put("a", 1, 1)
		time.Sleep(11 * time.Second)
		dead.want(0, 3)
	})
}

func TestRestoreKeepsTheRegistrationOfABucketThatIsYetToCome(t *testing.T) {
	parts := storetest.New(t)
	s := New(Options{Store: parts.Store, Catalog: parts.Catalog})
	check(t, s.register(t.Context(), 77))
	check(t, db.RawSetting(store.RestoreSetting).Set(t.Context(), parts.Catalog, "", new([]byte(`"a backup"`))))
	if deleted, _ := s.unregisterIfDeleted(t.Context(), 77); deleted || !s.isRegistered(77) {
		t.Error("the restored leases would never expire")
	}
}

func TestEditRevokesLeasesAndWritesInOneRevision(t *testing.T) {
	parts := storetest.New(t)
	n := startNodes(t, parts)[0]
	_, err := n.Grant(t.Context(), n, &etcdpb.LeaseGrantRequest{ID: 1, TTL: 1000})
	check(t, err)
	n.put("a", 1, 1)
	n.put("b", 1, 1)
	n.put("c", 1, 0)
	b, err := parts.Store.AnyBucket(t.Context(), "config")
	check(t, err)
	check(t, Edit(t.Context(), parts.Store, b, "", func([]KeyValue) Changes {
		return Changes{RevokeLeases: true, Delete: []string{"a", "c"}, Put: map[string]string{"d": "1"}}
	}))
	n.want(1, 5)
}

func TestReadIsOneBarrierAndWriteAddsOneProposal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 50 * time.Millisecond
		cluster := storetest.NewCluster(t, 3)
		cluster.Nodes[0].Member.Delay(func(id.Group, bool) { time.Sleep(roundTrip) })
		n := startNodes(t, cluster.Nodes[0].Parts)[0]
		n.put("a", 1, 0)
		began := time.Now()
		n.want(1, 2)
		read := time.Since(began)
		n.put("a", 10<<10, 0)
		if write := time.Since(began) - read; read != roundTrip || write != 2*roundTrip {
			t.Errorf("a read took %s and a write %s", read, write)
		}
	})
}

func TestWritesWaitForTheUpgrade(t *testing.T) {
	n := startNodes(t, storetest.NewAtFormat(t, format.Four))[0]
	if _, err := n.Put(t.Context(), n, &etcdpb.PutRequest{Key: []byte("a")}); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("got %v", err)
	}
}
