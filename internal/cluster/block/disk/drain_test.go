package disk

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
)

func TestADrainedDirectoryGivesAllItsBlocksToTheOthersWhileTheyAreRead(t *testing.T) {
	w := newWorld(t)
	w.opts.Dirs = append(w.opts.Dirs, DirOptions{Path: "/d1", CapacityBytes: 1 << 30},
		DirOptions{Path: "/d2", CapacityBytes: 1 << 30})
	const blocks, size = 200, 20_000
	w.during(func(s *Store) {
		for i := range uint64(blocks) {
			w.put(s, i, size, 3)
		}
		old := s.dirs[1].disk.ID
		if live := s.Stats()[1].Live; live == 0 {
			t.Fatal("the directory has nothing to give away")
		}
		if err := s.Drain(old, true); err != nil {
			t.Fatal(err)
		}
		var over atomic.Bool
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for !over.Load() {
					for i := range uint64(blocks) {
						w.wantBlock(s, i, size)
					}
				}
			})
		}
		for more := true; more; {
			var err error
			if more, err = s.DrainStep(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		over.Store(true)
		readers.Wait()
		w.put(s, blocks, size, 3)
		if st := s.Stats()[1]; !st.Draining || !st.Drained {
			t.Errorf("got %+v, want that nothing is left in the directory", st)
		}
		checkLive(t, s)
	})
	w.opts.Dirs = []DirOptions{w.opts.Dirs[0], w.opts.Dirs[2]}
	w.during(func(s *Store) { // without it
		for i := range uint64(blocks + 1) {
			w.wantBlock(s, i, size)
		}
		if got := infos(t, s); len(got) != blocks+1 {
			t.Errorf("got %d blocks, want %d", len(got), blocks+1)
		}
	})
}

func TestTheLastDirectoryIsNotDrained(t *testing.T) {
	w := newWorld(t)
	w.during(func(s *Store) {
		if err := s.Drain(s.dirs[0].disk.ID, true); err == nil {
			t.Error("the only directory is drained")
		}
		if err := s.Drain(ID{9}, true); !errors.Is(err, ErrUnknownDisk) {
			t.Errorf("an unknown disk: got %v", err)
		}
	})
}

func TestADrainWaitsForRoomInTheOthersAndLosesNothing(t *testing.T) {
	w := newWorld(t)
	w.opts.Dirs = append(w.opts.Dirs, DirOptions{Path: "/d1", CapacityBytes: 3 << 20})
	w.during(func(s *Store) {
		var last block.Address
		for i := range uint64(100) { // all go to the large one
			last = blocktest.Addr(1, blocktest.Data(i, 100_000))
			if err := s.dirs[0].put(t.Context(), last, 1, blocktest.Data(i, 100_000), pos{}, false); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Drain(s.dirs[0].disk.ID, true); err != nil {
			t.Fatal(err)
		}
		var err error
		for more := true; more && err == nil; {
			more, err = s.DrainStep(t.Context())
		}
		if !errors.Is(err, block.ErrNoSpace) {
			t.Errorf("got %v, want that there is no room", err)
		}
		for i := range uint64(100) {
			w.wantBlock(s, i, 100_000)
		}
	})
}
