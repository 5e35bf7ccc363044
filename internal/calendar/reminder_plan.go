package calendar

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/lib/format"
	"grange/internal/lib/timestamp"
)

const (
	// maxPlannedAlarms is how many alarms of one instance the server delivers.
	maxPlannedAlarms = 2 * MaxReminders
	// maxReminderTitle is in characters.
	maxReminderTitle = 200
	// alarmRecipient on a VALARM of a plan is the id of the person to remind.
	alarmRecipient = "X-GRANGE-FOR"
)

// searchWindows are how far ahead the next firing or instance is looked for, in turn, so that frequent rules are cheap.
var searchWindows = []time.Duration{2 * 24 * time.Hour, 40 * 24 * time.Hour, 380 * 24 * time.Hour}

// reminderPlan lets the server remind of an event without opening it. It is written in the same step as the event, and
// needs format.Five. Its body is the event's times with the actions, triggers and recipients of its alarms.
type reminderPlan struct {
	// After is up to when firings are dealt with, and Due when to look next, in Unix seconds.
	After int64 `json:"after"`
	Due   int64 `json:"due"`
	// Organizer is a hash of the UID and the organizer, by which an update is recognised before its recipient opens it.
	Organizer string `json:"organizer,omitempty"`

	times *ical.Object
}

func (h *head) dueKey(due int64, name string) string { return h.key(dueTimes, numbered(due)+"/"+name) }

func mentionsAlarm(e *entry) bool {
	return e != nil && bytes.Contains(bytes.ToUpper(e.data), []byte("BEGIN:VALARM"))
}

// readPlan returns nil if an event has no plan.
func (a *account) readPlan(ctx context.Context, h *head, name string) (*reminderPlan, error) {
	plan, body, err := read[reminderPlan](ctx, a, h.key(plans, name))
	if plan == nil {
		return nil, err
	}
	if err := a.memory.cover(ctx, body); err != nil {
		return nil, err
	}
	if plan.times, err = ical.ParseObject(body); err != nil {
		return nil, fmt.Errorf("read the reminders of %q: %w", name, err)
	}
	return plan, nil
}

// dropPlan deletes the plan of an event and returns it; nil: there was none.
func (t *step) dropPlan(ctx context.Context, h *head, old *entry) (*reminderPlan, error) {
	if h.Kind != Calendar || !mentionsAlarm(old) {
		return nil, nil
	}
	plan, err := t.readPlan(ctx, h, old.name)
	if plan != nil {
		t.deletePlan(h, old.name, plan)
	}
	return plan, err
}

func (t *step) deletePlan(h *head, name string, plan *reminderPlan) {
	t.set(h.key(plans, name), nil)
	t.set(h.dueKey(plan.Due, name), nil)
}

// savePlan stores a plan under its next firing after plan.After, and nothing if there is none.
func (t *step) savePlan(h *head, name string, plan *reminderPlan) {
	next := nextFiring(plan.times, time.Unix(plan.After, 0), h.Properties.Location())
	body := ical.Encode(plan.times.Calendar)
	if next.IsZero() || len(body) > ObjectMax {
		return
	}
	plan.Due = next.Unix()
	t.set(h.key(plans, name), frame(plan, body))
	t.set(h.dueKey(plan.Due, name), frame(&struct{}{}, nil))
	if t.Wake == 0 || plan.Due < t.Wake {
		t.Wake = plan.Due
	}
}

// nextFiring returns the first firing after a time, or the end of the last search window if the event goes on beyond
// that; zero: there is none.
func nextFiring(times *ical.Object, after time.Time, zone *time.Location) time.Time {
	_, last := times.Span()
	var until time.Time
	for _, window := range searchWindows {
		until = after.Add(window)
		firings, err := times.Firings(after, until, zone)
		if len(firings) > 0 {
			return firings[0].At
		}
		if err != nil || !last.IsZero() && last.Add(ical.MaxAlarmOffset).Before(until) {
			return time.Time{} // a rule that is too costly to expand is left to the devices
		}
	}
	return until
}

// resumeAfter is the reminderPlan.After of a plan that replaces another, which may be nil. A firing that is due and
// not yet delivered stays due.
func (t *step) resumeAfter(before *reminderPlan) int64 {
	if before == nil || timestamp.InFuture(time.Unix(before.After, 0), t.now) {
		return t.now.Unix()
	}
	return max(before.After, min(before.Due-1, t.now.Unix()))
}

// planReminders replaces the plan of an event that is being written. old may be nil. timing is that of timingOf.
func (t *step) planReminders(ctx context.Context, h *head, old *entry, d *draft, timing []byte) error {
	before, err := t.dropPlan(ctx, h, old)
	if err != nil || timing == nil || !h.takesInvitations() || d.event.Kind != "VEVENT" || !mentionsAlarm(&d.entry) {
		return err
	}
	t.notePlanning()
	if !d.touches(Range{From: t.now.Add(-ical.MaxAlarmOffset)}) || !t.s.o.People.HasFormat(format.Five) {
		return nil
	}
	recipientOf := t.alarmRecipients(h, old, before)
	times, err := withAlarms(timing, d.event, func(part, alarm *ical.Component) *ical.Component {
		planned := ical.NewComponent("VALARM")
		ical.SetValue(planned, "ACTION", actionOf(alarm))
		planned.Props.Set(alarm.Props.Get("TRIGGER"))
		ical.SetValue(planned, alarmRecipient, recipientOf(alarm))
		if h.Private && ical.Value(alarm, titleConsent) != "" {
			ical.SetText(planned, "SUMMARY", fmt.Sprintf("%.*s", maxReminderTitle, ical.Text(part, "SUMMARY")))
		}
		return planned
	})
	if times == nil {
		return unlessFinal(err)
	}
	plan := &reminderPlan{After: t.resumeAfter(before), times: times}
	if organizer := t.parties(ctx).organizer(d.event).id; organizer != "" {
		plan.Organizer = hashed(d.event.UID, organizer)
	}
	t.savePlan(h, d.name, plan)
	return nil
}

// withAlarms adds what convert makes of an event's alarms to its timing. Cancelled and declined parts get none. It
// returns nil if no alarm is left.
func withAlarms(
	timing []byte, event *ical.Object, convert func(part, alarm *ical.Component) *ical.Component,
) (*ical.Object, error) {
	_, body, _ := bytes.Cut(timing, []byte{'\n'})
	times, err := ical.ParseObject(body)
	if err != nil {
		return nil, err
	}
	stripped, found := times.Parts(), false
	for i, part := range event.Parts() {
		for _, alarm := range part.Children {
			isFull := len(stripped[i].Children) >= maxPlannedAlarms
			if isFull || isCancelled(stripped[i]) || actionOf(alarm) == "" || ical.Value(alarm, "TRIGGER") == "" {
				continue
			}
			stripped[i].Children = append(stripped[i].Children, convert(part, alarm))
			found = true
		}
	}
	if !found {
		return nil, nil
	}
	return times, nil
}

// alarmRecipients returns a function that tells whom an alarm reminds: the person who added it. Nobody can name a
// recipient, so nobody can have the server write to another. Where it is not known who added an alarm, it is the
// calendar's owner, or in a group's calendar the event's author.
func (t *step) alarmRecipients(h *head, old *entry, before *reminderPlan) func(alarm *ical.Component) string {
	if h.Private {
		return func(*ical.Component) string { return t.owner.ID }
	}
	fallback := t.owner.ID
	if t.owner.IsGroup() && old != nil {
		fallback = old.Author
	}
	identity := func(alarm *ical.Component) string { return actionOf(alarm) + ical.Value(alarm, "TRIGGER") }
	known := map[string]string{}
	note := func(o *ical.Object, recipient func(*ical.Component) string) {
		for _, part := range o.Parts() {
			for _, alarm := range partsOf(part, "VALARM") {
				known[identity(alarm)] = recipient(alarm)
			}
		}
	}
	if mentionsAlarm(old) {
		if was, err := ical.ParseObject(old.data); err == nil {
			note(was, func(*ical.Component) string { return fallback })
		}
	}
	if before != nil {
		note(before.times, func(alarm *ical.Component) string { return ical.Value(alarm, alarmRecipient) })
	}
	writer := t.by
	if isAddress(writer) {
		writer = ""
	}
	return func(alarm *ical.Component) string {
		if recipient, ok := known[identity(alarm)]; ok {
			return recipient
		}
		return cmp.Or(writer, fallback)
	}
}

// followUpdate applies an organizer's update or cancellation to the plan of an event in a sealed calendar. The event
// itself changes only when its owner is back, and until then she must not be reminded of the old time.
func (t *step) followUpdate(ctx context.Context, h *head, name string, m *message) error {
	if name == "" || m.Method != request && m.Method != cancel {
		return nil
	}
	before, err := t.readPlan(ctx, h, name)
	if before == nil || before.Organizer != hashed(m.event.UID, m.From) {
		return err
	}
	has := copyOf(before.times)
	has.UID = m.event.UID
	for _, part := range has.Parts() {
		part.Props.Set(organizerOf(m.event))
	}
	incoming := *m
	incoming.event = copyOf(m.event)
	u := &update{who: t.parties(ctx), self: t.owner.ID, m: &incoming, has: has}
	if !u.carryOut() {
		return u.who.err
	}
	timing, err := t.timingOf(ctx, h, &draft{event: u.has})
	if timing == nil || err != nil {
		return err
	}
	times, err := withAlarms(timing, u.has, func(_, alarm *ical.Component) *ical.Component { return alarm })
	if err != nil {
		return unlessFinal(err)
	}
	t.notePlanning()
	t.deletePlan(h, name, before)
	if times != nil {
		t.savePlan(h, name, &reminderPlan{After: t.resumeAfter(before), Organizer: before.Organizer, times: times})
	}
	return nil
}

// calendarsWithPlans includes deleted calendars, whose plans go on silently in case they are restored.
func (a *account) calendarsWithPlans() []*head {
	return slices.DeleteFunc(slices.Clone(a.heads), func(h *head) bool {
		return h.Kind != Calendar || h.Room != "" || h.Feed != nil
	})
}
