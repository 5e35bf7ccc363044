package layout

import "grange/internal/lib/id"

// Role is what a node is to be, as an administrator decides it: where it stands, and what it does there. The settings
// propose it, the catalog keeps it, and people see it in this form.
type Role struct {
	Zone     string `json:"zone"`
	Capacity int64  `json:"capacity"` // bytes for blocks; 0: it stores none, as a gateway or a witness
	Witness  bool   `json:"witness"`  // it votes and keeps metadata, and stores no blocks
}

// Node is a node with its role.
type Node struct {
	ID   id.Node `json:"node"`
	Name string  `json:"name,omitempty"` // for people
	Role
}

// NodeUse is what an assignment means for one node.
type NodeUse struct {
	Node
	Gone       bool `json:"-"`               // only the previous assignment knows the node
	Partitions int  `json:"partitions"`      // that it holds
	Gains      int  `json:"gains,omitempty"` // partitions that it holds now and did not hold before
	Loses      int  `json:"loses,omitempty"` // the other way round
}
