package admin

import "time"

// The states of a Lease.
const (
	LeaseRunning = "running" // it has a holder
	LeaseUnheld  = "unheld"  // it has no holder, and should have one
	LeaseStopped = "stopped" // by an operator
	LeaseFailing = "failing" // the program keeps ending by itself
)

// Lease is the right to run one program of "grange run".
type Lease struct {
	Name     string         `json:"name"`
	Bucket   string         `json:"bucket"`
	State    string         `json:"state"`
	Holder   *LeaseHolder   `json:"holder,omitempty"`
	Standbys []LeaseStandby `json:"standbys"`
	// Failures counts how often in a row the program has ended by itself, and LastFailure tells how it last did.
	Failures    int    `json:"failures"`
	LastFailure string `json:"last_failure,omitempty"`
	// SnapshotRequests wait for the program's next start, or are being carried out.
	SnapshotRequests []LeaseSnapshotRequest `json:"snapshot_requests,omitempty"`
	// SnapshotFailure tells why the last request failed, if it did.
	SnapshotFailure string `json:"snapshot_failure,omitempty"`
}

// LeaseSnapshotRequest is something that an operator has asked of a lease's directory.
type LeaseSnapshotRequest struct {
	// Action is take, delete or revert.
	Action   string `json:"action"`
	Snapshot string `json:"snapshot"`
}

// LeaseSnapshot is a state of a lease's directory.
type LeaseSnapshot struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
}

// LeaseSnapshotList is the snapshots of a lease's directory, oldest first.
type LeaseSnapshotList struct {
	Snapshots []LeaseSnapshot `json:"snapshots"`
}

// LeaseHolder is where a program runs.
type LeaseHolder struct {
	Token    uint64    `json:"token"`
	Node     string    `json:"node"`
	NodeName string    `json:"node_name"`
	Zone     string    `json:"zone"`
	Since    time.Time `json:"since"`
}

// LeaseStandby is where a program could take over.
type LeaseStandby struct {
	Node     string `json:"node"`
	NodeName string `json:"node_name"`
	Zone     string `json:"zone"`
}

// LeaseList is all leases.
type LeaseList struct {
	Leases []Lease `json:"leases"`
}

// LeaseHandover says where a program should move.
type LeaseHandover struct {
	// Zone may be empty: then any standby on another node takes over.
	Zone string `json:"zone,omitempty"`
}
