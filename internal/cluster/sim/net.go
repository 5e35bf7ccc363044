package sim

import (
	"time"

	"grange/internal/raft/raftgroup/core"
)

// network decides what becomes of frames.
type network struct {
	cut map[[2]int]bool // directed links that carry nothing
}

// transmit sends a frame, which may be lost, doubled, or come late.
func (w *World) transmit(from, to int, parcels []core.Parcel) {
	raw, err := core.EncodeFrame(parcels)
	if err != nil {
		w.check.fail("encode: %v", err)
		return
	}
	w.check.countFrame(parcels)
	f := w.cfg.Faults
	if w.faulty && w.chance(f.Loss) {
		return
	}
	copies := 1
	if w.faulty && w.chance(f.Double) {
		copies = 2
	}
	for range copies {
		delay := w.between(time.Millisecond, 8*time.Millisecond)
		if w.faulty && w.chance(f.Straggler) {
			delay = w.between(500*time.Millisecond, 6*time.Second)
		}
		w.deliver(from, to, delay, raw)
	}
}

func (w *World) deliver(from, to int, delay time.Duration, raw []byte) {
	w.note("send", from, to)
	_, _ = w.trace.Write(raw) // never fails
	n := w.nodes[to]
	there := false // what has reached a node that stands still is not lost with the link
	var arrive func()
	arrive = func() {
		switch {
		case !there && w.net.cut[[2]int{from, to}] || !n.up || n.core == nil:
		case n.paused > w.now:
			there = true
			w.afterAt(to, n.paused-w.now, "late", arrive)
		default:
			n.receive(from, raw)
		}
	}
	w.afterAt(to, delay, "arrive", arrive)
}
