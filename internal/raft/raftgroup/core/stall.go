package core

import (
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
)

// stall is what a replica knows of its disk. Raft promises nothing that is not written, but a leader whose writes hang
// goes on sending heartbeats, and would hold the group for ever.
type stall struct {
	on    bool
	ticks int // how long it has led while stalled
}

// DiskStalled says whether a write has been pending for too long. Until it has ended, the replica does not campaign
// and takes no leadership; if it leads, it hands over with the next ticks, and after an election timeout it steps down
// even if nobody took over. The only voter goes on: nobody else can.
func (g *Group) DiskStalled(stalled bool) { g.stall.on = stalled }

// tickStall gives up the leadership of a replica that cannot write.
func (g *Group) tickStall() error {
	if !g.stall.on || !g.isLeader || g.onlyVoter() {
		g.stall.ticks = 0
		return nil
	}
	g.stall.ticks++
	if g.stall.ticks > g.cfg.ElectionTicks {
		return g.stepDown()
	}
	if to := g.Status().Successor(); to != 0 {
		g.transferTo(to)
	}
	return nil
}

// stepDown makes this leader a follower. Raft has no call for it. Any message of a higher term does it, and does no
// harm: a term without a leader is an ordinary thing.
func (g *Group) stepDown() error {
	from := id.Replica(0)
	for _, m := range g.Status().Members {
		if m.Voter && m.Replica != g.self {
			from = m.Replica
		}
	}
	return ignoreUnknownPeer(g.rn.Step(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(from)), To: new(uint64(g.self)), Term: new(g.term + 1),
	}))
}

func isCampaign(m *raftpb.Message) bool {
	t := m.GetType()
	return t == raftpb.MsgPreVote || t == raftpb.MsgVote
}

func isAboutVotes(m *raftpb.Message) bool {
	t := m.GetType()
	return isCampaign(m) || t == raftpb.MsgPreVoteResp || t == raftpb.MsgVoteResp
}
