//go:build cluster

package cluster

import (
	"context"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// The cluster is new, because an older one has enough garbage to end the shortage by itself: see garbageMakesRoom.
func TestFullDisksRefuseWritesUntilSomethingIsDeleted(t *testing.T) {
	sideBySide(t, normalLoad)
	const witness = 4
	all := []int{ada, bob, cleo, witness}
	s := begin(t, fleet.Config{
		Capacity: "700MB", SmallDisks: disks(len(all), 1<<30),
		Network: wan.Config{Hosts: len(all), RTT: 10 * time.Millisecond, Jitter: 2 * time.Millisecond},
	})
	s.starts(ada)
	s.joins(bob, s.types(ada, "grange node invite --accept"))
	s.joins(cleo, s.types(ada, "grange node invite --accept"))
	s.joins(witness, s.types(ada, "grange node invite --accept"), "--witness")
	s.types(ada, "grange layout apply --yes")
	must(t, s.f.Healthy(t.Context()))
	must(t, s.load.MakeBuckets(t.Context()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	s.load.RunAt(ctx, s.clientsOf(all)...)

	storing := s.nodes([]int{ada, bob, cleo})
	leaveFree := func(bytes int64) {
		for _, n := range storing {
			must(s.t, n.Occupy(bytes))
		}
	}
	s.chapter("all disks are nearly full, and there is room again", func(s *story) {
		leaveFree(300 << 20)
		if s.fillsBucket(ada, "films", 200) {
			s.t.Fatal("the disks do not get full")
		}
		// Blocks need about 130 MiB. More is missing than the refused upload and the clients have left as garbage.
		leaveFree(80 << 20)
		s.isWrong("the disks are full")
		s.refusesWrites(all...)
		s.hasEverything(all...)
		s.deletes(ada, "films")
		s.works(all...)
		s.isMended()
		for _, n := range storing {
			must(s.t, n.Vacate())
		}
		s.saysNoMore(ada, "PROBLEM", time.Minute)
	})
}
