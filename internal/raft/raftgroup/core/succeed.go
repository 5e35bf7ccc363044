package core

import (
	"cmp"

	"go.etcd.io/raft/v3/raftpb"
)

// Raft alone begins an election at a random time, one to two election timeouts after it heard of a leader, and when two
// voters begin at the same time nobody wins and the next try comes as much later. Here the voters take turns, ask again
// soon, and let one of them through. It is as safe as any other way to choose when to ask: a question (PreVote) changes
// nothing, and whoever hears a leader does not answer.

const (
	// turnTicks is how many ticks a replica lets the voters before it ask first.
	turnTicks = 2
	// helpTicks is how long a replica that would vote for another one asks for nothing itself; one that votes leaves it
	// an election timeout.
	helpTicks = 5
)

// succession is what a replica knows of the time without a leader.
type succession struct {
	heard uint64 // tick of the last message of a leader
	after uint64 // the leader that sent it, who takes no turn
	asked uint64 // how often it asked since
	next  uint64 // the tick at which it may ask again
	helps uint64 // until this tick it lets another one through
}

// heardLeader notes a message that only a leader sends.
func (g *Group) heardLeader(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		if m.GetTerm() >= g.term {
			g.succession = succession{heard: g.ticks, after: m.GetFrom()}
			g.promise(g.lease.now)
		}
	default:
	}
}

// succeed asks for votes when no leader was heard for an election timeout and it is this replica's turn. A question may
// come to nothing because another voter heard of the leader a little later, or has more in its log: so it is asked
// again, ever less often.
func (g *Group) succeed() error {
	s := &g.succession
	if g.isLeader || g.standing || g.promised() || g.ticks < max(s.next, s.helps) {
		return nil
	}
	before, ok := g.votersBefore(s.after)
	if !ok || g.ticks-s.heard < uint64(g.cfg.ElectionTicks+before*turnTicks) {
		return nil
	}
	s.asked++
	s.next = g.ticks + min(s.asked, uint64(g.cfg.ElectionTicks))
	return g.rn.Campaign()
}

// votersBefore is how many voters take their turns before this replica, which must be a voter itself.
func (g *Group) votersBefore(leader uint64) (count int, ok bool) {
	for _, v := range g.place.conf.GetVoters() {
		switch {
		case v == uint64(g.self):
			ok = true
		case v < uint64(g.self) && v != leader:
			count++
		}
	}
	return count, ok
}

// letThrough looks at a question or an answer of another candidate before raft does. Of two who ask at the same time,
// each with the other's vote, both would stand for election and split the votes; so the one with less in its log, or
// else the one with the higher number, leaves off. It returns false for what raft must not see.
func (g *Group) letThrough(m *raftpb.Message) bool {
	s := &g.succession
	switch m.GetType() {
	case raftpb.MsgPreVoteResp:
		return m.GetReject() || g.ticks >= s.helps
	case raftpb.MsgPreVote, raftpb.MsgVote:
		g.refresh()
		last, err := g.log.Term(g.log.last)
		if err != nil || m.GetTerm() <= g.term {
			return true
		}
		newer := cmp.Or(cmp.Compare(m.GetLogTerm(), last), cmp.Compare(m.GetIndex(), g.log.last))
		if newer > 0 || newer == 0 && (!g.asking || m.GetFrom() < uint64(g.self)) {
			s.helps = g.ticks + helpTicks
		}
		if m.GetType() == raftpb.MsgVote { // disks write the votes now, which may take long
			s.helps = g.ticks + uint64(g.cfg.ElectionTicks)
		}
	default:
	}
	return true
}
