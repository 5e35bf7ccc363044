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
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/apps/lease"
)

func snapshotNames(v *logVolume) (names []string) {
	for _, s := range v.listSnapshots() {
		names = append(names, s.Name)
	}
	return names
}

func slowRequests(_ context.Context, _, key string) error {
	time.Sleep(time.Duration(1+recordsChecksum([]byte(key))%9) * time.Millisecond)
	return nil
}

func TestEverySnapshotSurvivesCleaningRevertsAndOtherHolders(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			store := newProtectedStore()
			store.before = slowRequests
			k := startVolume(t, store, tinyLimits)
			c := randomChanges{k, rand.New(rand.NewPCG(seed, 0)), map[string]string{}, map[string]uint64{}}
			states := map[string]map[string]string{}
			for i := range 400 {
				c.step()
				if i%50 == 25 {
					name := fmt.Sprint("s", i)
					must(t, k.volume.takeSnapshot(t.Context(), name))
					states[name] = maps.Clone(c.files)
				}
			}
			must(t, k.volume.takeSnapshot(t.Context(), "s25")) // it exists, and stays as it is
			for _, name := range slices.Sorted(maps.Keys(states)) {
				store = store.clone()
				for range 2 {
					must(t, revert(t.Context(), store, discardLog, name))
					wantRecovered(t, store, states[name])
				}
				next := startVolume(t, store, tinyLimits)
				next.ok(next.write(next.createFile("later"), 0, "x"))
				time.Sleep(tinyLimits.cleanInterval + time.Second)
			}
		})
	}
}

func TestSnapshotCopiesNoContentAndItsDeletionFreesTheSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3 << 20
		store := newProtectedStore()
		k := startVolume(t, store, defaultLimits)
		file := k.createFile("f")
		k.ok(k.write(file, 0, strings.Repeat("a", size)))
		must(t, k.volume.takeSnapshot(t.Context(), "kept"))
		k.ok(k.truncate(file, 0))
		k.volume.wantCleaning()
		if got := store.size(); got < size || got > size+4096 {
			t.Errorf("with the snapshot, the bucket has %d bytes", got)
		}
		must(t, k.volume.deleteSnapshot(t.Context(), "kept"))
		synctest.Wait()
		if got := store.size(); got > 4096 {
			t.Errorf("without the snapshot, the bucket has %d bytes", got)
		}
	})
}

// wantCleaning has the running cleaner make one round. It needs a synctest bubble.
func (v *logVolume) wantCleaning() {
	v.mu.Lock()
	v.cleaningWanted = true
	v.mu.Unlock()
	wake(v.wakeCleaner)
	synctest.Wait()
}

func TestLastSevenDailySnapshotsAreKeptWhateverTheirDates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := startVolume(t, newProtectedStore(), defaultLimits)
		must(t, k.volume.takeSnapshot(t.Context(), "mine"))
		_, err := k.volume.rotateDailySnapshots(t.Context(), time.Now().AddDate(30, 0, 0))
		must(t, err)
		time.Sleep(36 * time.Hour)
		if got, want := fmt.Sprint(snapshotNames(k.volume)),
			"[mine daily-2030-01-01 daily-2000-01-01 daily-2000-01-02]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		time.Sleep(7 * 24 * time.Hour)
		got := snapshotNames(k.volume)
		if len(got) != 1+dailySnapshotsKept || got[0] != "mine" || got[1] != "daily-2000-01-03" {
			t.Errorf("after nine days: got %s", got)
		}
	})
}

func TestNothingNewIsStoredBeforeFormatSix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemoryStore()
		k := startVolume(t, store, defaultLimits)
		if err := k.volume.takeSnapshot(t.Context(), "s"); !errors.Is(err, errNoSnapshots) {
			t.Errorf("got %v", err)
		}
		time.Sleep(2 * time.Hour)
		if store.has("snapshot/") || store.has("copy/") {
			t.Errorf("the bucket has %q", slices.Collect(maps.Keys(store.clone().objects)))
		}
	})
}

func TestOperatorsRevertKeepsThePresentOrRescuesADamagedDirectory(t *testing.T) {
	store := newProtectedStore()
	k := startVolume(t, store, defaultLimits)
	file := k.createFile("f")
	k.ok(k.write(file, 0, "old"))
	must(t, k.volume.takeSnapshot(t.Context(), "s"))
	k.ok(k.write(file, 0, "new"))
	k.ok(k.fsync())
	intact, damaged := store.clone(), store.clone()
	damaged.objects[segmentKey(k.volume.committed)] = nil

	request := lease.SnapshotRequest{Action: lease.RevertToSnapshot, Name: "s", Present: "present"}
	for _, s := range []*memoryStore{intact, intact, damaged} {
		must(t, answerUnmounted(t.Context(), s, discardLog, request))
		wantRecovered(t, s, map[string]string{"f": "old"})
	}
	must(t, revert(t.Context(), intact, discardLog, "present"))
	if err := revert(t.Context(), intact, discardLog, "none"); err == nil {
		t.Error("reverted to a snapshot that does not exist")
	}
	wantRecovered(t, intact, map[string]string{"f": "new"})
}

func TestUnreadableSnapshotKeepsItsContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newProtectedStore()
		k := startVolume(t, store, defaultLimits)
		file := k.createFile("f")
		k.ok(k.write(file, 0, "old"))
		must(t, k.volume.takeSnapshot(t.Context(), "s"))
		k.ok(k.truncate(file, 0))
		k.ok(k.fsync())
		key := k.volume.listSnapshots()[0].Key()
		store = store.clone()
		store.before = func(_ context.Context, _, requested string) error {
			if requested == key {
				return &s3Error{Code: "InternalError"}
			}
			return nil
		}
		startVolume(t, store, defaultLimits).volume.wantCleaning()
		repaired := store.clone()
		must(t, revert(t.Context(), repaired, discardLog, "s"))
		wantRecovered(t, repaired, map[string]string{"f": "old"})
	})
}
