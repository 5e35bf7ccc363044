package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// operation is what one client asked for and heard.
type operation struct {
	in               input
	out              output
	called, returned time.Duration // returned is forever while the outcome is not known
}

// forever is a time after all others.
const forever = time.Duration(1<<63 - 1)

// history remembers an operation for the check at the end.
func (k *checker) history(in input, out output, called time.Duration) {
	returned := k.w.now
	if !out.known {
		if in.write == 0 {
			return // a read without an answer says nothing
		}
		returned = forever // it may still happen
	}
	k.ops = append(k.ops, operation{in, out, called, returned})
}

// order is the order in which the group applied the writes: what clients saw must be explained by it. That is more than
// linearizability asks for, which any order would do for, and takes no search: the histories of a storm have thousands
// of writes without an answer, and a search among their orders does not end.
type order struct {
	index  uint64 // of the last write in the log
	writes map[uint64]written
	last   [registers + 1]uint64
	count  [registers + 1]int
}

// written is a write in its place.
type written struct {
	register int
	rank     int    // among the writes of the register, from 1
	before   uint64 // the write before it, 0 for none
}

func newOrder() order { return order{writes: map[uint64]written{}} }

// applied takes a write, which stands at a place of the log. Each replica applies it; the first to do so has applied,
// or got in a snapshot, all that is before it.
func (o *order) applied(index uint64, register int, write uint64) {
	if index <= o.index {
		return
	}
	o.index = index
	o.count[register]++
	o.writes[write] = written{register, o.count[register], o.last[register]}
	o.last[register] = write
}

// explains tells whether clients can have seen what they saw: each value is the one before a write, or the one that was
// read; and who began after another had ended is not before it in the order.
func (o *order) explains(ops []operation) error {
	type ended struct {
		at    time.Duration
		place int
		op    operation
	}
	var byRegister [registers + 1][]operation
	for _, op := range ops {
		byRegister[op.in.register] = append(byRegister[op.in.register], op)
	}
	for _, list := range byRegister {
		slices.SortStableFunc(list, func(a, b operation) int { return cmp.Compare(a.called, b.called) })
		ends := make([]ended, 0, len(list))
		for _, op := range list {
			place, err := o.place(op)
			if err != nil {
				return err
			}
			if place >= 0 {
				ends = append(ends, ended{op.returned, place, op})
			}
		}
		begins := slices.Clone(ends)
		slices.SortStableFunc(ends, func(a, b ended) int { return cmp.Compare(a.at, b.at) })
		latest := ended{place: -1} // in the order, among those that have ended
		for _, b := range begins {
			for len(ends) > 0 && ends[0].at < b.op.called {
				if ends[0].place > latest.place {
					latest = ends[0]
				}
				ends = ends[1:]
			}
			if b.place < latest.place {
				return fmt.Errorf("%v is before %v, which had ended when it began", b.op, latest.op)
			}
		}
	}
	return nil
}

// place is where an operation stands in the order of its register: a write at an even place, readers of its value
// behind it. It is -1 for a write that never was.
func (o *order) place(op operation) (int, error) {
	if op.in.write == 0 {
		w, ok := o.writes[op.out.value]
		if op.out.value != 0 && (!ok || w.register != op.in.register) {
			return 0, fmt.Errorf("%v: no such write was applied", op)
		}
		return 2*w.rank + 1, nil
	}
	w, applied := o.writes[op.in.write]
	switch {
	case !applied && op.out.known:
		return 0, fmt.Errorf("%v: it was not applied", op)
	case !applied:
		return -1, nil
	case op.out.known && op.out.value != w.before:
		return 0, fmt.Errorf("%v: the value before it was %d", op, w.before)
	}
	return 2 * w.rank, nil
}

// String describes the operation.
func (op operation) String() string {
	what := fmt.Sprintf("read of register %d", op.in.register)
	if op.in.write != 0 {
		what = fmt.Sprintf("write %d to register %d", op.in.write, op.in.register)
	}
	if !op.out.known {
		return fmt.Sprintf("%s, begun at %v, without an answer", what, op.called)
	}
	return fmt.Sprintf("%s, %v to %v, which saw %d", what, op.called, op.returned, op.out.value)
}
