package searchindex

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// testIndexer has a clock and groups that change only when the test says so.
type testIndexer struct {
	testing.TB
	*Indexer
	parts   *storetest.Parts
	now     time.Time
	applied uint64
}

func newTestIndexer(t testing.TB, options ...storetest.Option) *testIndexer {
	w := &testIndexer{TB: t, parts: storetest.New(t, options...), now: time.Now(), applied: 1}
	w.Indexer = New(w.parts.Store, w.parts.Catalog).NewIndexer(IndexerOptions{
		Describe: func(v *object.Version) (time.Time, string) { return v.Modified, "" },
		Applied:  func(context.Context, id.Group) uint64 { return w.applied },
		Now:      func() time.Time { return w.now },
	})
	return w
}

func (w *testIndexer) must(_ any, err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *testIndexer) newTree(name string) *catalog.Bucket {
	b := w.parts.Bucket(w, name)
	w.must(w.parts.ConvertStep(w.Context(), b))
	return b
}

// run steps until the indexer rests, and returns the failures.
func (w *testIndexer) run() (failed error) {
	for more := true; more; {
		var err error
		more, err = w.Step(w.Context())
		failed = errors.Join(failed, err)
	}
	return failed
}

// count is how many candidates the index itself has for a word.
func (w *testIndexer) count(bucket, word string, how Match) (n int) {
	b, err := w.parts.Store.Bucket(w.Context(), bucket)
	w.must(nil, err)
	v, err := w.indexes.Open(w.Context(), w.parts.Store, b)
	if w.must(nil, err); v == nil {
		return 0
	}
	w.must(nil, v.EachMatch(w.Context(), Query{{word, []string{word}}}, how, tailPosition, func(Hit) error {
		n++
		return nil
	}))
	return n
}

// unreachableBlocks fails the reads of one bucket.
type unreachableBlocks struct {
	block.Store
	bucket *atomic.Uint64
}

func (u unreachableBlocks) ReadAt(ctx context.Context, a block.Address, into []byte, offset int64) (int, error) {
	if uint64(a.Bucket) == u.bucket.Load() {
		return 0, store.ErrUnavailable
	}
	return u.Store.ReadAt(ctx, a, into, offset)
}

func TestUnavailableContentHoldsUpNeitherNamesNorOtherBuckets(t *testing.T) {
	var unreachable atomic.Uint64
	w := newTestIndexer(t, storetest.WithBlocks(func(s block.Store) block.Store {
		return unreachableBlocks{s, &unreachable}
	}))
	text := strings.Repeat("quince ", 10_000)
	for _, name := range []string{"other", "failing"} {
		b := w.newTree(name)
		w.must(w.parts.PutObject(t.Context(), b, store.PutOptions{
			Key: "jam.txt", Body: strings.NewReader(text), Size: int64(len(text)),
		}))
		unreachable.Store(uint64(b.ID))
	}
	if err := w.run(); !errors.Is(err, store.ErrUnavailable) || w.count("other", "quince", InText) != 1 {
		t.Fatalf("got %v, and %d hits in the other bucket", err, w.count("other", "quince", InText))
	}
	for range maxFailures {
		w.now = w.now.Add(retryDelay)
		_ = w.run()
	}
	if names, texts := w.count("failing", "jam", InName), w.count("failing", "quince", InText); names != 1 || texts != 0 {
		t.Errorf("while it fails: got %d names and %d texts, want 1 and 0", names, texts)
	}
	unreachable.Store(0)
	w.now = w.now.Add(rescanDelay)
	if w.must(nil, w.run()); w.count("failing", "quince", InText) != 1 {
		t.Error("the text is not read a day later")
	}

	w.must(nil, store.RaiseGeneration(t.Context(), w.parts.Catalog))
	if w.must(nil, w.run()); w.count("other", "quince", InText) != 1 {
		t.Error("the index is not rebuilt at once after a recovery")
	}
}

// BenchmarkRoundWithoutWork measures a look at 2,000 indexed buckets, none of which has changed.
func BenchmarkRoundWithoutWork(b *testing.B) {
	w := newTestIndexer(b)
	for i := range 2000 {
		w.newTree(fmt.Sprintf("folder-%d", i))
	}
	w.must(nil, errors.Join(w.run(), w.run()))
	for step, name := range []string{"idle-groups", "busy-groups"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w.applied += uint64(step)
				w.must(nil, w.run())
			}
		})
	}
}
