package core

import (
	"errors"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

// ErrLeft reports a replica that is no member of its group any more. The command was not answered here; Done.Name says
// under which name it can go on elsewhere.
var ErrLeft = errors.New("raftgroup: the replica is no member any more")

const (
	// anyReplica is the receiver of a question to whichever replica a node has.
	anyReplica = localReplica
	// lostTimeouts is after how many election timeouts without a leader a replica asks whether it is a member at all.
	lostTimeouts = 3
)

// leaving is what a replica knows of its own end.
type leaving struct {
	left   bool   // it is no member, by the membership that it has applied
	leftAt uint64 // its removal is not behind this index
	let    bool   // the group has let it go
}

// Left tells whether this replica answers nothing any more, because it is no member, or was rolled back. One that was
// removed still votes and stores entries for those who do not know it yet, until the group lets it go.
func (g *Group) Left() bool { return g.leaving.left || g.past.rolledBack() }

func (g *Group) isMember(r id.Replica) bool {
	c := g.place.conf
	for _, list := range [][]uint64{c.GetVoters(), c.GetLearners(), c.GetVotersOutgoing(), c.GetLearnersNext()} {
		if slices.Contains(list, uint64(r)) {
			return true
		}
	}
	return false
}

// leaveIfRemoved notes that the membership which was just applied is without this replica.
func (g *Group) leaveIfRemoved() {
	if g.leaving.left || g.place.index == 0 || g.isMember(g.self) {
		return
	}
	g.leaving.left, g.leaving.leftAt = true, g.place.index
	g.dismiss()
	g.askToLeave()
}

// dismiss answers everyone who waits for this replica.
func (g *Group) dismiss() {
	tokens := slices.Collect(maps.Keys(g.proposals.byToken))
	slices.Sort(tokens)
	for _, t := range tokens {
		name, _ := g.NameOf(t)
		g.out.Done = append(g.out.Done, Done{Token: t, Err: ErrLeft, Name: name})
	}
	g.proposals = proposals{}
	g.proposals.init()
	rs := &g.reads
	rounds := slices.Concat(rs.confirmed, rs.here, []readRound{{tokens: rs.waiting}})
	if rs.round != nil {
		rounds = append(rounds, *rs.round)
	}
	for _, r := range rounds {
		for _, t := range r.tokens {
			g.out.Done = append(g.out.Done, Done{Token: t, Err: ErrLeft})
		}
	}
	g.reads = reads{counter: rs.counter}
}

// tickLeaving asks whether this replica may go: often when it was removed or rolled back; now and then when it may have
// been, because it hears of no leader, or because the cluster's record of the group is without its node.
func (g *Group) tickLeaving() {
	switch {
	case g.Left() && g.ticks%uint64(g.cfg.HeartbeatTicks) == 0:
	case !g.Left() && !g.isLeader && g.ticks%uint64(g.cfg.ElectionTicks) == 0 && (g.isLost() || g.isUnlisted()):
	default:
		return
	}
	g.askToLeave()
}

func (g *Group) isLost() bool {
	return g.ticks-g.succession.heard >= uint64(lostTimeouts*g.cfg.ElectionTicks)
}

func (g *Group) isUnlisted() bool {
	listed := g.cfg.Listed()
	return len(listed) > 0 && !slices.Contains(listed, g.cfg.Node)
}

// askToLeave asks all who may know.
func (g *Group) askToLeave() {
	nodes := slices.Concat(slices.Collect(maps.Values(g.place.members)), g.cfg.Listed())
	slices.SortFunc(nodes, func(a, b id.Node) int { return slices.Compare(a[:], b[:]) })
	for _, n := range slices.Compact(nodes) {
		if n != g.cfg.Node {
			g.sendTo(n, Message{To: anyReplica, Leave: &grouppb.Leave{RemovedAt: g.leaving.leftAt}})
		}
	}
}

// stepLeave takes a question of a replica that wants to go, or the answer to ours.
func (g *Group) stepLeave(from id.Node, m Message) {
	switch {
	case !m.Leave.GetReleased():
		if g.needsNoMore(m.From, m.Leave.GetRemovedAt()) {
			g.sendTo(from, Message{To: m.From, Leave: &grouppb.Leave{Released: true}})
		}
	case m.To == g.self && !g.isLeader:
		g.leaving.let = true
	}
}

// leave ends the replica that was let go, as soon as no state machine is at work on its data.
func (g *Group) leave() {
	if underWay := g.applying - len(g.gate.held); g.leaving.let && !g.removed && underWay == 0 {
		g.removed, g.out.Removed = true, true
	}
}

// needsNoMore tells whether nobody can ever need a replica again: its number was given and will not be given again, it
// is no member, and every voter has the membership without it on stable storage, so that none counts with its vote.
// What makes this true stays true, even if this leader is deposed already. removedAt is where the replica knows of its
// removal, or 0.
func (g *Group) needsNoMore(r id.Replica, removedAt uint64) bool {
	if !g.ownTermApplied() || uint64(r) > g.place.replicaMax || g.isMember(r) {
		return false
	}
	if removedAt == 0 {
		removedAt = g.changedAt
	}
	for _, voter := range slices.Concat(g.place.conf.GetVoters(), g.place.conf.GetVotersOutgoing()) {
		applied := g.appliedBy[id.Replica(voter)]
		if id.Replica(voter) == g.self {
			applied = g.appliedDurably()
		}
		if applied < removedAt {
			return false
		}
	}
	return true
}

// learnCommitted takes what another replica has applied, which it says whenever it is about votes. Somebody who was
// removed, or the only one who knows of a change, cannot be elected any more, and may have the longer log so that
// nobody else can: then all must hear that the change is committed. Raft has no call for that, but takes it from a
// leader's message, and what it says here is true: the logs are equal up to an entry of the same index and term.
func (g *Group) learnCommitted(from id.Replica, at entryID) error {
	g.refresh()
	if g.isLeader || g.restored || g.log.changed <= g.commit || at.index <= g.commit || at.index > g.log.last {
		return nil
	}
	switch term, err := g.log.Term(at.index); {
	case errors.Is(err, kv.ErrNotFound), err == nil && term != at.term:
		return nil // it was just overwritten on disk, or is another one
	case err != nil:
		return err
	}
	lead := g.lead
	if lead == localReplica {
		lead = from
	}
	err := g.rn.Step(&raftpb.Message{
		Type: raftpb.MsgApp.Enum(), From: new(uint64(lead)), To: new(uint64(g.self)), Term: new(g.term),
		Index: new(at.index), LogTerm: new(at.term), Commit: new(at.index),
	})
	if err == nil && g.lead == localReplica {
		err = g.rn.ForgetLeader()
	}
	return ignoreUnknownPeer(err)
}
