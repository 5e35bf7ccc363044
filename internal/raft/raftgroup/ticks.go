package raftgroup

import (
	"slices"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
)

const (
	diskStallTicks    = 20
	pulsesPerElection = 4 // a lease must outlast two pulses and a round trip
)

// tickTimer wakes the loop for each tick, or only for each pulse while all groups are idle. Ticks are numbered on the
// grid of package cadence.
type tickTimer struct {
	timer *time.Timer
	last  int64 // the newest tick that was handled
	next  int64 // the tick for which the timer is set; 0 when it has fired
	limit int64 // how many ticks may be made up for
}

// pulseTicks is the time between two pulses.
func (o Options) pulseTicks() int { return max(1, o.leaseTicks()/pulsesPerElection) }

// setTimer sets the timer for the next tick that a group needs.
func (l *loop) setTimer() {
	t := &l.ticks
	next := t.last + 1
	if !slices.ContainsFunc(l.order, func(r *replica) bool { return !r.idle && r.failed.Load() == nil }) {
		every := int64(l.h.opt.pulseTicks())
		next = (t.last/every + 1) * every
	}
	if next != t.next {
		t.next, t.limit = next, next-t.last
		t.timer.Reset(cadence.UntilTick(l.h.opt.Tick, next))
	}
}

// tickDue handles the ticks that the loop has slept through on purpose, but not those that a stall has cost.
func (l *loop) tickDue() {
	t := &l.ticks
	now := cadence.Tick(l.h.opt.Tick)
	if now <= t.last {
		return
	}
	for range min(now-t.last, t.limit) {
		l.tick()
	}
	every := int64(l.h.opt.pulseTicks())
	l.pulseDue = l.pulseDue || now/every != t.last/every
	t.last, t.next = now, 0
}

// tick moves the time of all groups.
func (l *loop) tick() {
	l.readClock()
	stalled := false
	if since := l.h.appendSince.Load(); since != 0 {
		pending := time.Since(l.h.made) - time.Duration(since)
		stalled = pending > diskStallTicks*l.h.opt.Tick
		if stalled {
			l.h.opt.Events.DiskStall(pending)
		}
	}
	l.clock = l.h.opt.Clock()
	for _, r := range l.order {
		l.guard(r, func() error {
			r.core.AppliedDurable(r.durable.Load())
			r.core.ExpireLog(r.expired.Load())
			r.core.DiskStalled(stalled)
			return r.core.Tick()
		})
	}
}

// pulse has all groups pulse to the nodes that to selects; nil selects none.
func (l *loop) pulse(number uint64, to func(id.Node) bool) {
	if to == nil {
		return
	}
	for _, r := range l.order {
		l.guard(r, func() error { r.core.Pulse(number, to); return nil })
	}
}
