package raftgroup_test

import (
	"fmt"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup/core"
)

// Of two voters one goes back to an old copy of its disk, from which the log of the other one does not reach any more.
func TestOneOfTwoIsLetGoAfterItsDiskWentBackBehindTheLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.nodes[1].put("k", "before the copy")
	c.stop(1)
	backup := c.disks[1].(*mem.DB).Fork()
	c.start(1)
	big := string(make([]byte, 4<<10))
	for i := range 60 {
		c.nodes[1].put(fmt.Sprint("k", i%20), big)
	}
	c.nodes[2].put("last", "confirmed by both")
	c.stop(1)
	c.disks[1] = backup
	c.start(1)
	c.eventually("the other one takes it off", func() bool {
		err := c.nodes[2].host.ChangeMembers(withTimeout(t), group,
			[]core.Change{{Kind: core.RemoveMember, Replica: id.Replica(1)}})
		return err == nil
	})
	if got := c.nodes[2].get("last"); got != "confirmed by both" {
		t.Errorf("got %q", got)
	}
	c.eventually("its replica is destroyed", func() bool {
		_, err := core.ReplicaOf(c.disks[1], group)
		return err != nil
	})
}
