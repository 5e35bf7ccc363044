package calendar

// Under a clock that is ahead, a coming event looks past and gets no reminder plan, and a recurring one gets a plan
// that skips its next instances. Once the clock is corrected, the account's calendars are planned again.

import (
	"time"

	"grange/internal/lib/format"
	"grange/internal/lib/timestamp"
)

// notePlanning records that a step has taken the firings before its time for past.
func (t *step) notePlanning() {
	if t.s.o.People.HasFormat(format.Six) {
		t.PlannedAt = max(t.PlannedAt, t.now.Unix())
	}
}

func (a *account) plannedInFuture() bool {
	return timestamp.InFuture(time.Unix(a.PlannedAt, 0), a.s.o.Now())
}

// restartBackfill has backfillPlans read every calendar again.
func (t *step) restartBackfill() {
	for _, h := range t.calendarsWithPlans() {
		h.Planned = false
		h.PlannedUpTo = ""
		t.set(headKeys+h.ID, frame(h, nil))
	}
	t.PlannedAt = 0
	t.saveRoot()
}
