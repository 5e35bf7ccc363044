//go:build linux

package volume

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	testQuota     = 20 << 20
	testFileBytes = 128 << 10
)

func startWithQuota(t *testing.T) (*fakeKernel, *memoryStore) {
	store := newProtectedStore()
	store.quota.Store(testQuota)
	return startVolume(t, store, defaultLimits), store
}

// fill writes files without fsync until one is refused, and returns the inodes of the others by name.
func (k *fakeKernel) fill(prefix string) map[string]uint64 {
	k.t.Helper()
	files := map[string]uint64{}
	for len(files) < 4*testQuota/testFileBytes {
		name := fmt.Sprint(prefix, len(files))
		var out fuse.CreateOut
		status := k.Create(nil, &fuse.CreateIn{InHeader: header(rootInode), Mode: 0o644}, name, &out)
		if status.Ok() {
			status = k.write(out.NodeId, 0, strings.Repeat("a", testFileBytes))
		}
		if status == fuse.Status(syscall.ENOSPC) {
			k.ok(k.fsync())
			return files
		}
		k.ok(status)
		files[name] = out.NodeId
	}
	k.t.Fatal("the quota refuses nothing")
	return nil
}

func (k *fakeKernel) remove(name string, inode uint64) {
	k.t.Helper()
	k.ok(k.unlink(name))
	k.Forget(inode, 1)
}

func wantAbout(t *testing.T, what string, got, want int) {
	t.Helper()
	if got > want || got < want-2 {
		t.Errorf("%s: %d files fit, want about %d", what, got, want)
	}
}

func TestFullQuotaRefusesWritesAndDeletingScatteredFilesMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, store := startWithQuota(t)
		files := k.fill("a")
		wantAbout(t, "at first", len(files), testQuota/testFileBytes)
		for i := range 30 {
			name := fmt.Sprint("a", 5*i)
			k.remove(name, files[name])
		}
		wantAbout(t, "after deleting every fifth", len(k.fill("b")), 31)
		if store.size() > testQuota {
			t.Errorf("the bucket has %d bytes", store.size())
		}
		store.quota.Add(10 * testFileBytes)
		time.Sleep(quotaInterval + time.Second)
		wantAbout(t, "after raising the quota", len(k.fill("c")), 11)
	})
}

func TestOnlyDailySnapshotsGiveWayAndOnlyIfThatMakesRoom(t *testing.T) {
	for snapshot, room := range map[string]int{"daily-2000-01-01": testQuota / testFileBytes, "mine": 1} {
		synctest.Test(t, func(t *testing.T) {
			k, _ := startWithQuota(t)
			files := k.fill("a")
			must(t, k.volume.takeSnapshot(t.Context(), snapshot))
			k.remove("empty", k.createFile("empty"))
			k.fill("b")
			if k.volume.findSnapshot(snapshot) == nil {
				t.Fatalf("%s was deleted in vain", snapshot)
			}
			for name, inode := range files {
				k.remove(name, inode)
			}
			wantAbout(t, snapshot, len(k.fill("c")), room)
			if kept := k.volume.findSnapshot(snapshot) != nil; kept != (snapshot == "mine") {
				t.Errorf("%s is kept: %v", snapshot, kept)
			}
		})
	}
}

func TestDeletingMakesRoomForOtherObjectsOfTheBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, store := startWithQuota(t)
		for name, inode := range k.fill("a") {
			k.remove(name, inode)
		}
		k.ok(k.fsync())
		synctest.Wait()
		if store.size() > testQuota/2 {
			t.Errorf("the bucket still has %d bytes", store.size())
		}
	})
}
