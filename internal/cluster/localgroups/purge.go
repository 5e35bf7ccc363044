package localgroups

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/worker"
	"grange/internal/raft/raftgroup"
)

// purgedKey holds the Purger.Erasures of the last complete purge: a version, 1, and 8 bytes.
var purgedKey = kv.NodeSpace().Key([]byte{'p'})

// Purger removes old records from this node's Raft logs and database files after somebody was erased. A round takes
// three looks: the first notes the end of each log, the second truncates the logs there, when other replicas have
// caught up, and the third rewrites the files. A restart begins the round again.
type Purger struct {
	Host *raftgroup.Host
	DB   *kv.DB
	// Erasures returns a number that changes with each erasure; 0: there was none.
	Erasures func() (int64, error)
	// HasSpace reports that the disk can take so many more bytes.
	HasSpace func(bytes int64) bool

	goal    []byte              // the value of purgedKey after this round
	logEnds map[id.Group]uint64 // of the groups that are left; nil between rounds
}

// Step is the step of a worker.
func (p *Purger) Step(ctx context.Context) (worker.Progress, error) {
	idle := worker.Progress{Idle: true}
	if p.logEnds == nil {
		return idle, p.begin(ctx)
	}
	for g, end := range p.logEnds {
		purged, err := p.purgeGroup(ctx, g, end)
		if err != nil {
			return idle, fmt.Errorf("purge group %s: %w", g, err)
		}
		if purged {
			delete(p.logEnds, g)
			return worker.Progress{}, nil
		}
	}
	if len(p.logEnds) > 0 {
		return idle, nil
	}
	return worker.Progress{}, p.finish()
}

func (p *Purger) begin(ctx context.Context) error {
	erasures, err := p.Erasures()
	if err != nil || erasures == 0 {
		return err
	}
	p.goal = binary.BigEndian.AppendUint64([]byte{1}, uint64(erasures))
	purged, err := p.DB.Get(purgedKey)
	if bytes.Equal(purged, p.goal) || err != nil && !errors.Is(err, kv.ErrNotFound) {
		return err
	}
	ends := map[id.Group]uint64{}
	for _, g := range p.Host.Groups() {
		status, err := p.Host.Status(ctx, g)
		if err != nil {
			return fmt.Errorf("find the end of the log of group %s: %w", g, err)
		}
		ends[g] = status.Commit
	}
	p.logEnds = ends
	return nil
}

// purgeGroup rewrites the tables of a group whose log is truncated, and otherwise asks for the truncation.
func (p *Purger) purgeGroup(ctx context.Context, g id.Group, logEnd uint64) (purged bool, _ error) {
	if slices.Contains(p.Host.Groups(), g) {
		status, err := p.Host.Status(ctx, g)
		if err != nil {
			return false, err
		}
		if status.First <= logEnd {
			return false, p.Host.ExpireLog(g, logEnd)
		}
	}
	size, err := p.DB.DiskUsage(kv.GroupSpace(g).Bounds())
	if err != nil {
		return false, err
	}
	if !p.HasSpace(int64(size)) {
		return false, fmt.Errorf("the metadata disk needs %d MiB of free space", size>>20+1)
	}
	return true, p.DB.PurgeTables(ctx, kv.GroupSpace(g))
}

func (p *Purger) finish() error {
	if err := p.DB.PurgeLogs(); err != nil {
		return err
	}
	b := p.DB.NewWriteBatch()
	if err := errors.Join(b.Set(purgedKey, p.goal), b.Commit(true), b.Close()); err != nil {
		return fmt.Errorf("record the purge: %w", err)
	}
	p.logEnds = nil
	return nil
}
