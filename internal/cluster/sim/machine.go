package sim

import (
	"encoding/binary"
	"errors"

	"grange/internal/cluster/index"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

const (
	registers    = 3
	commandBytes = 64
	// toIndex stands in the place of the register in commands to the index.
	toIndex = 255
)

// machine is what a replica applies commands to: a few registers, and beside them the index of the product. A command
// to a register sets it, and its result is the old value. The machine also notes where in the log each command stood.
type machine struct {
	check     *checker
	index     *index.Machine
	remembers bool // the index was told that it may remember rows
}

// indexSpace is where the index has its rows.
func indexSpace() kv.Space { return raftgroup.StateSpace(group).Sub('x') }

func newMachine(n *node) *machine {
	m := index.NewMachine(indexSpace())
	return &machine{check: n.w.check, index: m.Telling(func(at, topic uint64) { n.changes.Changed(group, at, topic) })}
}

// command is {register (1), operation number (8), padding}.
func command(register int, op uint64) []byte {
	return append(header(register, op), make([]byte, commandBytes-9)...)
}

// indexCommand is {toIndex (1), operation number (8), command of the index}.
func indexCommand(op uint64, c index.Command) []byte {
	return append(header(toIndex, op), index.Encode(c)...)
}

func header(to int, op uint64) []byte { return binary.BigEndian.AppendUint64([]byte{byte(to)}, op) }

func registerKey(register int) []byte {
	return raftgroup.StateSpace(group).Key([]byte{'r', byte(register)})
}

// placeKey is where the place of an operation in the log is noted.
func placeKey(op uint64) []byte {
	return raftgroup.StateSpace(group).Key([]byte{'o'}, binary.BigEndian.AppendUint64(nil, op))
}

// Forget implements core.Rememberer, for the index.
func (m *machine) Forget() {
	if !m.check.w.cfg.Broken.RememberedRows || !m.remembers {
		m.index.Forget()
		m.remembers = true
	}
}

// Apply carries out a command.
func (m *machine) Apply(b kv.Batch, e core.Entry) ([]byte, error) {
	op := binary.BigEndian.Uint64(e.Command[1:])
	if _, err := b.Get(placeKey(op)); err == nil {
		m.check.fail("operation %d is applied a second time, at index %d", op, e.Index)
	}
	if err := b.Set(placeKey(op), binary.BigEndian.AppendUint64(nil, e.Index)); err != nil {
		return nil, err
	}
	if e.Command[0] == toIndex {
		return m.applyToIndex(b, op, e)
	}
	m.check.order.applied(e.Index, int(e.Command[0]), op)
	key := registerKey(int(e.Command[0]))
	old, err := b.Get(key)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return nil, err
	}
	return old, b.Set(key, binary.BigEndian.AppendUint64(nil, op))
}

func (m *machine) applyToIndex(b kv.Batch, op uint64, e core.Entry) ([]byte, error) {
	e.Command = e.Command[9:]
	result, err := m.check.applyToIndex(op, b, func() ([]byte, error) { return m.index.Apply(b, e) })
	if err == nil && m.check.w.cfg.Broken.HalfBatches {
		e.Command = m.check.rest(op)
		_, err = m.index.Apply(b, e)
	}
	if err == nil && m.check.w.cfg.Broken.SequencesGoOn {
		e.Command = m.check.skippedStep(op)
		if e.Command != nil {
			_, err = m.index.Apply(b, e)
		}
	}
	return result, err
}

func value(raw []byte) uint64 {
	if len(raw) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(raw)
}
