package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

const (
	appendBytesSoft = 8 << 20 // a round of writes is closed when it is so large
)

// appendWork is one write of one group. Without a write, the replica is to be destroyed.
type appendWork struct {
	replica *replica
	append  *core.Append
}

// installs tells whether a write replaces the whole state of its group.
func (w appendWork) installs() bool { return w.append != nil && w.append.Image() != nil }

// runAppends commits what all groups want to write, each round in one batch.
func (h *Host) runAppends() {
	var works []appendWork
	var scratch []byte
	open := true
	for open {
		<-h.appends.wake
		works, open = h.appends.take(works)
		for rest := works; len(rest) > 0; {
			n, size := 0, 0
			for n < len(rest) && size < appendBytesSoft && (n == 0 || !rest[n].installs()) {
				if rest[n].append != nil {
					size += rest[n].append.Size()
				}
				n++
			}
			var err error
			if scratch, err = h.commitRound(rest[:n], scratch); err != nil {
				h.inbox.push(event{kind: storeFailed, err: fmt.Errorf("write the logs: %w", err)})
				h.appends.close()
				return
			}
			rest = rest[n:]
		}
	}
}

// commitRound writes one batch for all groups, and tells them when it is where it must be. Only the first of the works
// may install a snapshot, which is a step of its own before the batch.
func (h *Host) commitRound(works []appendWork, scratch []byte) (_ []byte, err error) {
	began := time.Now()
	h.appendSince.Store(max(1, int64(began.Sub(h.made))))
	defer h.appendSince.Store(0)
	if works[0].installs() {
		if err := h.install(works[0]); err != nil {
			return scratch, err
		}
	}
	works = slices.DeleteFunc(works, func(w appendWork) bool { return w.replica.superseded && w.append != nil })
	b := h.opt.Store.NewWriteBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	sync := false
	for _, w := range works {
		if w.append == nil {
			sync = true
			err = core.Destroy(b, w.replica.id, w.replica.core.Replica()+1)
		} else {
			sync = sync || w.append.Sync
			scratch, err = w.append.Write(b, scratch)
		}
		if err != nil {
			return scratch, err
		}
	}
	marks := h.appliedMarks(sync)
	size := b.Len()
	if err := b.Commit(sync); err != nil {
		return scratch, err
	}
	for _, m := range marks {
		m.replica.durable.Store(m.index)
	}
	h.opt.Events.Committed(size, sync, time.Since(began))
	done := make([]event, 0, len(works))
	for _, w := range works {
		if w.append == nil {
			h.destroyed(w.replica.id)
			continue
		}
		done = append(done, event{kind: appended, replica: w.replica, append: w.append})
	}
	h.inbox.push(done...)
	return scratch, nil
}

// install puts a snapshot in place. When its tables cannot be written, on a full disk, the store is as it was and goes
// on; then the replica begins anew. Only a failure of the store itself is returned.
func (h *Host) install(w appendWork) error {
	if w.replica.superseded {
		return nil
	}
	err := w.append.Install(h.opt.Store)
	if err == nil || errors.Is(err, kv.ErrFailed) {
		return err
	}
	// What a replica finds when it starts counts as durable.
	b := h.opt.Store.NewWriteBatch()
	if failed := errors.Join(b.Commit(true), b.Close()); failed != nil {
		return failed
	}
	w.replica.superseded = true
	h.inbox.push(event{kind: installFailed, replica: w.replica, err: err})
	return nil
}

// appliedMark says that a state machine's batch was committed before a synced one, and is durable with it.
type appliedMark struct {
	replica *replica
	index   uint64
}

func (h *Host) appliedMarks(sync bool) []appliedMark {
	if !sync {
		return nil
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	marks := make([]appliedMark, 0, len(h.mu.groups))
	for _, r := range h.mu.groups {
		marks = append(marks, appliedMark{r, r.applied.Load()})
	}
	return marks
}

// applyWork is a run of committed entries of one group.
type applyWork struct {
	replica *replica
	apply   *core.Apply
}

// runApplies runs the state machines of some of the groups.
func (h *Host) runApplies(q *queue[applyWork]) {
	var works []applyWork
	open := true
	for open {
		<-q.wake
		works, open = q.take(works)
		for _, w := range works {
			h.applyOne(w)
		}
	}
}

func (h *Host) applyOne(w applyWork) {
	if w.replica.failed.Load() != nil {
		return
	}
	res, err := h.apply(w)
	switch {
	case errors.Is(err, kv.ErrFailed):
		h.inbox.push(event{kind: storeFailed, err: fmt.Errorf("apply in group %s: %w", w.replica.id, err)})
	case err != nil:
		h.inbox.push(event{kind: applyFailed, replica: w.replica, err: err})
	default:
		w.replica.applied.Store(res.Index())
		h.opt.Events.Applied(w.replica.id, res.Index())
		h.inbox.push(event{kind: applied, replica: w.replica, apply: w.apply, result: res})
	}
}

// apply runs the state machine on one batch. A panic of the state machine becomes an error.
func (h *Host) apply(w applyWork) (res *core.Applied, err error) {
	b := h.opt.Store.NewBatch()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		err = errors.Join(err, b.Close())
	}()
	if res, err = w.replica.applier.Apply(b, w.apply); err != nil {
		return nil, err
	}
	return res, b.Commit(false)
}
