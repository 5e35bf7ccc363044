package recovery

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

const (
	upToDateEvery = 5 * time.Second
	// leaderAbsent is for how long no leader must have been heard before this node counts as behind.
	leaderAbsent = 10 * time.Second
)

// behindKey holds since when this node has heard of no leader: a version, 1, and 8 bytes, milliseconds since 1970. It
// is there while the node has none, so that nothing is written while all is well.
var behindKey = kv.NodeSpace().Key([]byte{'h'})

// Freshness knows until when this node had everything that the cluster acknowledged, also over restarts without the
// others. After a majority is lost for good that is the first question.
type Freshness struct {
	store kv.Store
	mu    struct {
		sync.Mutex
		behind time.Time // zero: it has a leader
	}
}

// NewFreshness reads what the last run noted. One that crashed while it had a leader noted nothing: then the newest
// file of the metadata tells, which touched is the time of.
func NewFreshness(store kv.Store, touched time.Time) (*Freshness, error) {
	u := &Freshness{store: store}
	raw, err := store.Get(behindKey)
	switch {
	case err == nil && len(raw) == 9 && raw[0] == 1:
		u.mu.behind = time.UnixMilli(int64(binary.BigEndian.Uint64(raw[1:])))
		return u, nil
	case err != nil && !errors.Is(err, kv.ErrNotFound):
		return nil, err
	case touched.IsZero(): // its first start
		touched = time.Now()
	}
	return u, u.note(touched)
}

// LastTouched is when the newest file in a directory was written; zero when there is none.
func LastTouched(dir string) (last time.Time) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // a file that is gone is not the newest
		}
		if info, err := d.Info(); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return nil
	})
	return last
}

// note keeps since when there is no leader; the zero time: there is one.
func (u *Freshness) note(behind time.Time) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mu.behind.IsZero() == behind.IsZero() {
		return nil
	}
	u.mu.behind = behind
	b := u.store.NewWriteBatch()
	err := b.Delete(behindKey)
	if !behind.IsZero() {
		err = b.Set(behindKey, binary.BigEndian.AppendUint64([]byte{1}, uint64(behind.UnixMilli())))
	}
	return errors.Join(err, b.Commit(false), b.Close())
}

// until is the time up to which this node has everything.
func (u *Freshness) until() time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mu.behind.IsZero() {
		return time.Now()
	}
	return u.mu.behind
}

// silence is for how long a replica has heard no leader.
func silence(s core.Status) time.Duration { return time.Duration(s.Silence) * raftgroup.DefaultTick }

// Run looks for a leader now and then, and notes the end of a run that had one.
func (u *Freshness) Run(ctx context.Context, groups *raftgroup.Host) error {
	tick := cadence.NewTicker(upToDateEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return u.note(time.Now())
		case <-tick.C:
		}
		s, err := groups.Status(ctx, id.SystemGroup)
		if err != nil {
			continue
		}
		behind, silent := time.Time{}, silence(s)
		if silent >= leaderAbsent {
			behind = time.Now().Add(-silent)
		} else if !s.Leading && s.Leader == 0 {
			continue // it may still be elected, or heard
		}
		if err := u.note(behind); err != nil {
			return err
		}
	}
}
