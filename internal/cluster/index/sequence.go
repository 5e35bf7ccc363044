package index

import (
	"slices"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/format"
)

// SequenceNeeds is the format that a cluster must have before a Sequence may be proposed.
const SequenceNeeds = format.Five

// maxSequenceSteps bounds the work of one Sequence.
const maxSequenceSteps = 1024

// Sequence applies puts of objects and commands of data models in order, as one log entry, and stops at the first
// refusal. Steps before that stay applied, just as if each had been proposed alone. The Result is that of the last step
// that ran, and its Results hold the code of each step that ran.
type Sequence []Command

// ToPB writes the command into the message that is sent.
func (c Sequence) ToPB(m *indexpb.Command) {
	steps := make([]*indexpb.Command, len(c))
	for i, step := range c {
		steps[i] = new(indexpb.Command)
		step.ToPB(steps[i])
	}
	m.Kind = &indexpb.Command_Sequence{Sequence: &indexpb.Sequence{Steps: steps}}
}

// NeedsFormat is the newest format that any step needs.
func (c Sequence) NeedsFormat() (needed uint32) {
	for _, step := range c {
		if step, ok := step.(interface{ NeedsFormat() uint32 }); ok {
			needed = max(needed, step.NeedsFormat())
		}
	}
	return needed
}

func applySequence(tx *engine.Tx, steps []*indexpb.Command) (result *indexpb.Result, err error) {
	unsupported := func(step *indexpb.Command) bool { return step.GetPut() == nil && step.GetModel() == nil }
	if len(steps) == 0 || len(steps) > maxSequenceSteps || slices.ContainsFunc(steps, unsupported) {
		return engine.Refuse(engine.Invalid), nil
	}
	var codes []*indexpb.Result
	for _, step := range steps {
		result, err = dispatch(tx, step)
		if err != nil {
			return nil, err
		}
		codes = append(codes, &indexpb.Result{Code: result.GetCode()})
		if engine.Code(result.GetCode()) != engine.OK {
			break
		}
	}
	result.Results = codes
	return result, nil
}
