package core

import (
	"fmt"
	"math"
	"slices"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
)

// The layout of a group in grouppb.Pulses.
const (
	pulseValues = 6
	leaderBit   = 1
)

// packPulse adds a pulse to the message that has its numbers.
func packPulse(all []*grouppb.Pulses, parcel Parcel) []*grouppb.Pulses {
	m, p := parcel.Message, parcel.Message.Pulse
	i := slices.IndexFunc(all, func(ps *grouppb.Pulses) bool {
		return ps.GetNumber() == p.Number && ps.GetEcho() == p.Echo
	})
	if i < 0 {
		i = len(all)
		all = append(all, &grouppb.Pulses{Number: p.Number, Echo: p.Echo})
	}
	lease, index := uint64(0), p.Applied
	switch {
	case p.FromLeader:
		lease, index = p.HoldMillis<<1|leaderBit, p.Stable
	case p.Ask:
		lease = 1 << 1
	}
	all[i].Groups = append(all[i].Groups, uint64(parcel.Group), uint64(m.From), uint64(m.To), p.Term, lease, index)
	return all
}

// unpackPulses appends the parcels of one message.
func unpackPulses(out []Parcel, ps *grouppb.Pulses) ([]Parcel, error) {
	for v := range slices.Chunk(ps.GetGroups(), pulseValues) {
		if len(v) < pulseValues || v[0] > math.MaxUint32 {
			return nil, fmt.Errorf("%w: pulse %v", ErrBadFrame, v)
		}
		lease, index := v[4], v[5]
		p := &Pulse{Term: v[3], FromLeader: lease&leaderBit != 0, Number: ps.GetNumber(), Echo: ps.GetEcho()}
		if p.FromLeader {
			p.HoldMillis, p.Stable = lease>>1, index
		} else {
			p.Ask, p.Applied = lease != 0, index
		}
		out = append(out, Parcel{id.Group(v[0]), Message{From: id.Replica(v[1]), To: id.Replica(v[2]), Pulse: p}})
	}
	return out, nil
}
