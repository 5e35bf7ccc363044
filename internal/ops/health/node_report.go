package health

import (
	"encoding/json"

	"grange/internal/cluster/membership"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
)

// NodeReport is what a node tells others of itself, as JSON.
type NodeReport struct {
	Version int            `json:"version"`
	Groups  []GroupStatus  `json:"groups"` // that it leads, and those of its replicas that have no leader
	Hints   []PendingHints `json:"hints"`  // that it keeps for others
	Owed    []PendingHints `json:"owed"`   // the old name of Hints
	Events  Events         `json:"events"`
	// Findings are what only the node itself knows of, such as a full disk; Problems the same, as older programs tell and
	// read it.
	Findings []Finding `json:"findings,omitempty"`
	Problems []string  `json:"problems,omitempty"`
	// SetAside are the groups whose replicas on the node do not work.
	SetAside []uint32 `json:"set_aside,omitempty"`
	// Trust is what a witness keeps for nodes that are away.
	Trust *Trust `json:"trust,omitempty"`
	// Space is how full its disks are.
	Space *NodeSpace `json:"space,omitempty"`
	// Machine is its disks and lines.
	Machine *Machine `json:"machine,omitempty"`
	// Settings are those that must agree on all nodes.
	Settings *membership.SharedSettings `json:"settings,omitempty"`
}

// DecodeNodeReport reads the report of a node of any release.
func DecodeNodeReport(raw []byte) (own NodeReport, err error) {
	err = json.Unmarshal(raw, &own)
	if own.Hints == nil {
		own.Hints = own.Owed
	}
	return own, err
}

// NodeAnswer is the outcome of asking one node for its status.
type NodeAnswer struct {
	Node   id.Node
	Report NodeReport
	Repair repair.Report // of a node that stores blocks
	Err    error         // why the node, or its repair report, was not available
}

// findings are what the node said of itself. One that is there and says nothing is not taken for well.
func (a NodeAnswer) findings(info NodeInfo) (all []Finding) {
	if info.Up && a.Err != nil && info.Partitions == 0 { // else it is said with its copies
		all = append(all, Found(Checking, "node-silent", a.Err))
	}
	all = append(all, a.Report.Findings...)
	if len(a.Report.Findings) == 0 {
		for _, p := range a.Report.Problems { // of an older program
			all = append(all, Finding{State: Degraded, Text: p, Remedy: "Look at that node."})
		}
	}
	for i := range all {
		all[i].Node = info.ID
	}
	return all
}
