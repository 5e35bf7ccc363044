package lease

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

const (
	// acceptTimeout is how long a hand-over waits for a standby to accept.
	acceptTimeout = 10 * time.Second
	// maxWait is how long an operator's call waits for the program to stop and start.
	maxWait      = 5 * time.Minute
	pollInterval = 200 * time.Millisecond
)

// HandOver moves a program to a standby on another node, in a zone unless that is empty. It returns once the command
// has been started there. The program keeps running unless a standby has accepted. If it runs in the zone already,
// nothing is done. requested is called once the request is stored.
func (s *Service) HandOver(ctx context.Context, name, zone string, requested func()) error {
	request := handover{ID: rand.Text(), Zone: zone}
	var before record
	err := s.update(ctx, name, func(l *leaseState) error {
		before = *l.record
		if l.Holder != nil && l.Holder.Zone == zone {
			return db.SkipWrite
		}
		if err := s.checkHandover(ctx, l, request); err != nil {
			return err
		}
		l.Handover = &request
		return nil
	})
	if err != nil || before.Holder.Zone == zone {
		return err
	}
	requested()
	began := time.Now()
	return s.await(ctx, name, func(l *leaseState) (bool, error) {
		if l.heldWith(before.Holder.Token) {
			return false, s.checkAccepted(ctx, l, request.ID, time.Since(began))
		}
		return s.hasMoved(ctx, l, &before, zone)
	})
}

func (s *Service) checkHandover(ctx context.Context, l *leaseState, request handover) error {
	switch {
	case l.Holder == nil || l.Stopped:
		return refuse(phrase.InUse, `%s is not running: see "grange lease show %[1]s"`, l.name)
	case l.Handover != nil:
		return refuse(phrase.InUse, "%s is being handed over already", l.name)
	}
	p, err := s.partition(ctx, l.name)
	if err != nil {
		return err
	}
	waiting, err := readStandbys(ctx, p)
	suits := func(row db.Row[Standby]) bool { return request.suits(l.Holder, row.Value.Node, row.Value.Zone) }
	if err != nil || slices.ContainsFunc(waiting, suits) {
		return err
	}
	where := "on another node"
	if request.Zone != "" {
		where = "in zone " + request.Zone
	}
	return refuse(phrase.InUse, `%s has no standby %.80s: start "grange run %[1]s" there first, or for an application `+
		`run "sudo grange app enable"`, l.name, where)
}

// suits reports whether a standby may accept the request.
func (h *handover) suits(from *Holder, node, zone string) bool {
	return node != from.Node && (h.Zone == "" || h.Zone == zone)
}

// acceptHandover makes the candidate the target of an open hand-over that it suits.
func (s *Service) acceptHandover(ctx context.Context, l *leaseState, c AcquireRequest) error {
	self := s.o.Self()
	if l.Handover == nil || l.Handover.Runner != "" || !l.Handover.suits(l.Holder, self.Node, self.Zone) {
		return nil
	}
	l.Handover.Runner = c.Runner
	return s.write(ctx, l)
}

// checkAccepted withdraws a request that no standby has accepted in time, and fails once the request is gone.
func (s *Service) checkAccepted(ctx context.Context, l *leaseState, id string, waited time.Duration) error {
	if l.Handover == nil || l.Handover.ID != id {
		return refuse(phrase.InUse, "the hand-over was withdrawn, or the holder could not store its changes: "+
			"%s stays in zone %s", l.name, l.Holder.Zone)
	}
	if l.Handover.Runner != "" || waited < acceptTimeout {
		return nil
	}
	l.Handover = nil
	if err := s.write(ctx, l); db.IsConflict(err) { // a standby may have accepted just now
		return nil
	} else if err != nil {
		return err
	}
	return refuse(phrase.InUse, "no standby answered: %s stays in zone %s", l.name, l.Holder.Zone)
}

// hasMoved reports whether a new holder has started the command, and fails if the hand-over has gone wrong.
func (s *Service) hasMoved(ctx context.Context, l *leaseState, before *record, zone string) (bool, error) {
	switch {
	case l.Stopped:
		return false, refuse(phrase.InUse, "%s was stopped during the hand-over", l.name)
	case l.Failures > before.Failures:
		return false, refuse(phrase.InUse, "%s failed during the hand-over: %s", l.name, l.LastFailure)
	case l.Holder == nil:
		return false, nil
	case !(&handover{Zone: zone}).suits(before.Holder, l.Holder.Node, l.Holder.Zone):
		return false, refuse(phrase.InUse, "the standby did not take over: %s runs in zone %s", l.name, l.Holder.Zone)
	}
	p, err := s.partition(ctx, l.name)
	if err != nil {
		return false, err
	}
	last, err := readRenewal(ctx, p)
	return err == nil && last.Value.Token == l.Holder.Token && last.Value.Started, err
}

// await reads a lease until done reports true or fails, for maxWait at most.
func (s *Service) await(ctx context.Context, name string, done func(*leaseState) (bool, error)) error {
	for began := time.Now(); time.Since(began) < maxWait; {
		l, err := s.readExisting(ctx, name)
		if err != nil {
			return err
		}
		if ok, err := done(l); ok || err != nil {
			return err
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return refuse(phrase.InUse, `the change is still under way: see "grange lease show %s"`, name)
}
