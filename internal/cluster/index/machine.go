package index

import (
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

// Machine applies the commands of one group. It is a raftgroup.StateMachine.
type Machine struct{ group *engine.Group }

var (
	_ raftgroup.StateMachine = (*Machine)(nil)
	_ core.Rememberer        = (*Machine)(nil)
)

// NewMachine returns the machine whose rows live in space, which nothing else may write.
func NewMachine(space kv.Space) *Machine { return &Machine{engine.NewGroup(space)} }

// Telling makes the machine tell what its commands change, and returns it. See package watch, whose Hub wants to know.
func (m *Machine) Telling(tell func(index, topic uint64)) *Machine {
	m.group.Telling(tell)
	return m
}

// Forget implements core.Rememberer.
func (m *Machine) Forget() { m.group.Forget() }

// Apply carries out an encoded Command and returns an encoded Result. An error (ErrFormat, ErrCorrupt, or one of the
// batch) means that the replica must stop; the batch must then be dropped.
func (m *Machine) Apply(b kv.Batch, e raftgroup.Entry) ([]byte, error) {
	var cmd indexpb.Command
	err := engine.Decode(e.Command, &cmd)
	var result *indexpb.Result
	if err == nil {
		result, err = m.group.Apply(b, e, &cmd, dispatch)
	}
	if err != nil {
		return nil, fmt.Errorf("apply command %d: %w", e.Index, err)
	}
	return engine.Encode(result), nil
}

// dispatch gives a command to whom it is for.
func dispatch(tx *engine.Tx, cmd *indexpb.Command) (*indexpb.Result, error) {
	switch k := cmd.GetKind().(type) {
	case *indexpb.Command_Release, *indexpb.Command_Condemn, *indexpb.Command_Deleted, *indexpb.Command_Delivered,
		*indexpb.Command_Fence, *indexpb.Command_RequireLayout:
		return engine.Apply(tx, cmd, object.Released)
	case *indexpb.Command_SealBucket:
		return sealBucket(tx, id.Bucket(k.SealBucket.GetBucket()))
	case *indexpb.Command_Sequence:
		return applySequence(tx, k.Sequence.GetSteps())
	case *indexpb.Command_Model:
		model, known := models[k.Model.GetModel()]
		if !known {
			return nil, fmt.Errorf("%w: command of data model %d", engine.ErrFormat, k.Model.GetModel())
		}
		tx.Made = tx.Time()
		return tx.WithBucket(id.Bucket(k.Model.GetBucket()), func() (*indexpb.Result, error) {
			return model.Apply(tx, k.Model.GetBody())
		})
	default:
		return object.Apply(tx, cmd)
	}
}

// sealBucket ends a bucket in which no model holds anything; doing it again is no error.
func sealBucket(tx *engine.Tx, b id.Bucket) (*indexpb.Result, error) {
	result, err := tx.WithBucket(b, func() (*indexpb.Result, error) {
		s := tx.State()
		if !object.Empty(s) {
			return engine.Refuse(engine.NotEmpty), nil
		}
		for _, model := range inOrder() {
			if !model.Empty(s) {
				return engine.Refuse(engine.NotEmpty), nil
			}
		}
		if err := object.End(tx); err != nil {
			return nil, err
		}
		for _, model := range inOrder() {
			if err := model.End(tx); err != nil {
				return nil, err
			}
		}
		s.Sealed = true
		return engine.Accept(), nil
	})
	if err == nil && engine.Code(result.GetCode()) == engine.BucketSealed {
		return engine.Accept(), nil
	}
	return result, err
}
