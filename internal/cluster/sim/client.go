package sim

import (
	"errors"
	"time"

	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

var errCrashed = errors.New("sim: the node crashed")

// client does one operation after the other, each through any node.
type client struct {
	w    *World
	n    int
	busy uint64 // the operation that is under way; 0 when none is
	seen seen   // of the index
}

// input is what an operation asks for: to read a register, or to set it to the operation's number.
type input struct {
	register int
	write    uint64 // 0 reads
}

// output is the value read, or the value before the write. Unknown when the operation had no answer.
type output struct {
	value uint64
	known bool
}

func newClient(w *World, n int) *client {
	c := &client{w: w, n: n}
	c.next()
	return c
}

func (c *client) next() {
	c.w.afterAt(c.n, c.w.between(time.Millisecond, 300*time.Millisecond), "client", c.begin)
}

func (c *client) begin() {
	w := c.w
	if w.quiet {
		return
	}
	n := w.anyNode()
	if !n.up || n.core == nil || n.paused > w.now {
		c.next()
		return
	}
	w.check.lastOp++
	c.busy = w.check.lastOp
	use := c.useRegister
	if w.cfg.Tree {
		use = c.useTree
	} else if w.cfg.Index {
		use = c.useIndex
	}
	giveUp := use(n, c.busy)
	// A client that hears nothing gives up and turns to another node: the outcome stays open.
	w.afterAt(c.n, w.between(3*time.Second, 8*time.Second), "give up", giveUp)
}

// end ends an operation, unless the client has given it up. note remembers what it heard.
func (c *client) end(op uint64, note func()) {
	if c.busy != op {
		return
	}
	c.busy = 0
	note()
	c.next()
}

// useRegister begins to read or write a register.
func (c *client) useRegister(n *node, op uint64) (giveUp func()) {
	w := c.w
	in := input{register: w.rng.IntN(registers)}
	called := w.now
	finish := func(d core.Done, read func() uint64) {
		c.end(op, func() {
			out := output{}
			if d.Err == nil {
				out = output{read(), true}
				w.ops++
			}
			w.check.history(in, out, called)
		})
	}
	if w.chance(0.5) && w.lull <= w.now {
		in.write = op
		n.propose(command(in.register, op), func(d core.Done) {
			if d.Err == nil {
				w.check.acknowledged(n, op)
			}
			finish(d, func() uint64 { return value(d.Result) })
		})
	} else {
		c.mayRead(n, func(d core.Done) {
			finish(d, func() uint64 {
				w.check.read(n)
				raw, err := n.disk.db.Get(registerKey(in.register))
				if err != nil && !errors.Is(err, kv.ErrNotFound) {
					n.fail("read: %v", err)
				}
				return value(raw)
			})
		})
	}
	return func() { finish(core.Done{Err: errCrashed}, nil) }
}

// mayRead waits until the client may read at a node, by the rules or by a broken one.
func (c *client) mayRead(n *node, then func(core.Done)) {
	switch s := n.core.Status(); {
	case c.w.cfg.Broken.ReadWithoutBarrier:
		then(core.Done{})
	case c.w.cfg.Broken.ReadOnceCommitted && s.Leading && s.Applied >= s.Commit:
		then(core.Done{})
	default:
		n.barrier(func(d core.Done) {
			if d.Err != nil {
				then(d)
				return
			}
			// The reader may be slow: what it reads then may be newer, and must be as good.
			n.later(c.w.slowness(), "read", func() { then(d) })
		})
	}
}
