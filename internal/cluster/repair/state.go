package repair

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/kv"
)

// Phase is what a round is at.
type Phase string

const (
	// Resting is between two rounds.
	Resting Phase = ""
	// Survey compares and counts.
	Survey Phase = "survey"
	// Mend fetches what is missing, and compares again.
	Mend Phase = "mend"
)

// round is where the node's round stands.
type round struct {
	number     uint64
	phase      Phase
	reason     string
	epoch      uint64
	partitions int
	begun      time.Time
	since      time.Time // when blocks began to be missing
	proof      Proof
	settled    bool // see Proof
	replaced   int64
}

// partition is what a round found in one partition.
type partition struct {
	round     uint64
	epoch     uint64
	at        time.Time
	expected  Tally
	missing   Tally
	lost      Tally
	undecided int
	mended    bool
}

// The kinds of records in this package's keyspace.
const (
	recordRound     = 'r'
	recordPartition = 'p'
	recordSuspect   = 'c'
)

func space() kv.Space { return kv.NodeSpace().Sub('r') }

func roundKey() []byte { return space().Key([]byte{recordRound}) }

func partitionKey(p int) []byte {
	return binary.BigEndian.AppendUint32(space().Key([]byte{recordPartition}), uint32(p))
}

func suspectKey(a block.Address) []byte {
	return appendAddress(space().Key([]byte{recordSuspect}), a)
}

func encodeRound(r *round) []byte {
	return encode(&repairpb.Round{
		Version: wireVersion, Number: r.number, Phase: string(r.phase), Reason: r.reason, Epoch: r.epoch,
		Partitions: uint32(r.partitions),
		BegunMs:    millis(r.begun), SinceMs: millis(r.since), Proof: proofToPB(r.proof), Replaced: uint64(r.replaced),
		Settled: r.settled,
	})
}

func decodeRound(raw []byte) (r round, err error) {
	var m repairpb.Round
	if err := decode(raw, &m); err != nil {
		return r, err
	}
	r = round{
		number: m.GetNumber(), phase: Phase(m.GetPhase()), reason: m.GetReason(), epoch: m.GetEpoch(),
		partitions: int(m.GetPartitions()), begun: fromMillis(m.GetBegunMs()), since: fromMillis(m.GetSinceMs()),
		replaced: int64(m.GetReplaced() & math.MaxInt64), settled: m.GetSettled(),
	}
	r.proof, err = proofFromPB(m.GetProof())
	if r.phase != Resting && r.phase != Survey && r.phase != Mend {
		return r, invalid("round in phase %q", r.phase)
	}
	return r, err
}

func encodePartition(number int, p *partition) []byte {
	return encode(&repairpb.Partition{
		Version: wireVersion, Partition: uint32(number), Round: p.round, Epoch: p.epoch, AtMs: millis(p.at),
		Expected: tallyToPB(p.expected),
		Missing:  tallyToPB(p.missing), Lost: tallyToPB(p.lost), Undecided: uint32(p.undecided), Mended: p.mended,
	})
}

func decodePartition(raw []byte) (number int, p partition, err error) {
	var m repairpb.Partition
	if err := decode(raw, &m); err != nil {
		return 0, p, err
	}
	number, p, err = partitionFromPB(&m)
	p.round = m.GetRound()
	return number, p, err
}

func partitionFromPB(m *repairpb.Partition) (number int, p partition, err error) {
	p = partition{
		epoch: m.GetEpoch(), at: fromMillis(m.GetAtMs()), undecided: int(m.GetUndecided()),
		mended: m.GetMended(),
	}
	var errs [3]error
	p.expected, errs[0] = tallyFromPB(m.GetExpected())
	p.missing, errs[1] = tallyFromPB(m.GetMissing())
	p.lost, errs[2] = tallyFromPB(m.GetLost())
	return int(m.GetPartition()), p, errors.Join(errs[:]...)
}

func tallyToPB(t Tally) *repairpb.Tally {
	return &repairpb.Tally{Blocks: uint64(t.Blocks), Bytes: uint64(t.Bytes)}
}

func tallyFromPB(m *repairpb.Tally) (Tally, error) {
	if m.GetBlocks() > math.MaxInt64 || m.GetBytes() > math.MaxInt64 {
		return Tally{}, invalid("%d blocks of %d bytes", m.GetBlocks(), m.GetBytes())
	}
	return Tally{int64(m.GetBlocks()), int64(m.GetBytes())}, nil
}

func proofToPB(p Proof) *repairpb.Proof {
	return &repairpb.Proof{
		BegunMs: millis(p.Begun), EndedMs: millis(p.Ended), Epoch: p.Epoch, Expected: tallyToPB(p.Expected), Round: p.Round,
		Settled: p.Settled,
	}
}

func proofFromPB(m *repairpb.Proof) (p Proof, err error) {
	p = Proof{
		Begun: fromMillis(m.GetBegunMs()), Ended: fromMillis(m.GetEndedMs()), Epoch: m.GetEpoch(),
		Round: m.GetRound(), Settled: m.GetSettled(),
	}
	p.Expected, err = tallyFromPB(m.GetExpected())
	return p, err
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func fromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// roundsSkipped is more rounds than a copy of the state can be behind: other nodes count them.
const roundsSkipped = 1 << 20

// Distrust forgets what earlier rounds have proven, because the state is an old copy. It is called before [New].
func Distrust(state kv.Store) error {
	var r round
	raw, err := state.Get(roundKey())
	if err == nil {
		r, err = decodeRound(raw)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return fmt.Errorf("read the round of repair: %w", err)
	}
	b := state.NewWriteBatch()
	lower, upper := space().Bounds()
	return errors.Join(b.DeleteRange(lower, upper),
		b.Set(roundKey(), encodeRound(&round{number: r.number + roundsSkipped})),
		b.Commit(true), b.Close())
}

// load reads what an earlier process kept.
func (r *Repair) load() error {
	raw, err := r.o.State.Get(roundKey())
	if err == nil {
		r.mu.round, err = decodeRound(raw)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return fmt.Errorf("read the round of repair: %w", err)
	}
	err = r.eachRecord(recordPartition, func(_, value []byte) error {
		number, p, err := decodePartition(value)
		r.mu.parts[number] = &p
		return err
	})
	if err != nil {
		return fmt.Errorf("read the partitions of repair: %w", err)
	}
	err = r.eachRecord(recordSuspect, func(tail, value []byte) error {
		if len(tail) != addressBytes {
			return invalid("key of %d bytes", len(tail))
		}
		r.mu.suspects[addressFrom(tail)] = &suspect{stored: true}
		return decode(value, new(repairpb.Suspect))
	})
	if err != nil {
		return fmt.Errorf("read the suspects of repair: %w", err)
	}
	return nil
}

func (r *Repair) eachRecord(kind byte, f func(tail, value []byte) error) (err error) {
	table := space().Sub(kind)
	it, err := r.o.State.NewIter(table.Bounds())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		if err := f(it.Key()[len(table):], it.Value()); err != nil {
			return err
		}
	}
	return it.Error()
}

// write changes records. Where a place is lost in a crash, work is done twice: only suspects are worth a sync.
func (r *Repair) write(sync bool, change func(b kv.Writer) error) (err error) {
	b := r.o.State.NewWriteBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	if err := change(b); err != nil {
		return fmt.Errorf("note the state of repair: %w", err)
	}
	if err := b.Commit(sync); err != nil {
		return fmt.Errorf("note the state of repair: %w", err)
	}
	return nil
}

// keepRound stores the round.
func (r *Repair) keepRound() error {
	r.mu.Lock()
	raw := encodeRound(&r.mu.round)
	r.mu.Unlock()
	return r.write(false, func(b kv.Writer) error { return b.Set(roundKey(), raw) })
}

// keepPartition stores what was found in a partition, and shows it.
func (r *Repair) keepPartition(number int, p partition) error {
	raw := encodePartition(number, &p)
	r.mu.Lock()
	r.mu.parts[number] = &p
	delete(r.mu.mended, number)
	r.mu.Unlock()
	return r.write(false, func(b kv.Writer) error { return b.Set(partitionKey(number), raw) })
}

// forget drops what is known of partitions that this node does not hold any more.
func (r *Repair) forget(layout Layout) error {
	var gone []int
	r.mu.Lock()
	for number := range r.mu.parts {
		if _, held := slices.BinarySearch(layout.Held, number); !held {
			gone = append(gone, number)
			delete(r.mu.parts, number)
		}
	}
	r.mu.Unlock()
	if len(gone) == 0 {
		return nil
	}
	return r.write(false, func(b kv.Writer) error {
		for _, number := range gone {
			if err := b.Delete(partitionKey(number)); err != nil {
				return err
			}
		}
		return nil
	})
}
