package sim

import (
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

// driver moves the membership: it brings replicas to nodes that have none, makes voters of learners that have caught
// up, lets others go, and replaces those whose disks are lost. It stands for the driver of the product, whose own
// knowledge is replicated and cannot be lost.
type driver struct {
	w     *World
	next  id.Replica          // numbers are never given twice
	seen  map[id.Replica]bool // were members in a view that was not old
	busy  bool                // a step is under way
	steps int
	fresh map[id.Replica]time.Duration // when a promotion was last asked for
	calm  bool                         // the last view was whole: nobody dead, enough voters
	list  []id.Node                    // of the last view: what the cluster's record says
}

const (
	driverPatience = 5 * time.Second
	// A promotion whose answer was lost may still come true for so long: its subject must not lose its disk.
	promotionOpen = 20 * time.Second
)

func newDriver(w *World) *driver {
	d := &driver{
		w: w, next: id.Replica(len(w.nodes) + 1), seen: map[id.Replica]bool{}, fresh: map[id.Replica]time.Duration{},
	}
	d.later()
	return d
}

func (d *driver) later() {
	d.w.after(d.w.between(100*time.Millisecond, 900*time.Millisecond), "driver", func() {
		if !d.w.quiet {
			d.later()
		}
		d.begin()
	})
}

// begin asks a leader for a view that is not old: decisions on old ones destroy replicas that are needed.
func (d *driver) begin() {
	n := d.w.leaderNode()
	if d.w.cfg.Broken.RemoveOnStaleView {
		d.reconcileBlindly(d.w.anyNode())
	}
	if d.busy || n == nil || !n.runs() {
		return
	}
	d.busy = true
	d.steps++
	step := d.steps
	over := func() bool { return !d.busy || d.steps != step }
	d.w.after(driverPatience, "driver waits no more", func() {
		if !over() {
			d.busy = false
		}
	})
	n.barrier(func(done core.Done) {
		if over() {
			return
		}
		if d.busy = false; done.Err == nil && n.runs() {
			d.decide(n, n.core.Status(), step)
		}
	})
}

// view is the membership as the driver sees it.
type view struct {
	voters, learners, dead []core.Member
}

func (d *driver) view(s core.Status) (v view) {
	for _, m := range s.Members {
		d.seen[m.Replica] = true
		switch {
		case d.nodeOf(m).replica != m.Replica, d.nodeOf(m).rolledBack():
			v.dead = append(v.dead, m)
		case m.Voter:
			v.voters = append(v.voters, m)
		default:
			v.learners = append(v.learners, m)
		}
	}
	return v
}

func (d *driver) nodeOf(m core.Member) *node { return d.w.nodes[int(m.Node[15])-1] }

// decide takes one step. s is not old, and whoever was a member before and is none now never will be again.
func (d *driver) decide(n *node, s core.Status, step int) {
	v := d.view(s)
	d.list = nil
	for _, m := range s.Members {
		d.list = append(d.list, m.Node)
	}
	if !s.Leading || !s.Settled || !n.runs() {
		return
	}
	d.calm = len(v.dead) == 0 && len(v.voters) >= d.w.cfg.Nodes
	changes := d.plan(s, v)
	if len(changes) == 0 {
		return
	}
	for _, c := range changes {
		d.w.note("change", int(c.Kind), int(c.Replica))
		if c.Kind == core.AddVoter {
			d.fresh[c.Replica] = d.w.now
		}
	}
	d.busy = true
	token := n.changeMembers(changes, func(done core.Done) {
		if d.steps == step {
			d.busy = false
		}
		d.answered(changes, done.Err)
	})
	n.later(driverPatience, "change given up", func() {
		if n.waiting[token] == nil {
			return
		}
		delete(n.waiting, token)
		n.core.Cancel(token)
		if d.steps == step {
			d.busy = false
		}
	})
}

// answered takes the answer to a change. A replica whose number was refused begins anew with another.
func (d *driver) answered(changes []core.Change, err error) {
	switch {
	case err == nil:
		d.w.check.changes++
		if len(changes) > 1 {
			d.w.check.joint++
		}
	}
}

// listed is where the cluster's record has replicas. It is not always new.
func (w *World) listed() []id.Node {
	if w.driver == nil {
		return nil
	}
	return w.driver.list
}

// reconcileBlindly destroys replicas by a view that may be old.
func (d *driver) reconcileBlindly(viewer *node) {
	if !viewer.runs() {
		return
	}
	s := viewer.core.Status()
	for _, n := range d.w.nodes {
		if n.up && n.replica != 0 && len(s.Members) > 0 && !isMember(s, n.replica) {
			n.destroy()
		}
	}
}

func isMember(s core.Status, r id.Replica) bool {
	for _, m := range s.Members {
		if m.Replica == r {
			return true
		}
	}
	return false
}

// plan picks the next change: first what repairs, then, while faults happen, anything that is allowed.
func (d *driver) plan(s core.Status, v view) []core.Change {
	ready := d.caughtUp(s, v.learners)
	missing := len(v.voters) < d.w.cfg.Nodes
	for _, m := range v.dead {
		switch {
		case !m.Voter, !missing:
			return []core.Change{remove(m)}
		case ready != nil:
			return []core.Change{promote(*ready), remove(m)}
		case d.nodeOf(m).rolledBack() && len(v.learners) == 0:
			return []core.Change{remove(m)} // until then its node, and others who were let go, have no place for a new one
		}
	}
	switch {
	case missing && ready != nil:
		return []core.Change{promote(*ready)}
	case missing && len(v.learners) == 0:
		return d.enlist()
	case d.w.faulty && len(v.dead) == 0:
		return d.whim(v, ready)
	}
	return d.confirm(s)
}

// whim is a change that nothing calls for.
func (d *driver) whim(v view, ready *core.Member) []core.Change {
	anyVoter := v.voters[d.w.rng.IntN(len(v.voters))]
	switch kind := d.w.rng.IntN(8); {
	case kind == 0 && len(v.learners) > 0:
		return []core.Change{remove(v.learners[d.w.rng.IntN(len(v.learners))])}
	case kind == 1 && len(v.voters) > d.w.cfg.Nodes:
		return []core.Change{remove(anyVoter)}
	case kind == 2 && ready != nil && len(v.voters) < len(d.w.nodes)-1:
		return []core.Change{promote(*ready)}
	case kind <= 4 && ready != nil:
		return []core.Change{promote(*ready), remove(anyVoter)}
	case kind == 5 && ready != nil:
		return []core.Change{promote(*ready), {Kind: core.AddLearner, Replica: anyVoter.Replica, Node: anyVoter.Node}}
	default:
		return d.enlist()
	}
}

// enlist gives a node without a replica one, and asks for it as a learner.
func (d *driver) enlist() []core.Change {
	for _, n := range d.w.nodes {
		if !n.up || n.paused > d.w.now {
			continue
		}
		if n.replica == 0 {
			n.join(d.next)
			d.next++
		}
		if !d.seen[n.replica] {
			return []core.Change{{Kind: core.AddLearner, Replica: n.replica, Node: nodeID(n.n)}}
		}
	}
	return nil
}

// confirm asks again for the replicas that joined and whose answer was lost.
func (d *driver) confirm(s core.Status) []core.Change {
	for _, n := range d.w.nodes {
		if n.up && n.replica != 0 && !d.seen[n.replica] && !isMember(s, n.replica) {
			return []core.Change{{Kind: core.AddLearner, Replica: n.replica, Node: nodeID(n.n)}}
		}
	}
	return nil
}

// caughtUp is a learner that has nearly all of the log.
func (d *driver) caughtUp(s core.Status, learners []core.Member) *core.Member {
	for _, m := range learners {
		if m.Active && m.Match+16 >= s.Last && m.Match > 0 {
			return &m
		}
	}
	return nil
}

func promote(m core.Member) core.Change {
	return core.Change{Kind: core.AddVoter, Replica: m.Replica, Node: m.Node}
}

func remove(m core.Member) core.Change {
	return core.Change{Kind: core.RemoveMember, Replica: m.Replica}
}

// loseDisk takes a voter's disk, if the group can lose one: no other is lost already, or is about to become a voter.
func (d *driver) loseDisk(restore bool) {
	lead := d.w.leaderNode()
	if lead == nil || !lead.runs() {
		return
	}
	s := lead.core.Status()
	if v := d.view(s); len(v.dead) > 0 || !s.Settled || len(v.voters) < 3 || d.w.wiped > d.w.now {
		return
	}
	n := d.expendable(s, restore)
	if n == nil {
		return
	}
	d.w.wiped = d.w.now + promotionOpen
	d.w.note("lose disk", n.n, int(n.replica))
	d.w.check.wipes++
	if restore {
		d.w.check.restores++
		n.restore()
	} else {
		n.wipe()
	}
	d.w.afterAt(n.n, d.w.between(50*time.Millisecond, 3*time.Second), "start", func() {
		if !n.up {
			n.start()
		}
	})
}

// expendable is a node that may lose its disk, nil when there is none; for restore, one of which there is a copy.
func (d *driver) expendable(s core.Status, restore bool) *node {
	start := d.w.rng.IntN(len(d.w.nodes))
	for i := range d.w.nodes {
		n := d.w.nodes[(start+i)%len(d.w.nodes)]
		at, asked := d.fresh[n.replica]
		if restore && n.backup == nil {
			continue
		}
		if n.up && n.core != nil && isMember(s, n.replica) && !(asked && d.w.now < at+promotionOpen) {
			return n
		}
	}
	return nil
}
