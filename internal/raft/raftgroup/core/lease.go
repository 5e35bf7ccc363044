package core

import (
	"encoding/binary"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
)

// Instant is a reading of the node's clock, in nanoseconds. Only differences count, and only on one node. The clock
// never goes back, and goes on while the machine sleeps.
type Instant int64

// Leases let replicas answer reads without asking anybody. See the package comment for how. All replicas of a group
// keep the same Promise and Hold.
type Leases struct {
	// Promise is how long, in nanoseconds, a replica that heard of a leader lets nobody else be elected. It must be
	// shorter than the election timeout; 0 means that there are no leases in the group.
	Promise int64
	// Hold is how long, in nanoseconds, after a round that a quorum has answered was begun the leader's lease lasts.
	// The rates of two clocks may differ by a factor of Promise/Hold.
	Hold int64
	// Serve lets this replica hold leases and, as a leader, grant them. Without it, it only keeps its promises.
	Serve bool
	// Broken switches single rules off. It is for the simulator, which must notice.
	Broken LeaseRule
}

// LeaseRule is a set of rules of leases.
type LeaseRule uint

// The rules that the simulator breaks.
const (
	NoLeaseAfterTransfer LeaseRule = 1 << iota // a leader that began to hand over has no lease for the rest of its term
	LeaseFromSending                           // a leader's lease counts from the sending of the round
	PromiseAtStart                             // a replica that starts promises as if it had just heard of a leader
	LeaderPromises                             // a leader is bound by its own rounds
	// before a transfer, and before a change of membership, granted leases run out
	GrantedRunOutFirst
	GrantWhatIsLeft     // a leader grants what is left of its own lease
	LeaseFromAsking     // a granted lease counts from the asking
	LogReachesGrant     // a granted lease is used when the log reaches the stable index of the grant
	ApplyOnlyStable     // what is not stable is neither applied nor acknowledged
	ReadWaitsForLog     // a read waits until what the log held is applied
	VotesWait           // a replica neither gives nor asks for votes while its promise lasts
	NoneGrantedInChange // no lease is granted while a change of membership is in the log
	StableCountsHolders // an index is stable only when all who may hold a lease have it
	PulsePromises       // who echoes a leader's pulse has promised as for a heartbeat
	LeaseFromPulsing    // a leader's lease counts from the sending of the pulse, not from the echo
	PulsesNeedQuorum    // echoes renew a leader's lease only when they come from a majority
)

func (l Leases) keeps(rule LeaseRule) bool { return l.Broken&rule == 0 }

const (
	leaseRoundsMax = 16 // rounds, and requests for a lease, that may be unanswered
	campaignOrder  = "CampaignTransfer"
)

// lease is what a replica knows of leases.
type lease struct {
	now       Instant
	promised  Instant // until when nobody else may be elected, as far as this replica is concerned
	suspended bool    // see SuspendLeases

	// Of the leader.
	expiry   Instant // of its own lease in the term in which it leads
	without  uint64  // the term in which it must not have a lease any more
	rounds   []leaseRound
	granted  map[id.Replica]Instant // until when a replica may hold a lease
	transfer id.Replica             // who gets the leadership when no lease is out
	elected  uint64                 // the commit index at the election
	lately   [2]uint64              // the commit index at the last round and the one before

	changing     bool    // a change of membership is in the log
	changeComing Instant // no lease is granted until then: one wants to begin

	// Of the others.
	asked []leaseRound
	asks  uint64
	held  heldLease
}

// leaseRound is a round of heartbeats, or a request for a lease, and when it was begun.
type leaseRound struct {
	number, term uint64
	at           Instant
}

// heldLease is one that the leader granted.
type heldLease struct {
	leader id.Replica
	term   uint64
	expiry Instant
	stable uint64 // to be used when the log reaches this index
}

// Clock tells the time. It is called before each input, with a reading that was taken after the input was there.
func (g *Group) Clock(now Instant) { g.lease.now = max(g.lease.now, now) }

func (g *Group) startLeases() {
	l := g.cfg.Leases
	g.lease = lease{now: g.cfg.Now, granted: map[id.Replica]Instant{}, asks: g.cfg.Boot}
	if l.Promise > 0 && l.keeps(PromiseAtStart) {
		g.promise(g.lease.now) // who was heard before is forgotten
	}
	g.pulses.followers = map[id.Replica]*followerPulses{}
	g.gate.stable = g.place.index
	g.gate.open = l.Promise == 0
}

// promise binds this replica to a leader whose message was there at a time.
func (g *Group) promise(at Instant) {
	g.lease.promised = max(g.lease.promised, at+Instant(g.cfg.Leases.Promise))
}

// promised tells whether this replica must not help to elect anybody.
func (g *Group) promised() bool {
	return g.lease.now < g.lease.promised && g.cfg.Leases.Promise > 0 && g.cfg.Leases.keeps(VotesWait)
}

// promisedAgainst tells whether a campaign must wait. One that a leader ordered need not: that leader has no lease.
func (g *Group) promisedAgainst(m *raftpb.Message) bool {
	return g.promised() && string(m.GetContext()) != campaignOrder
}

// boundAlone tells whether the only voter must wait before it leads, because it may have granted leases before it
// started.
func (g *Group) boundAlone() bool {
	return g.idle && g.onlyVoter() && len(g.place.conf.GetLearners()) > 0 && g.promised()
}

// leads tells whether the leader's own lease lasts, so that nobody else can have committed anything. The clock must
// have been read after the question was there.
func (g *Group) leads() bool {
	return g.cfg.Leases.Serve && g.isLeader && g.lease.without != g.term && g.ownTermApplied() &&
		g.lease.now < g.lease.expiry
}

// renewLease begins a round. Its number travels as the context of a ReadIndex: a quorum's answer proves that the
// quorum got a heartbeat which was sent after the round was begun.
func (g *Group) renewLease() {
	l := &g.lease
	if !g.usesLeases() || !g.isLeader || l.without == g.term || !g.ownTermApplied() {
		return
	}
	context := g.readContext()
	number := binary.BigEndian.Uint64(context[8:])
	l.rounds = remember(l.rounds, leaseRound{number, g.term, l.now})
	g.rn.ReadIndex(context)
}

// remember adds a round, and forgets the oldest if there are too many.
func remember(rounds []leaseRound, r leaseRound) []leaseRound {
	if len(rounds) >= leaseRoundsMax {
		rounds = append(rounds[:0:0], rounds[1:]...)
	}
	return append(rounds, r)
}

// find takes a round and all before it off the list.
func find(rounds *[]leaseRound, number uint64) (leaseRound, bool) {
	for i, r := range *rounds {
		if r.number == number {
			*rounds = (*rounds)[i+1:]
			return r, true
		}
	}
	return leaseRound{}, false
}

// leaseConfirmed ends a round that a quorum has answered. It returns false when the answer is to another question.
func (g *Group) leaseConfirmed(state raft.ReadState) bool {
	if len(state.RequestCtx) != readContextSize {
		return false
	}
	l := &g.lease
	r, ok := find(&l.rounds, binary.BigEndian.Uint64(state.RequestCtx[8:]))
	if !ok || !g.isLeader || r.term != g.term || l.without == g.term {
		return ok
	}
	if !g.cfg.Leases.keeps(LeaseFromSending) {
		r.at = l.now
	}
	g.extendLease(r.at)
	return true
}

// extendLease renews the leader's lease, because a quorum has heard of it after the given time.
func (g *Group) extendLease(at Instant) {
	g.lease.expiry = max(g.lease.expiry, at+Instant(g.cfg.Leases.Hold))
	if g.cfg.Leases.keeps(LeaderPromises) {
		g.promise(at)
	}
}

// leasesEnd forgets the leases of a term. Those that were granted end by themselves, before anybody is elected.
func (g *Group) leasesEnd() {
	l := &g.lease
	g.dropLeases()
	l.transfer = 0
	l.changing, l.changeComing = false, 0
	clear(l.granted)
	l.elected, l.lately = g.commit, [2]uint64{g.commit, g.commit}
	g.gate.told = 0
}

// ClockJumped is Clock for a reading that is in doubt: nobody knows how much time has passed since the last one. So the
// leases that this replica holds end now, and what it has promised and granted lasts as if no time had passed.
func (g *Group) ClockJumped(now Instant) {
	l := &g.lease
	skipped := now - l.now
	l.now = now
	l.promised += skipped
	l.changeComing += skipped
	for r := range l.granted {
		l.granted[r] += skipped
	}
	g.dropLeases()
}

// SuspendLeases says whether this replica must do without leases for now. It then neither holds nor grants any, but as
// a leader still waits for the holders of those that it has granted.
func (g *Group) SuspendLeases(suspended bool) {
	if suspended && !g.lease.suspended {
		g.dropLeases()
	}
	g.lease.suspended = suspended
}

// usesLeases tells whether this replica may take up a lease now.
func (g *Group) usesLeases() bool { return g.cfg.Leases.Serve && !g.lease.suspended }

// dropLeases gives up the leases that this replica holds or has asked for.
func (g *Group) dropLeases() {
	l := &g.lease
	l.expiry, l.rounds, l.asked, l.held = 0, nil, nil, heldLease{}
	g.pulses.asked = nil
	clear(g.pulses.followers)
}

// tickLeases moves what hangs on time.
func (g *Group) tickLeases() {
	if g.cfg.Leases.Promise == 0 || g.past.rolledBack() || g.ticks%uint64(g.cfg.HeartbeatTicks) != 0 {
		return
	}
	if g.isLeader {
		g.lease.lately = [2]uint64{g.commit, g.lease.lately[0]}
	}
	switch {
	case g.isQuiet(): // pulses renew the leases
	case g.isLeader:
		g.renewLease()
		g.gate.told = 0 // what was announced may be lost: say it again
	default:
		g.askLease()
	}
}

// transferTo hands the leadership over as soon as no lease is out. Whatever becomes of it, the one to whom it is handed
// may be elected at any time in this term, promises or not: there is no lease any more.
func (g *Group) transferTo(to id.Replica) {
	if g.cfg.Leases.keeps(NoLeaseAfterTransfer) {
		g.lease.without = g.term
		g.lease.expiry = 0
	}
	g.lease.transfer = to
	g.finishTransfer()
}

func (g *Group) finishTransfer() {
	if to := g.lease.transfer; to != 0 && g.isLeader && g.noneGranted() {
		g.lease.transfer = 0
		g.rn.TransferLeader(uint64(to))
	}
}

// noneGranted tells whether all leases that were granted have ended.
func (g *Group) noneGranted() bool {
	g.endLent()
	return len(g.lease.granted) == 0 || !g.cfg.Leases.keeps(GrantedRunOutFirst)
}

func (g *Group) endLent() {
	for r, until := range g.lease.granted {
		if until <= g.lease.now {
			delete(g.lease.granted, r)
		}
	}
}

// changeMayBegin tells whether entries may be appended. A change of membership waits until no lease is out, and from
// when it is in the log until it is applied none is granted: so it is stable as soon as it is committed, and nobody who
// is removed holds a lease.
func (g *Group) changeMayBegin(entries []*raftpb.Entry) bool {
	if !hasChange(entries) || !g.cfg.Leases.Serve || g.noneGranted() {
		return true
	}
	g.lease.changeComing = g.lease.now + 2*Instant(g.cfg.Leases.Promise)
	return false
}

// changeBegun says that entries were appended; raft has replaced a change that it did not want.
func (g *Group) changeBegun(entries []*raftpb.Entry) {
	if hasChange(entries) {
		g.lease.changing, g.lease.changeComing = true, 0
	}
}

// leaseChangeApplied says that entries were applied.
func (g *Group) leaseChangeApplied(a *Apply) {
	if hasChange(a.entries) {
		g.lease.changing = false
	}
}

func hasChange(entries []*raftpb.Entry) bool {
	for _, e := range entries {
		if e.GetType() == raftpb.EntryConfChangeV2 {
			return true
		}
	}
	return false
}
