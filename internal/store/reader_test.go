package store_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/disk"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// farBlocks reads every piece with a delay.
type farBlocks struct {
	block.Store
	trip    time.Duration
	failing atomic.Pointer[error]
	mu      sync.Mutex
	reading int
	most    int // pieces that were read at a time
	reads   int
}

func (f *farBlocks) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	f.mu.Lock()
	f.reads++
	f.reading++
	f.most = max(f.most, f.reading)
	trip := f.trip
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		f.reading--
		f.mu.Unlock()
	}()
	if trip > 0 {
		select {
		case <-time.After(trip):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	if err := f.failing.Load(); err != nil {
		return 0, *err
	}
	return f.Store.ReadAt(ctx, addr, dst, off)
}

func farStore(t testing.TB, trip time.Duration, s store.Settings) (*storetest.Parts, *farBlocks) {
	far := &farBlocks{trip: trip}
	p := storetest.New(t, storetest.WithSettings(s), storetest.WithBlocks(func(b block.Store) block.Store {
		far.Store = b
		return far
	}))
	return p, far
}

func TestSlowBlocksAreReadAhead(t *testing.T) {
	const pieces = 40 // of 256 KiB
	for name, c := range map[string]struct {
		trip, atMost time.Duration
		memory       int64
		width        int
	}{
		"as near as a disk":              {100 * time.Microsecond, pieces * 100 * time.Microsecond, 0, 1},
		"far away":                       {50 * time.Millisecond, 7 * 50 * time.Millisecond, 0, 16},
		"far away, with little memory":   {50 * time.Millisecond, pieces / 3 * 50 * time.Millisecond, 4 * 256 << 10, 4},
		"far away, and no memory at all": {50 * time.Millisecond, pieces * 50 * time.Millisecond, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, far := farStore(t, c.trip, store.Settings{ReadMemory: c.memory})
				b := p.Bucket(t, "far")
				data := content(1, pieces*256<<10)
				put(t, p, b, "k", data)
				began := time.Now()
				if !bytes.Equal(get(t, p, b, "k"), data) {
					t.Error("content differs")
				}
				if took := time.Since(began); took > c.atMost {
					t.Errorf("it took %v, want at most %v", took, c.atMost)
				}
				if far.most != c.width {
					t.Errorf("%d pieces were read at a time, want %d", far.most, c.width)
				}
			})
		})
	}
}

// All readers together stay within the memory for reading ahead, and none is left without any piece.
func TestManyReadersShareTheMemoryForReadingAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const readers, extra = 20, 10
		p, far := farStore(t, 10*time.Millisecond, store.Settings{ReadMemory: extra * 256 << 10})
		b := p.Bucket(t, "far")
		data := content(1, 4<<20)
		put(t, p, b, "k", data)
		var wait sync.WaitGroup
		for range readers {
			wait.Go(func() {
				if !bytes.Equal(get(t, p, b, "k"), data) {
					t.Error("content differs")
				}
			})
		}
		wait.Wait()
		if far.most > readers+extra {
			t.Errorf("%d pieces were read at a time, want at most %d", far.most, readers+extra)
		}
		if !p.ReadMemoryIsFree() {
			t.Error("memory for reading ahead was not given back")
		}
	})
}

func TestClosedReaderEndsWhatItReadsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, far := farStore(t, 10*time.Millisecond, store.Settings{})
		b := p.Bucket(t, "far")
		put(t, p, b, "k", content(1, 20<<20))
		o, err := p.Head(t.Context(), b, "k", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		r, err := o.Open(t.Context(), 0, o.Size)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(r, make([]byte, 8<<20)); err != nil {
			t.Fatal(err)
		}
		far.mu.Lock()
		far.trip = time.Hour
		far.mu.Unlock()
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		far.mu.Lock()
		defer far.mu.Unlock()
		if far.reading != 0 {
			t.Errorf("%d pieces are still being read", far.reading)
		}
		if _, err := r.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("read after close: got %v, want io.EOF", err)
		}
		if !p.ReadMemoryIsFree() {
			t.Error("memory for reading ahead was not given back")
		}
	})
}

// What was read before a piece that fails is given; the failure comes in its place.
func TestFailureComesInItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, far := farStore(t, 10*time.Millisecond, store.Settings{})
		b := p.Bucket(t, "far")
		data := content(1, 20<<20)
		put(t, p, b, "k", data)
		o, err := p.Head(t.Context(), b, "k", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		r, err := o.Open(t.Context(), 0, o.Size)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		got := make([]byte, 4<<20)
		if _, err := io.ReadFull(r, got); err != nil {
			t.Fatal(err)
		}
		corrupt := block.ErrCorrupt
		far.failing.Store(&corrupt)
		rest, err := io.ReadAll(r)
		if !errors.Is(err, store.ErrCorrupt) {
			t.Errorf("got %v, want ErrCorrupt", err)
		}
		if got = append(got, rest...); len(got) == len(data) || !bytes.Equal(got, data[:len(got)]) {
			t.Errorf("%d bytes of %d were given, or not those in front", len(got), len(data))
		}
	})
}

// A copy that cannot be reached is waited for as long as a request is held.
func TestReadOfUnreachableBlocksEndsWithTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := farStore(t, time.Hour, store.Settings{})
		b := p.Bucket(t, "far")
		put(t, p, b, "k", content(1, 1<<20))
		began := time.Now()
		if _, err := tryGet(t.Context(), p, b, "k"); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
		if took := time.Since(began); took != 30*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func BenchmarkGetOfTenMiBFromDisk(b *testing.B) {
	blocks, err := disk.Open(disk.Options{
		Dirs: []disk.DirOptions{{Path: b.TempDir(), CapacityBytes: 1 << 30}}, Node: id.Node{1}, Cluster: [16]byte{1},
	})
	if err != nil {
		b.Fatal(err)
	}
	defer blocks.Close()
	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = blocks.Run(ctx) })
	defer running.Wait()
	defer cancel()
	p := storetest.New(b, storetest.WithBlocks(func(block.Store) block.Store { return blocks }))
	bucket := p.Bucket(b, "bench")
	put(b, p, bucket, "k", content(1, 10<<20))
	b.SetBytes(10 << 20)
	b.ReportAllocs()
	for b.Loop() {
		o, err := p.Head(b.Context(), bucket, "k", nil)
		if err != nil {
			b.Fatal(err)
		}
		r, err := o.Open(b.Context(), 0, o.Size)
		if err != nil {
			b.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, r); err != nil || n != 10<<20 {
			b.Fatal(n, err)
		}
		_ = r.Close()
		o.Close()
	}
}
