package core

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
)

// A leader whose log begins after what it believes of a follower offers a snapshot. The follower may have it all.
func TestLeaderHearsThatItsSnapshotIsNotNewer(t *testing.T) {
	s := &script{}
	for _, line := range []string{"new nodes=3", "campaign n=1", "settle", "propose n=1 token=1 a=1", "settle"} {
		s.do(t, line)
	}
	one, two := s.nodes[0], s.nodes[1]
	header := func(index uint64) SnapshotHeader {
		m := &raftpb.Message{
			Type: raftpb.MsgSnap.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(one.core.term),
			Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
				Index: new(index), Term: new(one.core.place.term), ConfState: one.core.place.conf,
			}},
		}
		return SnapshotHeader{From: 1, To: 2, Index: index, Term: one.core.term, message: m}
	}
	for name, test := range map[string]struct {
		index uint64
		want  bool
	}{
		"the same state":  {two.core.place.index, true},
		"an older state":  {two.core.place.index - 1, true},
		"one that is new": {two.core.place.index + 1, false},
	} {
		s.underWay = nil
		if err := two.core.SnapshotKnown(id.Node{15: 1}, header(test.index)); err != nil {
			t.Fatal(err)
		}
		two.ready()
		s.do(t, "write n=2")
		told := false
		for _, m := range s.underWay {
			told = told || m.Raft.GetType() == raftpb.MsgAppResp && m.Raft.GetIndex() == two.core.place.index
		}
		if told != test.want {
			t.Errorf("%s: the leader is told: got %v, want %v", name, told, test.want)
		}
	}
}
