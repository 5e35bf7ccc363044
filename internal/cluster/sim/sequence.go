package sim

import (
	"fmt"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
)

// writeSequence proposes puts of objects and then a change of items as one index.Sequence, as a commit with staged
// objects does. Each step that ran enters the history as an operation of its own. A step behind a refusal enters none,
// so a reader who sees its value makes the history fail.
func (c *client) writeSequence(n *node, op uint64) {
	var steps []*indexWrite
	for i := range 1 + c.w.rng.IntN(2) {
		step := c.newObjectWrite(n, op, fmt.Sprintf("%d.%d", op, i))
		if _, isPut := step.command.(object.Put); isPut { // a sequence takes no deletions
			steps = append(steps, step)
		}
	}
	steps = append(steps, c.newItemChange(n, op))
	var sequence index.Sequence
	for _, step := range steps {
		sequence = append(sequence, step.command)
	}
	settle := func(at time.Duration, r index.Result) error { return settleSequence(steps, at, r) }
	c.write(n, &indexWrite{op: op, command: sequence, settle: settle})
}

// settleSequence checks that the steps ran up to the first refusal and no further, and settles each of those.
func settleSequence(steps []*indexWrite, at time.Duration, r index.Result) error {
	ran := len(r.Results)
	if ran == 0 || ran > len(steps) || r.Results[ran-1].Code != r.Code || ran < len(steps) && r.Code == engine.OK {
		return fmt.Errorf("a sequence of %d steps ended with %v after %d", len(steps), r.Code, ran)
	}
	for i, result := range r.Results[:ran-1] {
		if result.Code != engine.OK {
			return fmt.Errorf("a sequence went on after step %d was refused with %v", i, result.Code)
		}
		if err := steps[i].settle(at, result); err != nil {
			return err
		}
	}
	return steps[ran-1].settle(at, r)
}

// skippedStep is the last step of an operation, if that is a sequence which ended before it; else nil. It is for a
// broken rule.
func (k *checker) skippedStep(op uint64) []byte {
	write := k.index.find(op)
	if write == nil {
		return nil
	}
	sequence, isSequence := write.command.(index.Sequence)
	r, err := index.DecodeResult(k.index.results[op].bytes)
	if !isSequence || err != nil || len(r.Results) == len(sequence) {
		return nil
	}
	return index.Encode(sequence[len(sequence)-1])
}
