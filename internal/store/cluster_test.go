package store_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/cluster/replica/replicapb"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// newParts makes the store that a test of the suite runs on. Tests run in parallel, so the test's name decides.
func newParts(t testing.TB, options ...storetest.Option) *storetest.Parts {
	t.Helper()
	if strings.HasPrefix(t.Name(), "TestSuiteThroughANodeWithoutReplicas/") {
		return storetest.Through(t, options...)
	}
	return storetest.New(t, options...)
}

// TestSuiteThroughANodeWithoutReplicas runs the tests of the store once more on a node of a cluster that has no replica
// of any index group and no disk: it asks others for everything.
func TestSuiteThroughANodeWithoutReplicas(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T){
		"content":             TestContentComesBackAsItWasPut,
		"ranges":              TestEveryRangeIsTheOneAskedFor,
		"announced length":    TestBodyThatIsNotAsAnnouncedLeavesNothing,
		"verify":              TestVerifyDecidesBeforeAnythingIsVisible,
		"conditional writers": TestOneOfManyConditionalWritersWins,
		"multipart":           TestMultipartObjectIsItsParts,
		"complete":            TestCompleteRefusesWhatIsNotThere,
		"deleted bucket":      TestDeletedBucketIsGoneForEveryOperation,
		"interrupted":         TestInterruptedBucketDeletionIsFinishedByTheNext,
		"garbage":             TestGarbageIsCollectedAndNothingElse,
		"sweep":               TestSweepFindsWhatNoRecordNames,
		"buckets of a key":    TestBucketsOfAKeyAreListedInOrder,
		"full disk":           TestFullMetadataDiskRefusesWritesAndAllowsDeletions,
		"short of room":       TestGarbageGoesAtOnceWhenRoomIsShort,
		"versioning":          TestPutsFollowTheVersioningThatWasAcknowledged,
		"versions":            TestDeletedVersionsGiveTheirBlocksBack,
		"rules":               TestRulesOfABucketAreWhatWasSet,
		"locks":               TestLockedVersionStaysUntilTheLockClockSaysSo,
	} {
		t.Run(name, test)
	}
}

// clusterBucket is a bucket on a cluster: content beyond what goes inline is in blocks on three disks.
func clusterBucket(t *testing.T, nodes int, options ...storetest.Option) (*storetest.Cluster, *catalog.Bucket) {
	t.Helper()
	c := storetest.NewCluster(t, nodes, options...)
	return c, c.Nodes[0].Bucket(t, "cluster")
}

func copiesOn(t *testing.T, n *storetest.Node) (count int) {
	t.Helper()
	if err := n.Disk.Each(t.Context(), id.Hash{}, func(block.Info) bool { count++; return true }); err != nil {
		t.Fatal(err)
	}
	return count
}

func collect(t *testing.T, c *storetest.Cluster, rounds int) {
	t.Helper()
	step := garbageOf(t, c.Nodes[0].Parts)
	for range rounds {
		step()
		time.Sleep(2 * time.Millisecond)
	}
}

func remove(t *testing.T, p *storetest.Parts, b *catalog.Bucket, key string) {
	t.Helper()
	if _, err := p.DeleteObject(t.Context(), b, store.DeleteOptions{Key: key}); err != nil {
		t.Fatal(err)
	}
}

func quickGarbage(o *storetest.Options) {
	o.Settings.GarbageGrace, o.Replica.ReaderWait = time.Millisecond, 50*time.Millisecond
}

// A holder that is away while blocks are condemned and deleted keeps its copies. Nobody notes that: when it is back its
// sweep finds them.
func TestCopiesThatADeletionMissedAreSweptAway(t *testing.T) {
	t.Parallel()
	c, b := clusterBucket(t, 3, quickGarbage)
	away := c.Nodes[2]
	keep := content(2, 2<<20)
	put(t, c.Nodes[0].Parts, b, "drop", content(1, 3<<20))
	put(t, c.Nodes[0].Parts, b, "keep", keep)
	c.SetUp(away, false)
	remove(t, c.Nodes[0].Parts, b, "drop")
	collect(t, c, 60)
	if here, there := copiesOn(t, c.Nodes[0]), copiesOn(t, away); here != 2 || there != 5 {
		t.Fatalf("%d copies on a node that is up and %d on the one that is away, want 2 and 5", here, there)
	}
	c.SetUp(away, true)
	sweepAll(t, away.Parts)
	collect(t, c, 60)
	if n := copiesOn(t, away); n != 2 {
		t.Errorf("%d copies are left, want 2", n)
	}
	if !bytes.Equal(get(t, away.Parts, b, "keep"), keep) {
		t.Error("content differs")
	}
}

// A hint is carried out when the block has been deleted everywhere: the copy comes with the epoch of its put. It is
// garbage of that node, and no record can come to rely on it.
func TestHintedCopyThatComesAfterTheDeletionIsGarbage(t *testing.T) {
	t.Parallel()
	c, b := clusterBucket(t, 3, quickGarbage)
	data := content(1, 1<<20)
	put(t, c.Nodes[0].Parts, b, "k", data)
	var late block.Info
	if err := c.Nodes[0].Disk.Each(t.Context(), id.Hash{}, func(i block.Info) bool { late = i; return true }); err != nil {
		t.Fatal(err)
	}
	remove(t, c.Nodes[0].Parts, b, "k")
	collect(t, c, 60)
	if n := copiesOn(t, c.Nodes[2]); n != 0 {
		t.Fatalf("%d copies after the deletion", n)
	}
	if err := c.Nodes[2].Disk.Put(t.Context(), late.Address, late.Epoch, data); err != nil {
		t.Fatal(err)
	}
	put(t, c.Nodes[1].Parts, b, "again", data) // names the block while one disk has the late copy
	collect(t, c, 20)
	if !bytes.Equal(get(t, c.Nodes[2].Parts, b, "again"), data) {
		t.Error("content differs")
	}
	for _, n := range c.Nodes {
		if info, err := n.Disk.Stat(t.Context(), late.Address); err != nil || info.Epoch <= late.Epoch {
			t.Errorf("copy on node %s: %+v, %v; want one of a later epoch than %d", n.ID.Short(), info, err, late.Epoch)
		}
	}
	remove(t, c.Nodes[0].Parts, b, "again")
	collect(t, c, 60)
	if err := c.Nodes[2].Disk.Put(t.Context(), late.Address, late.Epoch, data); err != nil {
		t.Fatal(err)
	}
	sweepAll(t, c.Nodes[2].Parts)
	collect(t, c, 60)
	if n := copiesOn(t, c.Nodes[2]); n != 0 {
		t.Errorf("the late copy is still there")
	}
}

// A node with a read in progress that cannot be asked keeps garbage from being deleted for a while, and not for ever.
func TestNodeThatCannotBeAskedIsWaitedForOnlySoLong(t *testing.T) {
	t.Parallel()
	const readerWait = 500 * time.Millisecond
	c, b := clusterBucket(t, 4, quickGarbage, func(o *storetest.Options) { o.Replica.ReaderWait = readerWait })
	put(t, c.Nodes[0].Parts, b, "k", content(1, 2<<20))
	reading, err := c.Nodes[3].Head(t.Context(), b, "k", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer reading.Close()
	c.SetUp(c.Nodes[3], false)
	remove(t, c.Nodes[0].Parts, b, "k")
	began := time.Now()
	step := garbageOf(t, c.Nodes[0].Parts)
	for copiesOn(t, c.Nodes[0]) > 0 && time.Since(began) < 10*time.Second {
		step()
		time.Sleep(2 * time.Millisecond)
	}
	if took := time.Since(began); took < readerWait || took > 8*time.Second {
		t.Errorf("the blocks went after %v, want after %v", took, readerWait)
	}
}

// The reads of a process that ended are over, whatever the new one reads.
func TestReadsOfAnEarlierProcessHaveEnded(t *testing.T) {
	c, b := clusterBucket(t, 3)
	put(t, c.Nodes[0].Parts, b, "k", []byte("x"))
	o, err := c.Nodes[0].Head(t.Context(), b, "k", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	call := func(method string, m *replicapb.Readers) *replicapb.Readers {
		m.Version = 1
		request, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := c.Nodes[0].Replicas.Handlers()[method](t.Context(), c.Nodes[1].ID, request)
		if err != nil {
			t.Fatal(err)
		}
		answer := new(replicapb.Readers)
		if err := proto.Unmarshal(raw, answer); err != nil {
			t.Fatal(err)
		}
		return answer
	}
	begun := call("readers/advance", &replicapb.Readers{})
	for name, c := range map[string]struct {
		boot, generation uint64
		want             bool
	}{
		"the read goes on":    {begun.GetBoot(), begun.GetGeneration(), false},
		"of another process":  {begun.GetBoot() + 1, begun.GetGeneration(), true},
		"a later generation":  {begun.GetBoot(), begun.GetGeneration() + 1, false},
		"of another, and low": {begun.GetBoot() + 1, 0, true},
	} {
		if got := call("readers/ended", &replicapb.Readers{
			Boot:       c.boot,
			Generation: c.generation,
		}); got.GetEnded() != c.want {
			t.Errorf("%s: ended is %v, want %v", name, got.GetEnded(), c.want)
		}
	}
}

// The group's leader collects its garbage, and when another one leads, that one does.
func TestGarbageIsCollectedByWhoeverLeads(t *testing.T) {
	c, b := clusterBucket(t, 3, quickGarbage)
	put(t, c.Nodes[0].Parts, b, "k", content(1, 2<<20))
	remove(t, c.Nodes[1].Parts, b, "k")
	followers := []*storetest.Parts{c.Nodes[1].Parts, c.Nodes[2].Parts}
	for _, p := range followers {
		w := p.NewGarbage(b.Ranges[0].Group)
		for range 10 {
			if more, err := w.Step(t.Context()); more || err != nil {
				t.Fatalf("a follower worked: %v, %v", more, err)
			}
			time.Sleep(2 * time.Millisecond)
		}
	}
	c.SetUp(c.Nodes[0], false)
	w := followers[0].NewGarbage(b.Ranges[0].Group)
	for deadline := time.Now().Add(10 * time.Second); copiesOn(t, c.Nodes[1]) > 0 &&
		time.Now().Before(deadline); time.Sleep(2 * time.Millisecond) {
		if _, err := w.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if n := copiesOn(t, c.Nodes[1]); n != 0 {
		t.Errorf("%d copies are left", n)
	}
}

// Reads go on while replicas fail in every way that one can: only the answer is slower.
func TestReadsGoToAnotherReplica(t *testing.T) {
	t.Parallel()
	for name, breakIt := range map[string]func(c *storetest.Cluster){
		"the best replica's node is away": func(c *storetest.Cluster) { c.SetUp(c.Nodes[0], false) },
		"it is quarantined":               func(c *storetest.Cluster) { c.Nodes[0].Member.Fail(raftgroup.ErrQuarantined) },
		"it is stopping":                  func(c *storetest.Cluster) { c.Nodes[0].Member.Fail(raftgroup.ErrStopped) },
		"it was moved away":               func(c *storetest.Cluster) { c.Nodes[0].Member.Fail(raftgroup.ErrUnknownGroup) },
		"it cannot reach its leader":      func(c *storetest.Cluster) { c.Nodes[0].Member.Hang(true) },
		"two of them": func(c *storetest.Cluster) {
			c.Nodes[0].Member.Fail(raftgroup.ErrQuarantined)
			c.Nodes[1].Member.Fail(raftgroup.ErrStopped)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, b := clusterBucket(t, 4)
			data := content(1, 100_000)
			put(t, c.Nodes[3].Parts, b, "k", data)
			breakIt(c)
			if !bytes.Equal(get(t, c.Nodes[3].Parts, b, "k"), data) {
				t.Error("content differs")
			}
			if page, err := c.Nodes[3].List(t.Context(), b, store.ListOptions{Max: 10}); err != nil || len(page.Entries) != 1 {
				t.Errorf("list: %d entries, %v", len(page.Entries), err)
			}
			put(t, c.Nodes[3].Parts, b, "other", data)
		})
	}
}

// A node's own replica may be set aside: it asks others then.
func TestQuarantinedReplicaIsReadElsewhere(t *testing.T) {
	c, b := clusterBucket(t, 3)
	data := content(1, 100_000)
	put(t, c.Nodes[1].Parts, b, "k", data)
	c.Nodes[0].Member.Fail(raftgroup.ErrQuarantined)
	if !bytes.Equal(get(t, c.Nodes[0].Parts, b, "k"), data) {
		t.Error("content differs")
	}
}

// A node whose replica does not reach its leader holds up one read, and asks others for the next ones. It reads its own
// replica again soon after that has its leader back.
func TestReplicaWithoutItsLeaderHoldsUpOneRead(t *testing.T) {
	t.Parallel()
	c, b := clusterBucket(t, 3)
	cut := c.Nodes[0]
	put(t, c.Nodes[1].Parts, b, "k", []byte("x"))
	read := func() time.Duration {
		began := time.Now()
		if got := get(t, cut.Parts, b, "k"); string(got) != "x" {
			t.Fatalf("got %q", got)
		}
		return time.Since(began)
	}
	read()
	cut.Member.Hang(true)
	first, later := read(), read()+read()+read()
	if first > 2500*time.Millisecond || later > first/2 {
		t.Errorf("the first read took %v, the next three %v", first, later)
	}
	cut.Member.Hang(false)
	own := func() int { return cut.Member.Barriers(b.Ranges[0].Group) }
	for before, deadline := own(), time.Now().Add(20*time.Second); own() < before+3; time.Sleep(50 * time.Millisecond) {
		if read(); time.Now().After(deadline) {
			t.Fatal("the own replica is not read again")
		}
	}
}

// While no replica answers a request is held; it goes on when one is back, and is unavailable when its time is up.
func TestReadsAreHeldUntilAReplicaIsBack(t *testing.T) {
	t.Parallel()
	c, b := clusterBucket(t, 4, storetest.WithPatience(2*time.Second))
	put(t, c.Nodes[3].Parts, b, "k", []byte("x"))
	down := func(failure error) {
		for _, n := range c.Nodes[:3] {
			n.Member.Fail(failure)
		}
	}
	down(raftgroup.ErrStopped)
	back := time.AfterFunc(300*time.Millisecond, func() { down(nil) })
	defer back.Stop()
	if got := get(t, c.Nodes[3].Parts, b, "k"); string(got) != "x" {
		t.Errorf("got %q", got)
	}
	down(raftgroup.ErrStopped)
	if _, err := c.Nodes[3].Head(t.Context(), b, "k", nil); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Nodes[3].Head(ctx, b, "k", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("after the client left: got %v, want context.Canceled", err)
	}
}

// upload puts an object in parts and returns its content.
func upload(t *testing.T, p *storetest.Parts, b *catalog.Bucket, key string, parts int) (all []byte) {
	t.Helper()
	up, err := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: key})
	if err != nil {
		t.Fatal(err)
	}
	o := store.CompleteOptions{Key: key, Upload: up.ID, Size: -1}
	for n := 1; n <= parts; n++ {
		data := content(uint64(n), store.PartSizeMin)
		part, err := p.PutPart(t.Context(), b, store.PartOptions{
			Key: key, Upload: up.ID, Number: n,
			Body: bytes.NewReader(data), Size: int64(len(data)),
		})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
		o.Parts = append(o.Parts, store.CompletePart{Number: n, ETag: part.ETag})
	}
	if _, err := p.CompleteUpload(t.Context(), b, o); err != nil {
		t.Fatal(err)
	}
	return all
}

// An object whose content did not come along stays readable after it was deleted, through the state that the other node
// keeps; when that node goes too the read breaks off, and while the object is there it goes on elsewhere.
func TestObjectStaysReadableOnAnotherNodeAfterItsDeletion(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		deleted, lost bool
		want          error
	}{
		"deleted":                                {true, false, nil},
		"its node is lost":                       {false, true, nil},
		"deleted, and the node that kept it too": {true, true, store.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			keeper := new(keeper)
			cluster, b := clusterBucket(t, 4, quickGarbage, storetest.WithPatience(time.Second), func(o *storetest.Options) {
				o.Replica.ContentAlong = 400 // the rows of the parts, and the extents of none
				o.Replica.Caller = keeper.watch(o.Replica.Caller)
			})
			reader := cluster.Nodes[3]
			all := upload(t, reader.Parts, b, "film", 3)
			o, err := reader.Head(t.Context(), b, "film", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer o.Close()
			if c.deleted {
				remove(t, cluster.Nodes[0].Parts, b, "film")
				collect(t, cluster, 20)
			}
			if c.lost {
				at := slices.IndexFunc(cluster.Nodes, func(n *storetest.Node) bool { return n.ID == keeper.node })
				cluster.SetUp(cluster.Nodes[at], false)
			}
			body, err := o.Open(t.Context(), 0, o.Size)
			if err != nil {
				t.Fatal(err)
			}
			defer body.Close()
			got, err := io.ReadAll(body)
			if !errors.Is(err, c.want) || c.want == nil && !bytes.Equal(got, all) {
				t.Errorf("read %d of %d bytes: got %v, want %v", len(got), len(all), err, c.want)
			}
		})
	}
}

// keeper finds out which node keeps a state for another one. Mostly it is the first; on a slow machine the second may
// have answered before it.
type keeper struct {
	mu   sync.Mutex
	node id.Node
}

func (k *keeper) watch(c transport.Caller) transport.Caller { return &watched{c, k} }

type watched struct {
	transport.Caller
	keeper *keeper
}

func (w *watched) Call(ctx context.Context, n id.Node, method string, request []byte) ([]byte, error) {
	raw, err := w.Caller.Call(ctx, n, method, request)
	if q, failed := index.DecodeQuestion(request); failed == nil && err == nil && method == "index/read" {
		if a, failed := index.DecodeAnswer(q.Query, raw); failed == nil && a.Session != 0 {
			w.keeper.mu.Lock()
			defer w.keeper.mu.Unlock()
			w.keeper.node = cmp.Or(w.keeper.node, n) // the first answer is taken
		}
	}
	return raw, err
}

// A command that could not be carried out, or of which that is not known, is neither a success nor a refusal: the
// client may repeat it, and is not told that a condition failed.
func TestCommandWithoutAnswerIsUnavailable(t *testing.T) {
	for name, failure := range map[string]error{
		"the node stops":             raftgroup.ErrStopped,
		"the outcome is not known":   raftgroup.ErrOutcomeUnknown,
		"the replica is quarantined": raftgroup.ErrQuarantined,
		"the group is nowhere":       raftgroup.ErrUnknownGroup,
		"nobody is reachable":        transport.ErrUnreachable,
	} {
		t.Run(name, func(t *testing.T) {
			p := storetest.New(t)
			b := p.Bucket(t, "held")
			put(t, p, b, "k", []byte("x"))
			p.Groups.Before(func(id.Group, []byte) error { return fmt.Errorf("propose: %w", failure) })
			conditional := store.PutOptions{
				Key: "new", Body: bytes.NewReader([]byte("y")), Size: 1, Condition: object.Condition{IfNoneMatch: []string{"*"}},
			}
			_, putErr := p.PutObject(t.Context(), b, conditional)
			_, deleteErr := p.DeleteObject(t.Context(), b, store.DeleteOptions{Key: "k"})
			_, manyErr := p.DeleteObjects(t.Context(), b, []store.DeleteOptions{{Key: "k"}})
			_, uploadErr := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: "k"})
			_, bucketErr := p.CreateBucket(t.Context(), store.BucketOptions{Name: "another", Who: p.Who()})
			documentErr := p.SetDocument(t.Context(), b, "cors", []byte("x"))
			for what, err := range map[string]error{
				"put": putErr, "delete": deleteErr, "delete many": manyErr, "upload": uploadErr, "bucket": bucketErr,
				"document":   documentErr,
				"versioning": p.SetVersioning(t.Context(), b, engine.Enabled), "delete bucket": p.DeleteBucket(t.Context(), b),
			} {
				if !errors.Is(err, store.ErrUnavailable) {
					t.Errorf("%s: got %v, want ErrUnavailable", what, err)
				}
			}
		})
	}
}

// While too few disks take blocks a put is held, and then unavailable; nothing of it is visible.
func TestPutOfBlocksThatNobodyTakesIsHeldAndThenUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var taken atomic.Bool
		p := storetest.New(t, storetest.WithBlocks(func(b block.Store) block.Store { return &refusing{b, &taken} }))
		b := p.Bucket(t, "held")
		began := time.Now()
		_, err := p.PutObject(t.Context(), b, store.PutOptions{
			Key: "k", Body: bytes.NewReader(content(1, 1<<20)),
			Size: 1 << 20,
		})
		if took := time.Since(began); !errors.Is(err, store.ErrUnavailable) || took < 30*time.Second || took > 3*time.Minute {
			t.Errorf("got %v after %v", err, took)
		}
		if _, err := p.Head(t.Context(), b, "k", nil); !errors.Is(err, store.ErrNoObject) {
			t.Errorf("head: got %v, want ErrNoObject", err)
		}
		time.AfterFunc(20*time.Second, func() { taken.Store(true) })
		put(t, p, b, "k", content(1, 1<<20))
	})
}

// refusing holds every Put until it is told to take blocks, as a cluster without a majority does.
type refusing struct {
	block.Store
	taken *atomic.Bool
}

func (r *refusing) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	for !r.taken.Load() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
	return r.Store.Put(ctx, addr, epoch, data)
}
