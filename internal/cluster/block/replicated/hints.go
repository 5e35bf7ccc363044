package replicated

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// hint says that a node lacks its copy of a block.
type hint struct {
	node  id.Node
	seq   uint64 // its place among the hints; later ones are higher
	addr  block.Address
	epoch block.Epoch
	size  int // of the content
}

// hintQueue keeps the hints, at most one for each node and block, in the node's database:
//
//	'n' 'o' 'n' node seq           → the hint
//	'n' 'o' 'a' hash bucket node   → seq of that hint
type hintQueue struct {
	db     kv.Store
	max    int        // of hints for one node
	write  sync.Mutex // serializes changes of the database, each of which looks first
	counts struct {
		sync.Mutex
		nodes map[id.Node]*HintStats
	}
	next uint64 // guarded by write
}

// errQueueFull reports that there are as many hints for a node as there may be.
var errQueueFull = errors.New("block/replicated: too many hints for the node")

const (
	hintVersion = 1
	hintSize    = 1 + 8 + 32 + 8 + 4
)

// table is the keyspace of the hints.
func table() kv.Space { return kv.NodeSpace().Sub('o') }

func hintSpace(n id.Node) kv.Space { return table().Key([]byte{'n'}, n[:]) }

func (h *hint) key() []byte {
	return hintSpace(h.node).Key(binary.BigEndian.AppendUint64(nil, h.seq))
}

func addressSpace(a block.Address) kv.Space {
	return table().Key([]byte{'a'}, a.Hash[:], a.Bucket.AppendKey(nil))
}

func (h *hint) addressKey() []byte { return addressSpace(h.addr).Key(h.node[:]) }

func (h *hint) encode() []byte {
	b := make([]byte, 0, hintSize)
	b = append(b, hintVersion)
	b = h.addr.Bucket.AppendKey(b)
	b = append(b, h.addr.Hash[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(h.epoch))
	return binary.BigEndian.AppendUint32(b, uint32(h.size))
}

// decodeHint reads the hint at a key of the table.
func decodeHint(key, value []byte) (h hint, err error) {
	key = bytes.TrimPrefix(key, table().Key([]byte{'n'}))
	if len(key) != len(h.node)+8 || len(value) == 0 {
		return h, fmt.Errorf("%w: key of %d bytes, value of %d", ErrCorruptHint, len(key), len(value))
	}
	if value[0] != hintVersion || len(value) != hintSize {
		return h, fmt.Errorf("%w: version %d, %d bytes", ErrCorruptHint, value[0], len(value))
	}
	copy(h.node[:], key)
	h.seq = binary.BigEndian.Uint64(key[len(h.node):])
	h.addr.Bucket = id.Bucket(binary.BigEndian.Uint64(value[1:]))
	copy(h.addr.Hash[:], value[9:])
	h.epoch = block.Epoch(binary.BigEndian.Uint64(value[41:]))
	size := binary.BigEndian.Uint32(value[49:])
	if size > block.SizeMax {
		return h, fmt.Errorf("%w: block of %d bytes", ErrCorruptHint, size)
	}
	h.size = int(size)
	return h, nil
}

// openQueue counts the hints that are there.
func openQueue(db kv.Store, limit int) (*hintQueue, error) {
	q := &hintQueue{db: db, max: limit, next: 1}
	q.counts.nodes = map[id.Node]*HintStats{}
	lower, upper := kv.Space(table().Key([]byte{'n'})).Bounds()
	err := q.walk(lower, upper, func(h hint) bool {
		q.count(h, 1)
		q.next = max(q.next, h.seq+1)
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("read the hints: %w", err)
	}
	return q, nil
}

// walk calls f for the hints in a range of keys, until it returns false.
func (q *hintQueue) walk(lower, upper []byte, f func(hint) bool) (err error) {
	it, err := q.db.NewIter(lower, upper)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		h, err := decodeHint(it.Key(), it.Value())
		if err != nil {
			return err
		}
		if !f(h) {
			return nil
		}
	}
	return it.Error()
}

// count adds a hint, or with sign -1 takes one away.
func (q *hintQueue) count(h hint, sign int) {
	q.counts.Lock()
	defer q.counts.Unlock()
	c := q.counts.nodes[h.node]
	if c == nil {
		c = &HintStats{Node: h.node}
		q.counts.nodes[h.node] = c
	}
	c.Blocks += sign
	c.Bytes += int64(sign) * int64(h.size)
	if c.Blocks == 0 && c.Unwritten == 0 {
		delete(q.counts.nodes, h.node)
	}
}

// add writes a hint. One that is there already keeps its place, and the higher epoch.
func (q *hintQueue) add(h hint) error {
	q.write.Lock()
	defer q.write.Unlock()
	old, found, err := q.find(h)
	switch {
	case err != nil:
		return err
	case found && old.epoch >= h.epoch:
		return nil
	case found:
		h.seq = old.seq
	case q.full(h.node):
		return errQueueFull
	default:
		h.seq = q.next
		q.next++
	}
	batch := q.db.NewWriteBatch()
	defer batch.Close()
	err = errors.Join(
		batch.Set(h.key(), h.encode()), batch.Set(h.addressKey(), binary.BigEndian.AppendUint64(nil, h.seq)))
	if err == nil {
		err = batch.Commit(false)
	}
	if err == nil && !found {
		q.count(h, 1)
	}
	return err
}

// full tells whether there is no room for another hint for the node, and counts the one that is not written.
func (q *hintQueue) full(n id.Node) bool {
	q.counts.Lock()
	defer q.counts.Unlock()
	c := q.counts.nodes[n]
	if c == nil || c.Blocks < q.max {
		return false
	}
	c.Unwritten++
	return true
}

// find looks for the hint of the same node and block.
func (q *hintQueue) find(h hint) (known hint, found bool, err error) {
	seq, err := q.db.Get(h.addressKey())
	if errors.Is(err, kv.ErrNotFound) {
		return hint{}, false, nil
	}
	if err != nil {
		return hint{}, false, err
	}
	if len(seq) != 8 {
		return hint{}, false, fmt.Errorf("%w: place of %d bytes", ErrCorruptHint, len(seq))
	}
	h.seq = binary.BigEndian.Uint64(seq)
	value, err := q.db.Get(h.key())
	if err != nil {
		return hint{}, false, fmt.Errorf("read a hint: %w", err)
	}
	known, err = decodeHint(h.key(), value)
	return known, err == nil, err
}

// done removes a hint that was carried out, unless its epoch has risen since it was read.
func (q *hintQueue) done(h hint) error {
	q.write.Lock()
	defer q.write.Unlock()
	now, found, err := q.find(h)
	if err != nil || !found || now.seq != h.seq || now.epoch > h.epoch {
		return err
	}
	return q.remove([]hint{now})
}

// drop removes the hints of a condemned block.
func (q *hintQueue) drop(addr block.Address, condemned block.Epoch) error {
	if q.empty() {
		return nil
	}
	q.write.Lock()
	defer q.write.Unlock()
	var gone []hint
	nodes, err := q.lacking(addr)
	for _, n := range nodes {
		h, found, err := q.find(hint{node: n, addr: addr})
		if err != nil {
			return err
		}
		if found && h.epoch < condemned {
			gone = append(gone, h)
		}
	}
	if err != nil || len(gone) == 0 {
		return err
	}
	return q.remove(gone)
}

// lacking lists the nodes that lack a block, by the hints.
func (q *hintQueue) lacking(addr block.Address) (nodes []id.Node, err error) {
	lower, upper := addressSpace(addr).Bounds()
	it, err := q.db.NewIter(lower, upper)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		var n id.Node
		if len(it.Key()) != len(lower)+len(n) {
			return nil, fmt.Errorf("%w: key of %d bytes", ErrCorruptHint, len(it.Key()))
		}
		copy(n[:], it.Key()[len(lower):])
		nodes = append(nodes, n)
	}
	return nodes, it.Error()
}

func (q *hintQueue) empty() bool {
	q.counts.Lock()
	defer q.counts.Unlock()
	return len(q.counts.nodes) == 0
}

// remove needs the write lock.
func (q *hintQueue) remove(gone []hint) error {
	batch := q.db.NewWriteBatch()
	defer batch.Close()
	for _, h := range gone {
		if err := errors.Join(batch.Delete(h.key()), batch.Delete(h.addressKey())); err != nil {
			return err
		}
	}
	if err := batch.Commit(false); err != nil {
		return err
	}
	for _, h := range gone {
		q.count(h, -1)
	}
	return nil
}

// oldest reads the oldest hints for a node, from a place on.
func (q *hintQueue) oldest(n id.Node, from uint64, limit int) (hints []hint, err error) {
	space := hintSpace(n)
	err = q.walk(space.Key(binary.BigEndian.AppendUint64(nil, from)), kv.PrefixEnd(space), func(h hint) bool {
		hints = append(hints, h)
		return len(hints) < limit
	})
	return hints, err
}

// stats counts the hints for each node, in the order of the nodes.
func (q *hintQueue) stats() []HintStats {
	q.counts.Lock()
	defer q.counts.Unlock()
	all := make([]HintStats, 0, len(q.counts.nodes))
	for _, c := range q.counts.nodes {
		all = append(all, *c)
	}
	slices.SortFunc(all, func(a, b HintStats) int { return bytes.Compare(a.Node[:], b.Node[:]) })
	return all
}

// nodes lists the nodes for which there are hints, those with most first.
func (q *hintQueue) nodes() []id.Node {
	all := q.stats()
	slices.SortStableFunc(all, func(a, b HintStats) int { return cmp.Compare(b.Blocks, a.Blocks) })
	var nodes []id.Node
	for _, c := range all {
		if c.Blocks > 0 {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}
