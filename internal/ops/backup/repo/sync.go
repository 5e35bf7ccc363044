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

// Health is what a look at the target's files found.
type Health struct {
	Packs, Bytes int64 // that are there
	// Damaged are packs that are shorter or longer than they were written, or whose list of content cannot be read.
	Damaged []string
}

// Sync brings the cache up to date with the target. Whoever relies on what is there calls it under a lock.
func (r *Repo) Sync(ctx context.Context) (Health, error) {
	var h Health
	if err := r.listPacks(ctx, &h); err != nil {
		return h, fmt.Errorf("list the packs at %s: %w", r.target, err)
	}
	if err := r.readIndexes(ctx); err != nil {
		return h, err
	}
	return h, r.readDirectories(ctx, &h)
}

// listPacks goes through the packs at the target and those in the cache, both in the order of their names, and corrects
// the latter.
func (r *Repo) listPacks(ctx context.Context, h *Health) (err error) {
	s := r.cache.Snapshot()
	defer func() { err = errors.Join(err, s.Close()) }()
	known, err := s.NewIter([]byte{rowPack}, []byte{rowPack + 1})
	if err != nil {
		return err
	}
	lost := false // a pack that the cache relied on
	defer func() { err = errors.Join(err, known.Close()) }()
	c := &changes{cache: r.cache}
	defer c.close()
	more := known.First()
	forget := func(before []byte) error {
		for ; more && (before == nil || bytes.Compare(known.Key(), before) < 0); more = known.Next() {
			lost = lost || packState(known.Value()[0]) == packRead
			if err := c.delete(bytes.Clone(known.Key())); err != nil {
				return err
			}
		}
		return nil
	}
	err = r.target.List(ctx, packFolder, func(f target.File) error {
		p, ok := parsePack(f.Name)
		if !ok {
			return nil
		}
		h.Packs++
		h.Bytes += f.Size
		row := packRow(p)
		if err := forget(row); err != nil {
			return err
		}
		if more && bytes.Equal(known.Key(), row) {
			same := bytes.Equal(known.Value()[1:], packValue(0, f.Size)[1:])
			lost = lost || !same && packState(known.Value()[0]) == packRead
			more = known.Next()
			if same {
				return nil
			}
		}
		return c.set(row, packValue(packNew, f.Size))
	})
	if err != nil {
		return err
	}
	if err := forget(nil); err != nil {
		return err
	}
	if err := errors.Join(known.Error(), c.flush()); err != nil || !lost {
		return err
	}
	return errors.Join(r.cache.doubt(), r.cache.dropLost())
}

// dropLost drops the places in packs that are not there any more.
func (c cache) dropLost() error {
	w := &changes{cache: c}
	defer w.close()
	err := c.each(rowChunk, func(key, value []byte) error {
		p, err := parsePlace(key, value)
		if err != nil {
			return err
		}
		if raw, err := c.get(packRow(p.pack)); raw != nil || err != nil {
			return err
		}
		return w.delete(append([]byte{rowChunk}, key...))
	})
	return errors.Join(err, w.flush())
}

// Doubtful tells that something was lost at the target, so that what an earlier backup names may be missing, until
// Settled is called.
func (r *Repo) Doubtful() (bool, error) {
	raw, err := r.cache.get([]byte{rowDoubt})
	return raw != nil, err
}

// Doubt tells that something is missing.
func (r *Repo) Doubt() error { return r.cache.doubt() }

// Settled tells that a backup was made which went through all content, and brought what was missing.
func (r *Repo) Settled() error {
	w := &changes{cache: r.cache}
	defer w.close()
	return errors.Join(w.delete([]byte{rowDoubt}), w.flush())
}

// readIndexes reads the index files that were not read yet.
func (r *Repo) readIndexes(ctx context.Context) error {
	there := map[string]bool{}
	err := r.target.List(ctx, indexFolder, func(f target.File) error {
		there[f.Name] = true
		raw, err := r.cache.get(append([]byte{rowIndex}, f.Name...))
		if err != nil || raw != nil {
			return err
		}
		return r.readIndex(ctx, f.Name)
	})
	if err != nil {
		return fmt.Errorf("read the index of the backup at %s: %w", r.target, err)
	}
	c := &changes{cache: r.cache}
	defer c.close()
	err = r.cache.each(rowIndex, func(name, _ []byte) error {
		if there[string(name)] {
			return nil
		}
		return c.delete(append([]byte{rowIndex}, name...))
	})
	return errors.Join(err, c.flush())
}

// readIndex takes in what an index file says of packs that are there. A damaged one is passed over: the packs say the
// same.
func (r *Repo) readIndex(ctx context.Context, name string) error {
	m, err := r.loadIndex(ctx, name)
	if errors.Is(err, ErrDamaged) || errors.Is(err, target.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	c := &changes{cache: r.cache}
	defer c.close()
	for _, p := range m.GetPacks() {
		if len(p.GetId()) != len(packID{}) {
			continue
		}
		if _, size, err := c.pack(packID(p.GetId())); err != nil {
			return err
		} else if size != int64(p.GetSize()) {
			// or another machine wrote it since the packs were listed, which costs the next backup some time
			if err := c.set([]byte{rowDoubt}, []byte{}); err != nil {
				return err
			}
		}
		if err := c.learn(packID(p.GetId()), p.GetEntries(), int64(p.GetSize())); err != nil {
			return err
		}
	}
	if err := c.set(append([]byte{rowIndex}, name...), []byte{}); err != nil {
		return err
	}
	return c.flush()
}

func (r *Repo) loadIndex(ctx context.Context, name string) (*backuppb.Index, error) {
	file, err := r.target.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	raw, err := r.open(name, 0, file)
	if err != nil {
		return nil, err
	}
	m := new(backuppb.Index)
	return m, decode(raw, m, format)
}

// learn takes in what a pack holds, if it is there, as long as it should be, and not known yet.
func (c *changes) learn(p packID, entries []byte, size int64) error {
	state, found, err := c.pack(p)
	if err != nil || state != packNew || found != size {
		return err
	}
	chunks, err := parseEntries(entries)
	if err != nil {
		return nil //nolint:nilerr // its own directory is read instead
	}
	for _, e := range chunks {
		if err := c.set(place{p, e.off, e.length}.row(e.hash)); err != nil {
			return err
		}
	}
	return c.set(packRow(p), packValue(packRead, size))
}

// readDirectories asks the packs themselves that no index file tells of: those of runs that were interrupted, or are
// under way.
func (r *Repo) readDirectories(ctx context.Context, h *Health) error {
	return r.cache.each(rowPack, func(key, value []byte) error {
		p := packID(key)
		size := int64(binary.BigEndian.Uint32(value[1:]))
		if packState(value[0]) == packNew {
			if err := r.readDirectory(ctx, p, size); err != nil {
				return err
			}
			state, _, err := r.cache.pack(p)
			if err != nil {
				return err
			}
			value = []byte{byte(state)}
		}
		if packState(value[0]) == packDamaged {
			h.Damaged = append(h.Damaged, p.file())
		}
		return nil
	})
}

func (r *Repo) readDirectory(ctx context.Context, p packID, size int64) error {
	c := &changes{cache: r.cache}
	defer c.close()
	entries, err := r.directoryOf(ctx, p, size)
	switch {
	case errors.Is(err, ErrDamaged), errors.Is(err, target.ErrNotFound):
		err = errors.Join(c.set(packRow(p), packValue(packDamaged, size)), c.set([]byte{rowDoubt}, []byte{}))
	case err == nil:
		err = c.learn(p, entries, size)
	}
	return errors.Join(err, c.flush())
}

// directoryOf reads the end of a pack.
func (r *Repo) directoryOf(ctx context.Context, p packID, size int64) ([]byte, error) {
	const tail = 64 << 10
	from := max(0, size-tail)
	end, err := r.target.Get(ctx, p.file(), from, size-from)
	if err != nil {
		return nil, err
	}
	damaged := fmt.Errorf("%w: %s at %s", ErrDamaged, p.file(), r.target)
	if int64(len(end)) != size-from || len(end) < 4 {
		return nil, damaged
	}
	length := int64(binary.BigEndian.Uint32(end[len(end)-4:]))
	if length > size-4 {
		return nil, damaged
	}
	if length > int64(len(end)-4) {
		if end, err = r.target.Get(ctx, p.file(), size-4-length, length+4); err != nil {
			return nil, err
		}
		if int64(len(end)) != length+4 {
			return nil, damaged
		}
	}
	raw, err := r.open(p.file(), int(size-4-length), end[int64(len(end))-4-length:len(end)-4])
	if err != nil {
		return nil, err
	}
	var m backuppb.Directory
	if err := decode(raw, &m, format); err != nil {
		return nil, err
	}
	_, err = parseEntries(m.GetEntries())
	return m.GetEntries(), err
}

// entry is a chunk of a pack.
type entry struct {
	hash   Hash
	off    uint32
	length uint32
}

const entryLen = len(Hash{}) + 4

func appendEntry(dst []byte, h Hash, length int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, h[:]...), uint32(length))
}

func parseEntries(raw []byte) ([]entry, error) {
	if len(raw)%entryLen != 0 {
		return nil, fmt.Errorf("%w: a list of chunks with %d bytes", ErrDamaged, len(raw))
	}
	entries, off := make([]entry, 0, len(raw)/entryLen), uint64(0)
	for ; len(raw) > 0; raw = raw[entryLen:] {
		e := entry{Hash(raw[:32]), uint32(off), binary.BigEndian.Uint32(raw[32:])}
		if off += uint64(e.length); off > target.FileMax {
			return nil, fmt.Errorf("%w: a list of chunks with more content than a pack has", ErrDamaged)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// versioned is a message that says of which version it is.
type versioned interface {
	proto.Message
	GetVersion() uint32
}

// decode reads a message, and refuses those of newer programs: of versions above newest.
func decode(raw []byte, m versioned, newest uint32) error {
	if err := proto.Unmarshal(raw, m); err != nil {
		return fmt.Errorf("%w: %T: %w", ErrDamaged, m, err)
	}
	if v := m.GetVersion(); v == 0 || v > newest {
		return fmt.Errorf("%w: %T of version %d, this program knows %d", ErrNewer, m, v, newest)
	}
	return nil
}

var _ kv.Store = cache{}
