package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itemtest"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
	"grange/test/cluster/history"
)

const (
	bucket = id.Bucket(7)
	// spaceLasts is how long clients work on the same few items and objects, before they go to the next: so histories
	// stay short enough to search them for an order that explains them.
	spaceLasts = 2 * time.Second
	// checkPatience is how long such a search may take.
	checkPatience = time.Minute
	// memory is how long deletions are remembered: the wall clocks of such a world run so fast that item.KeepDeleted is
	// over after this time.
	memory = 100 * time.Millisecond
)

// useIndex begins an operation on the items or objects of the space whose time it is.
func (c *client) useIndex(n *node, op uint64) (giveUp func()) {
	w := c.w
	if space := spaceName(w.spaces() - 1); space != c.seen.space {
		c.seen = seen{space: space}
	}
	mayWrite := w.lull <= w.now
	switch kind := w.rng.IntN(20); {
	case kind < 2 && mayWrite:
		c.writeSequence(n, op)
	case kind < 7 && mayWrite:
		c.write(n, c.newItemChange(n, op))
	case kind < 9 && mayWrite:
		c.forgetItems(n, op)
	case kind < 12:
		c.watchItems(n, op, w.between(200*time.Millisecond, 4*time.Second))
	case kind < 16:
		c.readItems(n, op)
	case kind < 18 && mayWrite:
		c.write(n, c.newObjectWrite(n, op, strconv.FormatUint(op, 10)))
	default:
		c.readObjects(n, op)
	}
	return func() { c.end(op, func() {}) }
}

// wallClock is what leaders write beside commands.
func (w *World) wallClock() core.Clock {
	return core.ClockAt(int64(w.now/time.Microsecond) * (item.KeepDeleted.Milliseconds() / memory.Microseconds()))
}

// spaces is how many spaces there have been.
func (w *World) spaces() int { return int(w.now/spaceLasts) + 1 }

func spaceName(i int) string { return fmt.Sprint("space ", i) }

// ask asks the index in a state.
func (k *checker) ask(r kv.Reader, q index.Query) index.Answer {
	a, err := index.NewView(indexSpace(), r).Ask(q)
	if err != nil {
		k.fail("ask the index: %v", err)
	}
	return a
}

// indexWrite is a command that a client gave to the index.
type indexWrite struct {
	op      uint64
	command index.Command
	forgets bool          // deletions of items
	answer  []byte        // nil: the client heard nothing
	at      time.Duration // when it came
	// settle takes into the history what came of the command, and when that was known. nil: it is there already.
	settle func(at time.Duration, r index.Result) error
	// state is the place in treeHistory.states that the command has led to.
	state int
}

// write gives a command to the index.
func (c *client) write(n *node, x *indexWrite) {
	k := c.w.check
	k.index.writes = append(k.index.writes, x)
	n.propose(indexCommand(x.op, x.command), func(d core.Done) {
		if d.Err == nil {
			k.acknowledged(n, x.op)
			k.index.tree.known = max(k.index.tree.known, x.state)
		}
		c.end(x.op, func() {
			if d.Err == nil {
				c.w.ops++
				x.answer, x.at = d.Result, c.w.now
			}
		})
	})
}

// indexHistory is what clients did with the index, and what came of it.
type indexHistory struct {
	items   []itemtest.Op
	objects []history.Op
	writes  []*indexWrite
	results map[uint64]indexResult // of writes, by their operations
	tree    treeHistory
}

// find is a write; nil when no client gave it.
func (h *indexHistory) find(op uint64) *indexWrite {
	at, found := slices.BinarySearchFunc(h.writes, op, func(x *indexWrite, op uint64) int { return cmp.Compare(x.op, op) })
	if !found {
		return nil
	}
	return h.writes[at]
}

// indexResult is what the group made of a command, when a replica applied it for the first time.
type indexResult struct {
	at    time.Duration
	bytes []byte
}

// applyToIndex lets a replica apply a command. What comes of it, and when, is noted the first time.
func (k *checker) applyToIndex(op uint64, b kv.Batch, apply func() ([]byte, error)) (result []byte, err error) {
	if _, known := k.index.results[op]; known {
		return apply()
	}
	var deletions []item.Item
	if x := k.index.find(op); x != nil && x.forgets {
		deletions = k.deletions(b)
	}
	if result, err = apply(); err == nil {
		k.forgotten(deletions, b)
		k.index.results[op] = indexResult{k.w.now, result}
		if k.w.cfg.Tree {
			k.applyToTreeModel(k.index.find(op), result, b)
		}
	}
	return result, err
}

// explainIndex looks for an order that explains what clients saw, and what a node has in the end.
//
// Of a command whose client heard nothing the simulation knows whether it was carried out, and when that could be seen
// first. Else the search would have to try both, at any time, and might not end.
func (k *checker) explainIndex(last *node) {
	for _, x := range k.index.writes {
		result, carriedOut := k.index.results[x.op]
		if !carriedOut || x.settle == nil {
			continue
		}
		if x.answer == nil {
			x.answer, x.at = result.bytes, result.at
		}
		r, err := index.DecodeResult(x.answer)
		if err == nil {
			err = x.settle(x.at, r)
		}
		if err != nil {
			k.fail("operation %d: %v", x.op, err)
			return
		}
	}
	for i := range k.w.spaces() {
		c := &client{w: k.w, n: -1, seen: seen{space: spaceName(i)}}
		c.note(last, c.itemOp(last, "range"), last.askItems(allItems(c.seen.space)))
		c.list(last, k.w.now)
	}
	for _, wrong := range itemtest.Check(k.index.items, checkPatience) {
		k.fail("clients saw of items what cannot be: %s", wrong)
	}
	for _, wrong := range history.Check(k.index.objects, checkPatience) {
		k.fail("clients saw of objects what cannot be: %s", wrong)
	}
}

// rest is a command for those writes of a refused change whose conditions hold. It is for a broken rule.
func (k *checker) rest(op uint64) []byte {
	r, err := index.DecodeResult(k.index.results[op].bytes)
	refused, broken := item.DecodeResult(r.Body)
	change, isChange := k.index.find(op).command.(itemCommand)
	if err != nil || broken != nil || !isChange || r.Code != engine.PreconditionFailed {
		return index.Encode(itemCommand{})
	}
	rest := itemCommand{Partition: change.Partition}
	for place, w := range change.Writes {
		if !slices.Contains(refused.Failed, place) {
			rest.Writes = append(rest.Writes, w)
		}
	}
	return index.Encode(rest)
}
