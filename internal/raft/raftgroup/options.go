package raftgroup

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/raftgroup/leaseclock"
	"grange/internal/raft/transport"
)

// DefaultTick is the time between two ticks where [Options] do not say another.
const DefaultTick = 100 * time.Millisecond

// Options say how a host runs. Zero fields take the defaults.
type Options struct {
	// Store is where everything is kept. It must not be shared with another host.
	Store kv.Store
	// Node is this node.
	Node id.Node
	// Transport carries frames to other nodes; it may be nil for a node that is alone.
	Transport transport.Sender
	// Router and Caller let commands go to other nodes when this one has no replica of their group, or none that works. A
	// replica also asks the nodes that the Router names whether it is still wanted. Both may be nil for a node that is
	// alone.
	Router Router
	Caller transport.Caller
	// StreamCaller carries snapshots to other nodes, which serve them by Host.Streams. It may be nil for a node that is
	// alone.
	StreamCaller transport.StreamCaller
	// SnapshotBytesPerSecond bounds what this node sends of snapshots, so that a thin line is left for the rest; 0 is no
	// bound.
	SnapshotBytesPerSecond int64
	// Clock is what this node writes beside commands as a leader; see core.Clock. It is asked at each tick. nil: it
	// writes none.
	Clock func() core.Clock
	// Admits is asked about each command that another node wants to have in the log of a group, and with a nil command
	// about a change of its membership. An error keeps it out. Without Admits all may come.
	Admits func(from id.Node, g id.Group, command []byte) error
	// HasRoom tells whether the disk of the Store has room for so many bytes more, beside what the node keeps free.
	// Without it no snapshot is taken. nil means that there is always room.
	HasRoom func(bytes int64) bool
	// Shortage tells of disks that are full; nil: none is.
	Shortage Shortage
	// Logger gets what raft says at the debug level, and failures; nil drops it.
	Logger *slog.Logger
	// Events are called on what the operator or the node must know.
	Events Events
	// Tick is the unit of all timeouts; 0 means 100 ms.
	Tick time.Duration
	// Reads says how this node makes reads linearizable. Nodes of one cluster may differ.
	Reads ReadMode
	// PauseRisk and ReadClocks describe the machine; nil means the functions of package leaseclock.
	PauseRisk  func() string
	ReadClocks func() leaseclock.Reading
	// Core tunes each group. Its Group, Node, Boot, Reader, Logger, Leases, Now and PulseTicks are set by the host.
	Core core.Config
}

// Events are the host's reports. Each may be nil. They are called from the host's goroutines, must return soon and
// must not call the host.
type Events struct {
	// LeaderChanged says that a group has another leader or term; leader is 0 while there is none.
	LeaderChanged func(g id.Group, leader id.Replica, term uint64)
	// Quarantined says that a replica was set aside.
	Quarantined func(g id.Group, err error)
	// Removed says that the replica on this node was no member of its group any more and could go; its data was
	// destroyed.
	Removed func(g id.Group)
	// RolledBack says why the replica on this node has no part in its group any more: see package core, "Rolled back".
	// The cluster must give the node a new one.
	RolledBack func(g id.Group, r id.Replica, why string)
	// DiskStall says, with each tick, that a write has been pending for longer than 20 ticks. Until it has ended, the
	// node gives up the leadership of its groups and does not ask for any.
	DiskStall func(pending time.Duration)
	// Applied says that the state of a group, as this node's store gives it, is that of a log index now. It is called
	// after each batch, from the goroutines that apply, and once when the group is opened or a snapshot was installed.
	Applied func(g id.Group, index uint64)
	// SnapshotSent says that a transfer to a replica ended.
	SnapshotSent func(g id.Group, to id.Replica, err error)
	// SnapshotReceived says that a snapshot arrived whole and is going to be installed.
	SnapshotReceived func(g id.Group, index uint64)
	// SnapshotRefused says that the disk here could not take a snapshot. The replica stays as it was, and is offered
	// another soon.
	SnapshotRefused func(g id.Group, err error)
	// BadMessage says that a node sent what no correct node sends; it was dropped.
	BadMessage func(from id.Node, err error)
	// Committed says that a round of writes was committed: how many bytes, whether synced, and how long it took.
	Committed func(bytes int, sync bool, took time.Duration)
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Tick == 0 {
		o.Tick = DefaultTick
	}
	if o.Clock == nil {
		o.Clock = func() core.Clock { return 0 }
	}
	if o.PauseRisk == nil {
		o.PauseRisk = leaseclock.PauseRisk
	}
	if o.ReadClocks == nil {
		o.ReadClocks = leaseclock.Read
	}
	if o.HasRoom == nil {
		o.HasRoom = func(int64) bool { return true }
	}
	if o.Shortage == nil {
		o.Shortage = roomy{}
	}
	e := &o.Events
	if e.LeaderChanged == nil {
		e.LeaderChanged = func(id.Group, id.Replica, uint64) {}
	}
	if e.Quarantined == nil {
		e.Quarantined = func(id.Group, error) {}
	}
	if e.Removed == nil {
		e.Removed = func(id.Group) {}
	}
	if e.RolledBack == nil {
		e.RolledBack = func(id.Group, id.Replica, string) {}
	}
	if e.DiskStall == nil {
		e.DiskStall = func(time.Duration) {}
	}
	if e.Applied == nil {
		e.Applied = func(id.Group, uint64) {}
	}
	if e.SnapshotSent == nil {
		e.SnapshotSent = func(id.Group, id.Replica, error) {}
	}
	if e.SnapshotReceived == nil {
		e.SnapshotReceived = func(id.Group, uint64) {}
	}
	if e.SnapshotRefused == nil {
		e.SnapshotRefused = func(id.Group, error) {}
	}
	if e.BadMessage == nil {
		e.BadMessage = func(id.Node, error) {}
	}
	if e.Committed == nil {
		e.Committed = func(int, bool, time.Duration) {}
	}
	return o
}

// GroupConfig names a group and its first members.
type GroupConfig struct {
	ID           id.Group
	StateMachine StateMachine
	// Members are the first members, alike on all of them. They are looked at only when the store does not hold the
	// group yet. A node that is not among them joins as Replica and learns the membership from the leader.
	Members []Member
	Replica id.Replica
}

// Member is one replica of a group.
type Member struct {
	Replica id.Replica
	Node    id.Node
	Learner bool
}

// raftLogger passes on what raft logs, all of it at the debug level: what matters comes as an event. Like every
// raft.Logger it does not return from Fatal and Panic; the loop catches the panic and sets the group aside.
type raftLogger struct{ log *slog.Logger }

func (l raftLogger) say(text string) { l.log.Debug("raft", slog.String("message", text)) }

func (l raftLogger) Debug(v ...any)                   { l.say(fmt.Sprint(v...)) }
func (l raftLogger) Info(v ...any)                    { l.say(fmt.Sprint(v...)) }
func (l raftLogger) Warning(v ...any)                 { l.say(fmt.Sprint(v...)) }
func (l raftLogger) Error(v ...any)                   { l.say(fmt.Sprint(v...)) }
func (l raftLogger) Infof(format string, v ...any)    { l.say(fmt.Sprintf(format, v...)) }
func (l raftLogger) Warningf(format string, v ...any) { l.say(fmt.Sprintf(format, v...)) }
func (l raftLogger) Errorf(format string, v ...any)   { l.say(fmt.Sprintf(format, v...)) }
func (l raftLogger) Fatal(v ...any)                   { panic(fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(format string, v ...any)   { panic(fmt.Sprintf(format, v...)) }
func (l raftLogger) Panic(v ...any)                   { panic(fmt.Sprint(v...)) }
func (l raftLogger) Panicf(format string, v ...any)   { panic(fmt.Sprintf(format, v...)) }

// Debugf is called for every message in some states: the text is not made when nobody reads it.
func (l raftLogger) Debugf(format string, v ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.say(fmt.Sprintf(format, v...))
	}
}
