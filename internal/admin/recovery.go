package admin

import "time"

// Recovery is what is left of a cluster that has lost its majority.
type Recovery struct {
	Left []Survivor `json:"left"` // the node that was asked first
	Lost []LostNode `json:"lost"` // that cannot be reached
	// Problem is why these nodes cannot go on; empty: they can.
	Problem string `json:"problem,omitempty"`
	// ReadsStale says that the node that was asked answers reads from what it has.
	ReadsStale bool `json:"reads_stale"`
}

// Survivor is a node that is left.
type Survivor struct {
	Node   string `json:"node"`
	Name   string `json:"name,omitempty"`
	Zone   string `json:"zone"`
	Groups int    `json:"groups"` // of which it has the state
	Newest int    `json:"newest"` // of which it has the newest state that is left
	// UpTo is when it last heard of a majority: what was acknowledged until then it has.
	UpTo time.Time `json:"up_to"`
}

// LostNode is a node that cannot be reached.
type LostNode struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	Zone string `json:"zone"`
}

// RecoverRequest is the body of POST /v1/recovery. It names all nodes that are given up, by their names or ids.
type RecoverRequest struct {
	Lost []string `json:"lost"`
}

// StaleReads is the body of PUT /v1/recovery/reads.
type StaleReads struct {
	On bool `json:"on"`
}
