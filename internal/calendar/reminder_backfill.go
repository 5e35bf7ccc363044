package calendar

// Events that were stored before format.Five, or copied from a backup, have no reminder plan. Each such calendar is
// read once, in steps of bounded size: a private one during its owner's requests, any other also by Resend.

import (
	"context"
	"fmt"

	"grange/internal/calendar/ical"
	"grange/internal/lib/format"
	"grange/internal/lib/quorum"
	"grange/internal/store/db"
)

const (
	// One step looks at up to maxBackfillRows events, and parses up to maxBackfillPlans of them.
	maxBackfillRows  = 1000
	maxBackfillPlans = 100
	// maxBackfillSteps is for one account in one call of Resend.
	maxBackfillSteps = 10
)

// lacksPlans tells whether a calendar may have events without a plan, and can be read now.
func (a *account) lacksPlans(h *head) bool {
	return !h.Planned && h.takesInvitations() && a.Counts[h.ID].Objects > 0 && a.opens(h)
}

func (a *account) needsBackfill(ctx context.Context) bool {
	isDue := a.plannedInFuture() || a.find(a.lacksPlans) != nil
	return isDue && a.s.o.People.HasFormat(format.Five) && !quorum.IsStale(ctx)
}

// backfillWhileAway plans the calendars that open without their owner's key.
func (a *account) backfillWhileAway(ctx context.Context) error {
	more := a.needsBackfill(ctx)
	for i := 0; more && i < maxBackfillSteps; i++ {
		err := a.s.change(ctx, a.owner, nil, func(t *step) error {
			err := t.backfillPlans(ctx)
			more = t.find(t.lacksPlans) != nil
			return err
		})
		if err != nil {
			return fmt.Errorf("plan the reminders of %s: %w", a.owner.Name, err)
		}
	}
	return nil
}

// backfillPlans goes on where the last step has stopped. It changes no event, so clients have nothing to sync.
func (t *step) backfillPlans(ctx context.Context) error {
	if t.plannedInFuture() {
		t.restartBackfill()
	}
	rows, parsed := 0, 0
	isFull := func() bool { return rows == maxBackfillRows || parsed == maxBackfillPlans || t.isFull() }
	upcoming := Range{From: t.now.Add(-ical.MaxAlarmOffset)}
	for _, h := range t.heads {
		if isFull() || !t.lacksPlans(h) {
			continue
		}
		h.Planned = true
		err := each(ctx, t.account, h.key(objects, ""), h.PlannedUpTo, func(name string, e *entry, sealed []byte) error {
			if isFull() {
				h.Planned = false
				return db.StopScan
			}
			rows++
			h.PlannedUpTo = name
			e.name = name
			if !e.touches(upcoming) || !t.openWithAlarm(h, e, sealed) {
				return nil
			}
			parsed++
			return t.planStored(ctx, h, e)
		})
		if err != nil {
			return err
		}
		if h.Planned {
			h.PlannedUpTo = ""
		}
		t.set(headKeys+h.ID, frame(h, nil))
	}
	return nil
}

// openWithAlarm decrypts an event into e, and tells whether it has an alarm. A damaged one has none, so that it does
// not keep the others from being planned.
func (t *step) openWithAlarm(h *head, e *entry, sealed []byte) bool {
	k, err := t.sealer(h)
	if err == nil {
		e.data, err = k.open(sealed, e.name)
	}
	return err == nil && mentionsAlarm(e)
}

// planStored plans an event as it is. The restored copy of an event that is still in another calendar gets no plan,
// since she would be reminded twice.
func (t *step) planStored(ctx context.Context, h *head, e *entry) error {
	for _, other := range t.heads {
		if !e.Stray || other.ID == h.ID || !other.takesInvitations() {
			continue
		}
		if name, err := t.nameOf(ctx, other, e.UID); name != "" || err != nil {
			return err
		}
	}
	if err := t.memory.cover(ctx, e.data); err != nil {
		return err
	}
	d, err := newDraft(h, e.name, e.data)
	if err != nil {
		return nil //nolint:nilerr // what cannot be parsed is left to the devices
	}
	timing, err := t.timingOf(ctx, h, d)
	if err != nil {
		return err
	}
	return unlessFinal(t.planReminders(ctx, h, e, d, timing))
}
