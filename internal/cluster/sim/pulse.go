package sim

import (
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

// NodeSet has a bit for each node, from the lowest.
type NodeSet uint

func (s NodeSet) has(n *node) bool { return s>>n.n&1 == 1 }

// pulseTicks is a quarter of the election timeout, as in the product; 0 for a node that knows no pulses.
func (n *node) pulseTicks() int {
	if !n.w.cfg.Pulses || n.w.cfg.OldNodes.has(n) {
		return 0
	}
	return n.w.cfg.Leases.electionTicks() / 4
}

// tickPulses sends the pulses that are due with this tick.
func (n *node) tickPulses() {
	n.ticks++
	if every := n.pulseTicks(); every > 0 && n.ticks%every == 0 {
		n.pulse(n.pulses.Due())
	}
}

func (n *node) pulse(number uint64, to func(id.Node) bool) {
	if to != nil {
		n.guard("pulse", func() error { n.core.Pulse(number, to); return nil })
	}
}

// idleNowAndThen lets clients write nothing for seconds at a time, so that faults meet a group that is quiet.
func (w *World) idleNowAndThen() {
	idle := w.between(2*time.Second, 8*time.Second)
	w.lull = max(w.lull, w.now+idle)
	w.after(idle+w.between(100*time.Millisecond, 3*time.Second), "idle", func() {
		if w.faulty {
			w.idleNowAndThen()
		}
	})
}

// jumpClock sets a node's clock forwards or back in a way that the node notices. It may then do without leases until
// its next jump or start.
func (w *World) jumpClock() {
	n := w.anyNode()
	if !n.runs() {
		return
	}
	n.guard("jump", func() error {
		n.clock.value += float64(w.between(-5*time.Second, 5*time.Second))
		n.core.ClockJumped(n.readClock())
		n.core.SuspendLeases(w.chance(0.3))
		return nil
	})
	n.ready()
}

// countFrame notes whether a frame carries more than pulses.
func (k *checker) countFrame(parcels []core.Parcel) {
	k.frames++
	for _, p := range parcels {
		if p.Message.Pulse == nil {
			k.loudFrames++
			return
		}
	}
}
