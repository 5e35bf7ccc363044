package store

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// places keeps how far this node came with the lifecycle of each bucket, in the node's keyspace:
//
//	'n' 'l' group(4) bucket(8) → version(1)=1 day(8) rules(16) done(1) phase(1) upload(16) key
//
// Numbers are big-endian. Changes are not synced: what is lost is walked again.
type places struct{ kv kv.Store }

// digest names the text of rules.
type digest [16]byte

func digestOf(text []byte) digest {
	sum := sha256.Sum256(text)
	return digest(sum[:16])
}

const (
	placeVersion = 1
	placeHead    = 1 + 8 + len(digest{}) + 1 + 1 + len(id.Upload{})
)

func placeSpace() kv.Space { return kv.NodeSpace().Sub('l') }

func placeKey(g id.Group, b id.Bucket) []byte {
	return b.AppendKey(placeSpace().Key(binary.BigEndian.AppendUint32(nil, uint32(g))))
}

func (p *place) encode() []byte {
	row := binary.BigEndian.AppendUint64([]byte{placeVersion}, uint64(p.day))
	row = append(row, p.rules[:]...)
	row = append(row, 0, p.phase)
	if p.done {
		row[len(row)-2] = 1
	}
	row = append(row, p.upload[:]...)
	return append(row, p.key...)
}

// decodePlace reads what encode wrote. One that cannot be read is as good as none.
func decodePlace(row []byte) (p place) {
	if len(row) < placeHead || row[0] != placeVersion {
		return place{}
	}
	p.day = int64(binary.BigEndian.Uint64(row[1:]))
	row = row[9:]
	p.rules, row = digest(row[:len(p.rules)]), row[len(p.rules):]
	p.done, p.phase, row = row[0] == 1, row[1], row[2:]
	p.upload = id.Upload(row[:len(p.upload)])
	p.key = string(row[len(p.upload):])
	return p
}

// load is where the walk was left; the zero place when it never was.
func (p places) load(g id.Group, b id.Bucket) (place, error) {
	row, err := p.kv.Get(placeKey(g, b))
	if errors.Is(err, kv.ErrNotFound) {
		return place{}, nil
	}
	if err != nil {
		return place{}, fmt.Errorf("read the place in bucket %d: %w", b, err)
	}
	return decodePlace(row), nil
}

func (p places) store(g id.Group, b id.Bucket, at place) error {
	batch := p.kv.NewWriteBatch()
	return errors.Join(batch.Set(placeKey(g, b), at.encode()), batch.Commit(false), batch.Close())
}

// forgetBefore drops the places of walks that were begun before the day.
func (p places) forgetBefore(day int64) (err error) {
	it, err := p.kv.NewIter(placeSpace().Bounds())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	batch, old := p.kv.NewWriteBatch(), false
	defer func() { err = errors.Join(err, batch.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		if decodePlace(it.Value()).day < day {
			old = true
			if err := batch.Delete(it.Key()); err != nil {
				return err
			}
		}
	}
	if err := it.Error(); err != nil || !old {
		return err
	}
	return batch.Commit(false)
}
