package repair

import (
	"slices"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
)

// lostListed is how many lost blocks a Report names.
const lostListed = 16

// Proof is a round that ended with nothing missing: every block that records named before Begun, in the partitions that
// the layout gave this node, was found here by a comparison before Ended.
type Proof struct {
	Begun    time.Time // zero: there was none yet
	Ended    time.Time
	Epoch    uint64 // of the layout
	Expected Tally
	Round    uint64 // its number
	// Settled tells that before anything was compared the index began to refuse records whose blocks were placed by an
	// older layout: so the proof overlooks none that was on its way. Without it those who held partitions before may
	// still be needed.
	Settled bool
}

// Report is how a node stands.
type Report struct {
	Now    time.Time // when this was told, by the clock that all times here are of
	Epoch  uint64    // of the layout
	Round  uint64    // the number of the newest round; each has a higher one than those before
	Phase  Phase
	Reason string    // of the newest round
	Begun  time.Time // of the newest round

	Held      int // partitions that the layout gives this node
	Compared  int // of these, by the newest round
	Unknown   int // of these, never compared under this layout
	Undecided int // of these, compared with some groups only: others could not be asked

	// Missing are blocks that should be here and are not, by the newest comparison of each partition.
	Missing Tally
	Since   time.Time // when the first of them was found; zero when none is missing

	Fetching  Tally         // now
	Fetched   Tally         // by this round
	Rate      float64       // of fetching, in bytes a second, over the last minute
	Remaining time.Duration // until what is missing and not lost is here, at that rate; 0: not known

	Lost      Tally           // missing ones of which no node had a good copy when it was looked for
	LostFirst []block.Address // some of them
	Suspects  int             // single copies that are to be looked at
	Replaced  int64           // bad or missing single copies that were replaced, ever

	Proof      Proof // the newest
	Partitions []PartitionReport
	Trouble    string // why the newest thing that failed did so; empty when all went well
}

// PartitionReport is what is known of one held partition.
type PartitionReport struct {
	Partition int
	Epoch     uint64    // of the layout when it was compared
	At        time.Time // when it was
	Expected  Tally     // what the index names
	Missing   Tally
	Lost      Tally
	Undecided int // index groups that could not be asked
}

// Proven tells that the newest proof is of the present layout, and that nothing was found missing since.
func (r *Report) Proven() bool {
	return !r.Proof.Ended.IsZero() && r.Proof.Epoch == r.Epoch && r.Missing.Blocks == 0 && r.Unknown == 0 &&
		r.Undecided == 0
}

// Report tells how this node stands, from memory.
func (r *Repair) Report() Report {
	layout := r.o.Layout()
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	rd := &r.mu.round
	out := Report{
		Epoch: layout.Epoch, Round: rd.number, Phase: rd.phase, Reason: rd.reason, Begun: rd.begun, Held: len(layout.Held),
		Since:    rd.since,
		Fetching: r.mu.fetching, Fetched: r.mu.fetched, LostFirst: slices.Clone(r.mu.lostFirst), Suspects: len(r.mu.suspects),
		Replaced: rd.replaced, Proof: rd.proof, Trouble: r.mu.trouble, Now: now,
	}
	for _, number := range layout.Held {
		p := r.mu.parts[number]
		if p == nil || p.epoch != layout.Epoch {
			out.Unknown++
			continue
		}
		out.addPartition(number, p, rd, r.mu.mended[number])
	}
	if out.Missing.Blocks == 0 {
		out.Since = time.Time{}
	}
	out.Rate = r.mu.meter.rate(now)
	if left := out.Missing.less(out.Lost); left.Bytes > 0 && out.Rate > 0 {
		out.Remaining = time.Duration(float64(left.Bytes) / out.Rate * float64(time.Second))
	}
	out.retell(now)
	return out
}

// retell gives all times as a clock shows them that says now at the time of the report. So they can be compared with
// what the reader's own clock showed, however wrong the clock of the node is, and though it may have been set since.
func (r *Report) retell(now time.Time) {
	times := []*time.Time{&r.Begun, &r.Since, &r.Proof.Begun, &r.Proof.Ended}
	for i := range r.Partitions {
		times = append(times, &r.Partitions[i].At)
	}
	for _, t := range times {
		if !t.IsZero() {
			*t = now.Add(t.Sub(r.Now))
		}
	}
	r.Now = now
}

// addPartition adds a partition of whose missing blocks some were mended since.
func (r *Report) addPartition(number int, p *partition, rd *round, mended Tally) {
	missing := p.missing.less(mended)
	if p.round == rd.number {
		r.Compared++
	}
	if p.undecided > 0 {
		r.Undecided++
	}
	r.Missing.add(missing)
	r.Lost.add(p.lost)
	r.Partitions = append(r.Partitions, PartitionReport{
		Partition: number, Epoch: p.epoch, At: p.at, Expected: p.expected, Missing: missing, Lost: p.lost,
		Undecided: p.undecided,
	})
}

func encodeReport(r *Report) []byte {
	m := &repairpb.Report{
		Version: wireVersion, Epoch: r.Epoch, Phase: string(r.Phase), Reason: r.Reason, BegunMs: millis(r.Begun),
		Held: uint32(r.Held), Compared: uint32(r.Compared), Unknown: uint32(r.Unknown), Undecided: uint32(r.Undecided),
		Missing: tallyToPB(r.Missing), SinceMs: millis(r.Since), Fetching: tallyToPB(r.Fetching),
		Fetched: tallyToPB(r.Fetched),
		Rate:    r.Rate, RemainingMs: r.Remaining.Milliseconds(), Lost: tallyToPB(r.Lost), Suspects: uint32(r.Suspects),
		Replaced: uint64(r.Replaced), Proof: proofToPB(r.Proof), Trouble: r.Trouble,
		NowMs: millis(r.Now), Round: r.Round,
	}
	for i := range r.LostFirst {
		a := &r.LostFirst[i]
		m.LostFirst = append(m.LostFirst, &repairpb.Address{Hash: a.Hash[:], Bucket: uint64(a.Bucket)})
	}
	for i := range r.Partitions {
		p := &r.Partitions[i]
		m.Partitions = append(m.Partitions, &repairpb.Partition{
			Version: wireVersion, Partition: uint32(p.Partition), Epoch: p.Epoch, AtMs: millis(p.At),
			Expected: tallyToPB(p.Expected),
			Missing:  tallyToPB(p.Missing), Lost: tallyToPB(p.Lost), Undecided: uint32(p.Undecided),
		})
	}
	return encode(m)
}

func decodeReport(raw []byte) (r Report, err error) {
	var m repairpb.Report
	if err := decode(raw, &m); err != nil {
		return r, err
	}
	r = Report{
		Epoch: m.GetEpoch(), Phase: Phase(m.GetPhase()), Reason: m.GetReason(), Begun: fromMillis(m.GetBegunMs()),
		Held: int(m.GetHeld()), Compared: int(m.GetCompared()), Unknown: int(m.GetUnknown()),
		Undecided: int(m.GetUndecided()),
		Since:     fromMillis(m.GetSinceMs()), Rate: m.GetRate(),
		Remaining: time.Duration(m.GetRemainingMs()) * time.Millisecond,
		Suspects:  int(m.GetSuspects()), Replaced: int64(m.GetReplaced()), Trouble: m.GetTrouble(),
		Now: fromMillis(m.GetNowMs()), Round: m.GetRound(),
	}
	if r.Proof, err = proofFromPB(m.GetProof()); err != nil {
		return r, err
	}
	for to, from := range map[*Tally]*repairpb.Tally{
		&r.Missing: m.GetMissing(), &r.Fetching: m.GetFetching(), &r.Fetched: m.GetFetched(), &r.Lost: m.GetLost(),
	} {
		if *to, err = tallyFromPB(from); err != nil {
			return r, err
		}
	}
	for _, p := range m.GetLostFirst() {
		h, err := hashFrom(p.GetHash())
		if err != nil {
			return r, err
		}
		r.LostFirst = append(r.LostFirst, block.Address{Bucket: id.Bucket(p.GetBucket()), Hash: h})
	}
	for _, pb := range m.GetPartitions() {
		number, p, err := partitionFromPB(pb)
		if err != nil {
			return r, err
		}
		r.Partitions = append(r.Partitions, PartitionReport{
			Partition: number, Epoch: p.epoch, At: p.at, Expected: p.expected, Missing: p.missing, Lost: p.lost,
			Undecided: p.undecided,
		})
	}
	return r, nil
}
