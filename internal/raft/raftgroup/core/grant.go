package core

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
)

// askLease asks the leader for a lease.
func (g *Group) askLease() {
	l := &g.lease
	if !g.wantsLease() {
		return
	}
	l.asks++
	l.asked = remember(l.asked, leaseRound{l.asks, g.term, l.now})
	g.send(Message{To: g.lead, Lease: &grouppb.Lease{Term: g.term, Ask: l.asks}})
}

// wantsLease tells whether this follower asks its leader for leases.
func (g *Group) wantsLease() bool {
	return g.usesLeases() && g.lead != localReplica && g.place.index != 0 && !g.leaving.left
}

// stepLease takes what another replica says about leases.
func (g *Group) stepLease(from id.Replica, m *grouppb.Lease) {
	g.refresh()
	if m.GetTerm() != g.term {
		return
	}
	switch {
	case g.isLeader && m.GetAsk() != 0:
		g.grant(from, m.GetAsk())
	case !g.isLeader && from == g.lead:
		g.gate.stable = max(g.gate.stable, m.GetStable())
		if m.GetGrant() != 0 {
			g.hold(m)
		}
	}
}

// grant gives a replica what is left of our own lease.
func (g *Group) grant(to id.Replica, ask uint64) {
	l := &g.lease
	if !g.mayGrant(to) {
		return
	}
	hold := int64(l.expiry - l.now)
	if !g.cfg.Leases.keeps(GrantWhatIsLeft) {
		hold = g.cfg.Leases.Hold
	}
	g.noteGrant(to, l.now, hold)
	g.send(Message{To: to, Lease: &grouppb.Lease{
		Term: g.term, Grant: ask, Hold: uint64(hold), Stable: g.gate.stable,
	}})
}

// mayGrant tells whether a replica may be given a lease now.
func (g *Group) mayGrant(to id.Replica) bool {
	return g.leads() && g.lease.transfer == 0 && !g.changesMembers() && g.keepsUp(to)
}

// noteGrant notes until when a lease of hold nanoseconds may run that was asked for before the given time. The holder's
// clock may be slower.
func (g *Group) noteGrant(to id.Replica, asked Instant, hold int64) {
	until := asked + Instant(hold/1000*g.cfg.Leases.Promise/(g.cfg.Leases.Hold/1000)) + 10_000
	g.lease.granted[to] = max(g.lease.granted[to], until)
}

// changesMembers tells whether a change of membership is coming, or is in the log and not finished.
func (g *Group) changesMembers() bool {
	l := &g.lease
	return g.cfg.Leases.keeps(NoneGrantedInChange) &&
		(l.changing || l.now < l.changeComing || len(g.place.conf.GetVotersOutgoing()) > 0)
}

// keepsUp tells whether a member has what was committed a moment ago. Writes would wait for one that has not.
func (g *Group) keepsUp(r id.Replica) (ok bool) {
	g.rn.WithProgress(func(other uint64, _ raft.ProgressType, pr progress) {
		if id.Replica(other) == r {
			ok = pr.Match >= g.lease.lately[1]
		}
	})
	return ok
}

// hold takes a grant.
func (g *Group) hold(m *grouppb.Lease) {
	if ask, ok := find(&g.lease.asked, m.GetGrant()); ok {
		g.holdLease(ask, m.GetHold(), m.GetStable())
	}
}

// holdLease takes a lease of hold nanoseconds that answers a request.
func (g *Group) holdLease(ask leaseRound, hold, stable uint64) {
	l := &g.lease
	if ask.term != g.term || hold > uint64(g.cfg.Leases.Hold) {
		return
	}
	if !g.cfg.Leases.keeps(LeaseFromAsking) {
		ask.at = l.now
	}
	b := heldLease{leader: g.lead, term: g.term, expiry: ask.at + Instant(hold), stable: stable}
	if !g.cfg.Leases.keeps(LogReachesGrant) {
		b.stable = 0
	}
	if l.held.term != b.term || b.expiry > l.held.expiry {
		l.held = b
	}
}

// readHere gives the index that must be applied before this replica may answer reads that were asked by now, without
// asking anybody. ok is false when it has no lease. What was acknowledged anywhere before now is in the log here, up to
// its written end: the leader counted on it.
func (g *Group) readHere() (index uint64, ok bool) {
	if g.leads() {
		return g.gate.stable, true
	}
	b := g.lease.held
	if !g.cfg.Leases.Serve || b.leader == localReplica || b.leader != g.lead || b.term != g.term ||
		g.lease.now >= b.expiry || g.log.last < b.stable {
		return 0, false
	}
	if !g.cfg.Leases.keeps(ReadWaitsForLog) {
		return 0, true
	}
	return g.log.last, true
}

// Leased tells whether the replica has a lease to answer reads without asking anybody.
func (g *Group) Leased() bool {
	_, ok := g.readHere()
	return ok
}

// answerRead answers another replica's ReadIndex by our lease.
func (g *Group) answerRead(m *raftpb.Message) {
	g.send(Message{To: id.Replica(m.GetFrom()), Raft: &raftpb.Message{
		Type: raftpb.MsgReadIndexResp.Enum(), From: new(uint64(g.self)), To: new(m.GetFrom()), Term: new(g.term),
		Index: new(g.gate.stable), Entries: m.GetEntries(),
	}})
}
