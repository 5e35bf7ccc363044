package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itemtest"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

// seen is what a client knows of the space that it works on.
type seen struct {
	space        string
	values       [itemtest.Keys]itemtest.Values
	revisions    [itemtest.Keys]uint64
	since, began uint64                // of its watches
	tags         [itemtest.Keys]string // of objects
}

// itemCommand is a change of items as a command to the index.
type itemCommand item.Change

// ToPB implements index.Command.
func (c itemCommand) ToPB(m *indexpb.Command) {
	change := item.Change(c)
	index.ModelCommand{Model: item.Number, Bucket: bucket, Body: change.Encode()}.ToPB(m)
}

// itemOp begins an entry of the history.
func (c *client) itemOp(n *node, what string) itemtest.Op {
	return itemtest.Op{Client: c.n, Node: n.n, Space: c.seen.space, Call: c.w.now, What: what}
}

// newItemChange makes a write of some items in one step, each on a condition.
func (c *client) newItemChange(n *node, op uint64) *indexWrite {
	w := c.w
	o := c.itemOp(n, "change")
	o.Writes = true
	change := itemCommand{Partition: o.Space}
	first := w.rng.IntN(itemtest.Keys)
	for k := range itemtest.Keys {
		if k != first && w.chance(0.5) {
			continue
		}
		o.Of[k], o.Written[k] = true, fmt.Sprintf("%d.%d", op, k)
		o.Seen[k], o.Revisions[k] = c.seen.values[k], c.seen.revisions[k]
		rules := []item.Rule{item.Seen, item.Seen, item.Always, item.Absent}
		if o.Revisions[k] > 0 {
			rules = append(rules, item.Unchanged, item.Unchanged, item.Unchanged)
		}
		o.Rules[k] = rules[w.rng.IntN(len(rules))]
		v := item.Value{Size: int64(len(o.Written[k])), Inline: []byte(o.Written[k])}
		if w.chance(0.2) {
			v, o.Written[k] = item.Value{Deleted: true}, itemtest.Deleted
		}
		change.Writes = append(change.Writes, item.Write{
			Key: strconv.Itoa(k), Value: v, Condition: item.Condition{Rule: o.Rules[k], Revision: o.Revisions[k]},
		})
	}
	if w.cfg.Broken.ConditionsBefore {
		change.decideAt(n)
	}
	return &indexWrite{op: op, command: change, settle: func(at time.Duration, r index.Result) error {
		result, err := item.DecodeResult(r.Body)
		if err != nil || r.Code != engine.OK && r.Code != engine.PreconditionFailed {
			return fmt.Errorf("%v: answered with %v, %w", o, r.Code, err)
		}
		o.Return, o.Revision = at, result.Revision
		place := 0
		for k := range itemtest.Keys {
			if !o.Of[k] {
				continue
			}
			o.Refused[k] = slices.Contains(result.Failed, place)
			if o.Written[k] == itemtest.Deleted {
				o.Written[k] = itemtest.Tombstone(result.Revision)
			}
			place++
		}
		w.check.index.items = append(w.check.index.items, o)
		return nil
	}}
}

// decideAt takes away the conditions that hold at a node. It is for a broken rule.
func (c itemCommand) decideAt(n *node) {
	for i := range c.Writes {
		w := &c.Writes[i]
		now := n.askItems(item.Read{Partition: c.Partition, Key: w.Key}.Encode()).Items
		if w.Condition.Rule == item.Unchanged && len(now) > 0 && now[0].Revision == w.Condition.Revision {
			w.Condition = item.Condition{}
		}
	}
}

// forgetItems forgets deletions that are old by the clocks of the world.
func (c *client) forgetItems(n *node, op uint64) {
	c.write(n, &indexWrite{op: op, forgets: true, command: index.ModelCommand{
		Model: item.Number, Bucket: bucket, Body: item.Purge{Max: 10}.Encode(),
	}})
}

// deletions are the tombstones in a state.
func (k *checker) deletions(r kv.Reader) (list []item.Item) {
	for i := range k.w.spaces() {
		for _, one := range k.askItems(r, allItems(spaceName(i))).Items {
			if one.Deleted() {
				list = append(list, one)
			}
		}
	}
	return list
}

// forgotten takes into the history which deletions are not in a state any more.
func (k *checker) forgotten(before []item.Item, r kv.Reader) {
	for _, i := range before {
		if len(k.askItems(r, item.Read{Partition: i.Partition, Key: i.Key}.Encode()).Items) == 0 {
			key, _ := strconv.Atoi(i.Key) // clients write no others
			o := itemtest.Op{Client: -1, Node: -1, Space: i.Partition, Call: k.w.now, Return: k.w.now}
			o.Forget(key, i.Revision)
			k.index.items = append(k.index.items, o)
		}
	}
}

// readItems reads one item, or all of the space.
func (c *client) readItems(n *node, op uint64) {
	k := c.w.rng.IntN(2 * itemtest.Keys)
	o := c.itemOp(n, "range")
	if k < itemtest.Keys {
		o.What, o.Of[k] = "read", true
	}
	c.mayRead(n, func(d core.Done) {
		c.end(op, func() {
			switch {
			case d.Err != nil:
			case k < itemtest.Keys:
				c.note(n, o, n.askItems(item.Read{Partition: o.Space, Key: strconv.Itoa(k)}.Encode()))
			default:
				c.note(n, o, n.askItems(allItems(o.Space)))
			}
		})
	})
}

// allItems asks for a whole partition, deletions included.
func allItems(partition string) []byte {
	return item.Range{Partition: partition, Tombstones: true, Limit: 2 * itemtest.Keys}.Encode()
}

// askItems asks a node's state, as it is now.
func (n *node) askItems(question []byte) item.Answer { return n.w.check.askItems(n.disk.db, question) }

func (k *checker) askItems(r kv.Reader, question []byte) item.Answer {
	a, err := item.DecodeAnswer(k.ask(r, index.ModelQuery{Model: item.Number, Bucket: bucket, Body: question}).Body)
	if err != nil {
		k.fail("ask for items: %v", err)
	}
	return a
}

// note takes what a client reads at a node now into the history, and into what the client knows.
func (c *client) note(n *node, o itemtest.Op, a item.Answer) {
	c.w.check.read(n)
	c.w.ops++
	o.Return, o.Revision, o.Began = c.w.now, a.Revision, a.Began
	if o.What == "range" {
		o.Of = [itemtest.Keys]bool{true, true, true}
	}
	for _, i := range a.Items {
		k, _ := strconv.Atoi(i.Key) // clients write no others
		o.Of[k], o.Revisions[k] = true, i.Revision
		var names []string
		for _, v := range i.Values {
			if v.Deleted {
				names = append(names, itemtest.Tombstone(v.Revision))
			} else {
				names = append(names, string(v.Inline))
			}
		}
		slices.Sort(names)
		o.Seen[k] = itemtest.Values(strings.Join(names, " "))
	}
	for k, of := range o.Of {
		if of && o.Space == c.seen.space {
			c.seen.values[k], c.seen.revisions[k] = o.Seen[k], o.Revisions[k]
		}
	}
	c.w.check.index.items = append(c.w.check.index.items, o)
}
