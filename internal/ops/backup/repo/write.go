package repo

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/zeebo/blake3"
	"google.golang.org/protobuf/proto"

	"grange/internal/lib/panics"
	"grange/internal/ops/backup/backuppb"
)

const (
	// packSize is the most that a pack of content holds, and metaSize one of lists, which are read more often than
	// content. A longer chunk is a pack of its own. There are two of each in memory.
	packSize = 16 << 20
	metaSize = 4 << 20
	// packEntries is how many bytes the list of what a pack holds has at most.
	packEntries = 1 << 20
	// ChunkMax is the longest chunk, in bytes.
	ChunkMax = 9 << 20
	// indexEntries is how many bytes of entries an index file gathers.
	indexEntries = 4 << 20
)

// Writer puts chunks into packs. It belongs to one goroutine; at most one pack of each kind is on its way while the
// next one is filled. What it was given is at the target when Flush returned nil.
type Writer struct {
	repo    *Repo
	ctx     context.Context //nolint:containedctx // that of the run, which the writer is a part of
	content packer
	meta    packer
	index   backuppb.Index
	indexed int // bytes of entries in index
	added   int64
}

// packer is a pack that is being filled, and the one that is on its way.
type packer struct {
	full    int
	id      packID
	data    []byte
	entries []byte
	pending map[Hash]bool // of data
	sending *sending
	spare   []byte // memory of the one that was sent last
}

// sending is a pack on its way to the target.
type sending struct {
	packer
	done sync.WaitGroup
	err  error
}

// NewWriter makes a writer; the context is that of all its work.
func (r *Repo) NewWriter(ctx context.Context) *Writer {
	return &Writer{
		repo: r, ctx: ctx, content: packer{full: packSize}, meta: packer{full: metaSize},
		index: backuppb.Index{Version: format},
	}
}

// Added is how many bytes were brought to the target.
func (w *Writer) Added() int64 { return w.added }

// Has tells whether a chunk is at the target, or on its way there.
func (w *Writer) Has(h Hash) (bool, error) {
	for _, p := range []*packer{&w.content, &w.meta} {
		if p.pending[h] || p.sending != nil && p.sending.pending[h] {
			return true, nil
		}
	}
	return w.repo.Has(h)
}

// Content stores a chunk of content, unless it is there; h is its hash.
func (w *Writer) Content(h Hash, data []byte) error { return w.put(&w.content, h, data) }

// List stores a chunk that tells of others.
func (w *Writer) List(data []byte) (Hash, error) {
	h := Hash(blake3.Sum256(data))
	return h, w.put(&w.meta, h, data)
}

func (w *Writer) put(p *packer, h Hash, data []byte) error {
	if there, err := w.Has(h); there || err != nil {
		return err
	}
	return w.putAnew(p, h, data)
}

// putAnew stores a chunk wherever else it may be.
func (w *Writer) putAnew(p *packer, h Hash, data []byte) error {
	if len(data) > ChunkMax {
		return fmt.Errorf("backup: a chunk of %d bytes", len(data))
	}
	if length := sealedMax(len(data)); len(p.data)+length > p.full || len(p.entries) >= packEntries {
		if err := w.send(p); err != nil {
			return err
		}
	}
	if p.pending == nil {
		p.id, p.pending = packID(random16()), map[Hash]bool{}
		if p.data, p.spare = p.spare, nil; p.data == nil {
			p.data = make([]byte, 0, p.full+packEntries+1<<16)
		}
	}
	before := len(p.data)
	p.data = w.repo.seal(p.data, p.id.file(), before, data)
	p.entries = appendEntry(p.entries, h, len(p.data)-before)
	p.pending[h] = true
	return nil
}

// send sends the pack, after the one before it has arrived.
func (w *Writer) send(p *packer) error {
	if err := w.arrived(p); err != nil || len(p.entries) == 0 {
		return err
	}
	s := &sending{packer: *p}
	s.spare = nil
	*p = packer{full: p.full, sending: s, spare: p.spare}
	name := s.id.file()
	list, err := proto.Marshal(&backuppb.Directory{Version: format, Entries: s.entries})
	if err != nil {
		return err
	}
	before := len(s.data)
	s.data = w.repo.seal(s.data, name, before, list)
	s.data = binary.BigEndian.AppendUint32(s.data, uint32(len(s.data)-before))
	s.done.Go(func() {
		defer panics.Recover("backup", &s.err)
		s.err = w.repo.target.Put(w.ctx, name, s.data)
	})
	return nil
}

// arrived waits for the pack that is on its way, and takes it into the cache and the next index file.
func (w *Writer) arrived(p *packer) error {
	s := p.sending
	if s == nil {
		return nil
	}
	s.done.Wait()
	p.sending = nil
	if cap(s.data) <= p.full+2*packEntries {
		p.spare = s.data[:0]
	}
	if s.err != nil {
		return fmt.Errorf("bring a pack to %s: %w", w.repo.target, s.err)
	}
	size := int64(len(s.data))
	w.added += size
	c := &changes{cache: w.repo.cache}
	defer c.close()
	if err := c.set(packRow(s.id), packValue(packNew, size)); err != nil {
		return err
	}
	if err := c.flush(); err != nil {
		return err
	}
	if err := errors.Join(c.learn(s.id, s.entries, size), c.flush()); err != nil {
		return err
	}
	w.index.Packs = append(w.index.Packs, &backuppb.Pack{Id: s.id[:], Size: uint32(size), Entries: s.entries})
	if w.indexed += len(s.entries); w.indexed < indexEntries {
		return nil
	}
	return w.writeIndex()
}

func (w *Writer) writeIndex() error {
	if len(w.index.Packs) == 0 {
		return nil
	}
	name, err := w.repo.putIndex(w.ctx, &w.index)
	if err != nil {
		return err
	}
	w.index.Packs, w.indexed = nil, 0
	c := &changes{cache: w.repo.cache}
	defer c.close()
	return errors.Join(c.set(append([]byte{rowIndex}, name...), []byte{}), c.flush())
}

func (r *Repo) putIndex(ctx context.Context, m *backuppb.Index) (name string, err error) {
	raw, err := proto.Marshal(m)
	if err != nil {
		return "", err
	}
	name = indexFolder + packID(random16()).String()
	return name, r.target.Put(ctx, name, r.seal(nil, name, 0, raw))
}

// Flush brings everything to the target that was stored.
func (w *Writer) Flush() error {
	for _, p := range []*packer{&w.content, &w.meta} {
		if err := w.send(p); err != nil {
			return err
		}
	}
	if err := errors.Join(w.arrived(&w.content), w.arrived(&w.meta)); err != nil {
		return err
	}
	return w.writeIndex()
}

// Close waits for what is on its way. What was not flushed may be lost.
func (w *Writer) Close() {
	for _, p := range []*packer{&w.content, &w.meta} {
		if p.sending != nil {
			p.sending.done.Wait()
		}
	}
}
