package sim

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup/core"
)

// checker holds the invariants.
type checker struct {
	w   *World
	err error

	leaders    map[uint64]id.Replica     // by term
	entries    map[entryID]uint64        // hash of the data of every entry that was ever written
	committed  map[uint64]entryID        // by index: what was applied there
	data       map[uint64]uint64         // by index: hash of the data that was applied there
	states     map[uint64]uint64         // by applied index: hash of the replicated state
	promises   map[id.Replica]uint64     // the highest term in which a replica promised something
	hard       map[id.Replica]raftpbHard // as it was last written
	gone       map[id.Replica]*mem.DB    // the last durable state of replicas that are no more
	confs      []conf                    // the memberships, in the order of the log
	order      order                     // in which the writes were applied
	acked      map[uint64]uint64         // by operation: its index
	floor      uint64                    // the highest index that was acknowledged or read anywhere
	barriers   int                       // readers that were let in
	leased     int                       // those of them who found a lease
	frames     int
	loudFrames int // those of them with more than pulses
	snapshots  int
	resumed    int // transfers that went on where they broke
	changes    int // of membership
	joint      int // those with several parts
	wipes      int // disks lost
	restores   int // those of them that came back as an old copy
	lastOp     uint64
	ops        []operation
	index      indexHistory
}

type entryID struct{ index, term uint64 }

// conf is the membership from an index on.
type conf struct {
	index            uint64
	voters, outgoing []uint64
}

type raftpbHard struct{ term, vote, commit uint64 }

func newChecker(w *World) *checker {
	return &checker{
		w: w, leaders: map[uint64]id.Replica{}, entries: map[entryID]uint64{}, committed: map[uint64]entryID{},
		data: map[uint64]uint64{}, states: map[uint64]uint64{}, promises: map[id.Replica]uint64{},
		hard: map[id.Replica]raftpbHard{}, gone: map[id.Replica]*mem.DB{},
		order: newOrder(), acked: map[uint64]uint64{}, index: indexHistory{results: map[uint64]indexResult{}},
	}
}

// fail keeps the first violation.
func (k *checker) fail(format string, args ...any) {
	if k.err == nil {
		k.err = fmt.Errorf("at %v: %s", k.w.now, fmt.Sprintf(format, args...))
	}
}

func hashOf(data []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(data) // never fails
	return h.Sum64()
}

// leader: at most one in each term.
func (k *checker) leader(n *node) {
	if n.core == nil || !n.core.Leading() {
		return
	}
	_, term := n.core.Leader()
	if other, ok := k.leaders[term]; ok && other != n.replica {
		k.fail("replicas %d and %d both lead in term %d", other, n.replica, term)
	}
	k.leaders[term] = n.replica
}

// wrote: one term and index name one entry, on all nodes (log matching).
func (k *checker) wrote(a *core.Append) {
	a.Each(func(index, term uint64, data []byte) {
		e := entryID{index, term}
		h := hashOf(data)
		if old, ok := k.entries[e]; ok && old != h {
			k.fail("two entries of index %d and term %d", index, term)
		}
		k.entries[e] = h
	})
}

// applying: what was committed at an index never changes.
func (k *checker) applying(n *node, work *core.Apply) {
	work.Each(func(index, term uint64, data []byte) {
		e := entryID{index, term}
		if old, ok := k.committed[index]; ok && old != e {
			k.fail("node %d applies index %d of term %d, another applied term %d there", n.n, index, term, old.term)
		}
		k.committed[index] = e
		if old, ok := k.data[index]; ok && old != hashOf(data) {
			k.fail("node %d applies other data at index %d", n.n, index)
		}
		k.data[index] = hashOf(data)
	})
}

// applied: replicas at one applied index are equal. The memberships are remembered.
func (k *checker) applied(n *node, res *core.Applied) {
	index := res.Index()
	voters, outgoing := res.Voters()
	last := len(k.confs) - 1
	if last < 0 || index > k.confs[last].index &&
		!(slices.Equal(k.confs[last].voters, voters) && slices.Equal(k.confs[last].outgoing, outgoing)) {
		k.confs = append(k.confs, conf{index, voters, outgoing})
	}
	k.stateAt(n, index)
}

func (k *checker) stateAt(n *node, index uint64) {
	sum := uint64(0)
	for _, space := range stateHashSpaces() {
		sum += n.disk.db.Digest(space.Bounds())
	}
	if old, ok := k.states[index]; ok && old != sum {
		k.fail("node %d has another state at applied index %d", n.n, index)
	}
	k.states[index] = sum
	k.w.note("state", n.n, int(index), int(sum))
}

// promised: remembers what a node told others that it will not forget.
func (k *checker) promised(n *node, m core.Message) {
	if m.Raft == nil || m.Raft.GetReject() {
		return
	}
	if t := m.Raft.GetType(); t == raftpb.MsgVoteResp || t == raftpb.MsgAppResp {
		k.promises[n.replica] = max(k.promises[n.replica], m.Raft.GetTerm())
	}
}

// started: a node that comes back has kept its promises, and knows the terms of what it has.
func (k *checker) started(n *node, s core.Status) {
	if term := k.committed[s.Applied].term; s.Term < term {
		k.fail("node %d comes back in term %d and has applied an entry of term %d", n.n, s.Term, term)
	}
	if s.Term < k.promises[n.replica] && !n.copied {
		k.fail("node %d comes back in term %d and promised something in term %d", n.n, s.Term, k.promises[n.replica])
	}
	delete(k.hard, n.replica)
}

// destroyed: nobody destroys what votes, or what a voter would count with if it crashed now and came back. Who is no
// voter now never will be again.
func (k *checker) destroyed(n *node) {
	defer k.lost(n)
	if len(k.confs) == 0 {
		return
	}
	now := k.confs[len(k.confs)-1]
	if slices.Contains(now.voters, uint64(n.replica)) {
		k.fail("node %d destroys replica %d, which is a voter since %d", n.n, n.replica, now.index)
	}
	for _, other := range k.w.nodes {
		if other == n || other.copied || !slices.Contains(now.voters, uint64(other.replica)) {
			continue
		}
		voters, outgoing, err := core.ReadVoters(other.disk.synced, group)
		if err != nil {
			k.fail("node %d: %v", other.n, err)
		}
		for _, list := range [][]uint64{voters, outgoing} {
			if slices.Contains(list, uint64(n.replica)) && slices.Contains(list, uint64(other.replica)) {
				k.fail("node %d destroys replica %d, with whose vote replica %d still counts", n.n, n.replica, other.replica)
			}
		}
	}
}

// lost: a replica is gone for good. What it had counts for what was acknowledged before.
func (k *checker) lost(n *node) { k.gone[n.replica] = n.disk.synced }

// hardState: terms and commits go up, and one term has one vote.
func (k *checker) hardState(n *node) {
	term, vote, commit, err := core.ReadHardState(n.disk.db, group)
	if err != nil {
		k.fail("node %d: %v", n.n, err)
		return
	}
	now := raftpbHard{term, vote, commit}
	old := k.hard[n.replica]
	if now.term < old.term || now.commit < old.commit || now.term == old.term && old.vote != 0 && now.vote != old.vote {
		k.fail("node %d goes from %+v to %+v", n.n, old, now)
	}
	k.hard[n.replica] = now
}

// acknowledged: a write that a client hears of is durable at a majority.
func (k *checker) acknowledged(n *node, op uint64) {
	raw, err := n.disk.db.Get(placeKey(op))
	if err != nil {
		k.fail("node %d acknowledges operation %d without having applied it", n.n, op)
		return
	}
	index := value(raw)
	k.acked[op] = index
	k.floor = max(k.floor, index)
	if !k.durable(k.committed[index]) {
		k.fail("operation %d at index %d is acknowledged and not durable at a majority", op, index)
	}
}

// durable tells whether a majority of a membership would still have an entry if all crashed now. An entry may have been
// committed under the membership before its own, because a change counts from when the leader has applied it.
func (k *checker) durable(e entryID) bool {
	first := 0
	for i, c := range k.confs {
		if c.index <= e.index {
			first = max(0, i-1)
		}
	}
	for _, c := range k.confs[first:] {
		if k.majority(c.voters, e) && (len(c.outgoing) == 0 || k.majority(c.outgoing, e)) {
			return true
		}
	}
	return false
}

func (k *checker) majority(voters []uint64, e entryID) bool {
	have := 0
	for _, r := range voters {
		if k.durableAt(id.Replica(r), e) {
			have++
		}
	}
	return have > len(voters)/2
}

func (k *checker) durableAt(r id.Replica, e entryID) bool {
	if holds(k.gone[r], e) { // as a disk that was lost since, or replaced by an old copy
		return true
	}
	return slices.ContainsFunc(k.w.nodes, func(n *node) bool { return n.replica == r && holds(n.disk.synced, e) })
}

// holds tells whether an entry is in a log, or was.
func holds(disk *mem.DB, e entryID) bool {
	if disk == nil {
		return false
	}
	if s, err := core.ReadTruncated(disk, group); err == nil && s >= e.index {
		return true
	}
	term, err := core.ReadTerm(disk, group, e.index)
	return err == nil && term == e.term
}

// final: everybody answers and agrees, nothing acknowledged is lost, who was removed is gone, and what clients saw can
// be explained.
func (k *checker) final() {
	k.w.quiet = true
	k.w.await(2*driverPatience, func() bool { return k.w.driver == nil || !k.w.driver.busy })
	k.live()
	k.w.await(quietMax, func() bool { return k.agreed() == nil })
	if k.err != nil {
		return
	}
	if err := k.agreed(); err != nil {
		k.fail("%v after quiet", err)
		return
	}
	for _, n := range k.members() {
		k.holdsAcknowledged(n)
	}
	if err := k.order.explains(k.ops); err != nil {
		k.fail("clients saw what cannot be: %v", err)
	}
	if k.w.cfg.Index {
		k.explainIndex(k.members()[0])
	}
}

// quietMax is how long nodes may take to agree when nobody asks for anything any more.
const quietMax = 10 * time.Second

// agreed is nil when the nodes have applied the same, the membership is whole, and no other replica is left.
func (k *checker) agreed() error {
	members := k.members()
	first := members[0].core.Status()
	for _, n := range members {
		if at := n.core.Status().Applied; at != first.Applied {
			return fmt.Errorf("nodes %d and %d have applied %d and %d", n.n, members[0].n, at, first.Applied)
		}
	}
	for _, n := range k.w.nodes { // one that never was a member may wait to become one
		if n.core != nil && k.w.driver != nil && k.w.driver.seen[n.replica] && !isMember(first, n.replica) {
			return fmt.Errorf("node %d still has replica %d, which is no member: %v", n.n, n.replica, n.core.Status())
		}
	}
	if d := k.w.driver; d != nil && !d.calm {
		return fmt.Errorf("the membership is not whole: %v, settled %v: %+v", first, first.Settled, first.Members)
	}
	return nil
}

// members are the nodes with a replica that is a member.
func (k *checker) members() (list []*node) {
	for _, n := range k.w.nodes {
		if n.core != nil && !n.core.Left() && (k.w.driver == nil || k.w.driver.seen[n.replica]) {
			list = append(list, n)
		}
	}
	return list
}

func (k *checker) holdsAcknowledged(n *node) {
	for op := uint64(1); op <= k.lastOp; op++ {
		index, ok := k.acked[op]
		if !ok {
			continue
		}
		raw, err := n.disk.db.Get(placeKey(op))
		if err != nil || value(raw) != index {
			k.fail("node %d has lost operation %d, acknowledged at index %d: %v", n.n, op, index, err)
		}
	}
}

// live: with all faults gone each member takes a write.
func (k *checker) live() {
	gone := func(n *node) bool { return n.core == nil || n.core.Left() }
	for _, n := range k.members() {
		if gone(n) {
			continue
		}
		k.lastOp++
		in, called := input{register: 0, write: k.lastOp}, k.w.now
		out := output{}
		n.propose(command(0, k.lastOp), func(d core.Done) {
			if d.Err == nil {
				out = output{value(d.Result), true}
			}
			k.history(in, out, called)
		})
		k.w.await(10*time.Second, func() bool { return out.known || gone(n) })
		if k.err == nil && !out.known && !gone(n) {
			k.fail("node %d does not answer after healing: %+v", n.n, n.core.Status())
		}
	}
}
