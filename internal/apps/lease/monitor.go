package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store/db"
)

// MonitorInterval is how often Monitor should be called.
const MonitorInterval = 3 * time.Second

const (
	// standbyTimeout is how long a standby stays listed without a heartbeat.
	standbyTimeout = 4 * heartbeatInterval
	// stableAfter is how long a program must run for its failures to be forgotten.
	stableAfter = 10 * time.Minute
	// problemDelay is how long a lease may lack a holder or a standby, as during a hand-over, before that is a problem.
	problemDelay = 15 * time.Second
)

// ProblemKind is what is wrong with a lease.
type ProblemKind int

// The kinds. A lease has at most one problem, the first of these that applies.
const (
	Failing   ProblemKind = iota + 1 // the program keeps ending by itself
	NoHolder                         // the program runs nowhere, and was not stopped on purpose
	NoStandby                        // no other node would take over
)

// Problem is something about a lease that an operator should fix.
type Problem struct {
	Kind   ProblemKind
	Status Status
}

// Problems returns what the last Monitor on this node found.
func (s *Service) Problems() []Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.problems
}

// ForgetProblems empties Problems, for a node that no longer calls Monitor.
func (s *Service) ForgetProblems() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.problems = nil
}

// Wanted returns the names of the leases in v that are not stopped.
func Wanted(v catalog.View) (names []string, err error) {
	err = records.Scan(v, "", func(row db.Row[record]) error {
		if !row.Value.Stopped {
			names = append(names, row.Key)
		}
		return nil
	})
	return names, err
}

// IsStopped reports whether v has a lease that an operator has stopped.
func IsStopped(v catalog.View, name string) bool {
	r, err := records.Get(v, name)
	return err == nil && r.Stopped
}

// Monitor makes one pass over all leases. It expires silent holders and standbys, withdraws forgotten hand-overs, and
// updates Problems. Failover does not depend on it. Without leases it reads only the local catalog.
func (s *Service) Monitor(ctx context.Context) error {
	var problems []Problem
	var names []string
	err := records.Scan(s.o.Catalog.View(), "", func(row db.Row[record]) error {
		names = append(names, row.Key)
		return nil
	})
	if err != nil {
		return fmt.Errorf("list leases: %w", err)
	}
	for _, name := range names {
		if failure := s.cleanUp(ctx, name); !db.IsConflict(failure) { // a conflict is left to the next pass
			err = errors.Join(err, failure)
		}
		status, failure := s.Get(ctx, name)
		if failure != nil {
			err = errors.Join(err, failure)
			problems = append(problems, s.knownProblems(name)...)
			continue
		}
		if kind := s.diagnose(status); kind != 0 {
			problems = append(problems, Problem{kind, status})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.problems = problems
	return err
}

func (s *Service) knownProblems(name string) (known []Problem) {
	for _, problem := range s.Problems() {
		if problem.Status.Name == name {
			known = append(known, problem)
		}
	}
	return known
}

func (s *Service) cleanUp(ctx context.Context, name string) error {
	l, err := s.read(ctx, name)
	if err != nil || l.revision == 0 {
		return err
	}
	p, err := s.partition(ctx, name)
	if err != nil {
		return err
	}
	if err := s.expireStandbys(ctx, p); err != nil || l.Holder == nil {
		return err
	}
	if expired, err := s.expire(ctx, l, p); expired || err != nil {
		return err
	}
	switch {
	case l.Failures > 0 && s.unchanged.observe(name, "holder", l.Holder.Token) >= stableAfter:
		l.forgetFailures()
	case l.Handover != nil && l.Handover.Runner == "" &&
		s.unchanged.observe(name, "handover", l.Handover.ID) >= 2*acceptTimeout:
		l.Handover = nil
	default:
		return nil
	}
	return s.write(ctx, l)
}

func (s *Service) expireStandbys(ctx context.Context, p db.Partition) error {
	waiting, err := readStandbys(ctx, p)
	if err != nil {
		return err
	}
	for _, row := range waiting {
		subject := "standby/" + row.Key
		if s.unchanged.observe(p.Key, subject, row.Revision) < standbyTimeout {
			continue
		}
		if err := p.Commit(ctx, standbys.Write(row.Key, nil, db.IfRevision(row.Revision))); err != nil {
			return fmt.Errorf("remove a silent standby of lease %s: %w", p.Key, err)
		}
		s.unchanged.forget(p.Key, subject)
	}
	return nil
}

// diagnose returns the problem of a lease, or 0.
func (s *Service) diagnose(status Status) ProblemKind {
	var kind ProblemKind
	switch {
	case status.Stopped:
	case status.Failing():
		return Failing
	case status.Holder == nil:
		kind = NoHolder
	case !status.hasStandbyElsewhere():
		kind = NoStandby
	}
	if s.unchanged.observe(status.Name, "problem", kind) < problemDelay {
		return 0
	}
	return kind
}

func (s Status) hasStandbyElsewhere() bool {
	for _, standby := range s.Standbys {
		if standby.Node != s.Holder.Node {
			return true
		}
	}
	return false
}
