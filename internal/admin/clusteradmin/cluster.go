// Package clusteradmin carries out the admin API's operations on the cluster: nodes, layout, upgrades and recovery.
package clusteradmin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/recovery"
	"grange/internal/cluster/relay"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/ops/health"
	"grange/internal/raft/raftgroup"
	tlsnet "grange/internal/raft/transport/tls"
)

// Options connect a Service to its node.
type Options struct {
	Self      id.Node
	Started   time.Time
	Catalog   *catalog.Client
	Members   *membership.Directory
	Groups    *raftgroup.Host
	Network   *relay.Network
	Discovery *discovery.Service
	Recovery  *recovery.Coordinator
	Quorum    *quorum.Monitor
	// StoredBytes is the size of the blocks on this node.
	StoredBytes func() int64
	// OwnReport is the status of this node, and OwnRepair that of its repair.
	OwnReport func(context.Context) health.NodeReport
	OwnRepair func() repair.Report
}

// Service implements adminserver.Cluster.
type Service struct {
	o      Options
	staged atomic.Pointer[membership.Staged] // as it was computed last; nil: it was applied
}

// New returns the Service of a node that knows its cluster.
func New(o Options) *Service { return &Service{o: o} }

// Fresh is the state of the catalog that includes everything that was acknowledged.
func (c *Service) Fresh(ctx context.Context) (*membership.State, error) {
	if _, err := c.o.Catalog.Read(ctx); err != nil {
		return nil, err
	}
	if err := c.o.Members.Refresh(); err != nil {
		return nil, err
	}
	return c.o.Members.State(), nil
}

// FreshForChange is Fresh for what changes the cluster itself: a gateway is told at once what the others would refuse.
func (c *Service) FreshForChange(ctx context.Context) (*membership.State, error) {
	s, err := c.Fresh(ctx)
	if err == nil && !s.Decides(c.o.Self) {
		err = catalog.ErrNotHere
	}
	return s, err
}

// Nodes implements adminserver.Cluster. It answers from memory, so that it works while the cluster cannot decide.
func (c *Service) Nodes(ctx context.Context) ([]admin.NodeInfo, error) {
	s := c.o.Members.State()
	stats := map[id.Node]tlsnet.PeerStats{}
	for _, p := range c.o.Network.Stats() {
		stats[p.Node] = p
	}
	leaders := c.leaders(ctx)
	out := []admin.NodeInfo{}
	for _, n := range membership.NodesByZone(s) {
		info := toNodeInfo(s, n)
		info.Leader = leaders[n.ID]
		if n.ID == c.o.Self {
			info.Self, info.Up, info.Since = true, true, c.o.Started
		} else if p, ok := stats[n.ID]; ok {
			info.Up, info.Since, info.Error, info.RTTSeconds = p.State == tlsnet.Up, p.Since, p.Err, p.RTT.Seconds()
		}
		out = append(out, info)
	}
	return out, nil
}

func toNodeInfo(s *membership.State, n catalog.Node) admin.NodeInfo {
	info := admin.NodeInfo{
		ID: n.ID.String(), Name: n.Name, Role: n.Role(), Proposal: n.Proposed, Address: n.Address, Version: n.Version,
		Blocked: s.Expelled(n.ID),
	}
	for _, holders := range s.Layout().Partitions {
		if slices.Contains(holders, n.ID) {
			info.Partitions++
		}
	}
	for _, g := range s.Groups {
		for _, m := range g.Members {
			switch {
			case m.Node != n.ID:
			case m.Learner:
				info.Learner++
			default:
				info.Voter++
			}
		}
	}
	return info
}

// leaders counts the groups that each node leads, as far as this node's replicas know.
func (c *Service) leaders(ctx context.Context) map[id.Node]int {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	count := map[id.Node]int{}
	for _, g := range c.o.Groups.Groups() {
		s, err := c.o.Groups.Status(ctx, g)
		if err != nil {
			continue
		}
		for _, m := range s.Members {
			if m.Replica == s.Leader {
				count[m.Node]++
			}
		}
	}
	return count
}

// Invite implements adminserver.Cluster.
func (c *Service) Invite(ctx context.Context, o admin.InviteOptions) (admin.Invitation, error) {
	if _, err := c.FreshForChange(ctx); err != nil {
		return admin.Invitation{}, err
	}
	t, err := membership.Invite(ctx, c.o.Catalog, c.o.Self, membership.InviteOptions{
		Addresses: c.o.Discovery.InviteAddresses(), ValidFor: o.ValidFor, Accepts: o.Accept,
	})
	if err != nil {
		return admin.Invitation{}, err
	}
	return admin.Invitation{
		Token: t.String(), Expires: t.Expires, Addresses: t.Addresses,
		Warnings: discovery.InviteWarnings(c.o.Discovery.Book().Own().Addresses, c.o.Discovery.Port()),
	}, nil
}

// FindNode is the node of a name, of an id, or of the beginning of one. A log has both, as in bob/747d82b6.
func FindNode(s *membership.State, name string) (catalog.Node, error) {
	if called, short, both := strings.Cut(name, "/"); both {
		n, err := FindNode(s, short)
		if err == nil && n.Name != called {
			err = &admin.Error{
				Code:    admin.NotFound,
				Message: fmt.Sprintf("node %s is not called %s any more", short, called),
			}
		}
		return n, err
	}
	var found []catalog.Node
	for _, n := range membership.NodesByZone(s) {
		if n.Name != "" && strings.EqualFold(n.Name, name) {
			return n, nil
		}
		if name != "" && strings.HasPrefix(n.ID.String(), strings.ToLower(name)) {
			found = append(found, n)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return catalog.Node{}, &admin.Error{
			Code:    admin.NotFound,
			Message: fmt.Sprintf("there is no node %q: \"grange node list\" names them", name),
		}
	default:
		return catalog.Node{}, &admin.Error{
			Code:    admin.Invalid,
			Message: fmt.Sprintf("%d nodes begin with %q: give more of the id", len(found), name),
		}
	}
}

// Rename implements adminserver.Cluster.
func (c *Service) Rename(ctx context.Context, node, name string) (admin.NodeInfo, error) {
	s, err := c.FreshForChange(ctx)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	n, err := FindNode(s, node)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	if err := c.o.Catalog.NameNode(ctx, n.ID, name); err != nil {
		return admin.NodeInfo{}, err
	}
	if s, err = c.Fresh(ctx); err != nil {
		return admin.NodeInfo{}, err
	}
	return toNodeInfo(s, s.Nodes[n.ID]), nil
}

// Forget implements adminserver.Cluster.
func (c *Service) Forget(ctx context.Context, name string) error {
	s, err := c.FreshForChange(ctx)
	if err != nil {
		return err
	}
	if w, ok := findWaiting(s, name); ok {
		return membership.Refuse(ctx, c.o.Catalog, w)
	}
	n, err := FindNode(s, name)
	if err != nil {
		return err
	}
	if err := c.mayGo(ctx, s, n.ID); err != nil {
		return err
	}
	return membership.Forget(ctx, c.o.Catalog, s, n.ID)
}

// Links implements adminserver.Cluster.
func (c *Service) Links(context.Context) ([]admin.Link, error) {
	s := c.o.Members.State()
	stats := map[id.Node]tlsnet.PeerStats{}
	for _, p := range c.o.Network.Stats() {
		stats[p.Node] = p
	}
	links := []admin.Link{}
	for _, n := range membership.NodesByZone(s) {
		if p, ok := stats[n.ID]; ok {
			links = append(links, toLink(n, p))
		}
	}
	return links, nil
}

func toLink(n catalog.Node, p tlsnet.PeerStats) admin.Link {
	l := admin.Link{
		Node: n.ID.String(), Name: n.Name, Zone: n.Zone, Address: p.Address, Up: p.State == tlsnet.Up, Since: p.Since,
		Error:      p.Err,
		RTTSeconds: p.RTT.Seconds(), JitterSeconds: p.RTTVar.Seconds(), Segments: p.Segments, Resent: p.Resent,
		SentBytes:     p.SentBytes(),
		ReceivedBytes: p.ReceivedBytes(),
	}
	for _, q := range p.Streams {
		l.SentBytes += q.SentBytes
		l.ReceivedBytes += q.ReceivedBytes
		l.QueuedBytes += int64(q.QueuedBytes)
		l.Dropped += q.Dropped
	}
	return l
}
