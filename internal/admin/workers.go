package admin

import "time"

// WorkerAction is what a worker can be told.
type WorkerAction string

// The actions.
const (
	PauseWorker  WorkerAction = "pause"  // rest until it is resumed, across restarts
	ResumeWorker WorkerAction = "resume" // go on
	RunWorker    WorkerAction = "run"    // begin now instead of when it is due
)

// WorkerOrder is what a node is asked about its workers. Without an action it lists all; else it answers with the one.
type WorkerOrder struct {
	Worker string       `json:"worker,omitempty"`
	Action WorkerAction `json:"action,omitempty"`
}

// Worker is a background worker of the node.
type Worker struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	State       string `json:"state"`             // idle, busy, throttled, paused or failed
	Pausing     bool   `json:"pausing,omitempty"` // it will be paused after the step that it is in
	Done        int64  `json:"done,omitempty"`    // of the present round
	Total       int64  `json:"total,omitempty"`   // of the present round; 0: not known
	// RemainingSeconds is how long the round will take at its present pace; 0: not known.
	RemainingSeconds float64    `json:"remaining_seconds,omitempty"`
	Steps            uint64     `json:"steps"`    // since the start
	Failures         uint64     `json:"failures"` // since the start
	LastError        string     `json:"last_error,omitempty"`
	LastErrorAt      *time.Time `json:"last_error_at,omitempty"`
	LastStep         *time.Time `json:"last_step,omitempty"`
	NextStep         *time.Time `json:"next_step,omitempty"`
	// Tranquility is how long the worker rests after each step, relative to how long the step took.
	Tranquility float64 `json:"tranquility"`
}

// WorkerList is all workers, by name.
type WorkerList struct {
	Workers []Worker `json:"workers"`
}

// WorkerChange is the body of PATCH /v1/workers/{worker}; what is absent stays.
type WorkerChange struct {
	Tranquility *float64 `json:"tranquility,omitempty"`
}
