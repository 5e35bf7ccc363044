package core

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// Clock is the time that a leader writes beside each command when it takes it, so that nobody else can say what time it
// is: one more than the milliseconds since 1970. 0 is that of a leader that writes none, since older programs in the
// cluster would not read it; NoTime that of one that knows too few clocks.
type Clock uint64

// NoTime is written by a leader that does not know the time.
const NoTime Clock = 1

// ClockAt is the time of so many milliseconds since 1970.
func ClockAt(millis int64) Clock { return Clock(max(millis, 0) + 1) }

// Written tells whether the leader wrote a time, and whether it knew it: milliseconds since 1970.
func (c Clock) Written() (millis int64, known, written bool) { return int64(c) - 1, c > NoTime, c > 0 }

// SetClock says what a leader writes beside commands from now on.
func (g *Group) SetClock(c Clock) { g.clock = c }

// stampForwarded writes the time beside commands that another replica forwards. Whatever time stands there does not
// count any more.
func (g *Group) stampForwarded(entries []*raftpb.Entry) {
	for _, e := range entries {
		if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
			e.Data = g.clock.beside(e.GetData())
		}
	}
}

// beside adds the time to an encoded envelope, which may stand in a log already and is not changed.
func (c Clock) beside(envelope []byte) []byte {
	if c == 0 {
		return envelope
	}
	return protowire.AppendVarint(protowire.AppendTag(slices.Clip(envelope), fieldClock, protowire.VarintType), uint64(c))
}
