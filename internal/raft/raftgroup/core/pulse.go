package core

import (
	"bytes"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
)

// Pulse is a heartbeat, its answer and the renewal of leases in a few bytes: see "Pulses" in the package comment.
type Pulse struct {
	Term       uint64
	FromLeader bool
	Number     uint64 // alike for all groups that the sending node pulses at once; never 0
	Echo       uint64 // the last Number that came from the receiver in this term; 0 for none

	// Of a follower.
	Ask     bool   // it wants a lease
	Applied uint64 // how far it has applied the log, on stable storage

	// Of a leader that grants a lease, which counts from the sending of Echo.
	HoldMillis uint64 // 0 grants nothing
	Stable     uint64
}

// pulseSlackTicks is how late a pulse may be before the ordinary messages take over.
const pulseSlackTicks = 2

const nanosPerMilli = 1_000_000

// pulseContext marks the heartbeat that stands for a pulse inside raft, so that raft's answer can be dropped.
var pulseContext = []byte("pulse")

// pulseState is what a replica knows of the pulses of the present term.
type pulseState struct {
	followers map[id.Replica]*followerPulses // on the leader

	// On a follower.
	heard      uint64 // the number of the leader's last pulse
	heardTerm  uint64
	freshUntil uint64       // tick
	asked      []leaseRound // own pulses that asked for a lease
}

// followerPulses is what a leader knows of the pulses between itself and one member.
type followerPulses struct {
	sent       []leaseRound // not yet echoed
	confirmed  Instant      // when the newest echoed pulse was sent
	freshUntil uint64       // tick; 0 before the first echo
	heard      uint64       // the number of the member's last pulse
	heardAt    Instant
	asks       bool // that pulse asked for a lease, and none was granted yet
}

// Pulse sends a pulse to those of the leader's members, or to the follower's leader, whose nodes to selects. number
// must be new, also across starts of the node.
func (g *Group) Pulse(number uint64, to func(id.Node) bool) {
	if g.cfg.PulseTicks == 0 || g.removed || g.Left() {
		return
	}
	g.refresh()
	if !g.isLeader {
		if g.hearsPulses() && to(g.nodeOf(g.lead)) {
			g.pulseLeader(number)
		}
		return
	}
	for _, r := range slices.Sorted(maps.Keys(g.place.members)) {
		if r != g.self && to(g.place.members[r]) {
			g.pulseFollower(r, number)
		}
	}
}

func (g *Group) pulseFollower(r id.Replica, number uint64) {
	f := g.pulses.followers[r]
	if f == nil {
		f = &followerPulses{}
		g.pulses.followers[r] = f
	}
	f.sent = remember(f.sent, leaseRound{number, g.term, g.lease.now})
	p := &Pulse{Term: g.term, FromLeader: true, Number: number, Echo: f.heard}
	if f.asks && g.mayGrant(r) {
		// The member counts from its asking, which was before heardAt.
		hold := min(int64(g.lease.expiry-f.heardAt), g.cfg.Leases.Hold)
		g.noteGrant(r, f.heardAt, hold)
		p.HoldMillis, p.Stable = uint64(hold/nanosPerMilli), g.gate.stable
		f.asks = false
	}
	g.send(Message{To: r, Pulse: p})
}

func (g *Group) pulseLeader(number uint64) {
	p := &Pulse{Term: g.term, Number: number, Echo: g.pulses.heard, Ask: g.wantsLease(), Applied: g.appliedDurably()}
	if p.Ask {
		g.pulses.asked = remember(g.pulses.asked, leaseRound{number, g.term, g.lease.now})
	}
	g.send(Message{To: g.lead, Pulse: p})
}

// stepPulse takes a pulse. One of another term is ignored: it is not echoed, so raft's own heartbeats set things right.
func (g *Group) stepPulse(from id.Replica, p *Pulse) error {
	g.refresh()
	switch {
	case g.cfg.PulseTicks == 0 || p.Term != g.term || p.Term == 0 || p.FromLeader == g.isLeader || g.Left():
		return nil
	case p.FromLeader:
		return g.stepLeaderPulse(from, p)
	default:
		return g.stepFollowerPulse(from, p)
	}
}

// stepLeaderPulse treats a leader's pulse as its heartbeat, with the promise that goes with one.
func (g *Group) stepLeaderPulse(from id.Replica, p *Pulse) error {
	heartbeat := &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(from)), To: new(uint64(g.self)), Term: new(g.term),
		Context: pulseContext,
	}
	if g.cfg.Leases.keeps(PulsePromises) {
		g.heardLeader(heartbeat)
	}
	if err := g.rn.Step(heartbeat); err != nil {
		return ignoreUnknownPeer(err)
	}
	g.refresh()
	s := &g.pulses
	s.heard, s.heardTerm, s.freshUntil = p.Number, g.term, g.nextPulseDue()
	if p.HoldMillis == 0 || p.HoldMillis > uint64(g.cfg.Leases.Hold)/nanosPerMilli {
		return nil
	}
	if ask, ok := find(&s.asked, p.Echo); ok {
		g.gate.stable = max(g.gate.stable, p.Stable)
		g.holdLease(ask, p.HoldMillis*nanosPerMilli, p.Stable)
	}
	return nil
}

// stepFollowerPulse treats a new echo as the answer to a heartbeat.
func (g *Group) stepFollowerPulse(from id.Replica, p *Pulse) error {
	f := g.pulses.followers[from]
	if f == nil {
		return nil
	}
	f.heard, f.heardAt, f.asks = p.Number, g.lease.now, p.Ask
	round, ok := find(&f.sent, p.Echo)
	if !ok || round.term != g.term {
		return nil
	}
	if !g.cfg.Leases.keeps(LeaseFromPulsing) {
		round.at = g.lease.now
	}
	f.confirmed, f.freshUntil = round.at, g.nextPulseDue()
	g.appliedBy[from] = p.Applied
	if at, ok := g.quorumConfirmed(); ok && g.usesLeases() && g.lease.without != g.term {
		g.extendLease(at)
	}
	return ignoreUnknownPeer(g.rn.Step(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(from)), To: new(uint64(g.self)), Term: new(g.term),
	}))
}

// quorumConfirmed is the latest time after which a majority of the voters is known to have heard this leader. A joint
// membership is left to raft's own rounds.
func (g *Group) quorumConfirmed() (at Instant, ok bool) {
	voters := g.place.conf.GetVoters()
	var times []Instant
	for _, v := range voters {
		f := g.pulses.followers[id.Replica(v)]
		switch {
		case id.Replica(v) == g.self:
			times = append(times, g.lease.now)
		case f != nil && f.freshUntil != 0:
			times = append(times, f.confirmed)
		}
	}
	needed := len(voters)/2 + 1
	if !g.cfg.Leases.keeps(PulsesNeedQuorum) {
		needed = 1
	}
	if len(times) < needed || len(g.place.conf.GetVotersOutgoing()) > 0 {
		return 0, false
	}
	slices.Sort(times)
	return times[len(times)-needed], true
}

// nextPulseDue is the first tick at which a pulse that came now no longer counts as recent.
func (g *Group) nextPulseDue() uint64 {
	return g.ticks + uint64(g.cfg.PulseTicks) + pulseSlackTicks + 1
}

// hearsPulses tells whether this follower's leader has pulsed lately.
func (g *Group) hearsPulses() bool {
	return g.lead != localReplica && g.pulses.heardTerm == g.term && g.ticks < g.pulses.freshUntil
}

// isQuietWith tells whether pulses are all that this leader and a member have to tell each other.
func (g *Group) isQuietWith(r id.Replica) bool {
	f := g.pulses.followers[r]
	return g.isLeader && f != nil && g.ticks < f.freshUntil && g.appliedBy[r] == g.written
}

// isQuiet tells whether this replica sends nothing but pulses.
func (g *Group) isQuiet() bool {
	if g.cfg.PulseTicks == 0 || g.ticks-g.lastBusy <= quietTicks {
		return false
	}
	if !g.isLeader {
		return g.hearsPulses()
	}
	for r := range g.place.members {
		if r != g.self && !g.isQuietWith(r) {
			return false
		}
	}
	return true
}

// Idle tells whether the replica is quiet and waits for nothing. Then the driver may sleep until the next pulse, if it
// makes up for the ticks before the next input.
func (g *Group) Idle() bool {
	rs := &g.reads
	return g.isQuiet() && g.written == g.appliedDurably() && g.lease.transfer == 0 && !g.stall.on && !g.Left() &&
		len(g.proposals.byToken) == 0 && rs.round == nil && len(rs.waiting)+len(rs.here)+len(rs.confirmed) == 0
}

// replacedByPulse tells whether pulses say all that one of raft's messages would. Heartbeats that confirm reads stay.
func (g *Group) replacedByPulse(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		return len(m.GetContext()) == 0 && g.isQuietWith(id.Replica(m.GetTo()))
	case raftpb.MsgHeartbeatResp:
		return bytes.Equal(m.GetContext(), pulseContext)
	default:
		return false
	}
}
