package repo

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/zeebo/blake3"

	"grange/internal/ops/backup/target"
)

const (
	// windowSize is how much of a pack is read at a time where chunks are small: those that were written together are
	// mostly wanted together.
	windowSize = 1 << 20
	// maxWindows is how many windows are kept.
	maxWindows = 16
	// largeChunk is the length from which a chunk is read by itself.
	largeChunk = windowSize / 2
)

type windowAt struct {
	pack packID
	at   uint32 // of the window's first byte, in windows
}

// window is a piece of a pack.
type window struct {
	once sync.Once
	data []byte
	err  error
}

// Get reads a chunk. It was checked: ErrDamaged reports that it is not what was written, and ErrMissing that it is
// nowhere.
func (r *Repo) Get(ctx context.Context, h Hash) ([]byte, error) {
	places, err := r.cache.places(h)
	if err != nil {
		return nil, err
	}
	failed := fmt.Errorf("%w: no pack at %s holds the chunk %s", ErrMissing, r.target, h)
	for _, p := range places {
		data, err := r.read(ctx, h, p)
		if err == nil {
			return data, nil
		}
		if errors.Is(err, target.ErrNotFound) {
			err = fmt.Errorf("%w: %w", ErrMissing, err)
		} else if !errors.Is(err, ErrDamaged) {
			return nil, err
		}
		failed = err // there may be another copy
	}
	return nil, failed
}

// read reads a chunk in one place.
func (r *Repo) read(ctx context.Context, h Hash, p place) ([]byte, error) {
	sealed, err := r.sealed(ctx, p)
	if err != nil {
		return nil, err
	}
	data, err := r.open(p.pack.file(), int(p.off), sealed)
	if err == nil && Hash(blake3.Sum256(data)) != h {
		err = fmt.Errorf("%w: %s at %s: the chunk at %d is another one", ErrDamaged, p.pack.file(), r.target, p.off)
	}
	return data, err
}

// sealed reads a chunk as it stands in its pack.
func (r *Repo) sealed(ctx context.Context, p place) ([]byte, error) {
	if p.length >= largeChunk {
		return r.target.Get(ctx, p.pack.file(), int64(p.off), int64(p.length))
	}
	out := make([]byte, 0, p.length)
	for from, end := p.off, p.off+p.length; from < end; {
		data, err := r.window(ctx, windowAt{p.pack, from / windowSize})
		if err != nil {
			return nil, err
		}
		begin := min(int(from%windowSize), len(data))
		stop := min(begin+int(end-from), len(data))
		if begin == stop {
			break // it is shorter than it was, which opening it will tell
		}
		out = append(out, data[begin:stop]...)
		from += uint32(stop - begin)
	}
	return out, nil
}

// window reads a window once for all who want it.
func (r *Repo) window(ctx context.Context, at windowAt) ([]byte, error) {
	w := r.windows.GetOrCreate(at, func() *window { return new(window) })
	w.once.Do(func() {
		if w.data, w.err = r.target.Get(ctx, at.pack.file(), int64(at.at)*windowSize, windowSize); w.err != nil {
			r.windows.Delete(at) // the next one tries again
		}
	})
	return w.data, w.err
}

// Has tells whether a pack that is at the target holds the chunk.
func (r *Repo) Has(h Hash) (bool, error) {
	places, err := r.cache.places(h)
	return len(places) > 0, err
}

// CheckPacks reads all packs from their first to their last byte, and tells the damaged ones. progress is called after
// each.
func (r *Repo) CheckPacks(ctx context.Context, progress func(bytes int64)) (damaged []string, err error) {
	defer func() {
		if len(damaged) > 0 {
			err = errors.Join(err, r.cache.doubt())
		}
	}()
	err = r.cache.each(rowPack, func(key, _ []byte) error {
		p := packID(key)
		data, err := r.target.Get(ctx, p.file(), 0, -1)
		if err == nil {
			err = r.checkPack(ctx, p, data)
		}
		switch {
		case errors.Is(err, ErrDamaged), errors.Is(err, target.ErrNotFound):
			damaged = append(damaged, p.file())
		case err != nil:
			return err
		}
		progress(int64(len(data)))
		return ctx.Err()
	})
	return damaged, err
}

// checkPack opens every chunk of a pack. One that is damaged is not used again: the next backup brings what it held
// once more.
func (r *Repo) checkPack(ctx context.Context, p packID, data []byte) error {
	entries, err := r.directoryOf(ctx, p, int64(len(data)))
	if err == nil {
		err = r.checkChunks(p, data, entries)
	}
	if !errors.Is(err, ErrDamaged) {
		return err
	}
	c := &changes{cache: r.cache}
	defer c.close()
	return errors.Join(err, c.set(packRow(p), packValue(packDamaged, int64(len(data)))), c.flush())
}

func (r *Repo) checkChunks(p packID, data, raw []byte) error {
	entries, err := parseEntries(raw)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if int(e.off+e.length) > len(data) {
			return fmt.Errorf("%w: %s at %s is cut off", ErrDamaged, p.file(), r.target)
		}
		content, err := r.open(p.file(), int(e.off), data[e.off:e.off+e.length])
		if err != nil {
			return err
		}
		if Hash(blake3.Sum256(content)) != e.hash {
			return fmt.Errorf("%w: %s at %s: the chunk at %d is another one", ErrDamaged, p.file(), r.target, e.off)
		}
	}
	return nil
}
