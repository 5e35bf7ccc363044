package repo

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/kv"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/target"
)

// Cleared is what a Clear did.
type Cleared struct {
	Packs   int   `json:"packs"`   // that were removed
	Bytes   int64 `json:"bytes"`   // that are free now
	Missing int   `json:"missing"` // chunks that backups name and that are nowhere
}

// Use notes that a backup needs a chunk, and tells whether nobody said so before.
type Use func(Hash) (first bool, err error)

// Clear removes what no backup needs. mark names all chunks that are in use. The lock must be exclusive.
//
// It may stop at any moment: what is moved is written and indexed before the old place goes, and what is left over goes
// the next time.
func (r *Repo) Clear(ctx context.Context, l *Lock, mark func(Use) error) (c Cleared, err error) {
	if err := r.mark(mark); err != nil {
		return c, err
	}
	live, missing, err := r.liveBytes()
	if err != nil {
		return c, err
	}
	c.Missing = missing
	dead := map[packID]bool{}
	w := r.NewWriter(ctx)
	defer w.Close()
	err = r.cache.each(rowPack, func(key, value []byte) error {
		p, size := packID(key), int64(binary.BigEndian.Uint32(value[1:]))
		switch state := packState(value[0]); {
		case state == packDamaged && missing > 0:
			return nil // somebody may want to look for the missing in it
		case state == packDamaged, live[p] == 0:
		case int64(live[p]) >= size/2:
			return nil
		default:
			if err := r.move(ctx, w, p, size, dead); err != nil {
				return err
			}
		}
		dead[p] = true
		c.Bytes += size
		return ctx.Err()
	})
	if err == nil {
		err = w.Flush()
	}
	if err != nil {
		return c, fmt.Errorf("clear up the backup at %s: %w", r.target, err)
	}
	c.Bytes -= w.Added()
	c.Packs = len(dead)
	return c, r.remove(ctx, l, dead)
}

// Marks remember chunks that were seen, in the node's cache. There is one set of them at a time, and it belongs to one
// goroutine.
type Marks struct {
	c     changes
	fresh map[Hash]bool // that are not written yet
}

// NewMarks begins an empty set.
func (r *Repo) NewMarks() (*Marks, error) {
	m := &Marks{c: changes{cache: r.cache}, fresh: map[Hash]bool{}}
	err := m.c.do(func(b kv.WriteBatch) error { return b.DeleteRange([]byte{rowUsed}, []byte{rowUsed + 1}) })
	return m, errors.Join(err, m.c.flush())
}

// Mark adds a chunk, and tells whether it was not in the set.
func (m *Marks) Mark(h Hash) (first bool, err error) {
	if m.fresh[h] {
		return false, nil
	}
	if raw, err := m.c.get(usedRow(h)); raw != nil || err != nil {
		return false, err
	}
	m.fresh[h] = true
	if err := m.c.set(usedRow(h), []byte{}); err != nil {
		return false, err
	}
	if m.c.batch == nil {
		clear(m.fresh)
	}
	return true, nil
}

// Flush writes what was marked last.
func (m *Marks) Flush() error { return m.c.flush() }

func (r *Repo) mark(mark func(Use) error) error {
	m, err := r.NewMarks()
	if err != nil {
		return err
	}
	defer m.c.close()
	return errors.Join(mark(m.Mark), m.Flush())
}

// liveBytes adds up what is in use of each pack. That is 24 bytes of memory for 16 MiB at the target. Of a chunk in
// several packs all copies count: one of them may be damaged, which another machine may have found out.
func (r *Repo) liveBytes() (live map[packID]uint32, missing int, err error) {
	live = map[packID]uint32{}
	err = r.cache.each(rowUsed, func(hash, _ []byte) error {
		places, err := r.cache.places(Hash(hash))
		if len(places) == 0 {
			missing++
		}
		for _, p := range places {
			live[p.pack] += p.length
		}
		return err
	})
	return live, missing, err
}

// move writes what is in use of a pack anew, but for what is in another one that stays, and good there.
func (r *Repo) move(ctx context.Context, w *Writer, p packID, size int64, dead map[packID]bool) error {
	data, err := r.target.Get(ctx, p.file(), 0, -1)
	if err != nil {
		return err
	}
	raw, err := r.directoryOf(ctx, p, size)
	if err != nil {
		return err
	}
	entries, err := parseEntries(raw)
	if err != nil {
		return err
	}
	to := &w.content
	if size < packSize/2 {
		to = &w.meta
	}
	for _, e := range entries {
		if needed, err := r.isNeeded(ctx, e.hash, p, dead); err != nil {
			return err
		} else if !needed {
			continue
		}
		if int(e.off+e.length) > len(data) {
			return fmt.Errorf("%w: %s at %s is cut off", ErrDamaged, p.file(), r.target)
		}
		content, err := r.open(p.file(), int(e.off), data[e.off:e.off+e.length])
		if err != nil {
			return err
		}
		if err := w.putAnew(to, e.hash, content); err != nil {
			return err
		}
	}
	return nil
}

// isNeeded tells whether a chunk of a pack that goes is in use, and in no pack that stays. It is read there before that
// is believed.
func (r *Repo) isNeeded(ctx context.Context, h Hash, p packID, dead map[packID]bool) (bool, error) {
	if used, err := r.cache.get(usedRow(h)); used == nil || err != nil {
		return false, err
	}
	places, err := r.cache.places(h)
	for _, at := range places {
		if at.pack == p || dead[at.pack] {
			continue
		}
		if _, err := r.read(ctx, h, at); err == nil {
			return false, nil
		} else if !errors.Is(err, ErrDamaged) && !errors.Is(err, target.ErrNotFound) {
			return false, err
		}
	}
	return true, err
}

// remove lets go of dead packs: first no index file names them any more, then they go.
func (r *Repo) remove(ctx context.Context, l *Lock, dead map[packID]bool) error {
	if err := r.rewriteIndexes(ctx, l, dead); err != nil {
		return err
	}
	c := &changes{cache: r.cache}
	defer c.close()
	n := 0
	for p := range dead {
		if n++; n%100 == 1 {
			if err := l.check(ctx); err != nil {
				return err
			}
		}
		if err := r.target.Delete(ctx, p.file()); err != nil {
			return fmt.Errorf("remove a pack: %w", err)
		}
		if err := c.delete(packRow(p)); err != nil {
			return err
		}
	}
	if t, ok := r.target.(interface{ RemoveUnfinished(context.Context) error }); ok {
		if err := t.RemoveUnfinished(ctx); err != nil {
			return err
		}
	}
	if err := c.flush(); err != nil {
		return err
	}
	return r.cache.dropLost()
}

// rewriteIndexes replaces the index files that name dead packs, and puts small ones together.
func (r *Repo) rewriteIndexes(ctx context.Context, l *Lock, dead map[packID]bool) error {
	var old []string
	m, size := &backuppb.Index{Version: format}, 0
	write := func() error {
		if len(m.Packs) == 0 {
			return nil
		}
		_, err := r.putIndex(ctx, m)
		m.Packs, size = nil, 0
		return err
	}
	err := r.target.List(ctx, indexFolder, func(f target.File) error {
		one, err := r.loadIndex(ctx, f.Name)
		if err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}
		names := func(p *backuppb.Pack) bool { return dead[packID(append(bytes.Clone(p.GetId()), make([]byte, 16)...))] }
		needed := err == nil && proto.Size(one) >= indexEntries/2
		for _, p := range one.GetPacks() {
			needed = needed && !names(p)
		}
		if needed {
			return nil
		}
		old = append(old, f.Name)
		for _, p := range one.GetPacks() {
			if names(p) {
				continue
			}
			m.Packs = append(m.Packs, p)
			if size += len(p.GetEntries()); size >= indexEntries {
				if err := write(); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err == nil {
		err = write()
	}
	if err == nil {
		err = l.check(ctx)
	}
	for _, name := range old {
		if err == nil {
			err = r.target.Delete(ctx, name)
		}
	}
	if err != nil {
		return fmt.Errorf("write the index of the backup at %s anew: %w", r.target, err)
	}
	return nil
}
