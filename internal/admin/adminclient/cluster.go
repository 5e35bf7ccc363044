package adminclient

import (
	"context"
	"fmt"
	"net/url"

	"grange/internal/admin"
	"grange/internal/ops/timeseries"
)

// Ready fails unless the node serves requests. With write, it also fails while the node refuses writes.
func (c *Client) Ready(ctx context.Context, write bool) (admin.Health, error) {
	query := url.Values{}
	if write {
		query.Set("write", "true")
	}
	return fetch(ctx, c, admin.OpReady, query)
}

// Status gets the status of the node and its cluster.
func (c *Client) Status(ctx context.Context) (admin.Status, error) {
	s, err := fetch(ctx, c, admin.OpStatus, nil)
	if s.Whole != nil && s.Whole.Hints == nil { // an older node sends only the old name
		s.Whole.Hints = s.Whole.Owed
	}
	return s, err
}

// History gets the time series of a node, or of the whole cluster if node is empty.
func (c *Client) History(ctx context.Context, span timeseries.Span, node string) (admin.History, error) {
	return fetch(ctx, c, admin.OpHistory, url.Values{"span": {string(span)}, "node": {node}})
}

// Invite creates a single-use join token.
func (c *Client) Invite(ctx context.Context, o admin.InviteOptions) (admin.Invitation, error) {
	return call(ctx, c, admin.OpInvite, admin.NewInvitation{ValidForSeconds: o.ValidFor.Seconds(), Accept: o.Accept}, nil)
}

// Connect gives the node the address of another node of the cluster.
func (c *Client) Connect(ctx context.Context, address string) (admin.Connection, error) {
	return call(ctx, c, admin.OpConnect, admin.NewConnection{Address: address}, nil)
}

// Rename renames a node.
func (c *Client) Rename(ctx context.Context, node, name string) (admin.NodeInfo, error) {
	return call(ctx, c, admin.OpRename, admin.NodeChange{Name: name}, nil, node)
}

// Assign stages a change of the role of o.Node.
func (c *Client) Assign(ctx context.Context, o admin.AssignOptions) (admin.NodeInfo, error) {
	return call(ctx, c, admin.OpAssign, o, nil, o.Node)
}

// StageCopies stages a change of the cluster's replication factor.
func (c *Client) StageCopies(ctx context.Context, copies int) (admin.LayoutView, error) {
	return call(ctx, c, admin.OpStageCopies, admin.StagedCopies{Copies: copies}, nil)
}

// Recover restores the quorum by permanently removing the lost nodes.
func (c *Client) Recover(ctx context.Context, lost []string) (admin.Recovery, error) {
	return call(ctx, c, admin.OpRecover, admin.RecoverRequest{Lost: lost}, nil)
}

// ReadStale allows or forbids stale reads on the node while there is no quorum.
func (c *Client) ReadStale(ctx context.Context, on bool) error {
	return errorOf(call(ctx, c, admin.OpReadStale, admin.StaleReads{On: on}, nil))
}

// DrainDisk starts or stops moving the blocks of a disk to the node's other disks.
func (c *Client) DrainDisk(ctx context.Context, disk string, on bool) (admin.Disk, error) {
	return call(ctx, c, admin.OpDrainDisk, admin.DrainRequest{Disk: disk, On: on}, nil)
}

// TellWorker pauses, resumes or runs a worker of the node.
func (c *Client) TellWorker(ctx context.Context, name string, a admin.WorkerAction) (admin.Worker, error) {
	return c.controlWorker(ctx, name, a, nil)
}

// TellWorkerAt pauses, resumes or runs a worker of any node.
func (c *Client) TellWorkerAt(ctx context.Context, node string, o admin.WorkerOrder) error {
	return errorOf(c.controlWorker(ctx, o.Worker, o.Action, url.Values{"node": {node}}))
}

func (c *Client) controlWorker(
	ctx context.Context, name string, a admin.WorkerAction, query url.Values,
) (admin.Worker, error) {
	switch a {
	case admin.PauseWorker:
		return fetch(ctx, c, admin.OpPauseWorker, query, name)
	case admin.ResumeWorker:
		return fetch(ctx, c, admin.OpResumeWorker, query, name)
	case admin.RunWorker:
		return fetch(ctx, c, admin.OpRunWorker, query, name)
	default:
		return admin.Worker{}, &admin.Error{Code: admin.NotFound, Message: fmt.Sprintf("there is no worker action %q", a)}
	}
}
