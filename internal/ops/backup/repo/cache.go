package repo

import (
	"encoding/binary"
	"errors"
	"fmt"

	"grange/internal/lib/kv"
)

// cache is what a node remembers of a repository. Its rows:
//
//	'c' hash (32), pack (16)  -> place of the chunk: offset (4), length (4)
//	'p' pack (16)  -> state (1), size of the file (4)
//	'i' index file -> empty: its packs were read
//	'm' hash (32)  -> empty: the chunk is in use, while packs are cleared up
//	'd'            -> empty: a pack was lost or damaged, and no backup has gone through all content since
//
// A chunk counts only in packs that do. It may be in several: two machines wrote it at the same time, or one copy is
// damaged.
type cache struct{ kv.Store }

const (
	rowChunk = 'c'
	rowPack  = 'p'
	rowIndex = 'i'
	rowUsed  = 'm'
	rowDoubt = 'd'
)

// packState is what is known of a pack that is at the target.
type packState byte

const (
	packNew     packState = iota // it was listed, and what it holds was not read
	packRead                     // its chunks are in the cache
	packDamaged                  // it is not what was written
)

// place is where a chunk stands.
type place struct {
	pack   packID
	off    uint32
	length uint32
}

// row is the key and the value of a chunk's place.
func (p place) row(h Hash) (key, value []byte) {
	value = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, p.off), p.length)
	return append(append([]byte{rowChunk}, h[:]...), p.pack[:]...), value
}

func parsePlace(key, value []byte) (p place, err error) {
	if len(key) != len(Hash{})+len(p.pack) || len(value) != 8 {
		return p, fmt.Errorf("backup: the node's list of chunks is corrupt: %d and %d bytes", len(key), len(value))
	}
	p.pack = packID(key[len(Hash{}):])
	p.off, p.length = binary.BigEndian.Uint32(value), binary.BigEndian.Uint32(value[4:])
	return p, nil
}

func usedRow(h Hash) []byte   { return append([]byte{rowUsed}, h[:]...) }
func packRow(p packID) []byte { return append([]byte{rowPack}, p[:]...) }

func packValue(s packState, size int64) []byte {
	return binary.BigEndian.AppendUint32([]byte{byte(s)}, uint32(size))
}

// get is a row's value; nil when there is none.
func (c cache) get(row []byte) ([]byte, error) {
	raw, err := c.Get(row)
	if errors.Is(err, kv.ErrNotFound) {
		return nil, nil
	}
	if err == nil && raw == nil {
		raw = []byte{}
	}
	return raw, err
}

// places are where a chunk is: those in packs that count.
func (c cache) places(h Hash) (all []place, err error) {
	lower := append([]byte{rowChunk}, h[:]...)
	it, err := c.NewIter(lower, kv.PrefixEnd(lower))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		p, err := parsePlace(it.Key()[1:], it.Value())
		if err != nil {
			return nil, err
		}
		state, _, err := c.pack(p.pack)
		if err != nil {
			return nil, err
		}
		if state == packRead {
			all = append(all, p)
		}
	}
	return all, it.Error()
}

// pack is what is known of a pack; one that is not there is packDamaged.
func (c cache) pack(p packID) (packState, int64, error) {
	raw, err := c.get(packRow(p))
	if err != nil || len(raw) != 5 {
		return packDamaged, 0, err
	}
	return packState(raw[0]), int64(binary.BigEndian.Uint32(raw[1:])), nil
}

// doubt notes that a pack was lost.
func (c cache) doubt() error {
	w := &changes{cache: c}
	defer w.close()
	return errors.Join(w.set([]byte{rowDoubt}, []byte{}), w.flush())
}

// changes collects rows and writes them in batches of a bounded size. Nothing is synced: what a crash takes is read
// from the target again.
type changes struct {
	cache
	batch kv.WriteBatch
}

const changesMax = 1 << 20

func (c *changes) do(change func(kv.WriteBatch) error) error {
	if c.batch == nil {
		c.batch = c.NewWriteBatch()
	}
	if err := change(c.batch); err != nil {
		return err
	}
	if c.batch.Len() < changesMax {
		return nil
	}
	return c.flush()
}

func (c *changes) set(row, value []byte) error {
	return c.do(func(b kv.WriteBatch) error { return b.Set(row, value) })
}

func (c *changes) delete(row []byte) error {
	return c.do(func(b kv.WriteBatch) error { return b.Delete(row) })
}

func (c *changes) flush() error {
	if c.batch == nil {
		return nil
	}
	b := c.batch
	c.batch = nil
	return errors.Join(b.Commit(false), b.Close())
}

// close drops what was not written.
func (c *changes) close() {
	if c.batch != nil {
		_ = c.batch.Close()
		c.batch = nil
	}
}

// each calls f for the rows that begin with the byte, as they are now.
func (c cache) each(first byte, f func(key, value []byte) error) (err error) {
	s := c.Snapshot()
	defer func() { err = errors.Join(err, s.Close()) }()
	it, err := s.NewIter([]byte{first}, []byte{first + 1})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		if err := f(it.Key()[1:], it.Value()); err != nil {
			return err
		}
	}
	return it.Error()
}
