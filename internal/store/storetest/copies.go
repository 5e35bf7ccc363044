package storetest

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// copies is the block store of one node of a cluster: every disk that can be reached keeps a copy of every block. It is
// the plainest twin of block/replicated: what a node misses while it is away stays missing.
type copies struct {
	cluster *Cluster
	node    *Node
}

// reachable are the nodes with disks, this one first.
func (c *copies) reachable() (list []*Node) {
	for _, n := range c.cluster.Nodes {
		if n.Disk != nil && (n == c.node || n.up.Load() && c.node.up.Load()) {
			list = append(list, n)
		}
	}
	slices.SortStableFunc(list, func(a, b *Node) int {
		if (a == c.node) == (b == c.node) {
			return 0
		}
		if a == c.node {
			return -1
		}
		return 1
	})
	return list
}

// Put implements block.Store.
func (c *copies) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	for _, n := range c.reachable() {
		if err := n.Disk.Put(ctx, addr, epoch, data); err != nil {
			return err
		}
	}
	return nil
}

// ReadAt implements block.Store.
func (c *copies) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (n int, err error) {
	err = block.ErrNotFound
	for _, at := range c.reachable() {
		if n, err = at.Disk.ReadAt(ctx, addr, dst, off); err == nil {
			return n, nil
		}
	}
	return 0, err
}

// Stat implements block.Store.
func (c *copies) Stat(ctx context.Context, addr block.Address) (info block.Info, err error) {
	err = block.ErrNotFound
	for _, at := range c.reachable() {
		if info, err = at.Disk.Stat(ctx, addr); err == nil {
			return info, nil
		}
	}
	return info, err
}

// Delete implements block.Store: at all nodes that can be reached.
func (c *copies) Delete(ctx context.Context, addr block.Address, condemned block.Epoch) error {
	for _, n := range c.reachable() {
		if err := n.Disk.Delete(ctx, addr, condemned); err != nil {
			return err
		}
	}
	return nil
}

// Each implements block.Store for the tests that count: the blocks of all disks, each once.
func (c *copies) Each(ctx context.Context, from id.Hash, f func(block.Info) bool) error {
	all := map[block.Address]block.Info{}
	for _, n := range c.reachable() {
		if err := n.Disk.Each(ctx, from, func(i block.Info) bool { all[i.Address] = i; return true }); err != nil {
			return err
		}
	}
	list := make([]block.Info, 0, len(all))
	for _, i := range all {
		list = append(list, i)
	}
	slices.SortFunc(list, func(a, b block.Info) int {
		if c := bytes.Compare(a.Hash[:], b.Hash[:]); c != 0 {
			return c
		}
		return cmp.Compare(a.Bucket, b.Bucket)
	})
	for _, i := range list {
		if !f(i) {
			break
		}
	}
	return nil
}
