package engine

import (
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

// dropMax is how many block references one command drops at once; what is more waits on the release queue.
const dropMax = 1000

// Group carries out the commands of one group.
type Group struct {
	keys Keys
	last *lastRows // nil: nobody says when they are not true any more, and they are read for each command
	tell func(index, topic uint64)
}

// lastRows are the rows that the next command most likely begins with, as the last one left them.
type lastRows struct {
	group     groupState
	hasGroup  bool
	bucket    id.Bucket
	state     BucketState
	hasBucket bool
}

// NewGroup returns the group whose rows live in space, which nothing else may write.
func NewGroup(space kv.Space) *Group { return &Group{keys: Keys{space}} }

// Telling makes the group tell the topics of what its commands change, with the place of each in the log: see
// Tx.Changed.
func (g *Group) Telling(tell func(index, topic uint64)) { g.tell = tell }

// Forget says that the rows may have changed, and that it will be called whenever they do without an Apply.
func (g *Group) Forget() { g.last = new(lastRows) }

// Apply lets run carry out a command, unless a newer catalog forbids it. It writes what changed of the group's own row.
// After an error the batch must be dropped.
func (g *Group) Apply(
	b kv.Batch, e raftgroup.Entry, cmd *indexpb.Command, run func(*Tx, *indexpb.Command) (*indexpb.Result, error),
) (*indexpb.Result, error) {
	tx := &Tx{
		Rows: Rows{g.keys, b}, batch: b, index: e.Index, clock: e.Clock, last: g.last, budget: dropMax,
		origin: cmd.GetOrigin(),
	}
	result, err := tx.apply(cmd, run)
	switch {
	case err != nil:
		g.last = nil // the batch is dropped
	case g.last != nil:
		g.last.group, g.last.hasGroup = tx.group, true
	}
	if err == nil && g.tell != nil {
		for _, topic := range tx.topics {
			g.tell(tx.index, topic)
		}
	}
	return result, err
}

// Tx is a command on its way: what it reads, and what it may change. Whatever it wrote is dropped with an error; so a
// refusal, which is none, must come before the first write.
type Tx struct {
	Rows
	// Made is when the command was made, in milliseconds since 1970, as its proposer saw it; 0: not known. It is shown
	// with the blocks that become garbage.
	Made int64

	batch  kv.Batch
	index  uint64    // of the command in the log
	last   *lastRows // nil: none
	clock  core.Clock
	budget int    // block references that may still be dropped at once
	queued uint32 // rows that were put on the release queue
	topics []uint64
	origin *indexpb.Origin

	group  groupState
	bucket id.Bucket
	state  BucketState // of bucket
}

// groupState is the row of the group itself; indexpb.Machine says what the fields are.
type groupState struct {
	epoch    uint64
	floor    uint64
	releases int64
	released uint64
	forgot   uint64
	waiting  uint64
	lost     uint64
	fence    uint64
	layout   uint64
}

func (r Rows) readGroup() (groupState, error) {
	var m indexpb.Machine
	_, err := r.Read(r.machine(), &m)
	return groupState{m.Epoch, m.Floor, m.Releases, m.Released, m.Forgot, m.Waiting, m.Lost, m.Fence, m.Layout}, err
}

func (tx *Tx) apply(
	cmd *indexpb.Command, run func(*Tx, *indexpb.Command) (*indexpb.Result, error),
) (result *indexpb.Result, err error) {
	if tx.last != nil && tx.last.hasGroup {
		tx.group = tx.last.group
	} else if tx.group, err = tx.readGroup(); err != nil {
		return nil, err
	}
	before := tx.group
	if cmd.Basis > 0 && cmd.Basis < tx.group.fence {
		result = Refuse(OldBasis)
	} else if result, err = run(tx, cmd); err != nil {
		return nil, err
	}
	if tx.group != before {
		if err := tx.Set(tx.machine(), &indexpb.Machine{
			Epoch: tx.group.epoch, Floor: tx.group.floor,
			Releases: tx.group.releases, Released: tx.group.released, Forgot: tx.group.forgot,
			Waiting: tx.group.waiting, Lost: tx.group.lost,
			Fence: tx.group.fence, Layout: tx.group.layout,
		}); err != nil {
			return nil, err
		}
	}
	result.Epoch = tx.group.epoch
	return result, nil
}

// WithBucket runs a command on the bucket and writes down its new state. A sealed bucket answers everything alike.
func (tx *Tx) WithBucket(b id.Bucket, run func() (*indexpb.Result, error)) (result *indexpb.Result, err error) {
	tx.bucket = b
	if tx.last != nil && tx.last.hasBucket && tx.last.bucket == b {
		tx.state = tx.last.state
	} else if tx.state, err = tx.readBucket(b); err != nil {
		return nil, err
	}
	if tx.state.Sealed {
		return Refuse(BucketSealed), nil
	}
	before := tx.state
	if result, err = run(); err != nil {
		return result, err
	}
	if tx.last != nil {
		tx.last.bucket, tx.last.state, tx.last.hasBucket = b, tx.state, true
	}
	if tx.state == before {
		return result, nil
	}
	return result, tx.Set(tx.InBucket(tableBucket, b), tx.state.ToPB())
}

// Bucket is the bucket that the command changes.
func (tx *Tx) Bucket() id.Bucket { return tx.bucket }

// State is the row of the bucket. It is written back when the command succeeds.
func (tx *Tx) State() *BucketState { return &tx.state }

// NextSeq is the next place among the writes of the bucket. It is never given again.
func (tx *Tx) NextSeq() uint64 {
	tx.state.Seq++
	return tx.state.Seq
}

// Changed names something that the command changes, by a hash, for whoever waits for changes: see package watch.
func (tx *Tx) Changed(topic uint64) { tx.topics = append(tx.topics, topic) }

// Time is the leader's time in milliseconds since 1970; 0: it is not known.
func (tx *Tx) Time() int64 {
	if at, known, _ := tx.clock.Written(); known {
		return at
	}
	return 0
}

// Origin is what events tell of the request that caused the command.
func (tx *Tx) Origin() *indexpb.Origin { return tx.origin }

// Set writes a row.
func (tx *Tx) Set(row []byte, m proto.Message) error { return tx.batch.Set(row, Encode(m)) }

// SetRaw writes a row whose value is no message.
func (tx *Tx) SetRaw(row, value []byte) error { return tx.batch.Set(row, value) }

// Delete deletes a row.
func (tx *Tx) Delete(row []byte) error { return tx.batch.Delete(row) }

// DeleteRange deletes the rows in [lower, upper). It is for rare commands: each range makes later reads of the store
// slower.
func (tx *Tx) DeleteRange(lower, upper []byte) error { return tx.batch.DeleteRange(lower, upper) }

// OverQuota tells whether so many more bytes, and so many more objects or items, pass a limit of the bucket. What makes
// it smaller is allowed even when it is past its limit.
func (tx *Tx) OverQuota(l Limits, moreBytes, moreThings int64) bool {
	s := &tx.state
	charged := s.Bytes + s.ItemBytes - min(s.HistoryBytes, l.FreeHistory)
	return l.Bytes > 0 && moreBytes > 0 && charged+moreBytes > l.Bytes ||
		l.Objects > 0 && moreThings > 0 && s.Objects+s.Items+moreThings > l.Objects
}

// Accept is the answer of a command that did what it says.
func Accept() *indexpb.Result { return &indexpb.Result{Code: uint32(OK)} }

// Refuse is the answer of a command that changed nothing.
func Refuse(code Code) *indexpb.Result { return &indexpb.Result{Code: uint32(code)} }
