package health

import "time"

// State is how a cluster is, in one word.
type State string

// The states, from the best to the worst.
const (
	Healthy  State = "healthy"  // every node is up, and a comparison proved that every block has all its copies
	Checking State = "checking" // nothing is known to be wrong, but the comparison is not finished
	Degraded State = "degraded" // everything works, with something below its target
	Critical State = "critical" // something does not work now, or content cannot be found
)

// ClusterStatus is how the whole cluster is, as the node that was asked sees it. Who makes it fills the facts; State,
// Summary and Zones follow from them, by Conclude.
type ClusterStatus struct {
	State State `json:"state"`
	// Summary says in plain words what there is to know, the worst first.
	Summary []Finding    `json:"summary"`
	Zones   []ZoneStatus `json:"zones"` // by name

	Nodes []NodeInfo `json:"nodes"` // by zone and id
	// of each block, in distinct zones, by the layout, where its bucket has no number of its own
	Copies int `json:"copies"`
	// OtherCopies are the buckets that have another number, by that.
	OtherCopies []OtherCopies `json:"other_copies,omitempty"`
	Epoch       uint64        `json:"epoch"` // of the layout
	// bytes that the cluster can store by the capacities that the nodes were given, each counted once
	Usable int64 `json:"usable"`
	// Partitions are the parts that the layout cuts the block space into.
	Partitions int `json:"partitions"`
	// Staged counts the nodes whose place will change when the layout is applied.
	Staged int            `json:"staged"`
	Repair []RepairStatus `json:"repair"` // of each node that stores blocks, by zone and id
	// Hints are the pending hints of all nodes, by the node that lacks the copies.
	Hints []PendingHints `json:"hints"`
	// Owed is the old name of Hints. Both names are written and either is read, here and between nodes, and the metrics
	// have both. The old names stay for good.
	Owed []PendingHints `json:"owed"`
	// Trust is what witnesses keep for nodes that are away.
	Trust []Trust `json:"trust,omitempty"`
	// Leaving are nodes that were emptied and cannot be forgotten yet, by id.
	Leaving []Leaving     `json:"leaving,omitempty"`
	Groups  []GroupStatus `json:"groups"` // by id
	Links   []Link        `json:"links"`  // of this node, by zone and id of the other one
	// Machines are the disks and lines of the nodes that told of them, by id.
	Machines map[string]Machine `json:"machines,omitempty"`
}

// OtherCopies counts the buckets whose blocks have so many copies.
type OtherCopies struct {
	Copies  int `json:"copies"`
	Buckets int `json:"buckets"`
}

// ZoneStatus sums up the nodes of one zone.
type ZoneStatus struct {
	Name     string `json:"name"`
	Nodes    int    `json:"nodes"`
	Up       int    `json:"up"`
	Capacity int64  `json:"capacity"` // bytes for blocks
}

// RepairStatus is what one node knows of the copies that it has to hold. The numbers come from a comparison of what the
// index says with what is on the disks, never from a queue.
type RepairStatus struct {
	Node string `json:"node"`
	// Error is why the node could not be asked; the numbers are then those that others have of it.
	Error string `json:"error,omitempty"`
	// Compared counts the partitions, of those that the node holds, that were compared with all groups under the present
	// layout.
	Compared   int `json:"compared"`
	Partitions int `json:"partitions"`
	// Undecided counts those that were compared with some groups only, because others could not be asked.
	Undecided int `json:"undecided"`
	// Blocks and Bytes are what the node has to hold, as far as it is known.
	Blocks int64 `json:"blocks"`
	Bytes  int64 `json:"bytes"`
	// Estimated tells that the node could not be asked for these two, and that no other one holds just the same.
	Estimated bool `json:"estimated,omitempty"`
	// MissingBlocks and MissingBytes are what it lacks of them.
	MissingBlocks int64      `json:"missing_blocks"`
	MissingBytes  int64      `json:"missing_bytes"`
	MissingSince  *time.Time `json:"missing_since,omitempty"`
	// BytesPerSecond is how fast it fetches what is missing; RemainingSeconds is how long that will take, 0: not known.
	BytesPerSecond   float64 `json:"bytes_per_second"`
	RemainingSeconds float64 `json:"remaining_seconds,omitempty"`
	// LostBlocks are those of the missing ones that no node could give. They are asked for again and again.
	LostBlocks int64 `json:"lost_blocks"`
	// Lost names the first of them, and what they belong to where that is known.
	Lost []string `json:"lost,omitempty"`
	// Suspects counts single copies that may be bad and are to be looked at; Replaced those that were, and got a good
	// copy.
	Suspects int   `json:"suspects"`
	Replaced int64 `json:"replaced"`
	// Trouble is why the newest thing that failed did so; empty when all goes well.
	Trouble string `json:"trouble,omitempty"`
	// Comparing is why a comparison is under way, in words that follow "because"; empty: there is none, or only the daily
	// one.
	Comparing string `json:"comparing,omitempty"`
	// Proven is when the last comparison of all partitions ended that found nothing missing.
	Proven *time.Time `json:"proven,omitempty"`
}

// PendingHints count the copies of blocks that a node lacks and others will bring it; see package replicated.
type PendingHints struct {
	Node   string     `json:"node"` // that lacks them
	Blocks int64      `json:"blocks"`
	Bytes  int64      `json:"bytes"`
	Oldest *time.Time `json:"oldest,omitempty"`
}

// GroupStatus is one consensus group of the cluster.
type GroupStatus struct {
	ID      uint32        `json:"id"`
	Leader  string        `json:"leader"`            // its node; empty: there is none, or it is not known
	Unknown bool          `json:"unknown,omitempty"` // no replica could be asked who leads
	Members []GroupMember `json:"members"`
	// Asked is how often each zone asks the leader, in commands and rounds of reads each second. The leadership goes to
	// where it is clearly asked most.
	Asked map[string]float64 `json:"asked,omitempty"`
}

// GroupMember is one replica of a group.
type GroupMember struct {
	Node  string `json:"node"`
	Voter bool   `json:"voter"` // else it only follows
	// Lag is how many entries of the log it is behind the leader; absent: not known.
	Lag *uint64 `json:"lag,omitempty"`
	// SetAside is set where the replica failed: its node is up, and it neither votes nor follows.
	SetAside bool `json:"set_aside,omitempty"`
}
