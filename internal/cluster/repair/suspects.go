package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

const (
	suspectsMax  = 10_000 // kept
	suspectBatch = 32     // looked at in one step
	// What could not be settled is looked at again, soon at first: a disk was full, or a home away for a moment.
	suspectRetryMin = 5 * time.Second
	suspectRetryMax = 5 * time.Minute
)

// suspect is a copy of this node that may be bad or missing.
type suspect struct {
	stored bool      // on disk
	next   time.Time // when it is looked at
	pause  time.Duration
}

// Suspect says that this node's copies of the blocks may be bad or missing: they are looked at soon. It does no I/O.
// There is a bound; what is beyond it makes a round due, which finds the same.
func (r *Repair) Suspect(blocks ...block.Address) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range blocks {
		switch {
		case r.mu.suspects[a] != nil, r.mu.underWay[a]: // fetching a block makes other parts find it missing here
		case len(r.mu.suspects) < suspectsMax:
			r.mu.suspects[a] = &suspect{}
		case r.mu.next.reason != ReasonSuspects:
			r.triggerLocked(ReasonSuspects)
		}
	}
}

// treatSuspects looks at some suspects, and replaces those that are bad.
func (r *Repair) treatSuspects(ctx context.Context, layout Layout) error {
	batch, err := r.takeSuspects()
	if err != nil || len(batch) == 0 {
		return err
	}
	list := make([]named, len(batch))
	for i, a := range batch {
		list[i] = named{Address: a}
	}
	still, unsure, err := r.check(ctx, list)
	if err != nil {
		return err
	}
	bad, err := r.verifyAll(ctx, still, layout)
	if err != nil {
		return err
	}
	outcomes, err := r.fetch(ctx, bad)
	if err != nil {
		return err
	}
	if err := r.confirmLost(ctx, list, outcomes); err != nil {
		return err
	}
	later := make(map[block.Address]bool)
	for _, a := range unsure {
		later[a] = true
	}
	for _, b := range bad {
		switch good := r.verify(ctx, b.named); {
		case good == nil:
			r.replaced(b.Address)
		case outcomes[b.Address] != notNamed:
			later[b.Address] = true
		}
	}
	return r.settleSuspects(batch, later)
}

// takeSuspects are some that are due. They are on disk when it returns.
func (r *Repair) takeSuspects() (batch []block.Address, err error) {
	now := time.Now()
	var fresh []block.Address
	r.mu.Lock()
	for a, s := range r.mu.suspects {
		if !s.stored {
			fresh = append(fresh, a)
		}
		if len(batch) < suspectBatch && !now.Before(s.next) {
			batch = append(batch, a)
		}
	}
	r.mu.Unlock()
	if len(fresh) == 0 {
		return batch, nil
	}
	record := encode(&repairpb.Suspect{Version: wireVersion})
	err = r.write(true, func(b kv.Writer) error {
		for _, a := range fresh {
			if err := b.Set(suspectKey(a), record); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range fresh {
		r.mu.suspects[a].stored = true
	}
	return batch, nil
}

// verifyAll are those of the blocks whose copy here is bad, or missing where the layout wants it.
func (r *Repair) verifyAll(ctx context.Context, blocks []checked, layout Layout) (bad []checked, err error) {
	for _, b := range blocks {
		err := r.verify(ctx, b.named)
		held := layout.holds(b.Address)
		switch {
		case err == nil, errors.Is(err, block.ErrNotFound) && !held:
		case errors.Is(err, block.ErrNotFound), errors.Is(err, block.ErrCorrupt):
			bad = append(bad, b)
		default:
			return nil, fmt.Errorf("verify block %s: %w", b.Hash, err)
		}
	}
	return bad, nil
}

// verify reads the whole copy here.
func (r *Repair) verify(ctx context.Context, n named) error {
	if v, ok := r.o.Local.(Verifier); ok {
		return v.Verify(ctx, n.Address)
	}
	content := make([]byte, n.size)
	got, err := r.o.Local.ReadAt(ctx, n.Address, content, 0)
	if err == nil && (got != n.size || id.Hash(blake3.Sum256(content)) != n.Hash) {
		err = block.ErrCorrupt
	}
	return err
}

func (r *Repair) replaced(a block.Address) {
	r.mu.Lock()
	r.mu.round.replaced++
	r.mu.Unlock()
	r.o.Events.Replaced(a)
}

// settleSuspects forgets those of the batch that are in order, and puts off the others.
func (r *Repair) settleSuspects(batch []block.Address, later map[block.Address]bool) error {
	r.mu.Lock()
	raw := encodeRound(&r.mu.round) // with the count of those replaced
	for _, a := range batch {
		if later[a] {
			s := r.mu.suspects[a]
			s.pause = min(max(2*s.pause, suspectRetryMin), suspectRetryMax)
			s.next = time.Now().Add(s.pause)
		} else {
			delete(r.mu.suspects, a)
		}
	}
	r.mu.Unlock()
	return r.write(false, func(b kv.Writer) error {
		if err := b.Set(roundKey(), raw); err != nil {
			return err
		}
		for _, a := range batch {
			if later[a] {
				continue
			}
			if err := b.Delete(suspectKey(a)); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *Repair) serveSuspect(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	blocks, err := decodeSuspectRequest(request)
	if err != nil {
		return nil, err
	}
	r.Suspect(blocks...)
	return encode(&repairpb.SuspectAnswer{Version: wireVersion}), nil
}

func (r *Repair) serveReport(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	if err := decode(request, new(repairpb.ReportRequest)); err != nil {
		return nil, err
	}
	report := r.Report()
	return encodeReport(&report), nil
}
