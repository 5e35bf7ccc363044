package admin

import (
	"net/http"
	"time"

	"grange/internal/lib/id"
)

// Bounds of an invitation, and of a capacity.
const (
	validForMin = time.Minute
	validForMax = 30 * 24 * time.Hour
	capacityMax = 1 << 60 // bytes, as the layout computes with
)

func (s *Server) listNodes(r *http.Request) (any, error) {
	nodes, err := s.o.Cluster.Nodes(r.Context())
	if err != nil {
		return nil, err
	}
	waiting, err := s.o.Cluster.Waiting(r.Context())
	return NodeList{Nodes: append([]NodeInfo{}, nodes...), Waiting: waiting}, err
}

func (s *Server) renameNode(r *http.Request) (any, error) {
	c, err := body[NodeChange](r)
	if err != nil {
		return nil, err
	}
	return s.o.Cluster.Rename(r.Context(), r.PathValue("node"), c.Name)
}

func (s *Server) forgetNode(r *http.Request) (any, error) {
	return nil, s.o.Cluster.Forget(r.Context(), r.PathValue("node"))
}

func (s *Server) acceptNode(r *http.Request) (any, error) {
	return s.o.Cluster.Accept(r.Context(), r.PathValue("node"))
}

func (s *Server) blockNode(r *http.Request) (any, error) {
	return s.o.Cluster.Block(r.Context(), r.PathValue("node"))
}

func (s *Server) invite(r *http.Request) (any, error) {
	n, err := body[NewInvitation](r)
	if err != nil {
		return nil, err
	}
	seconds := n.ValidForSeconds
	if seconds != 0 && !(seconds >= validForMin.Seconds() && seconds <= validForMax.Seconds()) {
		return nil, invalid("an invitation is valid for at least a minute and at most %d days", int(validForMax.Hours()/24))
	}
	return s.o.Cluster.Invite(r.Context(), InviteOptions{
		ValidFor: time.Duration(seconds * float64(time.Second)),
		Accept:   n.Accept,
	})
}

func (s *Server) connect(r *http.Request) (any, error) {
	c, err := body[NewConnection](r)
	if err != nil {
		return nil, err
	}
	return s.o.Cluster.Connect(r.Context(), c.Address)
}

func (s *Server) drainDisk(r *http.Request) (any, error) {
	d, err := body[DrainRequest](r)
	if err != nil {
		return nil, err
	}
	return s.o.DrainDisk(d.Disk, d.On)
}

func (s *Server) listLinks(r *http.Request) (any, error) {
	links, err := s.o.Cluster.Links(r.Context())
	return LinkList{Links: append([]Link{}, links...)}, err
}

func (s *Server) getLayout(r *http.Request) (any, error) {
	l, err := s.o.Cluster.Layout(r.Context())
	l.names(s.o.Names())
	return l, err
}

func (s *Server) assign(r *http.Request) (any, error) {
	o, err := body[AssignOptions](r)
	if err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.Node = r.PathValue("node")
	return s.o.Cluster.Assign(r.Context(), o)
}

func (o AssignOptions) validate() error {
	switch {
	case o == AssignOptions{}:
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

func (s *Server) applyLayout(r *http.Request) (any, error) {
	o, err := body[ApplyOptions](r)
	if err != nil {
		return nil, err
	}
	return s.o.Cluster.Apply(r.Context(), o)
}

// copiesMax is the most copies that one can ask for.
const copiesMax = 16

func (s *Server) stageCopies(r *http.Request) (any, error) {
	c, err := body[StagedCopies](r)
	if err != nil {
		return nil, err
	}
	if c.Copies < 1 || c.Copies > copiesMax {
		return nil, invalid("%d copies: keep 1 to %d, best 2 or 3", c.Copies, copiesMax)
	}
	l, err := s.o.Cluster.StageCopies(r.Context(), c.Copies)
	l.names(s.o.Names())
	return l, err
}

func (s *Server) revertLayout(r *http.Request) (any, error) {
	return nil, s.o.Cluster.Revert(r.Context())
}

func (s *Server) getUpgrade(r *http.Request) (any, error) { return s.o.Cluster.Upgrade(r.Context()) }

func (s *Server) finishUpgrade(r *http.Request) (any, error) {
	o, err := body[FinishUpgradeOptions](r)
	if err != nil {
		return nil, err
	}
	return s.o.Cluster.FinishUpgrade(r.Context(), o)
}
