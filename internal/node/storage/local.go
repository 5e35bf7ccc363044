// Package storage opens a node's metadata store and block directories, waits for free space where a disk is too full
// for that, drains disks, and tells how full they are.
package storage

import (
	"context"
	"log/slog"
	"sync/atomic"

	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/diskspace"
	"grange/internal/lib/kv"
	"grange/internal/lib/runstate"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// Options connect a Local to its node.
type Options struct {
	Config *config.Config
	Dir    *datadir.Dir
	State  *runstate.State
	// Go runs a loop until Ended is over, and Later adds what is closed after all loops have ended.
	Go     func(what string, loop func(context.Context) error)
	Later  func(func() error)
	Ended  context.Context
	Logger *slog.Logger
}

// Local is the storage of one node.
type Local struct {
	// Meta, Room and Growth are set by OpenMeta.
	Meta   *kv.DB
	Room   *diskspace.Monitor
	Growth *diskspace.Growth
	// Blocks is set by OpenBlocks.
	Blocks *disk.Store

	o      Options
	opened atomic.Pointer[disk.Store] // Blocks, for those that may come before it
}

// New returns a Local that has opened nothing yet.
func New(o Options) *Local { return &Local{o: o} }
