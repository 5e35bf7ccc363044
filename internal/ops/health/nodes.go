package health

import (
	"time"

	"grange/internal/cluster/layout"
)

// NodeInfo is a member of the cluster, as the node that was asked sees it.
type NodeInfo struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"` // for people, unique; it may be changed
	Self bool   `json:"self"`           // it is the node that was asked
	layout.Role
	Address string     `json:"address"`          // for other nodes, host:port
	Version string     `json:"version"`          // of its program
	Joined  *time.Time `json:"joined,omitempty"` // absent: not known
	Up      bool       `json:"up"`
	Since   time.Time  `json:"since"`             // it is up, or down, since then
	Error   string     `json:"error,omitempty"`   // why it is down, as far as it is known
	Blocked bool       `json:"blocked,omitempty"` // it was shut out for ever, and others are to do its work
	// RTTSeconds is the smoothed round trip to it; 0: not measured.
	RTTSeconds float64 `json:"rtt_seconds"`
	Partitions int     `json:"partitions"` // of the block space, that the layout gives it
	Voter      int     `json:"voter"`      // groups that it votes in
	Learner    int     `json:"learner"`    // groups that it only follows
	Leader     int     `json:"leader"`     // groups that it leads
	// Proposal is the role that it will have when the layout is applied; absent: no change is staged.
	Proposal *layout.Role `json:"proposal,omitempty"`
}

// Link is the line from this node to another one. Counts are since this node's start.
type Link struct {
	Node    string    `json:"node"`
	Name    string    `json:"name,omitempty"`
	Zone    string    `json:"zone"`
	Address string    `json:"address"`
	Up      bool      `json:"up"`
	Since   time.Time `json:"since"`           // it is up, or down, since then
	Error   string    `json:"error,omitempty"` // why it is down
	// RTTSeconds is the smoothed round trip, JitterSeconds its mean deviation; 0: not measured.
	RTTSeconds    float64 `json:"rtt_seconds"`
	JitterSeconds float64 `json:"jitter_seconds"`
	Segments      uint64  `json:"segments"` // of TCP that were sent on the present connections
	Resent        uint64  `json:"resent"`   // of them, those sent again: Resent/Segments is the loss of the line
	SentBytes     uint64  `json:"sent_bytes"`
	ReceivedBytes uint64  `json:"received_bytes"`
	QueuedBytes   int64   `json:"queued_bytes"` // waiting to be sent
	Dropped       uint64  `json:"dropped"`      // messages that a full queue or a dead line dropped; they are sent again
}

// Machine is what only a node itself knows of its disks and lines.
type Machine struct {
	Disks []Disk  `json:"disks"`
	Reach []Reach `json:"reach"` // by zone
}

// Reach sums up the links of one node to the nodes of one zone.
type Reach struct {
	Zone       string  `json:"zone"`
	Up         int     `json:"up"`          // links that work
	RTTSeconds float64 `json:"rtt_seconds"` // of the slowest of them
}

// ReachOf sums up links, which are in the order of their zones.
func ReachOf(links []Link) (all []Reach) {
	for _, l := range links {
		if len(all) == 0 || all[len(all)-1].Zone != l.Zone {
			all = append(all, Reach{Zone: l.Zone})
		}
		if r := &all[len(all)-1]; l.Up {
			r.Up, r.RTTSeconds = r.Up+1, max(r.RTTSeconds, l.RTTSeconds)
		}
	}
	return all
}
