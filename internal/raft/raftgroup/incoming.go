package raftgroup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

// parkedMax is how long a transfer that broke is kept for the sender to go on with.
const parkedMax = 2 * time.Minute

// Streams are the streaming methods that other nodes call.
func (h *Host) Streams() map[string]transport.StreamHandler {
	return map[string]transport.StreamHandler{methodSnapshot: h.receiveSnapshot}
}

// incoming admits one snapshot at a time, and keeps one that broke.
type incoming struct {
	wg sync.WaitGroup // of the goroutines that throw parked intakes away
	mu struct {
		sync.Mutex
		busy   bool
		parked *intake
		closed bool // nothing is parked any more
	}
}

// intake is a snapshot that is being taken.
type intake struct {
	header  core.SnapshotHeader
	content kv.Ingest
	sink    *core.SnapshotSink
	resumed <-chan struct{} // closed when it is not parked any more; another one each time
	unpark  func()
}

// receiveSnapshot serves one transfer. It answers when the content is in place.
func (h *Host) receiveSnapshot(
	ctx context.Context, from id.Node, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	header, err := core.DecodeSnapshotHeader(request)
	if err != nil {
		h.opt.Events.BadMessage(from, err)
		return nil, nil, err
	}
	var answer core.SnapshotAnswer
	if header.Ask {
		answer.Held = h.incoming.held(header.Stream)
	} else if answer.Installed, err = h.takeSnapshot(ctx, from, header, body); err != nil {
		return nil, nil, err
	}
	raw, err := answer.Encode()
	return raw, nil, err
}

// takeSnapshot takes the chunks of a transfer and has the group install them.
func (h *Host) takeSnapshot(
	ctx context.Context, from id.Node, header core.SnapshotHeader, body io.Reader,
) (bool, error) {
	r, err := h.wanting(ctx, from, header)
	if err != nil {
		return false, err
	}
	in, err := h.incoming.begin(header, h.opt.Store)
	if err != nil {
		return false, err
	}
	image, err := in.read(body, h)
	if err != nil {
		h.tellRefused(from, header.Group, err)
		return false, errors.Join(err, h.abandon(in, err))
	}
	a := &arrival{image: image, from: from, done: make(chan error, 1)}
	if !h.inbox.push(event{kind: snapshotArrived, replica: r, arrival: a}) {
		return false, errors.Join(ErrStopped, h.incoming.end(in))
	}
	select {
	case err := <-a.done:
		if errors.Is(err, ErrSnapshotUnwanted) {
			return false, h.incoming.end(in)
		}
		return err == nil, errors.Join(err, h.incoming.end(in))
	case <-h.stopped: // the content may still be in the hands of a writer: the next start removes it
		return false, ErrStopped
	}
}

// tellRefused reports what the operator must know of a transfer that ended early: a bad message, or a disk that cannot
// take the content.
func (h *Host) tellRefused(from id.Node, g id.Group, err error) {
	switch {
	case errors.Is(err, core.ErrBadMessage):
		h.opt.Events.BadMessage(from, err)
	case errors.Is(err, core.ErrBrokenStream), errors.Is(err, ErrStopped):
	default:
		h.opt.Events.SnapshotRefused(g, err)
	}
}

// wanting is the replica that a snapshot is for, if it has a use for it.
func (h *Host) wanting(ctx context.Context, from id.Node, header core.SnapshotHeader) (*replica, error) {
	r, err := h.receiver(header.Group)
	if err != nil {
		return nil, err
	}
	s, err := h.statusOf(ctx, r)
	if err != nil {
		return nil, err
	}
	if s.Replica == header.To && header.Index <= s.Commit {
		h.inbox.push(event{kind: snapshotKnown, replica: r, node: from, header: header})
	}
	if s.Replica != header.To || header.Term < s.Term || header.Index <= s.Commit {
		return nil, fmt.Errorf("%w: state %d of term %d for replica %d; here is replica %d in term %d with %d committed",
			ErrSnapshotUnwanted, header.Index, header.Term, header.To, s.Replica, s.Term, s.Commit)
	}
	return r, nil
}

// abandon ends an intake whose transfer broke, or keeps it if it can go on.
func (h *Host) abandon(in *intake, why error) error {
	if !errors.Is(why, core.ErrBrokenStream) {
		return h.incoming.end(in)
	}
	h.incoming.park(in, h.stopped)
	return nil
}

func (i *incoming) held(stream uint64) core.Held {
	i.mu.Lock()
	defer i.mu.Unlock()
	if p := i.mu.parked; p != nil && p.header.Stream == stream {
		return p.sink.Held()
	}
	return core.Held{}
}

// begin takes up an intake: the parked one if it is of the same stream, else a new one.
func (i *incoming) begin(header core.SnapshotHeader, store kv.Store) (*intake, error) {
	i.mu.Lock()
	if i.mu.busy {
		i.mu.Unlock()
		return nil, ErrSnapshotBusy
	}
	i.mu.busy = true
	parked := i.mu.parked
	i.mu.parked = nil
	i.mu.Unlock()
	if parked != nil {
		parked.unpark()
		if parked.header.Stream == header.Stream {
			return parked, nil
		}
		_ = parked.content.Close() // what stays behind is removed at the next start
	}
	content, err := store.NewIngest(kv.GroupSpace(header.Group))
	if err != nil {
		i.free()
		return nil, err
	}
	return &intake{header: header, content: content, sink: core.NewSnapshotSink(header, content)}, nil
}

func (i *incoming) free() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.mu.busy = false
}

// end gives up an intake that was installed or is not needed.
func (i *incoming) end(in *intake) error {
	defer i.free()
	return in.content.Close()
}

// park keeps an intake for a while.
func (i *incoming) park(in *intake, stopped <-chan struct{}) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.mu.busy = false
	if !i.mu.closed { // else the next start removes its files
		resumed := make(chan struct{})
		i.mu.parked, in.resumed, in.unpark = in, resumed, func() { close(resumed) }
		i.wg.Go(func() { i.expire(in, resumed, stopped) })
	}
}

// wait waits for the goroutines; stopped was closed before.
func (i *incoming) wait() {
	i.mu.Lock()
	i.mu.closed = true
	i.mu.Unlock()
	i.wg.Wait()
}

// expire throws a parked intake away when nobody goes on with it.
func (i *incoming) expire(in *intake, resumed, stopped <-chan struct{}) {
	timer := time.NewTimer(parkedMax)
	defer timer.Stop()
	select {
	case <-resumed:
		return
	case <-stopped:
	case <-timer.C:
	}
	i.mu.Lock()
	mine := i.mu.parked == in && in.resumed == resumed
	if mine {
		i.mu.parked = nil
	}
	i.mu.Unlock()
	if mine {
		_ = in.content.Close() // what stays behind is removed at the next start
	}
}

// read takes the chunks that a body brings. After ErrBrokenStream what was taken is good, and the stream can go on.
// Before each chunk there must be room for the rest of the content: others write to the disk too.
func (in *intake) read(body io.Reader, h *Host) (*core.Image, error) {
	for {
		select {
		case <-h.stopped:
			return nil, ErrStopped
		default:
		}
		if rest := max(0, int64(in.header.Bytes)-in.sink.Bytes()); !h.opt.HasRoom(rest) {
			return nil, fmt.Errorf("%w: %d bytes of group %s are still to come", ErrNoRoom, rest, in.header.Group)
		}
		chunk, err := readChunk(body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", core.ErrBrokenStream, err)
		}
		if image, err := in.sink.Add(chunk); image != nil || err != nil {
			return image, err
		}
	}
}

// readChunk reads one chunk with its length.
func readChunk(body io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(body, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > core.ChunkBytesMax {
		return nil, fmt.Errorf("%w: chunk of %d bytes", core.ErrBrokenStream, n)
	}
	chunk := make([]byte, n)
	_, err := io.ReadFull(body, chunk)
	return chunk, err
}

// arrival is a snapshot that waits for its group to install it, or not.
type arrival struct {
	replica *replica
	image   *core.Image
	from    id.Node
	writing bool       // in the hands of the append goroutine
	done    chan error // gets nil when it was installed, ErrSnapshotUnwanted when it was not needed
}

// arrived gives a whole snapshot to its group.
func (l *loop) arrived(r *replica, a *arrival) {
	if l.groups[r.id] != r || r.failed.Load() != nil {
		a.done <- ErrSnapshotUnwanted
		return
	}
	a.replica = r
	l.arrivals[a.image] = a
	l.h.opt.Events.SnapshotReceived(r.id, a.image.Index())
	l.guard(r, func() error { return r.core.StepSnapshot(a.from, a.image) })
}

// imageDone ends the wait of whoever brought a snapshot.
func (l *loop) imageDone(image *core.Image, err error) {
	if a := l.arrivals[image]; a != nil {
		delete(l.arrivals, image)
		a.done <- err
	}
}

// imagesLost ends the wait for snapshots that a replica will not come to install.
func (l *loop) imagesLost(r *replica) {
	for image, a := range l.arrivals {
		if a.replica == r && !a.writing {
			l.imageDone(image, ErrSnapshotUnwanted)
		}
	}
}

// arrivalsEnd ends the wait for all snapshots of a replica for which nothing is written any more.
func (l *loop) arrivalsEnd(r *replica, err error) {
	for image, a := range l.arrivals {
		if a.replica == r {
			l.imageDone(image, err)
		}
	}
}
