package thumbnail

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/admission"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/kms"
	"grange/internal/store/storetest"
)

// countingSource returns a source that counts how often it is opened.
func countingSource(key string, data []byte, opened *atomic.Int32) Source {
	open := func(context.Context) (io.ReadCloser, error) {
		opened.Add(1)
		return io.NopCloser(bytes.NewReader(data)), nil
	}
	return Source{Key: key, Requester: "ada", Size: int64(len(data)), Open: open}
}

func TestSimultaneousRequestsShareOneDecode(t *testing.T) {
	s := New(Options{})
	var opened atomic.Int32
	var requests sync.WaitGroup
	source := countingSource("a", noisyJPEG(300, 300, 9), &opened)
	for range 8 {
		requests.Go(func() { must(s.Render(t.Context(), source, Small)) })
	}
	requests.Wait()
	if opened.Load() != 1 {
		t.Errorf("opened %d times", opened.Load())
	}
}

func TestPictureWithoutPreviewIsNotTriedAgain(t *testing.T) {
	s := New(Options{Memory: 16 << 20})
	for name, c := range map[string]struct {
		data  []byte
		opens int32
	}{
		"damaged":         {sample("picture.gif")[:200], 1},
		"over the budget": {noisyJPEG(3600, 3000, 1), 1},
		"too long":        {make([]byte, 9<<20), 0},
	} {
		var opened atomic.Int32
		for range 2 {
			if _, err := s.Render(t.Context(), countingSource(name, c.data, &opened), Small); !errors.Is(err, ErrNoPreview) {
				t.Errorf("%s: got %v", name, err)
			}
		}
		if opened.Load() != c.opens {
			t.Errorf("%s: opened %d times, want %d", name, opened.Load(), c.opens)
		}
	}
	if !s.memory.TryAcquire(s.decodeBytes) {
		t.Error("memory was not given back")
	}
}

func TestFailureOfTheStoreIsNotRemembered(t *testing.T) {
	s := New(Options{})
	source := countingSource("a", sample("picture.png"), new(atomic.Int32))
	failing := source
	failing.Open = func(context.Context) (io.ReadCloser, error) { return nil, store.ErrUnavailable }
	if _, err := s.Render(t.Context(), failing, Small); !errors.Is(err, store.ErrUnavailable) {
		t.Fatal(err)
	}
	must(s.Render(t.Context(), source, Small))
}

func TestDecodeWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{})
		taken := s.decodeBytes - 100_000 // leaves room for the file only
		s.memory.TryAcquire(taken)
		var done atomic.Bool
		go func() {
			must(s.Render(t.Context(), countingSource("a", sample("cmyk.jpg"), new(atomic.Int32)), Small))
			done.Store(true)
		}()
		synctest.Wait()
		early := done.Load()
		s.memory.Release(taken)
		synctest.Wait()
		if early || !done.Load() || !s.memory.TryAcquire(s.decodeBytes) {
			t.Errorf("done before there was memory: %v; afterwards: %v", early, done.Load())
		}
	})
}

func TestVisitorsDoNotStarveMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newFairQueue(1)
		leave := must(q.enter(t.Context(), Visitor("0"), Small))
		var order []string // guarded by the one decoder
		var requests sync.WaitGroup
		ask := func(requester string) {
			requests.Go(func() {
				defer must(q.enter(t.Context(), requester, Small))()
				order = append(order, requester)
				time.Sleep(time.Millisecond)
			})
			synctest.Wait()
		}
		for i := range maxWaitingVisitors {
			ask(Visitor(strconv.Itoa(i % 8)))
		}
		if _, err := q.enter(t.Context(), Visitor("9"), Small); !errors.Is(err, admission.ErrBusy) {
			t.Errorf("one visitor too many: got %v", err)
		}
		for range 10 {
			ask("bob")
		}
		ask("ada")
		leave()
		requests.Wait()
		if got := order[:2]; !slices.Equal(got, []string{"bob", "ada"}) || len(q.requesters.used) > 0 {
			t.Errorf("the first turns went to %v; %d queues are left", got, len(q.requesters.used))
		}
	})
}

// bucketTree is a bucket that anybody may read, and counts how often a file is opened.
type bucketTree struct {
	parts  *storetest.Parts
	bucket *catalog.Bucket
	opened atomic.Int32
}

func newBucketTree(t *testing.T) *bucketTree {
	parts := storetest.New(t, storetest.WithRing(seal.NewRing(seal.Key{1})))
	return &bucketTree{parts: parts, bucket: parts.Bucket(t, "photos")}
}

func (b *bucketTree) File(ctx context.Context, path string, version *id.Version) (*store.Object, error) {
	b.opened.Add(1)
	o, err := b.parts.Head(ctx, b.bucket, path, version)
	if err != nil {
		return nil, err
	}
	return o, o.Unlock(store.Opener{Account: b.bucket.Account})
}

func (b *bucketTree) put(t *testing.T, path string, data []byte, encryption store.Encryption) DatedFile {
	v := must(b.parts.PutObject(t.Context(), b.bucket, store.PutOptions{
		Key: path, Body: bytes.NewReader(data), Size: int64(len(data)), Encryption: encryption,
	}))
	return DatedFile{Path: path, ETag: v.ETag, Size: v.Size}
}

// newService is a node that has nothing in its caches.
func (b *bucketTree) newService() *Service { return New(Options{Store: b.parts.Store}) }

// wantRows compares the kinds of the derived rows, in the order of their keys.
func (b *bucketTree) wantRows(t *testing.T, want string) {
	t.Helper()
	var kinds []string
	if p, ok := b.newService().partition(b.bucket.ID); ok {
		page := must(b.parts.ItemRevisions(t.Context(), p.Bucket, item.Range{Partition: p.Key, Limit: 99}))
		for _, row := range page.Items {
			kind, _, _ := strings.Cut(row.Key, "/")
			kinds = append(kinds, kind)
		}
	}
	if got := strings.Join(kinds, " "); got != want {
		t.Errorf("stored: got %q, want %q", got, want)
	}
}

func TestCopiesAreStoredAsLongAsTheirOriginal(t *testing.T) {
	ctx, tree := t.Context(), newBucketTree(t)
	s, photograph := tree.newService(), noisyJPEG(300, 200, 40)
	file := tree.put(t, "a.jpg", photograph, store.Encryption{})
	first := must(s.File(ctx, tree, "a.jpg", Small, "ada"))
	must(s.File(ctx, tree, "a.jpg", Screen, "ada"))
	must(s.ReadDates(ctx, tree, tree.bucket.ID, []DatedFile{file}, time.Now().Add(time.Hour)))
	tree.wantRows(t, "copy copy date marker marker")
	if stats := must(tree.parts.Stats(ctx, tree.bucket)); stats.Bytes+stats.ItemBytes != file.Size {
		t.Errorf("the member's bucket has %+v", stats)
	}

	tree.put(t, "moved.jpg", photograph, store.Encryption{})
	must(tree.parts.DeleteObject(ctx, tree.bucket, store.DeleteOptions{Key: "a.jpg"}))
	must(0, s.Sweep(ctx))
	tree.wantRows(t, "copy copy date marker marker")
	other := tree.newService()
	if got := must(other.File(ctx, tree, "moved.jpg", Small, "ada")); got.ETag != first.ETag || other.recent.Len() > 0 {
		t.Error("another node has decoded the moved picture again")
	}

	tree.put(t, "moved.jpg", noisyJPEG(200, 100, 40), store.Encryption{})
	if must(s.File(ctx, tree, "moved.jpg", Small, "ada")).ETag == first.ETag {
		t.Error("a replaced picture has its old thumbnail")
	}
	must(0, s.Sweep(ctx))
	tree.wantRows(t, "copy marker")

	must(0, tree.parts.EraseBucket(ctx, tree.bucket))
	must(0, s.Sweep(ctx))
	tree.wantRows(t, "")
}

func TestWhatIsNotStored(t *testing.T) {
	ctx, tree := t.Context(), newBucketTree(t)
	s := tree.newService()
	must(kms.Create(ctx, tree.parts.Catalog, "hers", []id.Account{tree.bucket.Account}))
	named := store.Encryption{Named: true, Key: "hers", Account: tree.bucket.Account}
	file := tree.put(t, "under a KMS key.jpg", noisyJPEG(300, 200, 40), named)
	must(s.File(ctx, tree, file.Path, Small, "ada"))
	must(s.ReadDates(ctx, tree, tree.bucket.ID, []DatedFile{file}, time.Now().Add(time.Hour)))
	tree.put(t, "smaller than its copy.webp", sample("lossless.webp"), store.Encryption{})
	must(s.File(ctx, tree, "smaller than its copy.webp", Screen, "ada"))
	must(s.Render(ctx, countingSource("mail", noisyJPEG(300, 200, 40), new(atomic.Int32)), Small))
	tree.wantRows(t, "")
}

func TestDatesAreReadOnce(t *testing.T) {
	ctx, tree := t.Context(), newBucketTree(t)
	files := []DatedFile{
		tree.put(t, "a.jpg", sample("progressive.jpg"), store.Encryption{}),
		tree.put(t, "b.heic", sample("picture.heic"), store.Encryption{}),
		tree.put(t, "damaged.jpg", []byte("picture"), store.Encryption{}),
	}
	if pending := must(tree.newService().ReadDates(ctx, tree, tree.bucket.ID, files, time.Time{})); pending != 3 {
		t.Errorf("after the deadline: %d are pending", pending)
	}
	for range 2 {
		got := slices.Clone(files)
		pending := must(tree.newService().ReadDates(ctx, tree, tree.bucket.ID, got, time.Now().Add(time.Hour)))
		if pending != 0 || got[0].Taken.Year() != 2021 || got[1].Taken.Year() != 2021 || !got[2].Taken.IsZero() {
			t.Errorf("got %v, %d pending", got, pending)
		}
	}
	if tree.opened.Load() != 3 {
		t.Errorf("3 files were opened %d times", tree.opened.Load())
	}
}
