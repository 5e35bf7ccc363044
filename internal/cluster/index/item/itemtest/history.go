// Package itemtest says whether what clients saw of items could have been seen of a store with one copy, in which one
// thing happens after the other. The simulated world and the clusters between towns ask it alike.
//
// A space is a partition with [Keys] items. An [Op] reads some of them at one moment, or writes some in one step, each
// on its own condition. Whoever knows revisions gives them: then the check also says what a watch had to tell, and that
// no change got a revision up to which somebody was told to know all. Clients of K2V do not know them, and leave them
// out.
package itemtest

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"grange/internal/cluster/index/item"
)

// Keys is how many items a space has.
const Keys = 3

// Values are those of one item, sorted and joined by spaces. None is no item. No two writes write the same value.
type Values string

// Deleted stands for a tombstone. One whose revision is known is a [Tombstone].
const Deleted = "deleted"

// Tombstone is that of a revision.
func Tombstone(revision uint64) string { return fmt.Sprintf("%s@%d", Deleted, revision) }

func isTombstone(value string) bool { return strings.HasPrefix(value, Deleted) }

// gone tells whether there is nothing, or nothing but a tombstone.
func (v Values) gone() bool {
	return v == "" || isTombstone(string(v)) && !strings.Contains(string(v), " ")
}

// With is the item after a write that shows what it has seen.
func (v Values) With(written string, seen Values) Values {
	left := slices.DeleteFunc(strings.Fields(string(v)), func(one string) bool {
		return isTombstone(one) && isTombstone(written) || slices.Contains(strings.Fields(string(seen)), one)
	})
	if isTombstone(written) && len(left) == 0 && v.gone() {
		return v // there was nothing to delete
	}
	left = append(left, written)
	slices.Sort(left)
	return Values(strings.Join(left, " "))
}

// Op is one operation of one client.
type Op struct {
	Client, Node int
	Space        string
	Call, Return time.Duration
	Unknown      bool // a write of which it is not known whether it happened
	Writes       bool
	Of           [Keys]bool   // the items that it is about
	Seen         [Keys]Values // what a read found, or what a write showed
	What         string       // for people

	Written [Keys]string
	Rules   [Keys]item.Rule // on which the items are written
	Refused [Keys]bool      // the conditions that did not hold

	// Revision is that of a write, or up to which a read knows all changes. Revisions are those of the items that were
	// read, or that a write wants to find [item.Unchanged]. 0: not known.
	Revision  uint64
	Revisions [Keys]uint64
	// Changes says that a read asked for what changed behind the revision Since: of all other items it says that they did
	// not, up to Revision.
	Changes bool
	Since   uint64
	// Began is the revision at which the reader had seen nothing yet. Only up to there changes may leave out deletions
	// that are forgotten.
	Began uint64
}

// Forget is the entry for a tombstone that is forgotten.
func (o *Op) Forget(k int, revision uint64) {
	o.What, o.Writes = "forget", true
	o.Of[k], o.Written[k], o.Rules[k], o.Revisions[k] = true, "", item.Unchanged, revision
}

// String is the operation on a line.
func (o Op) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%9.3f – %9.3f  client %d at node %d: %s", o.Call.Seconds(), o.Return.Seconds(), o.Client, o.Node,
		o.What)
	if o.Changes {
		fmt.Fprintf(&b, " since %d", o.Since)
	}
	if o.Revision > 0 {
		fmt.Fprintf(&b, " at %d", o.Revision)
	}
	for k := range Keys {
		switch {
		case !o.Of[k]:
		case o.Writes:
			fmt.Fprintf(&b, "  %d = %s %s", k, o.Written[k], o.condition(k))
		default:
			fmt.Fprintf(&b, "  %d → {%s}", k, o.Seen[k])
		}
	}
	if o.Unknown {
		b.WriteString("  unknown")
	}
	return b.String()
}

// condition is that of a write, in words.
func (o Op) condition(k int) string {
	words := map[item.Rule]string{
		item.Always: "over all", item.Absent: "if there is none", item.Seen: fmt.Sprintf("after {%s}", o.Seen[k]),
		item.Unchanged: fmt.Sprintf("if still at %d", o.Revisions[k]),
	}[o.Rules[k]]
	if o.Refused[k] {
		return words + " (it is not)"
	}
	return words
}

// state is a space as one copy has it.
type state struct {
	values    [Keys]Values
	revisions [Keys]uint64 // of their last changes
	told      uint64       // up to here somebody knows all changes
	forgotten uint64       // up to here deletions are forgotten
}

// read tells whether the state can be what the operation saw.
func (s state) read(o *Op) (bool, state) {
	if o.Changes && max(o.Since, o.Began) < s.forgotten {
		return false, s
	}
	for k := range Keys {
		changed := s.revisions[k] > o.Since && s.revisions[k] <= o.Revision
		switch {
		case o.Changes && o.Of[k] != changed:
			return false, s
		case o.Of[k] && (o.Seen[k] != s.values[k] || o.Revisions[k] != s.revisions[k]):
			return false, s
		}
	}
	s.told = max(s.told, o.Revision)
	return true, s
}

// write carries out a write, and tells whether it could be refused, or not, as it was.
func (s state) write(o *Op) (bool, state) {
	next, refused, changed := s, false, false
	for k := range Keys {
		if !o.Of[k] {
			continue
		}
		holds := s.holds(o, k)
		if holds == o.Refused[k] && !o.Unknown {
			return false, s
		}
		refused = refused || !holds
		if o.Written[k] == "" {
			next.values[k], next.revisions[k], next.forgotten = "", 0, max(next.forgotten, s.revisions[k])
			continue
		}
		seen := o.Seen[k]
		if o.Rules[k] != item.Seen {
			seen = s.values[k]
		}
		if next.values[k] = s.values[k].With(o.Written[k], seen); next.values[k] != s.values[k] {
			next.revisions[k], changed = o.Revision, true
		}
	}
	switch {
	case refused:
		return true, s
	case changed && o.Revision > 0 && o.Revision <= s.told:
		return false, s // who was told so much missed it
	}
	next.told = max(s.told, o.Revision)
	return true, next
}

// holds decides the condition of a write.
func (s state) holds(o *Op, k int) bool {
	switch o.Rules[k] {
	case item.Absent:
		return s.values[k].gone()
	case item.Unchanged:
		return s.values[k] != "" && s.revisions[k] == o.Revisions[k]
	default:
		return true
	}
}

// Check gives the histories of the spaces that no store with one copy could have given, or that took too long to check.
func Check(ops []Op, patience time.Duration) (wrong []string) {
	spaces := map[string][]Op{}
	var names []string
	for _, o := range ops {
		if spaces[o.Space] == nil {
			names = append(names, o.Space)
		}
		spaces[o.Space] = append(spaces[o.Space], o)
	}
	model := porcupine.Model{
		Init: func() any { return state{} },
		Step: func(now, input, _ any) (bool, any) {
			if o := input.(*Op); o.Writes {
				return now.(state).write(o)
			}
			return now.(state).read(input.(*Op))
		},
		Equal: func(a, b any) bool { return a == b },
	}
	for _, name := range names {
		list := spaces[name]
		slices.SortStableFunc(list, func(a, b Op) int { return int(a.Call - b.Call) })
		var all []porcupine.Operation
		for i := range list {
			o := &list[i]
			p := porcupine.Operation{ClientId: o.Client, Input: o, Call: int64(o.Call), Return: int64(o.Return)}
			if o.Unknown {
				p.Return = math.MaxInt64
			}
			all = append(all, p)
		}
		if verdict := porcupine.CheckOperationsTimeout(model, all, patience); verdict != porcupine.Ok {
			var text strings.Builder
			fmt.Fprintf(&text, "the history of %s is %s:\n", name, verdict)
			for _, o := range list {
				fmt.Fprintf(&text, "  %s\n", o)
			}
			wrong = append(wrong, text.String())
		}
	}
	return wrong
}
