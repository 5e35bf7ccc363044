package raftgroup

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

const (
	methodSnapshot = "group/snapshot"
	// chunkBytes is about the size of one piece of a snapshot: what both sides hold in memory, a few times.
	chunkBytes = 1 << 20
	// A transfer that breaks goes on after a while, so many times without a new chunk.
	transferAttempts   = 5
	transferRetryTicks = 10
	// transferStallMax is how long the other side may take nothing, or may take to put the content in place.
	transferStallMax = time.Minute
)

// ErrSnapshotBusy reports a node that takes another snapshot at the moment. The sender tries again later.
var ErrSnapshotBusy = errors.New("raftgroup: another snapshot is under way")

// ErrNoRoom reports a node whose disk has no room for a snapshot, beside what the node keeps free. The sender tries
// again later.
var ErrNoRoom = errors.New("raftgroup: no room for a snapshot")

// ErrSnapshotUnwanted reports a snapshot for a replica that is not here, or that has no use for it.
var ErrSnapshotUnwanted = errors.New("raftgroup: snapshot not wanted")

// sending is one snapshot on its way to a replica.
type sending struct {
	to     id.Replica
	cancel context.CancelFunc
}

// startSnapshot sends a group's state to a replica that the log does not reach any more. One transfer of the node is
// under way at a time: raft asks again for the others.
func (l *loop) startSnapshot(r *replica, req core.SnapshotRequest) {
	if l.transfers.busy || l.h.opt.StreamCaller == nil {
		r.core.SnapshotSent(req.To, false)
		return
	}
	l.transfers.busy = true
	ctx, cancel := context.WithCancel(l.transfers.ctx)
	r.sending = &sending{req.To, cancel}
	l.transfers.wg.Go(func() {
		defer cancel()
		err := l.h.sendSnapshot(ctx, r, req)
		if err != nil {
			pause(ctx, transferRetryTicks*l.h.opt.Tick) // raft asks again at once
		}
		l.h.inbox.push(event{kind: snapshotSent, replica: r, to: req.To, err: err})
	})
}

// snapshotSent tells raft how a transfer ended.
func (l *loop) snapshotSent(ev *event) {
	l.transfers.busy = false
	ev.replica.sending = nil
	l.h.opt.Events.SnapshotSent(ev.replica.id, ev.to, ev.err)
	l.guard(ev.replica, func() error { ev.replica.core.SnapshotSent(ev.to, ev.err == nil); return nil })
}

// sendSnapshot sends one state, and goes on with it when the connection breaks.
func (h *Host) sendSnapshot(ctx context.Context, r *replica, req core.SnapshotRequest) (err error) {
	snap := h.opt.Store.Snapshot()
	defer func() { err = errors.Join(err, snap.Close()) }()
	if req.Bytes, err = h.opt.Store.DiskUsage(kv.GroupSpace(r.id).Bounds()); err != nil {
		return err
	}
	source, err := core.NewSnapshotSource(snap, r.id, r.core.Replica(), req, randomNumber(), chunkBytes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	best := uint64(0)
	for attempt := 1; ; attempt++ {
		var held core.Held
		if attempt > 1 {
			pause(ctx, transferRetryTicks*h.opt.Tick)
			held, err = h.askHeld(ctx, req.Node, source)
		}
		if err == nil {
			err = h.transfer(ctx, req.Node, source, held)
		}
		if err == nil || ctx.Err() != nil || !canResume(err) || attempt == 1 && errors.Is(err, ErrSnapshotBusy) {
			return err
		}
		if held.Seq > best {
			best, attempt = held.Seq, 1
		}
		if attempt == transferAttempts {
			return fmt.Errorf("snapshot of group %s to replica %d: %d attempts: %w", r.id, req.To, attempt, err)
		}
		err = nil
	}
}

// canResume tells whether a failed transfer may go on where it broke.
func canResume(err error) bool {
	return errors.Is(err, transport.ErrUnreachable) || errors.Is(err, core.ErrBrokenStream) ||
		errors.Is(err, ErrSnapshotBusy)
}

// askHeld asks what the receiver has of the stream.
func (h *Host) askHeld(ctx context.Context, to id.Node, source *core.SnapshotSource) (core.Held, error) {
	header := source.Header()
	header.Ask = true
	answer, err := h.callSnapshot(ctx, to, header, nil)
	return answer.Held, err
}

// transfer sends what the receiver does not hold.
func (h *Host) transfer(ctx context.Context, to id.Node, source *core.SnapshotSource, held core.Held) error {
	if err := source.Resume(held); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stall := time.AfterFunc(transferStallMax, cancel)
	defer stall.Stop()
	body := &chunkReader{
		ctx: ctx, next: source.Next, stall: stall, rate: h.opt.SnapshotBytesPerSecond, due: time.Now(),
	}
	answer, err := h.callSnapshot(ctx, to, source.Header(), body)
	switch {
	case body.err != nil:
		return body.err
	case err != nil:
		return err
	case !answer.Installed:
		return ErrSnapshotUnwanted
	}
	return nil
}

// callSnapshot makes one call. Its answer comes when the content is in place.
func (h *Host) callSnapshot(
	ctx context.Context, to id.Node, header core.SnapshotHeader, body io.Reader,
) (answer core.SnapshotAnswer, err error) {
	request, err := header.Encode()
	if err != nil {
		return answer, err
	}
	raw, out, err := h.opt.StreamCaller.CallStream(ctx, to, methodSnapshot, request, body)
	if err != nil {
		return answer, err
	}
	if err := out.Close(); err != nil {
		return answer, err
	}
	return core.DecodeSnapshotAnswer(raw)
}

// chunkReader is the body of a transfer: chunks, each with its length before it, no faster than the rate.
type chunkReader struct {
	ctx   context.Context //nolint:containedctx // a reader for one call
	next  func() ([]byte, error)
	stall *time.Timer
	rate  int64     // bytes per second, 0 for no limit
	due   time.Time // when the next chunk may go

	rest []byte
	err  error // the first failure of the source
}

// Read implements io.Reader.
func (c *chunkReader) Read(p []byte) (int, error) {
	if len(c.rest) == 0 {
		if err := c.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func (c *chunkReader) fill() error {
	c.stall.Reset(transferStallMax)
	chunk, err := c.next()
	if errors.Is(err, io.EOF) {
		return io.EOF
	}
	if err != nil {
		c.err = err
		return err
	}
	c.rest = append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(chunk)), uint32(len(chunk))), chunk...)
	if c.rate > 0 {
		pause(c.ctx, time.Until(c.due))
		c.stall.Reset(transferStallMax)
		took := time.Duration(float64(len(c.rest)) / float64(c.rate) * float64(time.Second))
		c.due = later(c.due, time.Now()).Add(took)
	}
	return c.ctx.Err()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// pause waits, unless ctx ends before.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

func randomNumber() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails: crypto/rand.Read ends the program instead
	return binary.BigEndian.Uint64(b[:])
}
