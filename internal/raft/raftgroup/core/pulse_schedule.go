package core

import (
	"bytes"
	"slices"

	"grange/internal/lib/id"
)

// PulseSchedule says when the groups of a node pulse. Of two nodes the one with the lower identity begins, and the
// other answers at once, so that their pulses never cross: an echo is then at most one interval old, which leases need
// to be renewed without a gap. Safety does not depend on the schedule.
type PulseSchedule struct {
	self     id.Node
	number   uint64
	interval uint64             // counts the calls of Due
	answered map[id.Node]uint64 // the interval of the last answer to each node
}

// NewPulseSchedule makes the schedule of one run of a node. boot is random, as in Config.
func NewPulseSchedule(self id.Node, boot uint64) *PulseSchedule {
	return &PulseSchedule{self: self, number: boot >> 1, answered: map[id.Node]uint64{}}
}

// Due is called every Config.PulseTicks, and gives the arguments of Group.Pulse for all groups. It selects all nodes
// but those whose pulses were answered lately.
func (s *PulseSchedule) Due() (number uint64, to func(id.Node) bool) {
	s.interval++
	s.number++
	for n, at := range s.answered {
		if s.interval-at > 2 { // the intervals of two nodes drift: one may pass without a pulse
			delete(s.answered, n)
		}
	}
	return s.number, func(n id.Node) bool {
		_, answered := s.answered[n]
		return !answered
	}
}

// Answer is called when a frame has been stepped, and gives the arguments of Group.Pulse for all groups. to is nil when
// the frame needs no answer.
func (s *PulseSchedule) Answer(from id.Node, parcels []Parcel) (number uint64, to func(id.Node) bool) {
	hasPulse := slices.ContainsFunc(parcels, func(p Parcel) bool { return p.Message.Pulse != nil })
	if !hasPulse || bytes.Compare(from[:], s.self[:]) >= 0 {
		return 0, nil
	}
	s.number++
	s.answered[from] = s.interval
	return s.number, func(n id.Node) bool { return n == from }
}
