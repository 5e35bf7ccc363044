//go:build linux

package volume

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"grange/internal/apps/lease"
)

var discardLog = slog.New(slog.DiscardHandler)

// tinyLimits make a few hundred changes go through many segments, packs and checkpoints.
var tinyLimits = volumeLimits{
	commitDelay: time.Millisecond, maxLag: time.Minute, segmentBytes: 2000, maxPendingBytes: 8000,
	packBytes: 4000, smallObjectBytes: 500, checkpointSegments: 8, cleanFreedBytes: 10000, cleanInterval: time.Hour,
	maxTreeBytes: 1 << 30, minPendingBytes: 4000,
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memoryStore is a bucket in memory.
type memoryStore struct {
	// before, if set, is called at the start of each request, and may block or refuse it.
	before func(ctx context.Context, method, key string) error
	// changed, if set, gets a copy of the objects after each change.
	changed func(map[string][]byte)

	protected bool
	// quota is the most bytes that the volume should store; 0: no limit.
	quota atomic.Int64
	// gets and fetched count the reads and their bytes.
	gets, fetched atomic.Int64

	mu      sync.Mutex
	objects map[string][]byte
}

// newProtectedStore returns a bucket as a node of format 6 prepares it.
func newProtectedStore() *memoryStore {
	return &memoryStore{protected: true, objects: map[string][]byte{lease.NewDirectoryObject: nil}}
}

func (m *memoryStore) isProtected() bool { return m.protected }

func (m *memoryStore) size() (bytes int64) {
	for _, object := range m.clone().objects {
		bytes += int64(len(object))
	}
	return bytes
}

func (m *memoryStore) free(context.Context) (int64, error) {
	if m.quota.Load() == 0 {
		return unlimited, nil
	}
	return m.quota.Load() - m.size(), nil
}

func newMemoryStore() *memoryStore { return &memoryStore{objects: map[string][]byte{}} }

func (m *memoryStore) request(ctx context.Context, method, key string, do func() error) error {
	if m.before != nil {
		if err := m.before(ctx, method, key); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	err := do()
	if method != "GET" && m.changed != nil {
		m.changed(maps.Clone(m.objects))
	}
	return err
}

func (m *memoryStore) create(ctx context.Context, key string, data []byte) error {
	return m.request(ctx, "PUT", key, func() error {
		if _, ok := m.objects[key]; ok {
			return errors.New("the key exists")
		}
		m.objects[key] = bytes.Clone(data)
		return nil
	})
}

func (m *memoryStore) read(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = m.request(ctx, "GET", key, func() error {
		object, ok := m.objects[key]
		if !ok {
			return errNoObject
		}
		size := int64(len(object))
		data = object[min(offset, size):min(offset+length, size)]
		m.gets.Add(1)
		m.fetched.Add(int64(len(data)))
		return nil
	})
	return data, err
}

func (m *memoryStore) remove(ctx context.Context, key string) error {
	return m.request(ctx, "DELETE", key, func() error {
		delete(m.objects, key)
		return nil
	})
}

func (m *memoryStore) list(_ context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for key, object := range m.clone().objects {
		if strings.HasPrefix(key, prefix) {
			sizes[key] = int64(len(object))
		}
	}
	return sizes, nil
}

// clone returns what a holder at another site would find now.
func (m *memoryStore) clone() *memoryStore {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &memoryStore{protected: m.protected, objects: maps.Clone(m.objects)}
}

func (m *memoryStore) has(folder string) bool {
	sizes, _ := m.list(context.Background(), keyPrefix+folder)
	return len(sizes) > 0
}

// fakeKernel sends the requests that the kernel would send for files in the root directory.
type fakeKernel struct {
	*fileServer

	t       testing.TB
	stopped chan error // the volume's failure
}

func startVolume(t testing.TB, store objectStore, limits volumeLimits) *fakeKernel {
	t.Helper()
	v, err := openVolume(t.Context(), store, limits, discardLog)
	must(t, err)
	k := &fakeKernel{fileServer: newFileServer(t.Context(), v, MountOptions{}), t: t, stopped: make(chan error, 1)}
	var running sync.WaitGroup
	running.Go(func() { k.stopped <- v.run(t.Context()) })
	t.Cleanup(running.Wait)
	return k
}

func (k *fakeKernel) ok(status fuse.Status) {
	k.t.Helper()
	if !status.Ok() {
		k.t.Fatal(status)
	}
}

func header(inode uint64) fuse.InHeader { return fuse.InHeader{NodeId: inode} }

func (k *fakeKernel) createFile(name string) uint64 {
	k.t.Helper()
	var out fuse.CreateOut
	k.ok(k.Create(nil, &fuse.CreateIn{InHeader: header(rootInode), Mode: 0o644}, name, &out))
	return out.NodeId
}

func (k *fakeKernel) write(inode uint64, offset int, data string) fuse.Status {
	_, status := k.Write(nil, &fuse.WriteIn{InHeader: header(inode), Offset: uint64(offset)}, []byte(data))
	return status
}

func (k *fakeKernel) truncate(inode uint64, size int) fuse.Status {
	in := fuse.SetAttrInCommon{InHeader: header(inode), Valid: fuse.FATTR_SIZE, Size: uint64(size)}
	return k.SetAttr(nil, &fuse.SetAttrIn{SetAttrInCommon: in}, new(fuse.AttrOut))
}

func (k *fakeKernel) unlink(name string) fuse.Status {
	return k.Unlink(nil, new(header(rootInode)), name)
}

func (k *fakeKernel) fsync() fuse.Status {
	return k.FsyncDir(nil, &fuse.FsyncIn{InHeader: header(rootInode)})
}

func readFile(t testing.TB, v *logVolume, inode uint64) string {
	t.Helper()
	buffer := bytes.Repeat([]byte{'?'}, 8<<10)
	length, err := v.read(t.Context(), inode, 0, buffer)
	must(t, err)
	return string(buffer[:length])
}

// recoveredFiles returns the files in the root directory that the next holder would find.
func recoveredFiles(t testing.TB, store *memoryStore) map[string]string {
	t.Helper()
	v, err := openVolume(t.Context(), store.clone(), tinyLimits, discardLog)
	must(t, err)
	files := map[string]string{}
	for name, n := range v.tree.inodes[rootInode].entries {
		if n.fileType() == syscall.S_IFREG {
			files[name] = readFile(t, v, n.number)
		}
	}
	return files
}

func wantRecovered(t testing.TB, store *memoryStore, want map[string]string) {
	t.Helper()
	got := recoveredFiles(t, store)
	if !maps.Equal(got, want) {
		t.Errorf("the next holder finds %q, want %q", got, want)
	}
}
