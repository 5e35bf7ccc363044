package disk

import (
	"errors"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
)

func TestDirectoryThatRefusesBlocksIsReportedFull(t *testing.T) {
	w := newWorld(t)
	w.opts.Dirs[0].CapacityBytes = 4 << 20
	w.during(func(s *Store) {
		var stored []block.Address
		for i := range uint64(100) {
			data := blocktest.Data(2*i+1, 200_000)
			err := s.Put(t.Context(), blocktest.Addr(1, data), 1, data)
			if errors.Is(err, block.ErrNoSpace) {
				break
			}
			must(t, err)
			stored = append(stored, blocktest.Addr(1, data))
		}
		if got := s.Stats()[0]; got.State != StateFull {
			t.Errorf("after a refusal the state is %q, with %+v", got.State, got.Space)
		}
		for _, addr := range stored[:3] {
			w.delete(s, addr, 2)
		}
		w.compactAll(s)
		if got := s.Stats()[0]; got.State != StateOK {
			t.Errorf("after deletions the state is %q, with %+v", got.State, got.Space)
		}
	})
}
