// Package runstate holds whether a node is starting, waiting, serving or stopping, and reports that to systemd.
package runstate

import (
	"errors"
	"sync/atomic"
)

// Errors that /health shows.
var (
	ErrStarting = errors.New("the node is starting")
	ErrStopping = errors.New("the node is stopping")
)

// State is the phase of a node. Its methods are safe for concurrent use.
type State struct {
	why atomic.Pointer[error] // no requests are served; nil while they are
}

// New returns the state of a node that is starting.
func New() *State {
	s := new(State)
	s.Start()
	return s
}

// Start records that the start makes progress by itself, at first or after a wait.
func (s *State) Start() { s.why.Store(&ErrStarting) }

// Wait records that the start waits for somebody else, and reports whether it made progress until now.
func (s *State) Wait(why error) (began bool) { return s.why.Swap(&why) == &ErrStarting }

// Serve records that requests are served.
func (s *State) Serve() { s.why.Store(nil) }

// Stop records that no more requests are taken.
func (s *State) Stop() { s.why.Store(&ErrStopping) }

// Err tells why no requests are served; nil while they are.
func (s *State) Err() error {
	if why := s.why.Load(); why != nil {
		return *why
	}
	return nil
}
