package address

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	tlsnet "grange/internal/raft/transport/tls"
)

const (
	entryVersion = 1
	reachedMax   = 3  // places where a node was reached, that are remembered
	newerMax     = 64 // records that are passed on at once
	idSize       = len(id.Node{})
)

// ErrCorrupt reports a stored entry that cannot be read. The book goes on without it.
var ErrCorrupt = errors.New("address: a stored entry cannot be read")

// Options say whose book it is.
type Options struct {
	Key     ed25519.PrivateKey
	Cluster [16]byte
	Store   kv.Store
	// Member tells whether a node belongs to the cluster: of others nothing is kept.
	Member func(id.Node) bool
	// Changed is called, without a lock held, when another node may be somewhere else than before.
	Changed func()
}

// Book is what a node knows of where the others are. All methods may be called concurrently.
type Book struct {
	o    Options
	self id.Node
	mu   struct {
		sync.Mutex
		of    map[id.Node]entry
		dirty map[id.Node]bool // is to be stored
	}
}

// entry is what the book has of one node.
type entry struct {
	record  Record
	reached []string // where this node reached it, the last one first
}

// table is where the entries are stored.
func table() kv.Space { return kv.NodeSpace().Sub('a') }

// Open reads the book. With ErrCorrupt it can be used all the same: what it lacks is heard of again.
func Open(o Options) (*Book, error) {
	b := &Book{o: o, self: tlsnet.NodeOf(o.Key.Public().(ed25519.PublicKey))}
	b.mu.of, b.mu.dirty = map[id.Node]entry{}, map[id.Node]bool{}
	return b, b.load()
}

func (b *Book) load() (err error) {
	it, err := b.o.Store.NewIter(table().Bounds())
	if err != nil {
		return fmt.Errorf("read the addresses of the nodes: %w", err)
	}
	defer func() { err = errors.Join(err, it.Error(), it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		key := it.Key()[len(table()):]
		e, bad := decodeEntry(it.Value())
		if bad != nil || len(key) != idSize {
			err = ErrCorrupt
			continue
		}
		b.mu.of[id.Node(key)] = e
	}
	return err
}

// encode is a version (1 byte), the places where the node was reached, and its record.
func (e entry) encode() []byte {
	return append(appendAddresses([]byte{entryVersion}, e.reached), e.record.raw...)
}

func decodeEntry(raw []byte) (e entry, err error) {
	if len(raw) == 0 || raw[0] != entryVersion {
		return e, ErrCorrupt
	}
	e.reached, raw, err = readAddresses(raw[1:])
	if err == nil && len(raw) > 0 {
		e.record, err = parse(raw) // its signature was checked before it was stored
	}
	return e, err
}

// Save stores what changed since it was called last, and drops the nodes that are no members any more.
func (b *Book) Save() (err error) {
	b.mu.Lock()
	dirty := b.mu.dirty
	b.mu.dirty = map[id.Node]bool{}
	for n := range b.mu.of {
		if n != b.self && !b.o.Member(n) {
			delete(b.mu.of, n)
			dirty[n] = true
		}
	}
	entries := map[id.Node]entry{}
	for n := range dirty {
		if e, ok := b.mu.of[n]; ok {
			entries[n] = e
		}
	}
	b.mu.Unlock()
	if len(dirty) == 0 {
		return nil
	}
	batch := b.o.Store.NewWriteBatch()
	defer func() { err = errors.Join(err, batch.Close()) }()
	for n := range dirty {
		key := table().Key(n[:])
		if e, ok := entries[n]; ok {
			err = errors.Join(err, batch.Set(key, e.encode()))
		} else {
			err = errors.Join(err, batch.Delete(key))
		}
	}
	if err == nil {
		err = batch.Commit(true)
	}
	if err != nil {
		b.mu.Lock()
		maps.Copy(b.mu.dirty, dirty) // for the next time
		b.mu.Unlock()
		return fmt.Errorf("store the addresses of the nodes: %w", err)
	}
	return nil
}

// SetOwn says where this node is, and tells whether that is news.
func (b *Book) SetOwn(addresses []string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.mu.of[b.self].record
	next := sign(b.o.Key, b.o.Cluster, b.nextLocked(old.Counter), addresses)
	if old.raw != nil && slices.Equal(old.Addresses, next.Addresses) {
		return false
	}
	b.setOwnLocked(next)
	return true
}

// nextLocked is a counter above those that were used. It follows the clock, so that it is also above those that a node
// forgot with its disk.
func (b *Book) nextLocked(last uint64) uint64 {
	return max(last+1, uint64(max(time.Now().UnixMilli(), 0)))
}

func (b *Book) setOwnLocked(r Record) {
	b.mu.of[b.self] = entry{record: r}
	b.mu.dirty[b.self] = true
}

// Own is this node's record, to be passed on.
func (b *Book) Own() Record {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.of[b.self].record
}

// Accept takes a record that another node passed on, or that a stranger sent, and tells whether it is news.
func (b *Book) Accept(raw []byte) (news bool, err error) {
	r, err := parse(raw)
	if err != nil {
		return false, err
	}
	if !b.awaits(r) {
		return false, nil
	}
	if err := r.verify(b.o.Cluster); err != nil {
		return false, err
	}
	if news = b.take(r); news {
		b.o.Changed()
	}
	return news, nil
}

// awaits tells whether the record would be news, were it genuine.
func (b *Book) awaits(r Record) bool {
	if r.Node != b.self && !b.o.Member(r.Node) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	known := b.mu.of[r.Node].record
	return r.Counter > known.Counter
}

func (b *Book) take(r Record) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.mu.of[r.Node]
	if r.Counter <= e.record.Counter {
		return false // another one was quicker
	}
	if r.Node == b.self { // said before this node's disk or clock went back: say it anew, above that
		b.setOwnLocked(sign(b.o.Key, b.o.Cluster, b.nextLocked(r.Counter), e.record.Addresses))
		return true
	}
	e.record = r
	b.mu.of[r.Node], b.mu.dirty[r.Node] = e, true
	return true
}

// Reached notes where a node was reached, or is to be tried because somebody said so.
func (b *Book) Reached(n id.Node, address string) {
	if n == b.self || !Valid(address) || !b.o.Member(n) {
		return
	}
	b.mu.Lock()
	e := b.mu.of[n]
	if len(e.reached) > 0 && e.reached[0] == address {
		b.mu.Unlock()
		return
	}
	e.reached = remember(e.reached, address)
	b.mu.of[n], b.mu.dirty[n] = e, true
	b.mu.Unlock()
	b.o.Changed()
}

// remember puts an address before the others, and lets the oldest go where there are too many: numbers before names,
// which may follow a node to wherever it moves.
func remember(reached []string, address string) []string {
	list := []string{address}
	for _, a := range reached {
		if a != address {
			list = append(list, a)
		}
	}
	for len(list) > reachedMax {
		i := len(list) - 1
		for i > 1 && Of(list[i]) == Named {
			i--
		}
		list = slices.Delete(list, i, i+1)
	}
	return list
}

// Addresses are where a node may be, the likeliest first. An address of this node's own is none of another one: many
// homes have the same private numbers.
func (b *Book) Addresses(n id.Node) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	e, own := b.mu.of[n], b.mu.of[b.self].record.Addresses
	var list []string
	for _, a := range slices.Concat(e.reached, e.record.Addresses) {
		if !slices.Contains(list, a) && !slices.Contains(own, a) {
			list = append(list, a)
		}
	}
	return list
}

// Counters are those of all records that the book has.
func (b *Book) Counters() map[id.Node]uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := make(map[id.Node]uint64, len(b.mu.of))
	for n, e := range b.mu.of {
		if e.record.raw != nil {
			all[n] = e.record.Counter
		}
	}
	return all
}

// Newer are records that somebody lacks who has those with the given counters: some of them, if there are many.
func (b *Book) Newer(known map[id.Node]uint64) (records [][]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for n, e := range b.mu.of {
		if e.record.Counter > known[n] && len(records) < newerMax {
			records = append(records, e.record.raw)
		}
	}
	return records
}
