package sim

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"time"

	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

// transferAttempts is how often the sender of a snapshot goes on with a transfer that broke.
const transferAttempts = 3

// intake is a snapshot that a node is taking.
type intake struct {
	header core.SnapshotHeader
	sink   *core.SnapshotSink
}

// transfer is a snapshot that a node is sending. Its chunks are calls: each is answered, or the transfer breaks and
// goes on from what the receiver holds.
type transfer struct {
	n       *node
	to      *node
	req     core.SnapshotRequest
	source  *core.SnapshotSource
	attempt int
}

// sendSnapshot begins to send the state.
func (n *node) sendSnapshot(req core.SnapshotRequest) {
	t := &transfer{n: n, to: n.w.nodes[int(req.Node[15])-1], req: req, attempt: 1}
	n.guard("snapshot", func() (err error) {
		t.source, err = core.NewSnapshotSource(n.disk.db.Snapshot(), group, n.replica, req, n.w.rng.Uint64(), chunkSize)
		return err
	})
	if t.source != nil {
		t.later(t.next)
	}
}

// later goes on after a moment, if the sender still runs.
func (t *transfer) later(do func()) {
	t.n.later(t.n.w.between(0, 15*time.Millisecond), "snapshot", do)
}

// next sends one chunk.
func (t *transfer) next() {
	chunk, err := t.source.Next()
	switch {
	case errors.Is(err, io.EOF):
		t.end(true)
	case err != nil:
		t.n.fail("snapshot: %v", err)
	case !t.carry(chunk):
		t.broken()
	default:
		t.later(t.next)
	}
}

// carry takes a chunk to the receiver and its answer back. It returns false when either did not come.
func (t *transfer) carry(chunk []byte) bool {
	w := t.n.w
	from, to := t.n.n, t.to.n
	lost := w.faulty && w.chance(w.cfg.Faults.Break)
	if w.net.cut[[2]int{from, to}] || !t.to.up || t.to.core == nil || t.to.paused > w.now || lost && w.chance(0.5) {
		return false
	}
	if w.faulty && w.chance(w.cfg.Faults.Break) {
		chunk = append([]byte(nil), chunk...)
		chunk[w.rng.IntN(len(chunk))] ^= 1 << w.rng.IntN(8)
	}
	if w.cfg.Broken.BlindTransfer && w.chance(0.2) {
		chunk = unnoticed(chunk, w.rng.IntN(len(chunk)))
	}
	w.note("chunk", from, to)
	_, _ = w.trace.Write(chunk) // never fails
	return t.to.takeChunk(t.n, t.source.Header(), chunk) && !lost && !w.net.cut[[2]int{to, from}]
}

// unnoticed damages a chunk, and makes the checksum fit.
func unnoticed(chunk []byte, at int) []byte {
	out := append([]byte(nil), chunk...)
	out[max(4, at)] ^= 1
	binary.BigEndian.PutUint32(out, crc32.Checksum(out[4:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

// takeChunk is the receiver's side of a call.
func (n *node) takeChunk(from *node, header core.SnapshotHeader, chunk []byte) bool {
	s := n.core.Status()
	if header.To == s.Replica && header.Index <= s.Commit {
		n.guard("snapshot", func() error { return n.core.SnapshotKnown(nodeID(from.n), header) })
		n.ready()
	}
	if header.To != s.Replica || header.Term < s.Term || header.Index <= s.Commit {
		return false
	}
	if n.intake == nil || n.intake.header.Stream != header.Stream {
		content, err := n.disk.db.NewIngest(kv.GroupSpace(group))
		if err != nil {
			n.fail("ingest: %v", err)
			return false
		}
		n.intake = &intake{header, core.NewSnapshotSink(header, content)}
	}
	image, err := n.intake.sink.Add(chunk)
	if err != nil {
		if !errors.Is(err, core.ErrBrokenStream) {
			n.fail("snapshot: %v", err)
		}
		return false
	}
	if image != nil {
		n.intake = nil
		n.w.check.snapshots++
		if !n.w.cfg.Broken.SnapshotUntold {
			n.changes.Replaced(group, image.Index())
		}
		n.guard("snapshot", func() error { return n.core.StepSnapshot(nodeID(from.n), image) })
		n.ready()
		if n.w.faulty && n.w.chance(n.w.cfg.Faults.CrashInstall) {
			n.w.after(n.w.between(0, 30*time.Millisecond), "crash while it installs", func() { n.w.crash(n) })
		}
	}
	return true
}

// broken asks what the receiver holds, and goes on from there, a few times.
func (t *transfer) broken() {
	t.attempt++
	if t.attempt > transferAttempts {
		t.end(false)
		return
	}
	t.n.later(t.n.w.between(50*time.Millisecond, time.Second), "snapshot again", func() {
		var held core.Held
		if in := t.to.intake; t.to.up && in != nil && in.header.Stream == t.source.Header().Stream {
			held = in.sink.Held()
			t.n.w.check.resumed++
		}
		t.n.guard("snapshot", func() error { return t.source.Resume(held) })
		t.next()
	})
}

// end tells the sender's group how it went.
func (t *transfer) end(ok bool) {
	t.n.guard("snapshot sent", func() error { t.n.core.SnapshotSent(t.req.To, ok); return t.source.Close() })
	t.n.ready()
}
