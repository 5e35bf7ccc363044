package adminserver

import (
	"net/http"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/id"
)

// useNodeNames puts the names of nodes into what a layout warns of.
func useNodeNames(l *admin.LayoutView, n admin.Names) {
	for i, t := range l.Warnings {
		l.Warnings[i] = n.In(t)
	}
	if l.Staged == nil {
		return
	}
	for _, texts := range [][]string{l.Staged.Problems, l.Staged.Warnings} {
		for i, t := range texts {
			texts[i] = n.In(t)
		}
	}
}

// Bounds of an invitation, and of a capacity.
const (
	validForMin = time.Minute
	validForMax = 30 * 24 * time.Hour
	capacityMax = 1 << 60 // bytes, as the layout computes with
)

func (s *Server) listNodes(r *http.Request) (admin.NodeList, error) {
	nodes, err := s.o.Cluster.Nodes(r.Context())
	if err != nil {
		return admin.NodeList{}, err
	}
	waiting, err := s.o.Cluster.Waiting(r.Context())
	return admin.NodeList{Nodes: append([]admin.NodeInfo{}, nodes...), Waiting: waiting}, err
}

func (s *Server) renameNode(r *http.Request, c admin.NodeChange) (admin.NodeInfo, error) {
	return s.o.Cluster.Rename(r.Context(), r.PathValue("node"), c.Name)
}

func (s *Server) forgetNode(r *http.Request) error {
	return s.o.Cluster.Forget(r.Context(), r.PathValue("node"))
}

func (s *Server) acceptNode(r *http.Request) (admin.WaitingNode, error) {
	return s.o.Cluster.Accept(r.Context(), r.PathValue("node"))
}

func (s *Server) blockNode(r *http.Request) (admin.Blocked, error) {
	return s.o.Cluster.Block(r.Context(), r.PathValue("node"))
}

func (s *Server) invite(r *http.Request, n admin.NewInvitation) (admin.Invitation, error) {
	seconds := n.ValidForSeconds
	if seconds != 0 && !(seconds >= validForMin.Seconds() && seconds <= validForMax.Seconds()) {
		return admin.Invitation{}, invalid("an invitation is valid for at least a minute and at most %d days",
			int(validForMax.Hours()/24))
	}
	return s.o.Cluster.Invite(r.Context(), admin.InviteOptions{
		ValidFor: time.Duration(seconds * float64(time.Second)),
		Accept:   n.Accept,
	})
}

func (s *Server) connect(r *http.Request, c admin.NewConnection) (admin.Connection, error) {
	return s.o.Cluster.Connect(r.Context(), c.Address)
}

func (s *Server) drainDisk(r *http.Request, d admin.DrainRequest) (admin.Disk, error) {
	return s.o.DrainDisk(d.Disk, d.On)
}

func (s *Server) listLinks(r *http.Request) (admin.LinkList, error) {
	links, err := s.o.Cluster.Links(r.Context())
	return admin.LinkList{Links: append([]admin.Link{}, links...)}, err
}

func (s *Server) getLayout(r *http.Request) (admin.LayoutView, error) {
	l, err := s.o.Cluster.Layout(r.Context())
	useNodeNames(&l, s.o.Names())
	return l, err
}

func (s *Server) assign(r *http.Request, o admin.AssignOptions) (admin.NodeInfo, error) {
	if err := validateAssign(o); err != nil {
		return admin.NodeInfo{}, err
	}
	o.Node = r.PathValue("node")
	return s.o.Cluster.Assign(r.Context(), o)
}

func validateAssign(o admin.AssignOptions) error {
	switch {
	case o == admin.AssignOptions{}:
		return invalid("name what to change: zone, capacity or witness")
	case o.Zone != nil && !id.ValidZone(*o.Zone):
		return invalid("zone %q: use 1 to %d letters, digits, dots, hyphens and underscores", *o.Zone, id.ZoneMax)
	case o.Capacity != nil && (*o.Capacity < 0 || *o.Capacity > capacityMax):
		return invalid("capacity %d: give 0 to %d bytes", *o.Capacity, int64(capacityMax))
	case o.Capacity != nil && *o.Capacity > 0 && o.Witness != nil && *o.Witness:
		return invalid("a witness stores no blocks: give a capacity or make it a witness")
	}
	return nil
}

func (s *Server) applyLayout(r *http.Request, o admin.ApplyOptions) (admin.LayoutView, error) {
	return s.o.Cluster.Apply(r.Context(), o)
}

// copiesMax is the most copies that one can ask for.
const copiesMax = 16

func (s *Server) stageCopies(r *http.Request, c admin.StagedCopies) (admin.LayoutView, error) {
	if c.Copies < 1 || c.Copies > copiesMax {
		return admin.LayoutView{}, invalid("%d copies: keep 1 to %d, best 2 or 3", c.Copies, copiesMax)
	}
	l, err := s.o.Cluster.StageCopies(r.Context(), c.Copies)
	useNodeNames(&l, s.o.Names())
	return l, err
}

func (s *Server) revertLayout(r *http.Request) error {
	return s.o.Cluster.Revert(r.Context())
}

func (s *Server) getUpgrade(r *http.Request) (admin.Upgrade, error) {
	return s.o.Cluster.Upgrade(r.Context())
}

func (s *Server) finishUpgrade(r *http.Request, o admin.FinishUpgradeOptions) (admin.Upgrade, error) {
	u, err := s.o.Cluster.FinishUpgrade(r.Context(), o)
	if err == nil && s.o.Files != nil {
		// Before the operator's next command can change a group. After a failure, each node tries again by itself.
		_ = s.o.Files.StoreMountNames(r.Context())
	}
	return u, err
}
