package sim

import (
	"slices"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itemtest"
	"grange/internal/lib/watch"
	"grange/internal/raft/raftgroup/core"
)

// watcher is a client that waits at a node for changes of items, in the steps of store.WatchItems: it opens the watch,
// reads behind a barrier, and then reads again whenever it is woken, from the node's own state.
type watcher struct {
	c       *client
	n       *node
	op      uint64
	history itemtest.Op
	want    item.Changes
	watch   *watch.Watch
	token   core.Token    // by which it hears that the node is gone
	idle    bool          // has seen all that it was told of
	until   time.Duration // the client's patience ends
}

// watchItems waits for changes behind those that the client has heard of.
func (c *client) watchItems(n *node, op uint64, patience time.Duration) {
	o := c.itemOp(n, "watch")
	o.Changes, o.Since = true, c.seen.since
	x := &watcher{c: c, n: n, op: op, history: o, until: c.w.now + patience, want: item.Changes{
		Partition: o.Space, Since: c.seen.since, Began: c.seen.began, Limit: 1 + c.w.rng.IntN(itemtest.Keys),
	}}
	x.token = n.wait(func(core.Done) { c.end(op, func() {}) })
	if !c.w.cfg.Broken.WatchOpenedLate {
		x.open()
	}
	c.mayRead(n, func(d core.Done) {
		if d.Err != nil {
			x.leave(func() {})
			return
		}
		x.look()
	})
	n.later(patience, "watched long enough", x.enough)
}

func (x *watcher) open() {
	x.watch = x.n.changes.Open(group, item.Topic(bucket, x.want.Partition))
	x.n.watchers = append(x.n.watchers, x)
}

// look reads what changed. The client hears of it, or goes on waiting.
func (x *watcher) look() {
	a := x.n.askItems(x.want.Encode())
	if a.TooOld && !x.c.w.cfg.Broken.WatchForgets {
		x.leave(func() { x.c.seen.since, x.c.seen.began = 0, 0 }) // the client reads all anew
		return
	}
	if len(a.Items) > 0 || x.c.busy != x.op || x.c.w.now >= x.until {
		x.answer(a)
		return
	}
	x.want.Since, x.want.Began = a.Revision, a.Began
	if x.watch == nil { // too late, by a broken rule
		x.n.later(x.c.w.between(0, 100*time.Millisecond), "open a watch", func() { x.open(); x.idle = true })
		return
	}
	x.idle = true
	x.wake()
}

// wake lets who waits look again, if the watch was told something.
func (x *watcher) wake() {
	if x.idle && x.watch.Changed() {
		x.idle = false
		x.n.later(x.c.w.between(0, 5*time.Millisecond), "woken", x.look)
	}
}

// answer ends the watch with what changed, which may be nothing.
func (x *watcher) answer(a item.Answer) {
	if a.More && x.c.w.cfg.Broken.WatchSkipsPages {
		a.Revision = x.n.askItems(item.Read{Partition: x.want.Partition}.Encode()).Revision
	}
	x.leave(func() {
		x.c.note(x.n, x.history, a)
		x.c.seen.since, x.c.seen.began = a.Revision, a.Began
	})
}

// enough ends the watch of a client that has waited long enough.
func (x *watcher) enough() {
	if x.idle {
		x.answer(item.Answer{Revision: x.want.Since, Began: x.want.Began})
	}
}

func (x *watcher) leave(note func()) {
	delete(x.n.waiting, x.token)
	if x.watch != nil {
		x.watch.Close()
		x.n.watchers = slices.DeleteFunc(x.n.watchers, func(other *watcher) bool { return other == x })
	}
	x.c.end(x.op, note)
}

// tell lets those know who watch: the state of this node is that of the log index now. Who is not woken must have
// missed nothing. (While a snapshot is being written its state can be read already, and will be told of.)
func (n *node) tell(index uint64) {
	n.told = index
	n.changes.Applied(group, index)
	for _, x := range n.watchers {
		x.wake()
		if !x.idle || n.writing {
			continue
		}
		if a := n.askItems(x.want.Encode()); len(a.Items) > 0 {
			n.fail("nobody tells client %d of changes since revision %d: %+v", x.c.n, x.want.Since, a.Items)
		}
	}
}
