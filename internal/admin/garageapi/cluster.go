package garageapi

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

// garageVersion is the release whose API this is. Terraform providers read it from each node to choose their calls.
const garageVersion = "v2.2.0"

// clusterHealth has Grange's Raft groups as Garage's partitions: in both, each needs a quorum for writes.
type clusterHealth struct {
	Status           string `json:"status"`
	KnownNodes       int    `json:"knownNodes"`
	ConnectedNodes   int    `json:"connectedNodes"`
	StorageNodes     int    `json:"storageNodes"`
	StorageNodesUp   int    `json:"storageNodesUp"`
	Partitions       int    `json:"partitions"`
	PartitionsQuorum int    `json:"partitionsQuorum"`
	PartitionsAllOK  int    `json:"partitionsAllOk"`
}

// clusterOf also describes a node that is alone, whose status has no part about the cluster.
func clusterOf(s *admin.Status) *health.ClusterStatus {
	if s.Whole != nil {
		return s.Whole
	}
	self := health.NodeInfo{ID: s.Node, Name: s.Name, Address: s.Listeners["rpc"], Up: true}
	c := &health.ClusterStatus{Nodes: []health.NodeInfo{self}}
	for _, g := range s.Groups {
		group := health.GroupStatus{ID: g.ID}
		if g.Leader && g.Error == "" {
			group.Leader = s.Node
		}
		c.Groups = append(c.Groups, group)
	}
	return c
}

func healthOf(c *health.ClusterStatus, isReady bool) clusterHealth {
	h := clusterHealth{KnownNodes: len(c.Nodes), Partitions: len(c.Groups)}
	isUp := make(map[string]bool)
	for _, n := range c.Nodes {
		isUp[n.ID] = n.Up
		isStorage := n.Capacity > 0 || len(c.Nodes) == 1
		h.ConnectedNodes += countIf(n.Up)
		h.StorageNodes += countIf(isStorage)
		h.StorageNodesUp += countIf(isStorage && n.Up)
	}
	for _, g := range c.Groups {
		lacksMember := slices.ContainsFunc(g.Members, func(m health.GroupMember) bool { return !isUp[m.Node] || m.SetAside })
		h.PartitionsQuorum += countIf(g.Leader != "")
		h.PartitionsAllOK += countIf(g.Leader != "" && !lacksMember)
	}
	switch {
	case !isReady || h.PartitionsQuorum < h.Partitions:
		h.Status = "unavailable"
	case h.StorageNodesUp < h.StorageNodes || h.PartitionsAllOK < h.Partitions:
		h.Status = "degraded"
	default:
		h.Status = "healthy"
	}
	return h
}

func countIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func (a *API) measureHealth(r *http.Request) clusterHealth {
	notServing, _ := a.Ready()
	return healthOf(clusterOf(new(a.Status(r.Context()))), notServing == nil)
}

func (a *API) getHealth(r *http.Request) (any, error) { return a.measureHealth(r), nil }

// getHealthV1 also has the name that Garage 1 gave to storageNodesUp.
func (a *API) getHealthV1(r *http.Request) (any, error) {
	h := a.measureHealth(r)
	return struct {
		clusterHealth
		StorageNodesOK int `json:"storageNodesOk"`
	}{h, h.StorageNodesUp}, nil
}

type clusterStatus struct {
	LayoutVersion uint64       `json:"layoutVersion"`
	Nodes         []nodeStatus `json:"nodes"`
}

type nodeStatus struct {
	ID              string    `json:"id"`
	GarageVersion   string    `json:"garageVersion"`
	Addr            *string   `json:"addr"`
	Hostname        *string   `json:"hostname"`
	IsUp            bool      `json:"isUp"`
	LastSeenSecsAgo *int64    `json:"lastSeenSecsAgo"`
	Role            *nodeRole `json:"role"`
	Draining        bool      `json:"draining"`
}

type nodeRole struct {
	Zone     string   `json:"zone"`
	Tags     []string `json:"tags"`
	Capacity *int64   `json:"capacity"`
}

func (a *API) getStatus(r *http.Request) (any, error) {
	c := clusterOf(new(a.Status(r.Context())))
	answer := clusterStatus{LayoutVersion: c.Epoch}
	for _, n := range c.Nodes {
		node := nodeStatus{
			ID: n.ID, GarageVersion: garageVersion, Addr: nonZero(n.Address), Hostname: nonZero(n.Name), IsUp: n.Up,
		}
		if !n.Up && !n.Since.IsZero() {
			node.LastSeenSecsAgo = new(max(0, int64(time.Since(n.Since).Seconds())))
		}
		if n.Zone != "" {
			node.Role = &nodeRole{Zone: n.Zone, Tags: []string{}, Capacity: nonZero(n.Capacity)}
		}
		answer.Nodes = append(answer.Nodes, node)
	}
	return answer, nil
}

// checkDomain tells a reverse proxy whether to get a certificate for a name, as Caddy's on-demand TLS asks. Anyone may
// call it, so it reads only this node's replica of the catalog.
func (a *API) checkDomain(r *http.Request) (any, error) {
	domain := r.URL.Query().Get("domain")
	if !a.servesDomain(r, strings.ToLower(domain)) {
		return nil, badRequest("Domain '%s' is not managed by Grange", domain)
	}
	return plainText("Domain '" + domain + "' is managed by Grange"), nil
}

func (a *API) servesDomain(r *http.Request, host string) bool {
	for _, root := range a.S3RootDomains {
		if name, ok := strings.CutSuffix(host, "."+root); ok {
			_, err := findByGlobalAlias(a.Catalog.View(), name)
			return err == nil
		}
	}
	return host != "" && a.ServesName(r.Context(), host) == nil
}
