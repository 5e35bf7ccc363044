package core

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

// startsKept is how many of its last starts a replica can name. Who remembers an older one finds nothing wrong.
const startsKept = 64

// past is how a replica notices that its disk went back in time: see "Rolled back" in the package comment.
type past struct {
	record *grouppb.Past // as it is on disk, or on its way there
	noted  bool          // the present start is on stable storage
	over   bool          // this replica may act: it was introduced, or nobody has to know it
	acted  bool          // it may have promised something since it was started

	met   map[id.Replica]bool   // who found nothing wrong with this start
	asked map[id.Replica]uint64 // when a replica was last asked, in ticks

	// voters are those of the newest membership that another replica told of, as of index votersAt.
	voters   []uint64
	votersAt uint64

	// onlyOther is the other one of two voters, which a replica that was rolled back still follows.
	onlyOther id.Replica
	tail      uint64 // no entry behind this index is here, nor on its way to the disk
	eager     bool   // it is to campaign as soon as it may act
}

func (p *past) rolledBack() bool { return p.record.GetRolledBack() }

// loadPast reads the record, and enters this start.
func (g *Group) loadPast() error {
	rec := &grouppb.Past{}
	if err := getRecord(g.cfg.Reader, g.keys.past(), rec); err != nil && !errors.Is(err, kv.ErrNotFound) {
		return err
	}
	rec.Version = recordVersion
	rec.Starts++
	rec.Names = append(rec.GetNames(), g.cfg.Boot)
	rec.Names = rec.GetNames()[max(0, len(rec.GetNames())-startsKept):]
	if len(g.place.members) > 0 {
		rec.Seen = slices.DeleteFunc(rec.GetSeen(),
			func(s *grouppb.Seen) bool { return !g.isMember(id.Replica(s.GetReplica())) })
	}
	g.past = past{record: rec, met: map[id.Replica]bool{}, asked: map[id.Replica]uint64{}, tail: g.written}
	if rec.GetRolledBack() {
		g.out.RolledBack = "found at an earlier start"
	}
	g.savePast(nil)
	return nil
}

// savePast writes the record as it is now. The verdict is sent when that is done.
func (g *Group) savePast(verdict *Message) {
	p := g.past.record
	g.emit(&Append{group: g.cfg.Group, keys: g.keys, self: g.self, Sync: true, verdict: verdict, past: &grouppb.Past{
		Version: p.GetVersion(), Starts: p.GetStarts(), Names: slices.Clone(p.GetNames()), RolledBack: p.GetRolledBack(),
		Seen: slices.Clone(p.GetSeen()),
	}})
}

// pastStored goes on when a record of the past is on stable storage.
func (g *Group) pastStored(a *Append) {
	if !g.past.noted {
		g.past.noted = true
		g.introduceAll()
	}
	if a.verdict != nil {
		g.sendTo(a.verdict.Node, *a.verdict)
	}
}

// mayAct tells whether this replica may vote, confirm entries and lead: the other voters know its past, or do not
// answer. A disk that may be an old copy needs the answer of all.
func (g *Group) mayAct() bool {
	p := &g.past
	if p.over || p.rolledBack() {
		return p.over
	}
	for _, v := range g.otherVoters() {
		if !p.noted || !p.met[v] && (g.cfg.Copied || g.ticks < uint64(g.cfg.ElectionTicks)) {
			return false
		}
	}
	p.over = true
	return true
}

// otherVoters are those who count with this replica's word; none when it has no vote.
func (g *Group) otherVoters() []id.Replica {
	voters := g.past.voters // whoever has left since cannot answer, and what it knew is known to those who stayed
	if g.past.votersAt <= g.place.index {
		voters = slices.Concat(g.place.conf.GetVoters(), g.place.conf.GetVotersOutgoing())
	}
	var others []id.Replica
	votes := false
	for _, v := range voters {
		if id.Replica(v) == g.self {
			votes = true
		} else {
			others = append(others, id.Replica(v))
		}
	}
	if !votes {
		return nil
	}
	return others
}

// listensTo tells whether a message of another replica may reach raft, which could promise something because of it.
func (g *Group) listensTo(from id.Replica, at id.Node) bool {
	p := &g.past
	switch {
	case p.rolledBack():
		return from == p.onlyOther && from != localReplica
	case !p.met[from]:
		g.learnPeer(from, at)
		g.introduce(from)
		if (g.cfg.Copied && !g.onlyVoter()) || g.ticks < uint64(g.cfg.ElectionTicks) {
			return false
		}
	}
	p.acted = p.acted || g.mayAct()
	return g.mayAct()
}

// Follows tells whether this replica was rolled back and still takes what the only other voter sends.
func (g *Group) Follows() bool { return g.past.rolledBack() && g.past.onlyOther != localReplica }

// introduceAll makes this replica known to all members that have not answered yet.
func (g *Group) introduceAll() {
	for _, r := range slices.Concat(slices.Sorted(maps.Keys(g.place.members)), g.otherVoters()) {
		if r != g.self && !g.past.met[r] {
			g.introduce(r)
		}
	}
}

// introduce tells another replica of this one's past: soon again while it waits for the answer, later now and then.
func (g *Group) introduce(to id.Replica) {
	p := &g.past
	pause := g.cfg.ElectionTicks
	if !p.over {
		pause = g.cfg.RetryTicks
	}
	if at, before := p.asked[to]; !p.noted || before && g.ticks < at+uint64(pause) {
		return
	}
	p.asked[to] = g.ticks
	in := &grouppb.Introduction{Starts: p.record.GetStarts(), Names: slices.Clone(p.record.GetNames())}
	if !p.acted {
		in.Term, in.Last = g.term, g.log.last
	}
	g.send(Message{To: to, Introduction: in})
}

// judge compares what another replica says of its past with what is known of it here.
func (g *Group) judge(from id.Node, m Message) error {
	in := m.Introduction
	if g.past.rolledBack() || len(in.GetNames()) == 0 || uint64(len(in.GetNames())) > in.GetStarts() {
		return nil // the word of one who forgot is worth nothing, and neither is nonsense
	}
	now := in.GetNames()[len(in.GetNames())-1]
	v := &grouppb.Verdict{
		Name: now, ForgotLog: g.lacksConfirmed(m.From, in), OnlyOther: g.isOnlyOther(m.From), Applied: g.place.index,
		Voters: slices.Concat(g.place.conf.GetVoters(), g.place.conf.GetVotersOutgoing()), Members: g.place.members.encode(),
	}
	answer := Message{To: m.From, Node: from, Verdict: v}
	rec := g.past.record
	i := slices.IndexFunc(rec.GetSeen(), func(s *grouppb.Seen) bool { return s.GetReplica() == uint64(m.From) })
	if i >= 0 {
		v.ForgotStarts = !remembers(in, rec.GetSeen()[i])
	}
	forgot := v.GetForgotStarts() || v.GetForgotLog()
	if voters := g.place.conf.GetVoters(); forgot && len(voters) == 1 && voters[0] == uint64(m.From) &&
		g.log.changed <= g.place.index {
		return g.rollBack("the only voter went back in time, and the group goes on from there")
	}
	if forgot || i >= 0 && rec.GetSeen()[i].GetName() == now {
		g.sendTo(from, answer)
		if v.GetForgotLog() && v.GetOnlyOther() {
			// a leader never sends again what was confirmed to it; the next one, this one most likely, begins anew
			return g.stepDown()
		}
		return nil
	}
	seen := &grouppb.Seen{Replica: uint64(m.From), Starts: in.GetStarts(), Name: now}
	if i < 0 {
		rec.Seen = append(rec.GetSeen(), seen)
	} else {
		rec.Seen[i] = seen // records that are on their way to the disk have lists of their own
	}
	g.savePast(&answer)
	return nil
}

// remembers tells whether a replica knows of a start that it made.
func remembers(in *grouppb.Introduction, seen *grouppb.Seen) bool {
	if seen.GetStarts() > in.GetStarts() {
		return false
	}
	back := in.GetStarts() - seen.GetStarts()
	names := in.GetNames()
	return back >= uint64(len(names)) || names[uint64(len(names))-1-back] == seen.GetName()
}

// lacksConfirmed tells whether a replica that was just started has less than it confirmed to this leader.
func (g *Group) lacksConfirmed(r id.Replica, in *grouppb.Introduction) (lacks bool) {
	g.refresh()
	if !g.isLeader || in.GetTerm() == 0 || in.GetTerm() > g.term {
		return false
	}
	g.rn.WithProgress(func(member uint64, _ raft.ProgressType, pr progress) {
		if id.Replica(member) == r {
			lacks = pr.Match > in.GetLast() || pr.Match > 0 && in.GetTerm() < g.term
		}
	})
	return lacks
}

// isOnlyOther tells whether the group's voters are this replica and r, and nobody else was since: then whatever was
// committed is here.
func (g *Group) isOnlyOther(r id.Replica) bool {
	pair := []uint64{uint64(g.self), uint64(r)}
	slices.Sort(pair)
	c := g.place.conf
	return len(c.GetVotersOutgoing()) == 0 && slices.Equal(slices.Sorted(slices.Values(c.GetVoters())), pair) &&
		g.staysNeeded(pair)
}

// staysNeeded tells whether nobody decides without this replica, whichever of the changes of membership that are in the
// log and not applied took effect. One of them can wait for the very replica that was rolled back: to remove it, most
// likely.
func (g *Group) staysNeeded(pair []uint64) bool {
	if g.log.changed <= g.place.index {
		return true
	}
	entries, err := g.log.Entries(g.place.index+1, min(g.log.changed, g.log.last)+1, math.MaxUint64)
	if err != nil {
		return false
	}
	conf := g.place.conf
	for _, e := range entries {
		if e.GetType() != raftpb.EntryConfChangeV2 {
			continue
		}
		cc, err := decodeChange(e.GetData())
		if err != nil {
			return false
		}
		if next, err := nextConf(conf, cc); err == nil { // else it is refused when it is applied
			conf = next
		}
		other := func(v uint64) bool { return !slices.Contains(pair, v) }
		if !slices.Contains(conf.GetVoters(), uint64(g.self)) || slices.ContainsFunc(conf.GetVoters(), other) {
			return false
		}
	}
	return true
}

// hearVerdict takes the answer to an introduction.
func (g *Group) hearVerdict(m Message) (err error) {
	v, p := m.Verdict, &g.past
	if v.GetName() != g.cfg.Boot {
		return nil // about an earlier start
	}
	switch {
	case p.rolledBack():
	case g.onlyVoter(): // nobody else can decide anything: the others begin anew
		p.met[m.From] = true
		return nil
	case v.GetForgotStarts():
		err = g.rollBack("another replica has seen starts of this one that its disk does not know")
	case v.GetForgotLog() && !p.acted: // later it may have confirmed more than it said
		err = g.rollBack("its disk lacks entries of the log that it had confirmed")
	default:
		p.met[m.From] = true
		return g.learnVoters(v)
	}
	if v.GetOnlyOther() {
		p.onlyOther = m.From
	}
	return err
}

// learnVoters takes a newer membership than this replica has applied: its voters must know this one, too.
func (g *Group) learnVoters(v *grouppb.Verdict) error {
	if v.GetApplied() <= max(g.past.votersAt, g.place.index) {
		return nil
	}
	members, err := decodeMembers(v.GetMembers())
	if err != nil {
		return fmt.Errorf("%w: verdict: %w", ErrBadMessage, err)
	}
	g.past.voters, g.past.votersAt = v.GetVoters(), v.GetApplied()
	for _, r := range v.GetVoters() {
		if n := members[id.Replica(r)]; r != uint64(g.self) && n != (id.Node{}) {
			g.learnPeer(id.Replica(r), n)
			g.introduce(id.Replica(r))
		}
	}
	return nil
}

// rollBack ends this replica's part in all decisions.
func (g *Group) rollBack(why string) error {
	g.past.record.RolledBack, g.past.over = true, false
	g.out.RolledBack = why
	g.savePast(nil)
	g.dismiss()
	g.refresh()
	if g.isLeader {
		return g.stepDown()
	}
	return nil
}

// checkCommit finds out that entries are gone which this replica had confirmed: a leader calls nothing committed that
// it has not heard of from us.
func (g *Group) checkCommit(m *raftpb.Message) (ok bool, err error) {
	switch m.GetType() {
	case raftpb.MsgApp:
		if n := len(m.GetEntries()); n > 0 {
			g.past.tail = max(g.past.tail, m.GetEntries()[n-1].GetIndex())
		}
	case raftpb.MsgHeartbeat:
		if m.GetTerm() < g.term || m.GetCommit() <= max(g.past.tail, g.written) {
			return true, nil
		}
		if !g.past.rolledBack() {
			err = g.rollBack("its disk lacks entries of the log that it had confirmed")
		}
		return false, err
	default:
	}
	return true, nil
}

// grantBlindly makes a request for a vote one that raft grants. The only other voter has all that was ever committed;
// what is here besides was not, or was forgotten.
func (g *Group) grantBlindly(m *raftpb.Message) {
	if !g.past.rolledBack() || !isCampaign(m) {
		return
	}
	if last, err := g.log.Term(g.log.last); err == nil {
		m.LogTerm, m.Index = new(max(m.GetLogTerm(), last)), new(max(m.GetIndex(), g.log.last))
	}
}
