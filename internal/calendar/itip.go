package calendar

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar/ical"
)

// What an attendee has answered (RFC 5545, 3.2.12).
const (
	NeedsAction = "NEEDS-ACTION"
	Accepted    = "ACCEPTED"
	Tentative   = "TENTATIVE"
	Declined    = "DECLINED"
)

// Parameters of attendees and organizers (RFC 6638, 7).
const (
	partStat       = "PARTSTAT"
	scheduleAgent  = "SCHEDULE-AGENT"
	scheduleStatus = "SCHEDULE-STATUS"
	forceSend      = "SCHEDULE-FORCE-SEND"
)

// Values of SCHEDULE-STATUS (RFC 6638, 3.2.9).
const (
	statusSent      = "1.1"
	statusDelivered = "1.2"
	statusAnswered  = "2.0"
	statusNobody    = "3.7"
	statusFailed    = "5.1"
	statusNoMail    = "5.2"
)

// StatusOf is what an attendee has answered.
func StatusOf(attendee *ical.Prop) string {
	return cmp.Or(strings.ToUpper(attendee.Params.Get(partStat)), NeedsAction)
}

// Unreached tells whether the last message to an attendee or an organizer could not be delivered.
func Unreached(p *ical.Prop) bool { return p.Params.Get(scheduleStatus) >= "3" }

// setParam deletes it for an empty value.
func setParam(p *ical.Prop, name, value string) {
	if p.Params == nil {
		p.Params = ical.Params{}
	}
	if p.Params[name] = []string{value}; value == "" {
		delete(p.Params, name)
	}
}

func setStatus(attendee *ical.Prop, status string) {
	if StatusOf(attendee) != status {
		setParam(attendee, partStat, status)
	}
}

func byServer(p *ical.Prop) bool {
	return strings.EqualFold(cmp.Or(p.Params.Get(scheduleAgent), "SERVER"), "SERVER")
}

func isCancelled(part *ical.Component) bool {
	return strings.EqualFold(ical.Value(part, "STATUS"), "CANCELLED")
}

func sequenceOf(part *ical.Component) int {
	n, _ := strconv.ParseInt(ical.Value(part, "SEQUENCE"), 10, 32) // what is no number is 0
	return int(n)
}

func raiseSequence(part *ical.Component, least int) {
	if sequenceOf(part) < least {
		ical.SetValue(part, "SEQUENCE", strconv.Itoa(least))
	}
}

// organizerOf is nil for what is not scheduled.
func organizerOf(o *ical.Object) *ical.Prop {
	if o == nil || o.Kind != "VEVENT" && o.Kind != "VTODO" {
		return nil
	}
	for _, part := range o.Parts() {
		if p := part.Props.Get("ORGANIZER"); p != nil {
			return p
		}
	}
	return nil
}

// checkSendable bounds what a message can make of the calendar that it comes into.
func checkSendable(o *ical.Object) error {
	const partsMax = 1000
	seen := map[int64]bool{}
	for _, part := range o.Parts() {
		instance := instanceOf(o, part)
		if seen[instance.Unix()] || instance.IsZero() != (part.Props.Get("RECURRENCE-ID") == nil) {
			return ical.ErrObject
		}
		if seen[instance.Unix()] = true; len(seen) > partsMax || len(o.UID)+len(ical.Value(part, "ORGANIZER")) > 4*nameMax {
			return ErrTooLarge
		}
	}
	return nil
}

// organizer has no id if there is none, or if the parts name different ones.
func (ps *parties) organizer(o *ical.Object) party {
	if organizerOf(o) == nil {
		return party{}
	}
	found := ps.of(organizerOf(o).Value)
	for _, part := range o.Parts() {
		if slices.ContainsFunc(part.Props["ORGANIZER"], func(p ical.Prop) bool { return ps.of(p.Value).id != found.id }) {
			return party{}
		}
	}
	return found
}

// attendees are those of a part, which may be nil, by the ids of their parties.
func (ps *parties) attendees(part *ical.Component) map[string]*ical.Prop {
	all := map[string]*ical.Prop{}
	if part != nil {
		for i, p := range slices.Backward(part.Props["ATTENDEE"]) {
			all[ps.of(p.Value).id] = &part.Props["ATTENDEE"][i]
		}
	}
	return all
}

func (ps *parties) attendee(part *ical.Component, who string) *ical.Prop {
	return ps.attendees(part)[who]
}

func (ps *parties) attends(o *ical.Object, who string) bool {
	return slices.ContainsFunc(o.Parts(), func(part *ical.Component) bool { return ps.attendee(part, who) != nil })
}

func copyOf(o *ical.Object) *ical.Object {
	return &ical.Object{Calendar: ical.Clone(o.Calendar), UID: o.UID, Kind: o.Kind}
}

// timeOf is zero if the part has no such property.
func timeOf(o *ical.Object, part *ical.Component, name string) (t time.Time) {
	if p := part.Props.Get(name); p != nil {
		t, _ = o.Time(p, time.UTC) // the object was checked
	}
	return t
}

func instanceOf(o *ical.Object, part *ical.Component) time.Time {
	return timeOf(o, part, "RECURRENCE-ID").UTC()
}

// counterparts finds, for an instance, the part of an object that is about it; nil: there is none.
type counterparts func(instance time.Time) *ical.Component

// overridesMax is how many exceptions one change or message adds at most. Each costs a walk along the rule.
const overridesMax = 100

// counterpartsIn adds an exception to the object where it has only the rule. The object may be nil.
func counterpartsIn(o *ical.Object) counterparts {
	if o == nil {
		return func(time.Time) *ical.Component { return nil }
	}
	known, left := map[int64]*ical.Component{}, overridesMax
	for _, part := range o.Parts() {
		known[instanceOf(o, part).Unix()] = part
	}
	if master := o.Master(); master != nil {
		left = min(left, 1+ObjectMax/len(ical.Encode(master)))
	}
	return func(instance time.Time) *ical.Component {
		if _, ok := known[instance.Unix()]; !ok && !instance.IsZero() && left > 0 {
			known[instance.Unix()], left = o.Override(instance, time.UTC), left-1
		}
		return known[instance.Unix()]
	}
}

// whenOf differs for a part that was rescheduled (RFC 6638, 3.2.8), and not for one that is only written otherwise.
func whenOf(o *ical.Object, part *ical.Component) string {
	start, end := timeOf(o, part, "DTSTART"), cmp.Or(timeOf(o, part, "DTEND"), timeOf(o, part, "DUE"))
	if p := part.Props.Get("DURATION"); p != nil && end.IsZero() {
		length, _ := p.Duration() // one that cannot be read is none
		end = start.Add(length)
	}
	when := []string{fmt.Sprint(start.Unix(), end.Unix(), part.Props["RDATE"], part.Props["EXRULE"])}
	for _, rule := range part.Props["RRULE"] {
		when = append(when, slices.Sorted(strings.SplitSeq(rule.Value, ";"))...)
	}
	if len(when) > 1 || reachesOn(part) { // zones that agree today may not in another season
		for week := range 53 {
			when = append(when, start.AddDate(0, 0, 7*week).Format("-0700"))
		}
	}
	return hashed(when...)
}

// reachesOn tells whether an exception holds for all later instances, too.
func reachesOn(part *ical.Component) bool {
	p := part.Props.Get("RECURRENCE-ID")
	return p != nil && strings.EqualFold(p.Params.Get("RANGE"), "THISANDFUTURE")
}

// gistOf differs when attendees should hear of a change.
func gistOf(o *ical.Object, part *ical.Component) string {
	texts := []string{whenOf(o, part), fmt.Sprint(sequenceOf(part), part.Props["EXDATE"], part.Props["ATTACH"])}
	for name := range strings.FieldsSeq("SUMMARY LOCATION DESCRIPTION STATUS URL CLASS CONFERENCE PRIORITY") {
		texts = append(texts, ical.Text(part, name))
	}
	return hashed(texts...)
}

// exclusionsOf lists the instances that are taken out of a series.
func exclusionsOf(o *ical.Object) map[int64]time.Time {
	all := map[int64]time.Time{}
	if o.Master() == nil {
		return all
	}
	for _, p := range o.Master().Props["EXDATE"] {
		for value := range strings.SplitSeq(p.Value, ",") {
			if t, err := o.Time(&ical.Prop{Name: p.Name, Params: p.Params, Value: value}, time.UTC); err == nil {
				all[t.Unix()] = t
			}
		}
	}
	return all
}

func dropParts(o *ical.Object, drop func(*ical.Component) bool) {
	o.Calendar.Children = slices.DeleteFunc(o.Calendar.Children, func(c *ical.Component) bool {
		return c.Name == o.Kind && drop(c)
	})
}

// viewOf is what an attendee may know of an event: the instances that she is invited to.
func (ps *parties) viewOf(o *ical.Object, who string) *ical.Object {
	view := copyOf(o)
	master := view.Master()
	dropParts(view, func(part *ical.Component) bool {
		without := ps.attendee(part, who) == nil
		if p := part.Props.Get("RECURRENCE-ID"); without && p != nil && master != nil {
			delete(p.Params, "RANGE")
			master.Props.Add(&ical.Prop{Name: "EXDATE", Params: p.Params, Value: p.Value})
		}
		return without
	})
	return view
}

// scrub takes from a message what only concerns the calendar that it came from.
func scrub(calendar *ical.Component) {
	maps.DeleteFunc(calendar.Props, func(name string, _ []ical.Prop) bool { return name != "VERSION" && name != "PRODID" })
	for _, part := range calendar.Children {
		part.Children = slices.DeleteFunc(part.Children, isAlarm)
		maps.DeleteFunc(part.Props, func(name string, _ []ical.Prop) bool {
			return strings.HasPrefix(name, "X-MOZ-") || strings.HasPrefix(name, "X-APPLE-TRAVEL")
		})
		for _, p := range slices.Concat(part.Props["ATTENDEE"], part.Props["ORGANIZER"]) {
			maps.DeleteFunc(p.Params, func(name string, _ []string) bool { return strings.HasPrefix(name, "SCHEDULE-") })
		}
	}
}

// answerFor is a part of a REPLY (RFC 5546, 3.2.3). Her own notes stay with her.
func answerFor(part *ical.Component, attendee *ical.Prop, status string) *ical.Component {
	answer := ical.NewComponent(part.Name)
	for name := range strings.FieldsSeq("UID SEQUENCE RECURRENCE-ID DTSTART DTEND DUE DURATION SUMMARY ORGANIZER") {
		if p := part.Props.Get(name); p != nil {
			answer.Props.Set(p)
		}
	}
	hers := &ical.Prop{Name: "ATTENDEE", Value: attendee.Value, Params: ical.Params{partStat: {status}}}
	setParam(hers, "CN", attendee.Params.Get("CN"))
	answer.Props.Set(hers)
	return answer
}

// isOver tells whether all instances have ended.
func isOver(o *ical.Object, now time.Time) bool {
	later, err := o.Any(now.Add(-24*time.Hour), time.Time{}, time.UTC, func(ical.Instance) bool { return true })
	return err == nil && !later
}
