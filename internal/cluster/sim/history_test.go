package sim

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// model is a set of registers, for porcupine.
var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		parts := make([][]porcupine.Operation, registers)
		for _, op := range history {
			r := op.Input.(input).register
			parts[r] = append(parts[r], op)
		}
		return parts
	},
	Init: func() any { return uint64(0) },
	Step: func(state, in, out any) (bool, any) {
		s, i, o := state.(uint64), in.(input), out.(output)
		if o.known && o.value != s {
			return false, s
		}
		if i.write != 0 {
			return true, i.write
		}
		return true, s
	},
}

// linearizable is the slow twin of order.explains: it searches for an order.
func linearizable(ops []operation) bool {
	var all []porcupine.Operation
	for i, op := range ops {
		p := porcupine.Operation{
			ClientId: i, Input: op.in, Output: op.out, Call: int64(op.called),
			Return: int64(op.returned),
		}
		if op.returned == forever {
			p.Return = math.MaxInt64
		}
		all = append(all, p)
	}
	return porcupine.CheckOperations(model, all)
}

// someHistory is what a few clients see of registers that are as they should be, with one lie in most of them.
func someHistory(rng *rand.Rand) (order, []operation) {
	o := newOrder()
	var ops []operation
	now := time.Duration(0)
	for write := uint64(1); write < 12; write++ {
		now += time.Duration(rng.IntN(6)) // the operation takes effect now
		op := operation{in: input{register: rng.IntN(registers)}, out: output{known: true}}
		op.called, op.returned = now-time.Duration(rng.IntN(9)), now+time.Duration(rng.IntN(9))
		op.out.value = o.last[op.in.register]
		if rng.IntN(2) == 0 {
			op.in.write = write
			o.applied(write, op.in.register, write)
			if rng.IntN(4) == 0 {
				op.out, op.returned = output{}, forever
			}
		}
		ops = append(ops, op)
	}
	switch lie := &ops[rng.IntN(len(ops))]; {
	case rng.IntN(4) == 0 || !lie.out.known:
	case rng.IntN(2) == 0:
		lie.out.value = uint64(rng.IntN(12))
	default:
		shift := time.Duration(rng.IntN(30) - 15)
		lie.called, lie.returned = lie.called+shift, lie.returned+shift
	}
	return o, ops
}

// Whatever the order explains is linearizable, and what is not linearizable is not explained.
func TestOrderExplainsOnlyWhatIsLinearizable(t *testing.T) {
	explained, refused, stricter := 0, 0, 0
	for seed := range uint64(20_000) {
		o, ops := someHistory(rand.New(rand.NewPCG(seed, 0)))
		err := o.explains(ops)
		switch ok := linearizable(ops); {
		case err == nil && ok:
			explained++
		case err == nil:
			t.Fatalf("seed %d: explained, but not linearizable: %v", seed, ops)
		case !ok:
			refused++
		default:
			stricter++ // another order than that of the log would do
		}
	}
	t.Logf("%d explained, %d refused, %d refused that are linearizable in another order", explained, refused, stricter)
	if explained < 5000 || refused < 2000 || stricter > refused/2 {
		t.Error("the histories are too much alike")
	}
}
