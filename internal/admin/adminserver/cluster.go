package adminserver

import (
	"context"

	"grange/internal/admin"
	"grange/internal/lib/id"
)

// Cluster is what the API needs of the cluster that the node is a member of. A node is named by its name, by its id, or
// by the beginning of that where it is unique. Its errors are of type [Error]: NotFound for an unknown node, Invalid
// with one line that says what to change, InUse for what others still need or what changed meanwhile, Unavailable while
// the cluster cannot decide.
//
// Assignments are staged: they are proposals until Apply takes all of them at once.
type Cluster interface {
	// Nodes lists the members, in the order of zones and ids.
	Nodes(ctx context.Context) ([]admin.NodeInfo, error)
	// Waiting lists the machines that used an invitation and are no members before somebody accepts them.
	Waiting(ctx context.Context) ([]admin.WaitingNode, error)
	// Accept makes a machine that waits a member; the layout gives it its place.
	Accept(ctx context.Context, node string) (admin.WaitingNode, error)
	// Block shuts a node out at once and for ever, whatever it holds or votes for, and stages that others do its work.
	Block(ctx context.Context, node string) (admin.Blocked, error)
	// Invite makes a token with which one machine may join.
	Invite(ctx context.Context, o admin.InviteOptions) (admin.Invitation, error)
	// Connect looks which member is at an address, and stays in touch with it from then on.
	Connect(ctx context.Context, address string) (admin.Connection, error)
	// Assign stages a change of a node's role.
	Assign(ctx context.Context, o admin.AssignOptions) (admin.NodeInfo, error)
	// Layout tells who holds what, and what Apply would change.
	Layout(ctx context.Context) (admin.LayoutView, error)
	// Apply makes the proposals hold, all or none, and gives the layout after it.
	Apply(ctx context.Context, o admin.ApplyOptions) (admin.LayoutView, error)
	// StageCopies stages how many copies of each block there are to be, where there are zones enough.
	StageCopies(ctx context.Context, copies int) (admin.LayoutView, error)
	// ChooseCopies says how many copies the blocks of a bucket are to have from now on; 0: as many as the cluster
	// keeps.
	ChooseCopies(ctx context.Context, b id.Bucket, copies int) error
	// Revert drops the proposals that an administrator or a joining node made.
	Revert(ctx context.Context) error
	// Rename gives a node another name; one that another node has is Exists.
	Rename(ctx context.Context, node, name string) (admin.NodeInfo, error)
	// Forget expels a node that holds nothing: it is InUse while a group or a layout names it. Its key gets nothing from
	// then on. A machine that waits is refused so.
	Forget(ctx context.Context, node string) error
	// Links tells how the lines from this node to the others are, in the order of [Cluster.Nodes].
	Links(ctx context.Context) ([]admin.Link, error)
	// Upgrade tells how far the cluster is on its way to a newer program.
	Upgrade(ctx context.Context) (admin.Upgrade, error)
	// FinishUpgrade lets the cluster write what only the new program reads. It is InUse while a node runs an older one.
	FinishUpgrade(ctx context.Context, o admin.FinishUpgradeOptions) (admin.Upgrade, error)
	// Recovery tells what is left when there is no majority; it is InUse while there is one.
	Recovery(ctx context.Context) (admin.Recovery, error)
	// Recover goes on without the lost nodes for good. All that are away must be named.
	Recover(ctx context.Context, lost []string) (admin.Recovery, error)
	// ReadStale lets the node answer reads from what it has while there is no majority, or not any more.
	ReadStale(ctx context.Context, on bool) error
}
