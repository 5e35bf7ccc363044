package engine

import (
	"testing"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
)

// TestManyBucketsWithoutAListenerDoNotFillTheDisk: each has room for its events, and all together have not.
func TestManyBucketsWithoutAListenerDoNotFillTheDisk(t *testing.T) {
	defer func(before uint64) { eventsMax = before }(eventsMax)
	eventsMax = 3
	space := raftgroup.StateSpace(id.FirstIndexGroup)
	db, g := mem.New(), NewGroup(space)
	for i, b := range []id.Bucket{1, 1, 2, 2, 1, 3} {
		batch := db.NewBatch()
		_, err := g.Apply(batch, raftgroup.Entry{Index: uint64(i + 1)}, &indexpb.Command{},
			func(tx *Tx, _ *indexpb.Command) (*indexpb.Result, error) {
				return tx.WithBucket(b, func() (*indexpb.Result, error) {
					return Accept(), tx.Post(&indexpb.Notification{Keep: 10}, "t", tx.NextSeq(), &indexpb.Event{})
				})
			})
		if err != nil {
			t.Fatal(err)
		}
		if err := batch.Commit(false); err != nil {
			t.Fatal(err)
		}
	}
	v := NewView(space, db)
	if waiting, lost, err := v.Waiting(); waiting != 3 || lost != 3 || err != nil {
		t.Errorf("%d events wait and %d are lost, %v", waiting, lost, err)
	}
	if events, err := v.Events(2, "t", 0, 10); len(events) != 1 || events[0].Seq != 2 || err != nil {
		t.Errorf("of the second bucket %+v waits, %v, want the newer event", events, err)
	}
}
