// Package scratch makes a temporary store of one replica, into which a backup is restored to be read.
//
// The store has the real catalog and index, without consensus and without durability. It keeps no blocks: it reads them
// from the backup when they are needed, so it takes the disk space of the metadata only. Its encryption key is random
// and lives in memory, so that what a crash leaves behind is as protected as the original.
package scratch

import (
	"context"
	"fmt"
	"sync"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/lru"
	"grange/internal/lib/seal"
	"grange/internal/raft/raftgroup"
	"grange/internal/store"
)

// Options are the parts of a scratch store.
type Options struct {
	// DB is an empty database for the metadata.
	DB kv.Store
	// ReadBlock returns the verified content of a block.
	ReadBlock func(context.Context, id.Hash) ([]byte, error)
	// Full reports that the disk of DB is short of space, which fails further writes. Default: never.
	Full func() bool
}

// New makes an empty store and returns it with its catalog. Nothing runs in the background.
func New(ctx context.Context, o Options) (*store.Store, *catalog.Client, error) {
	groups := &localGroups{db: o.DB, applied: map[id.Group]uint64{}, machines: map[id.Group]raftgroup.StateMachine{
		id.SystemGroup:     catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)),
		id.FirstIndexGroup: index.NewMachine(raftgroup.StateSpace(id.FirstIndexGroup)),
	}}
	client := catalog.NewClient(groups, o.DB, replica.Fence)
	ring := seal.NewRing(seal.NewKey())
	client.SetSecrets(ring)
	only := catalog.Node{ID: id.Node{1}, Zone: "scratch", Capacity: 1 << 40}
	if _, err := client.Init(ctx, catalog.InitOptions{First: only, IndexGroups: 1, Copies: 1}); err != nil {
		return nil, nil, fmt.Errorf("make the catalog of a scratch store: %w", err)
	}
	return store.New(store.Options{
		Replicas: replica.New(replica.Options{Proposer: groups, State: o.DB, Catalog: client}),
		Blocks:   &backedBlocks{read: o.ReadBlock, recent: lru.Cache[id.Hash, []byte]{MaxCost: cachedBlocks}},
		Catalog:  client, Ring: ring, Full: o.Full,
		Settings: store.Settings{ReadMemory: 2 * block.SizeMax},
	}), client, nil
}

// localGroups is a raftgroup.Proposer that applies each command at once.
type localGroups struct {
	db       kv.Store
	machines map[id.Group]raftgroup.StateMachine

	mu      sync.Mutex
	applied map[id.Group]uint64
}

// Propose implements raftgroup.Proposer.
func (g *localGroups) Propose(ctx context.Context, group id.Group, command []byte) ([]byte, error) {
	if err := g.Barrier(ctx, group); err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	batch := g.db.NewBatch()
	defer batch.Close()
	g.applied[group]++
	result, err := g.machines[group].Apply(batch, raftgroup.Entry{Index: g.applied[group], Command: command})
	if err != nil {
		return nil, err
	}
	return result, batch.Commit(false)
}

// Barrier implements raftgroup.Proposer.
func (g *localGroups) Barrier(ctx context.Context, group id.Group) error {
	if g.machines[group] == nil {
		return fmt.Errorf("group %d: %w", group, raftgroup.ErrUnknownGroup)
	}
	return ctx.Err()
}

// cachedBlocks is how many blocks stay in memory, because readers take a block in several pieces.
const cachedBlocks = 3

// backedBlocks is a block.Store whose blocks are all in a backup.
type backedBlocks struct {
	read func(context.Context, id.Hash) ([]byte, error)

	mu     sync.Mutex // held while a block is read, so that it is read once
	recent lru.Cache[id.Hash, []byte]
}

func (b *backedBlocks) get(ctx context.Context, hash id.Hash) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if data, ok := b.recent.Get(hash); ok {
		return data, nil
	}
	data, err := b.read(ctx, hash)
	if err != nil {
		return nil, err
	}
	b.recent.Put(hash, data)
	return data, nil
}

// ReadAt implements block.Store.
func (b *backedBlocks) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	data, err := b.get(ctx, addr.Hash)
	if err != nil {
		return 0, err
	}
	return copy(dst, data[min(off, int64(len(data))):]), nil
}

// Stat implements block.Store.
func (b *backedBlocks) Stat(ctx context.Context, addr block.Address) (block.Info, error) {
	data, err := b.get(ctx, addr.Hash)
	return block.Info{Address: addr, Size: len(data)}, err
}

// Put implements block.Store. What a restore puts comes from the backup, and stays there.
func (*backedBlocks) Put(context.Context, block.Address, block.Epoch, []byte) error { return nil }

// Delete implements block.Store. The backup is never changed.
func (*backedBlocks) Delete(context.Context, block.Address, block.Epoch) error { return nil }

// Each implements block.Store. No block is local.
func (*backedBlocks) Each(context.Context, id.Hash, func(block.Info) bool) error { return nil }
