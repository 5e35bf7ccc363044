//go:build linux

package volume

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestReadsFetchUnderTwiceTheirBytesAndSequentialOnesFewRequests(t *testing.T) {
	const total = 16 << 20
	cases := map[string]struct {
		fileBytes, writeBytes, readBytes int
		interleaved, shuffled            bool
		maxGets                          int64
	}{
		"small files in any order":  {32 << 10, 32 << 10, 32 << 10, false, true, 256},
		"tiny files in any order":   {1 << 10, 1 << 10, 1 << 10, false, true, 8192},
		"pages of a database":       {total, 128 << 10, 4 << 10, false, true, 2048},
		"one file from its start":   {total, 128 << 10, 128 << 10, false, false, 12},
		"small files as written":    {4 << 10, 4 << 10, 4 << 10, false, false, 30},
		"files written by turns":    {total / 2, 4 << 10, 128 << 10, true, false, 700},
		"whole photos, last first":  {1 << 20, 128 << 10, 128 << 10, false, false, 20},
		"large pieces in any order": {total, 128 << 10, 128 << 10, false, true, 64},
	}
	content := make([]byte, total)
	rand.NewChaCha8([32]byte{}).Read(content)
	for name, c := range cases {
		store := newMemoryStore()
		limits := defaultLimits
		limits.commitDelay = limits.cleanInterval
		limits.maxLag = limits.cleanInterval
		k := startVolume(t, store, limits)
		inodes := make([]uint64, total/c.fileBytes)
		for i := range inodes {
			inodes[i] = k.createFile(fmt.Sprint(i))
		}
		for i := range total / c.writeBytes {
			at := i * c.writeBytes
			if c.interleaved {
				at = i%len(inodes)*c.fileBytes + i/len(inodes)*c.writeBytes
			}
			k.ok(k.write(inodes[at/c.fileBytes], at%c.fileBytes, string(content[at:][:c.writeBytes])))
		}
		k.ok(k.fsync())

		store = store.clone()
		v, err := openVolume(t.Context(), store, limits, discardLog)
		must(t, err)
		store.gets.Store(0)
		store.fetched.Store(0)
		order := rand.New(rand.NewPCG(1, 2)).Perm(total / c.readBytes)
		buffer := make([]byte, c.readBytes)
		for i, piece := range order[:len(order)/2] {
			if !c.shuffled {
				piece = i
			}
			if c.fileBytes == 1<<20 {
				piece += (len(inodes) - 1 - 2*(i/8)) * 8 // the last file first
			}
			at := piece * c.readBytes
			_, err := v.read(t.Context(), inodes[at/c.fileBytes], uint64(at%c.fileBytes), buffer)
			if err != nil || !bytes.Equal(buffer, content[at:][:c.readBytes]) {
				t.Fatalf("%s: wrong content at %d: %v", name, at, err)
			}
		}
		t.Logf("%s: %d requests, %.2f times the bytes", name, store.gets.Load(), float64(store.fetched.Load())/(total/2))
		if store.fetched.Load() >= total || store.gets.Load() > c.maxGets {
			t.Errorf("%s: want under twice the bytes, and at most %d requests", name, c.maxGets)
		}
	}
}
