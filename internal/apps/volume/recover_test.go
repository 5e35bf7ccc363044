//go:build linux

package volume

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func segmentKey(number uint64) string { return newObjectID(segmentObject, number).key() }

// threeSegments returns a bucket in which each of three segments has one line of the file f.
func threeSegments(t testing.TB) *memoryStore {
	store := newMemoryStore()
	limits := defaultLimits
	limits.commitDelay = limits.cleanInterval
	limits.maxLag = limits.cleanInterval
	k := startVolume(t, store, limits)
	file := k.createFile("f")
	for i := range 3 {
		k.ok(k.write(file, 2*i, fmt.Sprintln(i)))
		k.ok(k.fsync())
	}
	return store
}

func TestDamagedBucketIsRefusedWithTheCause(t *testing.T) {
	setFromEnd := func(back int, value byte) func(map[string][]byte) {
		return func(objects map[string][]byte) {
			object := bytes.Clone(objects[segmentKey(3)])
			object[len(object)-back] = value
			objects[segmentKey(3)] = object
		}
	}
	cases := map[string]func(objects map[string][]byte){
		"log/0000000000000001 is missing": func(o map[string][]byte) { delete(o, segmentKey(1)) },
		"log/0000000000000002 is missing": func(o map[string][]byte) { delete(o, segmentKey(2)) },
		"written under another key":       func(o map[string][]byte) { o[segmentKey(3)] = o[segmentKey(2)] },
		"too short":                       func(o map[string][]byte) { o[segmentKey(3)] = nil },
		"no part of a directory":          func(o map[string][]byte) { o[keyPrefix+"notes.txt"] = nil },
		"is missing: restore the bucket": func(o map[string][]byte) {
			clear(o)
			o[newObjectID(packObject, 1).key()] = nil
		},
		"upgrade Grange":            setFromEnd(1, 2),
		"not written by grange run": setFromEnd(2, 'x'),
		"longer than the object":    setFromEnd(14, 1),
		"wrong checksum":            setFromEnd(footerBytes+1, 0xff),
	}
	intact := threeSegments(t)
	for want, damage := range cases {
		store := intact.clone()
		damage(store.objects)
		_, err := openVolume(t.Context(), store, defaultLimits, discardLog)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Each object is lost or spoiled in turn: checkpoint, packs, segments and copies.
func TestDamageToOneObjectCostsOnlyTheFilesInIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		intact := newProtectedStore()
		k := startVolume(t, intact, defaultLimits)
		for i := range 6 {
			k.ok(k.write(k.createFile(fmt.Sprint(i)), 0, fmt.Sprint("content ", i)))
			k.ok(k.fsync())
			if i == 2 {
				k.volume.wantCleaning()
			}
		}
		time.Sleep(copyDelay + time.Second)
		if !intact.has("pack/") || !intact.has("checkpoint/") || !intact.has("log/") {
			t.Fatal("the bucket lacks a kind of object")
		}
		for key, object := range intact.clone().objects {
			lost, spoiled := intact.clone(), intact.clone()
			delete(lost.objects, key)
			spoiled.objects[key] = nil
			for _, store := range []*memoryStore{lost, spoiled} {
				next := startVolume(t, store, defaultLimits)
				next.ok(next.write(next.createFile("later"), 0, "something else"))
				next.ok(next.fsync())
				next.volume.wantCleaning()
				v, err := openVolume(t.Context(), store.clone(), defaultLimits, discardLog)
				must(t, err)
				for i := range 6 {
					want, got := fmt.Sprint("content ", i), make([]byte, 9)
					_, err := v.read(t.Context(), v.tree.inodes[rootInode].entries[fmt.Sprint(i)].number, 0, got)
					if (err != nil) != bytes.Contains(object, []byte(want)) || err == nil && string(got) != want {
						t.Errorf("without %s, file %d has %q, %v", key, i, got, err)
					}
				}
			}
		}
	})
}

func TestEmptiedProtectedBucketIsNoNewDirectory(t *testing.T) {
	store := newProtectedStore()
	wantRecovered(t, store, nil)
	_, err := openVolume(t.Context(), store, defaultLimits, discardLog)
	must(t, err)
	delete(store.objects, segmentKey(1))
	if _, err := openVolume(t.Context(), store, defaultLimits, discardLog); !errors.Is(err, errMissing) {
		t.Errorf("got %v", err)
	}
}

func TestRecordsLongerThanTheFirstReadAreReplayed(t *testing.T) {
	store := newMemoryStore()
	k := startVolume(t, store, defaultLimits)
	want := map[string]string{}
	for i := range 2 * tailBytes / maxNameBytes {
		name := fmt.Sprintf("%0*d", maxNameBytes, i)
		k.createFile(name)
		want[name] = ""
	}
	must(t, k.volume.clean(t.Context()))
	wantRecovered(t, store, want)
}

// Reports the heap of an open volume for each file, beside the estimate that the limit on files is based on.
func BenchmarkRecoveryOf100000Files(b *testing.B) {
	const files = 100_000
	store := newMemoryStore()
	limits := defaultLimits
	limits.checkpointSegments = files
	k := startVolume(b, store, limits)
	for i := range files {
		k.ok(k.write(k.createFile(fmt.Sprintf("%032d", i)), 0, "x"))
	}
	must(b, k.volume.clean(b.Context()))
	heapBytes := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	before := heapBytes()
	var v *logVolume
	for b.Loop() {
		var err error
		v, err = openVolume(b.Context(), store, defaultLimits, discardLog)
		must(b, err)
	}
	b.ReportMetric((heapBytes()-before)/files, "heap-B/file")
	b.ReportMetric(float64(v.tree.memoryBytes)/files, "estimated-B/file")
}

// version1Records has a record of each kind, encoded as in docs/formats/directories.md.
const version1Records = "01 01 e88301 00 00 02 02 02 00" + // inode 1: a directory
	"01 02 a48302 00 00 02 02 02 00" + // inode 2: a regular file
	"01 03 a48302 00 00 02 02 02 00" +
	"02 01 0166 02 04" + // link f
	"02 01 0167 03 04" + // link g
	"04 02 01 04 04 01 06" + // write 4 bytes at 1, from position 1 of segment 1
	"05 02 04" + // resize
	"03 01 0167 08" + // unlink g
	"06 03" // drop

func decodeHex(t testing.TB, text string) []byte {
	data, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	must(t, err)
	return data
}

func TestFormatVersion1Opens(t *testing.T) {
	records := decodeHex(t, version1Records)
	footer := fmt.Sprintf("0000000000000004 %08x %08x 4752444952 01", len(records), recordsChecksum(records))
	store := newMemoryStore()
	store.objects["directory/log/0000000000000001"] = slices.Concat([]byte("hello"), records, decodeHex(t, footer))
	wantRecovered(t, store, map[string]string{"f": "\x00ell"})
}

// Whatever replays without an error gives a tree whose encoding replays too.
func FuzzReplay(f *testing.F) {
	f.Add(decodeHex(f, version1Records))
	f.Fuzz(func(t *testing.T, records []byte) {
		store := newMemoryStore()
		id := newObjectID(segmentObject, 1)
		store.objects[id.key()] = encodeObject(id, []byte("hello"), records)
		v, err := openVolume(t.Context(), store, defaultLimits, discardLog)
		if err != nil {
			return
		}
		for _, n := range v.tree.inodes {
			if n.fileType() == syscall.S_IFREG {
				readFile(t, v, n.number)
			}
		}
		must(t, decodeRecords(v.tree.encode(), newFileTree().apply))
	})
}
