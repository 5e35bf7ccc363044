package people

import (
	"context"
	"errors"
	"time"

	"grange/internal/lib/timestamp"
)

// theCluster is the actor of what happens on a schedule.
var theCluster = Actor{Name: "the cluster"}

// deleteExpired deletes what has passed its retention, unless the clock has leapt.
func (s *People) deleteExpired(ctx context.Context) error {
	now := s.o.Now()
	if !s.o.Store.TimeConfirmed() {
		return nil
	}
	return errors.Join(s.eraseLate(ctx, now), s.forgetInvitations(ctx, now), s.forgetTickets(ctx),
		s.forgetRequests(ctx, now), s.expireAuditLog(ctx, now))
}

// eraseLate erases those whose time is over, and resumes erasures that were interrupted.
func (s *People) eraseLate(ctx context.Context, now time.Time) error {
	v := s.o.Catalog.View()
	r, _, err := rules(v)
	if err != nil {
		return err
	}
	var errs []error
	err = eachPerson(v, func(p *Person) error {
		if p.State == Leaving && timestamp.InFuture(p.Since, now) {
			errs = append(errs, s.redateDeparture(ctx, p.ID))
		}
		over := p.State == Leaving && now.After(r.Ends(p.Since))
		if over {
			errs = append(errs, s.Erase(ctx, theCluster, p.ID))
		} else if p.hasRemains(v) {
			errs = append(errs, s.finishErasure(ctx, theCluster, p))
		}
		return nil
	})
	return errors.Join(append(errs, err)...)
}

// redateDeparture starts the retention of somebody who left while the clock was ahead.
func (s *People) redateDeparture(ctx context.Context, personID string) error {
	_, err := s.changePerson(ctx, theCluster, personID, func(e *edit, p *Person) error {
		if p.Since.After(e.now) {
			p.Since = e.now
		}
		return nil
	})
	return err
}

func (s *People) expireAuditLog(ctx context.Context, now time.Time) error {
	r, _, err := rules(s.o.Catalog.View())
	if err != nil || r.AuditDays == 0 {
		return err
	}
	return s.auditLog.Expire(ctx, now, time.Duration(r.AuditDays)*24*time.Hour)
}
