package calendar

import (
	"cmp"
	"slices"
	"strings"

	"grange/internal/calendar/ical"
)

// update is what a message does to an event (RFC 6638, 4). It reads and writes nothing.
type update struct {
	who  *parties
	self string
	m    *message
	has  *ical.Object // before and afterwards; nil: she does not have it
	// substantial says that more has changed than answers, so that the schedule tag changes.
	substantial bool
}

// carryOut tells whether anything was changed. Only its organizer changes an event, and each attendee her own answer.
func (u *update) carryOut() bool {
	u.alignDays()
	organizer := u.who.organizer(cmp.Or(u.has, u.m.event)).id
	switch {
	case u.has == nil && u.m.Method != request, u.has != nil && u.has.Kind != u.m.event.Kind:
		return false
	case u.m.Method == undelivered:
		return u.markUndelivered()
	case u.m.Method == reply:
		return organizer == u.self && u.takeAnswers(func(id string) bool { return id == u.m.From })
	case organizer != u.m.From || organizer == u.self || u.who.organizer(u.m.event).id != organizer:
		return false
	case u.m.Method == answers:
		return u.takeAnswers(func(id string) bool { return id != u.self })
	}
	if u.substantial = true; u.m.Method == cancel {
		return u.cancel()
	}
	return u.invite()
}

// alignDays mends that Exchange names an instance of whole days by its midnight in some zone.
func (u *update) alignDays() {
	if u.has == nil || u.has.Master() == nil || strings.Contains(ical.Value(u.has.Master(), "DTSTART"), "T") {
		return
	}
	for _, part := range u.m.event.Parts() {
		if p := part.Props.Get("RECURRENCE-ID"); p != nil && strings.HasSuffix(p.Value, "T000000") && p.Value > "1" {
			p.Value = strings.TrimSuffix(p.Value, "T000000")
			setParam(p, "TZID", "")
			setParam(p, "VALUE", "DATE")
		}
	}
}

func (u *update) markUndelivered() (changed bool) {
	for _, part := range u.has.Parts() {
		for _, line := range []*ical.Prop{u.who.attendee(part, u.m.From), part.Props.Get("ORGANIZER")} {
			if line != nil && u.who.of(line.Value).id == u.m.From {
				setParam(line, scheduleStatus, statusFailed)
				changed = true
			}
		}
	}
	return changed
}

var knownAnswers = []string{NeedsAction, Accepted, Tentative, Declined, "DELEGATED", "COMPLETED", "IN-PROCESS"}

// takeAnswers leaves out those to an earlier time, and those of people who are not invited.
func (u *update) takeAnswers(counts func(id string) bool) (changed bool) {
	before, answered := u.has.Parts(), map[*ical.Component]bool{}
	ours := counterpartsIn(u.has)
	for _, said := range u.m.event.Parts() {
		part := ours(instanceOf(u.m.event, said))
		if part == nil || sequenceOf(said) < sequenceOf(part) {
			continue
		}
		invited := u.who.attendees(part)
		for id, answer := range u.who.attendees(said) {
			line := invited[id]
			if line == nil || !counts(id) || !slices.Contains(knownAnswers, StatusOf(answer)) {
				continue
			}
			if setStatus(line, StatusOf(answer)); u.m.Method == reply {
				setParam(line, scheduleStatus, statusAnswered)
				setParam(line, "RSVP", "")
			}
			answered[part] = true
		}
	}
	dropParts(u.has, func(part *ical.Component) bool { return !answered[part] && !slices.Contains(before, part) })
	u.substantial = len(u.has.Parts()) != len(before)
	return len(answered) > 0
}

// isWhole tells whether the message says all about the event, and not only about some instances.
func (u *update) isWhole() bool { return !u.m.ByMail || u.m.event.Master() != nil }

// cancel leaves the event in the calendar, struck out: she should see what became of it.
func (u *update) cancel() (changed bool) {
	ours := counterpartsIn(u.has)
	for _, said := range u.m.event.Parts() {
		struck := u.has.Parts()
		if u.m.ByMail {
			part := ours(instanceOf(u.m.event, said))
			if part != nil && sequenceOf(said) < sequenceOf(part) || part == nil && said != u.m.event.Master() {
				continue
			}
			if said != u.m.event.Master() {
				struck = []*ical.Component{part}
				if reachesOn(said) {
					setParam(part.Props.Get("RECURRENCE-ID"), "RANGE", "THISANDFUTURE")
				}
			}
		}
		for _, part := range struck {
			ical.SetValue(part, "STATUS", "CANCELLED")
			raiseSequence(part, sequenceOf(said))
		}
		if changed = true; len(struck) > 1 {
			break
		}
	}
	return changed
}

// invite takes the organizer's version, with her alarms, and with her answers where they still hold.
func (u *update) invite() bool {
	fresh, ours, wanted := copyOf(u.m.event), counterpartsIn(u.has), u.has != nil
	replaced := map[*ical.Component]bool{}
	for _, part := range fresh.Parts() {
		old, hers := ours(instanceOf(fresh, part)), u.who.attendee(part, u.self)
		if old != nil && u.m.ByMail && sequenceOf(part) < sequenceOf(old) {
			return false
		}
		if old != nil {
			replaced[old] = true
			part.Children = append(part.Children, partsOf(old, "VALARM")...)
			if ical.Value(old, "TRANSP") != "" {
				part.Props["TRANSP"] = old.Props["TRANSP"]
			}
			if classOf(old) > classOf(part) {
				part.Props["CLASS"] = old.Props["CLASS"]
			}
		}
		before := u.who.attendee(old, u.self)
		switch {
		case hers == nil || before == nil && StatusOf(hers) == Declined:
			continue // what she has deleted does not come back
		case before != nil && !isCancelled(old) && whenOf(u.has, old) == whenOf(fresh, part) &&
			(sequenceOf(old) >= sequenceOf(part) || StatusOf(hers) != NeedsAction):
			setStatus(hers, StatusOf(before))
		default: // nobody accepts for her
			setStatus(hers, NeedsAction)
		}
		wanted = true
	}
	if u.has == nil || u.isWhole() {
		u.has = fresh
		return wanted
	}
	dropParts(u.has, func(part *ical.Component) bool { return replaced[part] })
	for _, c := range fresh.Calendar.Children {
		sameZone := func(other *ical.Component) bool { return ical.Value(other, "TZID") == ical.Value(c, "TZID") }
		if c.Name != "VTIMEZONE" || !slices.ContainsFunc(u.has.Calendar.Children, sameZone) {
			u.has.Calendar.Children = append(u.has.Calendar.Children, c)
		}
	}
	return true
}
