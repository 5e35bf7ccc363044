package catalog

import (
	"context"
	cryptorand "crypto/rand"
	"math/rand/v2"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// minSkippedBuckets is more buckets than the lost part of a history can have made.
const minSkippedBuckets = 1 << 24

// Generation identifies the cluster's history. It rises when the cluster goes on from an earlier state than clients may
// have seen: after a restore, a forced recovery, or a start from an old disk image. It is zero until then.
type Generation struct {
	Number uint64
	// Nonce tells apart two generations that went on from the same state, and so have the same Number.
	Nonce string
}

// EarlierHistory is what a backup knows of the history that a new generation follows.
type EarlierHistory struct {
	Generation uint64
	LastBucket id.Bucket
}

// Generation is the present history generation.
func (v View) Generation() (Generation, error) { return v.generation() }

func (s state) generation() (Generation, error) {
	var m catalogpb.Generation
	_, err := s.get(s.key(tableGeneration), &m)
	return Generation{Number: m.GetNumber(), Nonce: m.GetNonce()}, err
}

// RaiseGeneration begins a generation after the present one and after earlier, which may be zero, and returns its
// number. Bucket ids leap by a random amount, so that none from the lost history is given again. It needs format 6.
func (c *Client) RaiseGeneration(ctx context.Context, earlier EarlierHistory) (uint64, error) {
	r, err := c.propose(ctx, &catalogpb.Command{Change: &catalogpb.Command_RaiseGeneration{
		RaiseGeneration: &catalogpb.RaiseGeneration{
			Nonce: cryptorand.Text(), Above: earlier.Generation, LastBucket: uint64(earlier.LastBucket),
			SkippedBuckets: minSkippedBuckets + rand.Uint32N(1<<31),
		},
	}})
	return r.GetNumber(), err
}

func (t *tx) raiseGeneration(c *catalogpb.RaiseGeneration) (*catalogpb.Result, error) {
	old, err := t.generation()
	if err != nil {
		return nil, err
	}
	if old.Nonce == c.GetNonce() {
		return &catalogpb.Result{Existed: true, Number: old.Number}, nil
	}
	last, err := t.counter(t.counterKey(counterBucket))
	if err != nil {
		return nil, err
	}
	next := max(old.Number, c.GetAbove()) + 1
	t.set(t.key(tableGeneration), &catalogpb.Generation{Version: recordVersion, Number: next, Nonce: c.GetNonce()})
	t.setCounter(t.counterKey(counterBucket), max(last, c.GetLastBucket())+uint64(c.GetSkippedBuckets()))
	return &catalogpb.Result{Number: next}, nil
}
