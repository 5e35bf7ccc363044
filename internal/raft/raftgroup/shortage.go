package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

// ErrFull reports a command that could not be agreed on, because the disks of too many replicas are full. It was not
// carried out.
var ErrFull = errors.New("raftgroup: the disks of too many replicas are full")

// Shortage is what a host must know of disks without room. It is asked often, and answers from memory.
//
// A replica whose disk is full promises nothing that it could not keep: it does not take the entries of a leader
// elsewhere, as if they were lost on their way, and is brought up to date when there is room. It still votes, and
// answers reads as far as it has come.
type Shortage interface {
	// Takes tells whether the log of a group may grow here by so many bytes.
	Takes(g id.Group, bytes int) bool
	// Deaf tells whether a node, this one or another, takes nothing of the group's log at present. Sending it would be
	// for nothing.
	Deaf(n id.Node, g id.Group) bool
	// Refuses tells that so many disks are full that no command can be agreed on. Each fails with ErrFull then.
	Refuses(g id.Group) bool
}

// roomy is the answer where nobody looks.
type roomy struct{}

func (roomy) Takes(id.Group, int) bool    { return true }
func (roomy) Deaf(id.Node, id.Group) bool { return false }
func (roomy) Refuses(id.Group) bool       { return false }

// A full disk may have room again in a moment: whoever makes room, by compaction, needs some for it first.
const (
	fullPatience = 3 * time.Second
	fullLook     = 20 * time.Millisecond
)

// mayPropose tells why no command of the group may begin here. It waits for a shortage to pass.
func (h *Host) mayPropose(ctx context.Context, g id.Group) error {
	for end := time.Now().Add(fullPatience); h.opt.Shortage.Refuses(g) && time.Now().Before(end); {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(fullLook):
		}
	}
	switch {
	case h.opt.Shortage.Refuses(g):
		return fmt.Errorf("group %s: %w", g, ErrFull)
	case h.opt.Router != nil && h.opt.Shortage.Deaf(h.opt.Node, g):
		// The answer comes with the apply, which would wait for room.
		return fmt.Errorf("%w: %s: the disk here is full, and the replica does not follow", ErrUnknownGroup, g)
	default:
		return nil
	}
}

// isLog tells whether a message brings entries of a leader, or tells where they go on.
func isLog(m core.Message) bool { return m.Raft.GetType() == raftpb.MsgApp }

// takes tells whether what came from another node is taken.
func (h *Host) takes(p core.Parcel) bool {
	if !isLog(p.Message) {
		return true
	}
	bytes := 0
	for _, e := range p.Message.Raft.GetEntries() {
		bytes += len(e.GetData())
	}
	return h.opt.Shortage.Takes(p.Group, bytes)
}
