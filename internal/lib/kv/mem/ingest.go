package mem

import (
	"errors"

	"grange/internal/lib/kv"
)

var errClosed = errors.New("mem: the ingest is closed")

// ingest collects the new content of a space in a tree of its own.
type ingest struct {
	db      *DB
	space   kv.Space
	order   kv.IngestOrder
	content *node
	bytes   int64
	done    bool
}

// NewIngest begins a new content for a space.
func (d *DB) NewIngest(space kv.Space) (kv.Ingest, error) {
	return &ingest{db: d, space: clone(space), order: kv.NewIngestOrder(space)}, nil
}

func (g *ingest) Set(key, value []byte) error {
	if _, err := g.order.Accept(key); err != nil {
		return err
	}
	g.content = set(g.content, clone(key), clone(value))
	g.bytes += int64(len(key) + len(value))
	return nil
}

func (g *ingest) Bytes() int64 { return g.bytes }

func (g *ingest) Commit() error {
	if g.done {
		return errClosed
	}
	g.done = true
	g.db.mu.Lock()
	defer g.db.mu.Unlock()
	lower, upper := g.space.Bounds()
	before, rest := split(g.db.mu.root, lower)
	_, after := split(rest, upper)
	g.db.mu.root = join(join(before, g.content), after)
	return nil
}

func (g *ingest) Close() error {
	g.done = true
	return nil
}
