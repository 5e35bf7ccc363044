package core

import (
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
)

// gate keeps committed entries from being applied, and so from being read and acknowledged, until they are stable: in
// the log of every replica that may hold a lease.
type gate struct {
	stable uint64   // the stable index, as far as it is known here
	open   bool     // the leader grants no leases: what is committed is stable
	held   []*Apply // in order; bounded by raft, which gives out so much and no more before it is applied
	told   uint64   // as the leader: what the others were told
}

// holdApply takes a run of committed entries. A committed change of membership is stable: see changeMayBegin.
func (g *Group) holdApply(a *Apply) {
	g.applying++
	g.gate.held = append(g.gate.held, a)
	for _, e := range a.entries {
		if e.GetType() == raftpb.EntryConfChangeV2 {
			g.gate.stable = max(g.gate.stable, e.GetIndex())
		}
	}
}

// releaseApplies gives out what is stable.
func (g *Group) releaseApplies() {
	if g.leaving.let {
		return
	}
	limit := g.gate.stable
	if g.gate.open || !g.cfg.Leases.keeps(ApplyOnlyStable) {
		limit = math.MaxUint64
	}
	for len(g.gate.held) > 0 {
		a := g.gate.held[0]
		n := 0
		for n < len(a.entries) && a.entries[n].GetIndex() <= limit {
			n++
		}
		if n == 0 {
			return
		}
		g.gate.stable = max(g.gate.stable, a.entries[n-1].GetIndex())
		if n < len(a.entries) {
			g.applying++
			g.gate.held[0] = a.part(a.entries[n:])
			g.out.Applies = append(g.out.Applies, a.part(a.entries[:n:n]))
			return
		}
		g.gate.held = g.gate.held[1:]
		g.out.Applies = append(g.out.Applies, a)
	}
}

// part is the apply of some of the entries, with raft's response for them: raft must know what was applied, since the
// log may be truncated up to there.
func (a *Apply) part(entries []*raftpb.Entry) *Apply {
	p := &Apply{entries: entries}
	for _, m := range a.responses {
		p.responses = append(p.responses, &raftpb.Message{
			Type: m.Type, To: m.To, From: m.From, Term: m.Term, Entries: entries,
		})
	}
	return p
}

// learnStable takes what a leader says with its messages, before raft sees them.
func (g *Group) learnStable(m Message) {
	switch m.Raft.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat:
	default:
		return
	}
	if m.Raft.GetTerm() < g.term || g.cfg.Leases.Promise == 0 {
		return
	}
	g.gate.open = !m.Leased
	if m.Leased {
		g.gate.stable = max(g.gate.stable, m.Stable)
	}
}

// advanceStable computes the stable index on the leader. Before an entry of its own term is committed a leader does not
// know what is.
func (g *Group) advanceStable() {
	if !g.isLeader {
		return
	}
	g.gate.open = !g.cfg.Leases.Serve
	if g.gate.open || g.commit <= g.lease.elected {
		return
	}
	g.endLent()
	stable := g.commit
	if len(g.lease.granted) > 0 && g.cfg.Leases.keeps(StableCountsHolders) {
		match := map[id.Replica]uint64{}
		g.rn.WithProgress(func(r uint64, _ raft.ProgressType, pr progress) { match[id.Replica(r)] = pr.Match })
		for r := range g.lease.granted {
			stable = min(stable, match[r])
		}
	}
	g.gate.stable = max(g.gate.stable, stable)
}

// announce lets the messages of a leader carry the stable index, and tells the members to whom none goes.
func (g *Group) announce() {
	if !g.cfg.Leases.Serve || !g.isLeader {
		return
	}
	if g.gate.stable <= g.gate.told {
		return
	}
	g.gate.told = g.gate.stable
	carried := map[id.Replica]bool{g.self: true}
	for i := range g.out.Messages {
		if m := &g.out.Messages[i]; m.Leased {
			m.Stable = g.gate.stable
			carried[m.To] = true
		}
	}
	g.rn.WithProgress(func(r uint64, _ raft.ProgressType, _ progress) {
		if to := id.Replica(r); !carried[to] {
			g.send(Message{To: to, Lease: &grouppb.Lease{Term: g.term, Stable: g.gate.stable}})
		}
	})
}
