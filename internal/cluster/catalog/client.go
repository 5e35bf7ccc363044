package catalog

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/panics"
	"grange/internal/raft/raftgroup"
)

// Client is how the rest of the program uses the catalog. Its methods may be called concurrently.
//
// A change is a method that takes a ctx. When it returns nil, or an error of this package, the change was decided, and
// holds on every node. After another error the outcome is unknown; every change may be repeated, and answers then as if
// it came second.
type Client struct {
	proposer raftgroup.Proposer
	view     View
	fence    Fence
	with     []SettingChange // see With
}

// Fence is the command by which an index group refuses, from then on, what was decided on an older revision of the
// catalog.
type Fence func(revision uint64) []byte

// NewClient is a client whose commands go through p and whose reads go to r, the local replica's store. Without a fence
// nothing may be decided by [View.Basis].
func NewClient(p raftgroup.Proposer, r kv.Reader, fence Fence) *Client {
	v := NewView(raftgroup.StateSpace(id.SystemGroup), r)
	v.cache, v.memo = newCache(), new(memo)
	v.keyCheck = new(atomic.Pointer[KeyCheck])
	return &Client{proposer: p, view: v, fence: fence}
}

// View reads the local replica as it is, which may lag behind: for what is only shown, or checked again.
func (c *Client) View() View {
	panics.Failpoint()
	return c.view
}

// Read waits until the local replica has everything that was acknowledged before the call, and gives a View of it:
// its reads are linearizable. Within barrier.Share, that is everything acknowledged before the request.
func (c *Client) Read(ctx context.Context) (View, error) {
	panics.Failpoint()
	cross := func(ctx context.Context) error { return c.proposer.Barrier(ctx, id.SystemGroup) }
	if err := barrier.Cross(ctx, c.BarrierKey(id.SystemGroup), cross); err != nil {
		return View{}, fmt.Errorf("read catalog: %w", err)
	}
	return c.view, nil
}

// BarrierKey names the barriers of a group of this client's cluster, on this node.
func (c *Client) BarrierKey(g id.Group) barrier.Key {
	return barrier.Key{Group: g, Replicas: c.view.keyCheck}
}

// propose carries out a command and gives its result.
func (c *Client) propose(ctx context.Context, cmd *catalogpb.Command) (*catalogpb.Result, error) {
	if len(c.with) > 0 {
		changes := []*catalogpb.Command{cmd}
		for _, s := range c.with {
			changes = append(changes, s.command())
		}
		cmd = &catalogpb.Command{Change: &catalogpb.Command_Batch{Batch: &catalogpb.Batch{Changes: changes}}}
	}
	if c.fence != nil && narrows(cmd) {
		return c.narrow(ctx, cmd)
	}
	return c.send(ctx, cmd)
}

// Allow is format.ErrNotYet when the cluster may not write yet what needs the given format. The group is asked only
// before something is refused, and never about the first format.
func (c *Client) Allow(ctx context.Context, needed uint32) error {
	if needed <= format.One {
		return nil
	}
	if f, err := c.view.Format(); err == nil && f >= needed {
		return nil
	}
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	f, err := v.Format()
	if err != nil {
		return err
	}
	return format.Check(f, needed)
}

// send sends a command and reads its result. Text that is not UTF-8 cannot be in any name, and is refused here, as is
// what older programs in the cluster could not read.
func (c *Client) send(ctx context.Context, cmd *catalogpb.Command) (*catalogpb.Result, error) {
	if err := c.Allow(ctx, needs(cmd)); err != nil {
		return nil, err
	}
	cmd.Version = versionFor(cmd.GetCreateKey().GetUser())
	if cmd.TimeMs == 0 { // else it is made as it once was
		cmd.TimeMs = time.Now().UnixMilli()
	}
	c.conceal(cmd)
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(cmd)
	if err != nil {
		return nil, refuse(ErrInvalid, "a name is not UTF-8")
	}
	answer, err := c.proposer.Propose(ctx, id.SystemGroup, raw)
	barrier.NoteWrite(ctx, id.SystemGroup)
	if err != nil {
		barrier.Forget(ctx, id.SystemGroup) // the replica here may not have the command yet
		return nil, fmt.Errorf("change catalog: %w", err)
	}
	return decodeResult(answer)
}

// do is propose where only success counts.
func (c *Client) do(ctx context.Context, cmd *catalogpb.Command) error {
	_, err := c.propose(ctx, cmd)
	return err
}
