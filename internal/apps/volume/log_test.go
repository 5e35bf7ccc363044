//go:build linux

package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// randomChanges makes changes in a volume, and the same ones in a map of strings.
type randomChanges struct {
	kernel *fakeKernel
	random *rand.Rand
	files  map[string]string
	inodes map[string]uint64
}

func padded(content string, size int) string {
	return content + strings.Repeat("\x00", max(0, size-len(content)))
}

func (c *randomChanges) remove(name string) {
	if inode, ok := c.inodes[name]; ok {
		c.kernel.Forget(inode, 1)
	}
	delete(c.files, name)
	delete(c.inodes, name)
}

func (c *randomChanges) step() {
	k := c.kernel
	name, other := fmt.Sprint(c.random.IntN(6)), fmt.Sprint(c.random.IntN(6))
	inode, exists := c.inodes[name]
	offset := c.random.IntN(2000)
	switch choice := c.random.IntN(20); {
	case !exists:
		c.inodes[name] = k.createFile(name)
		c.files[name] = ""
	case choice == 0:
		k.ok(k.unlink(name))
		c.remove(name)
	case choice == 1 && other != name:
		k.ok(k.Rename(nil, &fuse.RenameIn{InHeader: header(rootInode), Newdir: rootInode}, name, other))
		c.remove(other)
		c.files[other] = c.files[name]
		c.inodes[other] = inode
		delete(c.files, name)
		delete(c.inodes, name)
	case choice == 2:
		k.ok(k.truncate(inode, offset))
		c.files[name] = padded(c.files[name], offset)[:offset]
	default:
		if choice < 8 {
			offset = min(len(c.files[name]), 4000)
		}
		data := strings.Repeat(fmt.Sprint(c.random.Uint64()), 1+c.random.IntN(20))
		k.ok(k.write(inode, offset, data))
		content := padded(c.files[name], offset+len(data))
		c.files[name] = content[:offset] + data + content[offset+len(data):]
	}
}

// The holder dies after each PUT and DELETE in turn, those of the cleaner included.
func TestCrashLeavesTheStateOfOneMomentNoOlderThanTheLastSync(t *testing.T) {
	type crashPoint struct {
		objects map[string][]byte
		synced  int64 // an index of states
	}
	for seed := range uint64(6) {
		var crashes []crashPoint
		var synced atomic.Int64
		states := []map[string]string{{}}
		synctest.Test(t, func(t *testing.T) {
			store := newMemoryStore()
			if seed%2 == 1 {
				store = newProtectedStore()
			}
			store.before = slowRequests
			store.changed = func(objects map[string][]byte) {
				crashes = append(crashes, crashPoint{objects, synced.Load()})
			}
			k := startVolume(t, store, tinyLimits)
			c := randomChanges{k, rand.New(rand.NewPCG(seed, 0)), map[string]string{}, map[string]uint64{}}
			for range 400 {
				c.step()
				states = append(states, maps.Clone(c.files))
				time.Sleep(time.Duration(c.random.IntN(3)) * time.Millisecond)
				if c.random.IntN(10) > 0 {
					continue
				}
				k.ok(k.fsync())
				synced.Store(int64(len(states) - 1))
				wantRecovered(t, store, c.files)
				k.volume.cache.Clear()
				for name, inode := range c.inodes {
					if readFile(t, k.volume, inode) != c.files[name] {
						t.Fatalf("seed %d, change %d: the holder reads wrong content from %s", seed, len(states), name)
					}
				}
			}
			if !store.has("pack/") {
				t.Errorf("seed %d: the cleaner wrote no pack", seed)
			}
		})
		for i, crash := range crashes {
			got := recoveredFiles(t, &memoryStore{objects: crash.objects})
			if !slices.ContainsFunc(states[crash.synced:], func(s map[string]string) bool { return maps.Equal(s, got) }) {
				t.Fatalf("seed %d, crash %d: the files are of no moment since the last fsync", seed, i)
			}
		}
	}
}

// cuttableStore returns a store whose requests hang while the flag is set.
func cuttableStore() (*memoryStore, *atomic.Bool) {
	store, cut := newMemoryStore(), new(atomic.Bool)
	store.before = func(ctx context.Context, _, _ string) error {
		for cut.Load() && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		return ctx.Err()
	}
	return store, cut
}

// startRequest sends a request that is expected to wait, and returns where its answer arrives.
func startRequest(t *testing.T, request func() fuse.Status) <-chan fuse.Status {
	t.Helper()
	answer := make(chan fuse.Status, 1)
	go func() { answer <- request() }()
	time.Sleep(time.Minute)
	if len(answer) > 0 {
		t.Fatalf("the request returned %v, want it to wait", <-answer)
	}
	return answer
}

func TestUnsyncedChangesAreStoredAfterTheCommitDelayWhetherOrNotTheFileIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		k := startVolume(t, store, defaultLimits)
		k.ok(k.fsync())
		k.ok(k.write(k.createFile("open"), 0, "a"))
		closed := k.createFile("closed.tmp")
		k.ok(k.write(closed, 0, "b"))
		k.Flush(nil, &fuse.FlushIn{InHeader: header(closed)})
		k.Release(nil, &fuse.ReleaseIn{InHeader: header(closed)})
		k.ok(k.Rename(nil, &fuse.RenameIn{InHeader: header(rootInode), Newdir: rootInode}, "closed.tmp", "closed"))
		time.Sleep(99 * time.Millisecond)
		wantRecovered(t, store, nil)
		time.Sleep(2 * time.Millisecond)
		wantRecovered(t, store, map[string]string{"open": "a", "closed": "b"})
	})
}

func TestChangesWaitWhileTheStoreIsUnreachable(t *testing.T) {
	cases := map[string]func(k *fakeKernel, file uint64) func() fuse.Status{
		"fsync": func(k *fakeKernel, _ uint64) func() fuse.Status { return k.fsync },
		"a write two seconds after the first unstored one": func(k *fakeKernel, file uint64) func() fuse.Status {
			time.Sleep(2001 * time.Millisecond)
			return func() fuse.Status { return k.write(file, 0, "a") }
		},
		"a write beyond the buffer": func(k *fakeKernel, file uint64) func() fuse.Status {
			k.ok(k.write(file, 0, strings.Repeat("a", defaultLimits.maxPendingBytes)))
			return func() fuse.Status { return k.truncate(file, 1) }
		},
		"any write with SyncAll": func(k *fakeKernel, file uint64) func() fuse.Status {
			k.syncAll = true
			return func() fuse.Status { return k.write(file, 0, "a") }
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, cut := cuttableStore()
				cut.Store(true)
				k := startVolume(t, store, defaultLimits)
				file := k.createFile("f")
				k.ok(k.write(file, 0, "a"))
				answer := startRequest(t, prepare(k, file))
				cut.Store(false)
				k.ok(<-answer)
				must(t, k.volume.flush())
				wantRecovered(t, store, map[string]string{"f": "a"})
			})
		})
	}
}

func TestUnlinkAndRenameOfASyncedFileAreDurableAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		k := startVolume(t, store, defaultLimits)
		for _, name := range []string{"journal", "ref.lock"} {
			k.ok(k.Fsync(nil, &fuse.FsyncIn{InHeader: header(k.createFile(name))}))
		}
		k.ok(k.unlink("journal"))
		wantRecovered(t, store, map[string]string{"ref.lock": ""})
		k.ok(k.Rename(nil, &fuse.RenameIn{InHeader: header(rootInode), Newdir: rootInode}, "ref.lock", "ref"))
		wantRecovered(t, store, map[string]string{"ref": ""})
	})
}

func TestHolderWhoseSegmentIsTakenFailsAndAcknowledgesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		former := startVolume(t, store, defaultLimits)
		file := former.createFile("f")
		former.ok(former.fsync())
		next := startVolume(t, store, defaultLimits)
		next.ok(next.write(file, 0, "next"))
		next.ok(next.fsync())

		former.ok(former.write(file, 0, "former"))
		syncAnswer := startRequest(t, former.fsync)
		if err := <-former.stopped; errors.Is(err, errStopped) {
			t.Errorf("the failure is %v, want the store's", err)
		}
		writeAnswer := startRequest(t, func() fuse.Status { return former.write(file, 0, "later") })
		former.volume.refuseRequests()
		if <-syncAnswer != fuse.EIO || <-writeAnswer != fuse.EIO {
			t.Error("a request of the former holder did not end with EIO")
		}
		wantRecovered(t, store, map[string]string{"f": "next"})
	})
}

func TestSpaceOfDeletedFilesIsFreedUnlessTheyAreOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		k := startVolume(t, store, defaultLimits)
		file := k.createFile("f")
		k.ok(k.write(file, 0, "secret"))
		k.ok(k.unlink("f"))
		time.Sleep(defaultLimits.cleanInterval + time.Second)
		k.volume.cache.Clear()
		if got := readFile(t, k.volume, file); got != "secret" {
			t.Errorf("the open file has %q", got)
		}
		afterCrash := store.clone()
		startVolume(t, afterCrash, defaultLimits)
		k.Forget(file, 1)
		time.Sleep(defaultLimits.cleanInterval + time.Second)
		for _, s := range []*memoryStore{store, afterCrash} {
			if keys := slices.Collect(maps.Keys(s.clone().objects)); len(keys) != 1 || !s.has("checkpoint/") {
				t.Errorf("the bucket has %q, want one checkpoint", keys)
			}
		}
	})
}

func TestUnreadableObjectIsKeptAndStopsNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		store.before = func(_ context.Context, method, _ string) error {
			if method == "GET" {
				return errors.New("a block is lost")
			}
			return nil
		}
		k := startVolume(t, store, defaultLimits)
		file := k.createFile("f")
		k.ok(k.write(file, 0, "kept"))
		k.ok(k.fsync())
		k.volume.cache.Clear()
		if _, status := k.Read(nil, &fuse.ReadIn{InHeader: header(file), Size: 4}, make([]byte, 4)); status != fuse.EIO {
			t.Errorf("the read returned %v, want EIO", status)
		}
		time.Sleep(defaultLimits.cleanInterval + time.Second)
		k.createFile("g")
		k.ok(k.fsync())
		wantRecovered(t, store, map[string]string{"f": "kept", "g": ""})
	})
}

func TestFullTreeRefusesGrowthAndAllowsDeletion(t *testing.T) {
	limits := defaultLimits
	limits.maxTreeBytes = 2 * inodeBytes
	k := startVolume(t, newMemoryStore(), limits)
	file := k.createFile("f")
	noSpace := fuse.Status(syscall.ENOSPC)
	if k.write(file, 0, "a") != noSpace || k.create(new(header(rootInode)), "g", syscall.S_IFREG, "", nil) != noSpace {
		t.Error("a full tree grew")
	}
	k.ok(k.unlink("f"))
	k.Forget(file, 1)
	k.createFile("g")
}

func TestSyncOnCloseWaitsOnlyForWritersOfAChangedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, cut := cuttableStore()
		k := startVolume(t, store, defaultLimits)
		k.syncOnClose = true
		closer := func(file, handle uint64) func() fuse.Status {
			return func() fuse.Status { return k.Flush(nil, &fuse.FlushIn{InHeader: header(file), Fh: handle}) }
		}
		unchanged, file := k.createFile("unchanged"), k.createFile("f.tmp")
		k.ok(k.fsync())
		cut.Store(true)
		k.ok(k.write(file, 0, "a"))
		k.ok(closer(unchanged, writingHandle)())
		k.ok(closer(file, 0)())
		answer := startRequest(t, closer(file, writingHandle))
		cut.Store(false)
		k.ok(<-answer)
		k.ok(k.Rename(nil, &fuse.RenameIn{InHeader: header(rootInode), Newdir: rootInode}, "f.tmp", "f"))
		wantRecovered(t, store, map[string]string{"unchanged": "", "f": "a"})
	})
}

func TestBacklogFollowsTheSpeedOfTheStore(t *testing.T) {
	for perSegment, want := range map[time.Duration]int{time.Millisecond: 16 << 20, 4 * time.Second: 2 << 20} {
		synctest.Test(t, func(t *testing.T) {
			store := newMemoryStore()
			store.before = func(context.Context, string, string) error {
				time.Sleep(perSegment)
				return nil
			}
			k := startVolume(t, store, defaultLimits)
			file := k.createFile("film")
			backlog := 0
			for written := 0; written < 24<<20; written += maxRequestBytes {
				k.ok(k.write(file, written, strings.Repeat("a", maxRequestBytes)))
				backlog = max(backlog, written-int(store.size()))
			}
			if backlog > want || backlog < want/2 {
				t.Errorf("with %v for a segment, %d bytes waited, want about %d", perSegment, backlog, want)
			}
			k.ok(k.fsync())
		})
	}
}
