package raftgroup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

// transfers counts what a cluster sends of snapshots.
type transfers struct {
	calls, sent, failed atomic.Int64
	bytes               atomic.Int64
	callsAtFailure      atomic.Int64           // how many calls the first failed transfer took
	appliedFirst        atomic.Uint64          // the first place that node 2 said that it had applied
	header              atomic.Pointer[[]byte] // of the last call
	// body may change what the body of the n-th call (from 1) says.
	body func(n int64, body io.Reader) io.Reader
}

// watch counts the transfers of a cluster that is not running yet.
func watch(c *cluster) *transfers {
	w := &transfers{body: func(_ int64, body io.Reader) io.Reader { return body }}
	c.streamer = func(inner transport.StreamCaller) transport.StreamCaller { return watchedCaller{inner, w} }
	before := c.options
	c.options = func(n int, o *raftgroup.Options) {
		before(n, o)
		o.Events.SnapshotSent = func(_ id.Group, _ id.Replica, err error) {
			if err == nil {
				w.sent.Add(1)
			} else {
				w.callsAtFailure.CompareAndSwap(0, w.calls.Load())
				w.failed.Add(1)
			}
		}
		o.Events.Applied = func(_ id.Group, index uint64) {
			if n == 2 {
				w.appliedFirst.CompareAndSwap(0, index)
			}
		}
	}
	return w
}

type watchedCaller struct {
	inner transport.StreamCaller
	w     *transfers
}

func (c watchedCaller) CallStream(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	c.w.header.Store(&request)
	if body != nil {
		body = &countedReader{c.w.body(c.w.calls.Add(1), body), &c.w.bytes}
	}
	return c.inner.CallStream(ctx, to, method, request, body)
}

type countedReader struct {
	io.Reader
	n *atomic.Int64
}

func (r *countedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.n.Add(int64(n))
	return n, err
}

// spoiled changes one byte of a body.
type spoiled struct {
	io.Reader
	at int64
}

func (s *spoiled) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if s.at >= 0 && s.at < int64(n) {
		p[s.at] ^= 0x10
	}
	s.at -= int64(n)
	return n, err
}

var errCut = fmt.Errorf("the line is cut: %w", transport.ErrUnreachable)

// cutAfter ends a body after some bytes, as a broken connection does.
type cutAfter struct {
	io.Reader
	left int64
}

func (c *cutAfter) Read(p []byte) (int, error) {
	if c.left <= 0 {
		return 0, errCut
	}
	n, err := c.Reader.Read(p[:min(int64(len(p)), c.left)])
	c.left -= int64(n)
	return n, err
}

// bigGroup starts node 1 alone with a state of count values of a MiB each, which did not go through its log. A replica
// that joins gets them in a snapshot, because the log begins with entry 2.
func bigGroup(t *testing.T, c *cluster, count int) {
	t.Helper()
	c.first = 1
	c.start(1)
	c.nodes[1].put("k", "1")
	c.stop(1)
	rng := rand.NewChaCha8([32]byte{1})
	value := make([]byte, 1<<20)
	for i := range count {
		_, _ = rng.Read(value)
		b := c.disks[1].NewWriteBatch()
		key := raftgroup.StateSpace(group).Key(fmt.Appendf(nil, "k%04d", i))
		if err := errors.Join(b.Set(key, value), b.Commit(false), b.Close()); err != nil {
			t.Fatal(err)
		}
	}
	c.start(1)
}

func (c *cluster) addLearner(n int) {
	c.t.Helper()
	change := core.Change{Kind: core.AddLearner, Replica: id.Replica(n), Node: nodeID(n)}
	if err := c.nodes[1].host.ChangeMembers(withTimeout(c.t), group, []core.Change{change}); err != nil {
		c.t.Fatal(err)
	}
}

// caughtUp waits until node n has what node 1 has, and compares.
func (c *cluster) caughtUp(n int) {
	c.t.Helper()
	c.eventually("the learner has caught up", func() bool { return c.status(n).Applied >= c.status(1).Applied })
	sums := [2]map[string]string{c.content(1), c.content(n)}
	if len(sums[0]) != len(sums[1]) {
		c.t.Fatalf("node %d has %d keys, node 1 has %d", n, len(sums[1]), len(sums[0]))
	}
	for k, v := range sums[0] {
		if sums[1][k] != v {
			c.t.Fatalf("node %d has another value of %s", n, k)
		}
	}
}

// content is the end of each value of a node's state, by key.
func (c *cluster) content(n int) map[string]string {
	c.t.Helper()
	it, err := c.disks[n].NewIter(raftgroup.StateSpace(group).Bounds())
	if err != nil {
		c.t.Fatal(err)
	}
	out := map[string]string{}
	for it.First(); it.Valid(); it.Next() {
		v := it.Value()
		out[string(it.Key())] = string(v[max(0, len(v)-32):])
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		c.t.Fatal(err)
	}
	return out
}

func openSmall(t *testing.T, dir string, fs vfs.FS) *kv.DB {
	t.Helper()
	db, err := kv.Open(dir, kv.Options{FS: fs, CacheBytes: 4 << 20, MemTableBytes: 4 << 20})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// peakHeap is the largest heap while f runs.
func peakHeap(f func()) uint64 {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var peak uint64
	wg.Go(func() {
		for {
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			peak = max(peak, m.HeapAlloc)
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	})
	f()
	close(stop)
	wg.Wait()
	return peak
}

// A state of 200 MB travels between two stores on disk while both sides together need a few MiB.
func TestLargeSnapshotNeedsLittleMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test runs it")
	}
	const size = 200
	dir := t.TempDir()
	c := prepareCluster(t, 1)
	c.tune.CacheBytes = 64 << 10
	w := watch(c)
	for n := 1; n <= 2; n++ {
		db := openSmall(t, filepath.Join(dir, fmt.Sprint(n)), nil)
		c.disks[n] = db
		t.Cleanup(func() {
			if err := db.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	bigGroup(t, c, size)
	c.start(2)
	defer debug.SetGCPercent(debug.SetGCPercent(20)) // so that the heap is little more than what is in use
	runtime.GC()
	var before runtime.MemStats
	runtime.ReadMemStats(&before)
	peak := peakHeap(func() {
		c.addLearner(2)
		c.within(2*time.Minute, "a snapshot", func() bool { return w.sent.Load() > 0 })
	})
	grown := int64(peak) - int64(before.HeapAlloc)
	t.Logf("%d MB went over; the heap grew by %.1f MB to %.1f MB", w.bytes.Load()>>20, float64(grown)/(1<<20),
		float64(peak)/(1<<20))
	if grown > 40<<20 {
		t.Errorf("the heap grew by %d MB for a snapshot of %d MB", grown>>20, size)
	}
	if w.bytes.Load() < size<<20 || w.bytes.Load() > (size+size/10)<<20 {
		t.Errorf("%d MB went over, want about %d", w.bytes.Load()>>20, size)
	}
	c.caughtUp(2)
	if got := w.appliedFirst.Load(); got < 2 || got > c.status(2).Applied {
		t.Errorf("the watchers of node 2 were told of place %d first, want the snapshot's", got)
	}
	if names, err := os.ReadDir(filepath.Join(dir, "2", "incoming")); err != nil || len(names) > 0 {
		t.Errorf("%v is left of the transfer (%v)", names, err)
	}
	for _, n := range []int{2, 1} {
		c.stop(n)
	}
}

func TestSnapshotGoesOnWhereItBroke(t *testing.T) {
	t.Parallel()
	for name, body := range map[string]func(io.Reader) io.Reader{
		"a wrong bit":        func(r io.Reader) io.Reader { return &spoiled{r, 6<<20 + 5} },
		"a wrong length":     func(r io.Reader) io.Reader { return &spoiled{r, 0} },
		"a broken line":      func(r io.Reader) io.Reader { return &cutAfter{r, 6<<20 + 5} },
		"an end in a chunk":  func(r io.Reader) io.Reader { return io.LimitReader(r, 6<<20+5) },
		"an end at no chunk": func(io.Reader) io.Reader { return io.LimitReader(nil, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			const size = 8
			c := prepareCluster(t, 1)
			w := watch(c)
			w.body = func(n int64, r io.Reader) io.Reader {
				if n == 1 {
					return body(r)
				}
				return r
			}
			bigGroup(t, c, size)
			c.start(2)
			c.addLearner(2)
			c.caughtUp(2)
			c.eventually("the end of the transfer", func() bool { return w.sent.Load()+w.failed.Load() > 0 })
			if w.calls.Load() != 2 || w.sent.Load() != 1 || w.failed.Load() != 0 {
				t.Errorf("%d calls, %d sent, %d failed; want the second call to end the transfer",
					w.calls.Load(), w.sent.Load(), w.failed.Load())
			}
			if got := w.bytes.Load(); got > (size+2)<<20 {
				t.Errorf("%d MB went over: what had arrived was sent again", got>>20)
			}
		})
	}
}

func TestTransferThatNeverGetsThroughIsReported(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, 1)
	w := watch(c)
	var healed atomic.Bool
	w.body = func(_ int64, r io.Reader) io.Reader {
		if healed.Load() {
			return r
		}
		return &cutAfter{r, 100}
	}
	bigGroup(t, c, 4)
	c.start(2)
	c.addLearner(2)
	c.eventually("a failure", func() bool { return w.failed.Load() > 0 })
	if got := w.callsAtFailure.Load(); got != 5 {
		t.Errorf("%d attempts, want 5", got)
	}
	healed.Store(true)
	c.caughtUp(2)
}

// The receiver loses power in the middle of a transfer. It starts with its old state and without the unfinished files,
// and gets the snapshot again.
func TestPowerCutOfTheReceiverInTheMiddleOfASnapshot(t *testing.T) {
	t.Parallel()
	for _, cutAt := range []int64{0, 1 << 20, 5 << 20, 8 << 20} {
		t.Run(fmt.Sprint(cutAt), func(t *testing.T) {
			const size = 8
			c := prepareCluster(t, 1)
			w := watch(c)
			disk := vfs.NewCrashableMem()
			db := openSmall(t, "db", disk)
			c.disks[2] = db
			reached, goOn := make(chan struct{}), make(chan struct{})
			w.body = func(n int64, r io.Reader) io.Reader {
				if n != 1 {
					return r
				}
				return &gate{Reader: r, left: cutAt, reached: reached, goOn: goOn}
			}
			bigGroup(t, c, size)
			c.start(2)
			c.addLearner(2)
			<-reached
			after := disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(1, 1))})
			close(goOn)
			c.stop(2)
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
			db = openSmall(t, "db", after)
			c.disks[2] = db
			if names, err := after.List("db/incoming"); err == nil {
				t.Errorf("%v is left", names)
			}
			if got := len(c.content(2)); got != 0 {
				t.Errorf("%d keys are there before the snapshot was whole", got)
			}
			c.start(2)
			c.nodes[1].put("later", "1")
			c.caughtUp(2)
			c.stop(2)
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// gate holds a body up at one place until it may go on.
type gate struct {
	io.Reader
	left          int64
	once          sync.Once
	reached, goOn chan struct{}
}

func (g *gate) Read(p []byte) (int, error) {
	if g.left <= 0 {
		g.once.Do(func() { close(g.reached); <-g.goOn })
		return g.Reader.Read(p)
	}
	n, err := g.Reader.Read(p[:min(int64(len(p)), g.left)])
	g.left -= int64(n)
	return n, err
}

func TestSnapshotKeepsToItsRate(t *testing.T) {
	const size, rate = 6, 8
	c := prepareCluster(t, 1)
	w := watch(c)
	before := c.options
	c.options = func(n int, o *raftgroup.Options) { before(n, o); o.SnapshotBytesPerSecond = rate << 20 }
	bigGroup(t, c, size)
	c.start(2)
	began := time.Now()
	c.addLearner(2)
	c.eventually("a snapshot", func() bool { return w.sent.Load() > 0 })
	if took, least := time.Since(began), (size-2)*time.Second/rate; took < least {
		t.Errorf("%d MB took %v, want at least %v", size, took, least)
	}
	c.caughtUp(2)
}

// A replica that is caught up by a snapshot must find the log behind it, or it would never end.
func TestLogIsKeptForAReplicaThatIsBeingCaughtUp(t *testing.T) {
	t.Parallel()
	const size, rate = 6, 4
	c := prepareCluster(t, 1)
	w := watch(c)
	before := c.options
	c.options = func(n int, o *raftgroup.Options) { before(n, o); o.SnapshotBytesPerSecond = rate << 20 }
	bigGroup(t, c, size)
	c.start(2)
	c.addLearner(2)
	c.eventually("a transfer", func() bool { return w.bytes.Load() > 0 })
	value := string(make([]byte, 16<<10))
	writes := 0
	for ; w.sent.Load() == 0; writes++ { // more than LogBytesMax by far
		c.nodes[1].put(fmt.Sprint("w", writes%10), value)
		time.Sleep(time.Millisecond)
	}
	if writes < 20 {
		t.Fatalf("only %d writes during the transfer", writes)
	}
	c.caughtUp(2)
	if got := w.sent.Load(); got != 1 {
		t.Errorf("%d snapshots were needed, want 1", got)
	}
	c.eventually("a truncated log", func() bool { s := c.status(1); return s.LogBytes < 64<<10 })
}

func TestOneSnapshotComesInAtATime(t *testing.T) {
	c := prepareCluster(t, 1)
	w := watch(c)
	reached, goOn := make(chan struct{}), make(chan struct{})
	w.body = func(n int64, r io.Reader) io.Reader {
		if n == 1 {
			return &gate{Reader: r, left: 1 << 20, reached: reached, goOn: goOn}
		}
		return r
	}
	bigGroup(t, c, 3)
	c.start(2)
	c.addLearner(2)
	<-reached
	second := c.nodes[2].host.Streams()["group/snapshot"]
	_, _, err := second(withTimeout(t), nodeID(1), *w.header.Load(), nil)
	if !errors.Is(err, raftgroup.ErrSnapshotBusy) {
		t.Errorf("a second snapshot: got %v, want ErrSnapshotBusy", err)
	}
	close(goOn)
	c.caughtUp(2)
}
