package core

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

// Status is how a replica stands.
type Status struct {
	Group   id.Group
	Replica id.Replica
	Leader  id.Replica // 0 when none is known
	Leading bool       // this replica is the leader
	Term    uint64
	Commit  uint64
	Applied uint64
	First   uint64 // first log index that is kept
	Last    uint64 // last log index that is written
	// LogBytes is about the size of the log's entries.
	LogBytes int64
	Members  []Member
	// Removed is set when the replica is no member any more, and waits for the group to let it go.
	Removed bool
	// Joint is set while the membership is between two: a change of more than one part is not finished.
	Joint bool
	// Settled is set on the leader when the next change of membership may begin: the last one is finished, and every
	// voter that is there has applied it. A change that begins earlier can leave the group without a leader for as long
	// as a voter is away (etcd-io/etcd#12359).
	Settled bool
	// Leased is set while the replica has a lease to answer reads without asking anybody.
	Leased bool
	// RolledBack is set when the replica's disk went back in time: it has no part in decisions any more.
	RolledBack bool
	// Awaits are the nodes that must answer before this replica may act: see "Rolled back" in the package comment.
	Awaits []id.Node
	// LastTerm is the term of the last entry of the log: of two logs the one with the higher term, or else the longer
	// one, has all that was committed.
	LastTerm uint64
	Silence  uint64 // see Group.Silence
	// Stalled is set while the replica's disk hangs: it leaves the leadership to others.
	Stalled bool
}

// Member is one replica of a group as another sees it.
type Member struct {
	Replica id.Replica
	Node    id.Node
	Voter   bool
	// Match is the last index that the member is known to have, seen by the leader; 0 elsewhere.
	Match uint64
	// Active is set when the leader heard of the member lately.
	Active bool
	// Applied is how far the member has applied the log on stable storage, as the leader heard last; 0 elsewhere.
	Applied uint64
	// Asked is what the leader was asked by way of the member since it leads: commands, and rounds of reads; 0 elsewhere.
	Asked uint64
}

// Status reports how the replica stands.
func (g *Group) Status() Status {
	g.refresh()
	s := Status{
		Group: g.cfg.Group, Replica: g.self, Leader: g.lead, Leading: g.isLeader,
		Term: g.term, Commit: g.commit, Applied: g.place.index,
		First: g.log.truncated.index + 1, Last: g.log.last, LogBytes: g.log.bytes, Removed: g.leaving.left,
		Stalled: g.stall.on, RolledBack: g.past.rolledBack(), Leased: g.Leased(),
	}
	if !g.mayAct() && !g.past.rolledBack() {
		for _, r := range g.otherVoters() {
			if !g.past.met[r] {
				s.Awaits = append(s.Awaits, g.nodeOf(r))
			}
		}
	}
	if term, err := g.log.Term(g.log.last); err == nil {
		s.LastTerm = term
	}
	s.Silence = g.Silence()
	voters := map[id.Replica]bool{}
	for _, list := range [][]uint64{g.place.conf.GetVoters(), g.place.conf.GetVotersOutgoing()} {
		for _, r := range list {
			voters[id.Replica(r)] = true
		}
	}
	for r, n := range g.place.members {
		s.Members = append(s.Members, Member{Replica: r, Node: n, Voter: voters[r]})
	}
	slices.SortFunc(s.Members, func(a, b Member) int { return int(a.Replica) - int(b.Replica) })
	if g.isLeader {
		g.rn.WithProgress(func(r uint64, _ raft.ProgressType, pr progress) {
			for i := range s.Members {
				if m := &s.Members[i]; m.Replica == id.Replica(r) {
					m.Match, m.Active = pr.Match, pr.RecentActive || m.Replica == g.self
					m.Applied, m.Asked = g.appliedBy[m.Replica], g.asked[m.Replica]
					if m.Replica == g.self {
						m.Applied = g.appliedDurably()
					}
				}
			}
		})
	}
	s.Joint = len(g.place.conf.GetVotersOutgoing()) > 0
	s.Settled = g.ownTermApplied() && !s.Joint && !slices.ContainsFunc(s.Members, func(m Member) bool {
		return m.Voter && m.Active && m.Applied < g.changedAt
	})
	return s
}

// Silence is for how many ticks no leader has been heard, in this run; 0 on the leader.
func (g *Group) Silence() uint64 {
	if g.isLeader {
		return 0
	}
	return g.ticks - g.succession.heard
}

// Successor is the voter to hand the leadership to: of those that are there the one nearest to the end of the log. It
// is 0 when this replica does not lead, or nobody is there.
func (s Status) Successor() (best id.Replica) {
	if !s.Leading {
		return 0
	}
	match := uint64(0)
	for _, m := range s.Members {
		if m.Voter && m.Active && m.Replica != s.Replica && m.Match >= match {
			best, match = m.Replica, m.Match
		}
	}
	return best
}

// askedBy counts what a member asks of this leader, so that the leadership can follow whoever asks most.
func (g *Group) askedBy(r id.Replica, times int) {
	if _, member := g.place.members[r]; member {
		g.asked[r] += uint64(times)
	}
}

// AppliedIndex is how far this replica has applied the log.
func (g *Group) AppliedIndex() uint64 { return g.place.index }

// LeaderNode is where the leader lives; ok is false when no leader is known.
func (g *Group) LeaderNode() (n id.Node, ok bool) {
	if g.lead == localReplica {
		return id.Node{}, false
	}
	return g.nodeOf(g.lead), true
}

// Leading tells whether this replica was the leader at the last Ready.
func (g *Group) Leading() bool { return g.isLeader }

// Filled tells whether the replica has a state: one that joined has none before its first snapshot.
func (g *Group) Filled() bool { return g.place.index > 0 }

// Replica is the number of this replica.
func (g *Group) Replica() id.Replica { return g.self }

// LogEntry is one entry of a stored log, for inspectors.
type LogEntry struct {
	Index, Term uint64
	Kind        string // "command", "session", "leader" or "members"
	Session     uint64 // of a command
	Seq         uint64
	Command     []byte
}

// ReadLog walks the stored log of a group, from the first entry on. It can be used while the node is down.
func ReadLog(r kv.Reader, g id.Group, visit func(LogEntry) error) error {
	s := &logStore{r: r, keys: keysOf(g)}
	return s.walk(0, func(e *raftpb.Entry) error {
		out, err := describeEntry(e)
		if err != nil {
			return err
		}
		return visit(out)
	})
}

func describeEntry(e *raftpb.Entry) (LogEntry, error) {
	out := LogEntry{Index: e.GetIndex(), Term: e.GetTerm(), Kind: "leader"}
	raw := e.GetData()
	if e.GetType() == raftpb.EntryConfChangeV2 {
		cc, err := decodeChange(raw)
		if err != nil {
			return out, err
		}
		out.Kind, raw = "members", cc.GetContext()
	}
	if len(raw) > 0 {
		env, err := decodeEnvelope(raw)
		if err != nil {
			return out, err
		}
		out.describe(env)
	}
	return out, nil
}

func (e *LogEntry) describe(env envelope) {
	e.Session, e.Seq, e.Command = env.session, env.seq, env.command
	switch {
	case e.Kind == "members":
	case env.open != nil:
		e.Kind = "session"
	default:
		e.Kind = "command"
	}
}

// ReadStatus reports how a stored replica stands, without starting it. Nothing is known of the leader.
func ReadStatus(r kv.Reader, g id.Group) (Status, error) {
	grp, err := Load(Config{Group: g, Reader: r})
	if err != nil {
		return Status{}, err
	}
	s := grp.Status()
	s.Leader, s.Leading = 0, false
	return s, nil
}

// Leader is the leader's number, 0 when none is known, and the term.
func (g *Group) Leader() (id.Replica, uint64) { return g.lead, g.term }

// ReadHardState reads raft's stored term, vote and commit index.
func ReadHardState(r kv.Reader, g id.Group) (term, vote, commit uint64, err error) {
	var rec grouppb.HardState
	if err := getRecord(r, keysOf(g).hardState(), &rec); err != nil && !errors.Is(err, kv.ErrNotFound) {
		return 0, 0, 0, err
	}
	return rec.GetTerm(), rec.GetVote(), rec.GetCommit(), nil
}

// ReadVoters reads the voters by the stored membership, and those of the one that a joint membership leaves.
func ReadVoters(r kv.Reader, g id.Group) (voters, outgoing []uint64, err error) {
	p, err := readPlace(r, keysOf(g))
	return p.conf.GetVoters(), p.conf.GetVotersOutgoing(), err
}

// ReadTruncated reads the index of the last entry that is not in the stored log any more.
func ReadTruncated(r kv.Reader, g id.Group) (uint64, error) {
	var rec grouppb.Truncated
	err := getRecord(r, keysOf(g).truncated(), &rec)
	return rec.GetIndex(), err
}

// ReadTerm reads the term of one stored entry, or returns kv.ErrNotFound.
func ReadTerm(r kv.Reader, g id.Group, index uint64) (uint64, error) {
	raw, err := r.Get(keysOf(g).entry(index))
	if err != nil {
		return 0, err
	}
	e, err := decodeEntry(index, raw)
	return e.GetTerm(), err
}

// StoredGroups lists the groups of which a store holds a replica.
func StoredGroups(r kv.Reader) (groups []id.Group, err error) {
	all := kv.Space{'g'}
	it, err := r.NewIter(all.Bounds())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Error(), it.Close()) }()
	for ok := it.First(); ok; {
		g := kv.GroupOf(it.Key())
		switch _, err := ReplicaOf(r, g); {
		case err == nil:
			groups = append(groups, g)
		case !errors.Is(err, kv.ErrNotFound): // only a tombstone is left
			return nil, err
		}
		next := kv.PrefixEnd(kv.GroupSpace(g))
		ok = next != nil && it.SeekGE(next)
	}
	return groups, nil
}
