package reach

import (
	"net/netip"
	"regexp"
	"slices"
)

// PortState is the verdict on one port at one address.
type PortState string

// The verdicts. The words are sent between nodes and appear in the admin API.
const (
	Pending    PortState = "pending"     // no other zone has probed the port yet
	Reached    PortState = "reached"     // another zone reached this node's service
	Unreached  PortState = "not-reached" // no other zone did, though their own uplinks work
	Unverified PortState = "unverified"  // no other zone exists, or none is able to tell
	OtherNode  PortState = "other-node"  // the port leads to another node of the cluster
)

// Source says how a node knows one of its addresses.
type Source string

// The sources.
const (
	FromSetting   Source = "setting"   // public.addresses
	FromRPC       Source = "rpc"       // the host of cluster.public_addr
	FromInterface Source = "interface" // a network interface has the address
	FromRouter    Source = "router"    // the router tells it as its outside address
	FromPeers     Source = "peers"     // other zones see the node's connections come from the address
)

// NodeState says whether clients should be sent to a node.
type NodeState string

// The states. A node reports one of the first five; the others are what a receiver concludes.
const (
	Serving    NodeState = "serving"
	Starting   NodeState = "starting"
	Unhealthy  NodeState = "unhealthy" // without a majority, or unable to serve for another reason
	Draining   NodeState = "draining"  // taken out of the layout
	Stopping   NodeState = "stopping"
	Silent     NodeState = "silent"     // its last report has expired
	Recovering NodeState = "recovering" // serving again, but not for long enough
	Unknown    NodeState = "unknown"    // no report was received: down since this node started, or an older release
)

// Listener is a port at which a node offers a service to the internet.
type Listener struct {
	Service string `json:"service"`
	Port    uint16 `json:"port"`
	UDP     bool   `json:"udp,omitempty"`
}

// PortReport is the verdict on a listener at one address.
type PortReport struct {
	Listener

	State PortState `json:"state"`
	// Cause is what the probes met, if the port is not reached.
	Cause Outcome `json:"cause,omitempty"`
}

// Outcome is the result of one probe.
type Outcome string

// The outcomes. The words are sent between nodes and appear in the admin API.
const (
	Answered  Outcome = "answered"   // the node and service that were meant answered
	Misrouted Outcome = "other-node" // the same service of another node of the cluster answered
	Foreign   Outcome = "foreign"    // something else answered, such as the router's own pages
	Refused   Outcome = "refused"
	TimedOut  Outcome = "timeout"
	Unable    Outcome = "unable" // the prober's own uplink may be at fault
)

// AddressReport is one public address of a node.
type AddressReport struct {
	IP     netip.Addr `json:"ip"`
	Source Source     `json:"source"`
	// Confirmed says that a connection from outside has arrived through the address at some time. The shared address of
	// a carrier-grade NAT looks like any other, but is never confirmed.
	Confirmed bool         `json:"confirmed,omitempty"`
	Ports     []PortReport `json:"ports,omitempty"`
}

// owned tells whether the address is known to lead to the node's site, by experience or by the operator's word.
func (a *AddressReport) owned() bool {
	return a.Confirmed || a.Source == FromSetting || a.Source == FromRPC
}

func (a *AddressReport) has(state PortState) bool {
	return slices.ContainsFunc(a.Ports, func(p PortReport) bool { return p.State == state })
}

// Report is what a node says about itself.
type Report struct {
	State     NodeState       `json:"state"`
	Addresses []AddressReport `json:"addresses,omitempty"`
}

// Bounds on a report, which also bound the probes that a member can ask for.
const (
	MaxAddresses = 8
	maxPorts     = 24
)

// valid tells whether a report from another node is within the bounds and has only public addresses.
func (r *Report) valid() bool {
	words := []string{string(r.State)}
	for _, a := range r.Addresses {
		if !Public(a.IP) || a.IP.Zone() != "" || len(a.Ports) > maxPorts {
			return false
		}
		words = append(words, string(a.Source))
		for _, p := range a.Ports {
			words = append(words, p.Service, string(p.State), string(p.Cause))
		}
	}
	return r.State != "" && len(r.Addresses) <= MaxAddresses &&
		!slices.ContainsFunc(words, func(w string) bool { return !reportWord.MatchString(w) })
}

// reportWord admits the words of later releases, but nothing that could harm an operator's terminal.
var reportWord = regexp.MustCompile(`^[a-z0-9_-]{0,24}$`)

// Target is one port at one address.
type Target struct {
	Listener

	IP netip.Addr `json:"ip"`
}

// find returns the address of a target that the report lists, or nil.
func (r *Report) find(t Target) *AddressReport {
	for i, a := range r.Addresses {
		if a.IP == t.IP && slices.ContainsFunc(a.Ports, func(p PortReport) bool { return p.Listener == t.Listener }) {
			return &r.Addresses[i]
		}
	}
	return nil
}
