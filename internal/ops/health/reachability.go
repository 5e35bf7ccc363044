package health

import (
	"fmt"
	"slices"
	"strconv"
)

// Reachability is where the nodes are reached from the internet, as nodes of other zones measure it.
type Reachability struct {
	Nodes []PublicNode `json:"nodes"`
}

// PublicNode is a node as the internet sees it.
type PublicNode struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	Zone string `json:"zone"`
	// State is serving, starting, unhealthy, draining, stopping, silent, recovering or unknown.
	State     string          `json:"state"`
	Addresses []PublicAddress `json:"addresses"`
}

// Label is how people call the node.
func (n PublicNode) Label() string { return Called(n.Name, n.Node) }

// PublicAddress is a public address of a node.
type PublicAddress struct {
	Address string `json:"address"`
	// Source says how the node knows it: setting, rpc, interface or peers.
	Source string `json:"source"`
	// Published says that DNS should give the address for at least one service.
	Published bool         `json:"published"`
	Ports     []PublicPort `json:"ports"`
}

// PublicPort is a service at a public address.
type PublicPort struct {
	Service  string `json:"service"`
	Port     uint16 `json:"port"`
	Protocol string `json:"protocol"` // tcp or udp
	// State is reached, not-reached, unverified, other-node or pending.
	State string `json:"state"`
	// Cause is why the port is not reached: timeout, refused or foreign.
	Cause string `json:"cause,omitempty"`
}

// PortGroup is the ports of one address that are in one state.
type PortGroup struct {
	State string
	Ports []string // such as "443" and "53/udp"
}

// PortStates are the states of a PublicPort, in the order in which they are shown.
var PortStates = []string{"reached", "not-reached", "unverified", "other-node", "pending"}

// ByState groups the ports for display.
func (a PublicAddress) ByState() (groups []PortGroup) {
	for _, state := range PortStates {
		group := PortGroup{State: state}
		for _, p := range a.Ports {
			if p.State == state {
				group.Ports = append(group.Ports, p.Label())
			}
		}
		if len(group.Ports) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}

// Label is the port's number, with its protocol unless that is TCP.
func (p PublicPort) Label() string {
	if p.Protocol == "tcp" {
		return strconv.Itoa(int(p.Port))
	}
	return fmt.Sprintf("%d/%s", p.Port, p.Protocol)
}

// HasAddresses tells whether any node has a public address.
func (r *Reachability) HasAddresses() bool {
	return r != nil && slices.ContainsFunc(r.Nodes, func(n PublicNode) bool { return len(n.Addresses) > 0 })
}
