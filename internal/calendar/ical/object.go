package ical

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// AttendeesMax bounds the attendees of one instance.
	AttendeesMax = 500
	// InstancesMax bounds the instances of an object in its first year, and in one answer. Every hour is within it.
	InstancesMax = 10_000
	rulesMax     = 8
)

// Object is a calendar object resource (RFC 4791, 4.1). Its Calendar may be changed. It is for one goroutine.
type Object struct {
	Calendar *Component
	UID      string
	Kind     string // VEVENT, VTODO, VJOURNAL or VAVAILABILITY

	zones map[string]*time.Location // by TZID, as they were asked for; nil for an unknown one
}

// ParseObject is Parse and NewObject.
func ParseObject(data []byte) (*Object, error) {
	c, err := Parse(data)
	if err != nil {
		return nil, err
	}
	return NewObject(c)
}

// NewObject checks that c has parts of one kind and one UID, with times that can be read, and within the limits.
func NewObject(c *Component) (*Object, error) {
	o := &Object{Calendar: c}
	parts := o.Parts()
	if len(parts) == 0 || !slices.Contains([]string{"VEVENT", "VTODO", "VJOURNAL", "VAVAILABILITY"}, parts[0].Name) {
		return nil, fmt.Errorf("%w: it holds no event, task or note", ErrObject)
	}
	o.Kind, o.UID = parts[0].Name, Text(parts[0], "UID")
	steps := budget(stepsMax)
	for _, part := range parts {
		switch {
		case o.UID == "" || part.Name != o.Kind || Text(part, "UID") != o.UID:
			return nil, fmt.Errorf("%w: all parts need the same kind and the same UID", ErrObject)
		case Value(part, "RECURRENCE-ID") == "" && part != o.Master():
			return nil, fmt.Errorf("%w: two parts have no RECURRENCE-ID", ErrObject)
		case len(part.Props["ATTENDEE"]) > AttendeesMax:
			return nil, fmt.Errorf("%w: at most %d are allowed", ErrTooManyAttendees, AttendeesMax)
		}
		for _, each := range append(children(part, "AVAILABLE"), part) {
			if err := o.checkTimes(each, &steps); err != nil {
				return nil, err
			}
		}
	}
	return o, nil
}

func (o *Object) checkTimes(part *Component, steps *budget) error {
	for _, name := range []string{"DTSTART", "DTEND", "DUE", "RECURRENCE-ID"} {
		if value := Value(part, name); value != "" {
			if _, err := parseMoment(value, nil, nil); err != nil {
				return fmt.Errorf("%w: %s", err, name)
			}
		}
	}
	start, _, dated := o.extent(part, nil)
	if !dated {
		return nil
	}
	if _, err := rulesOf(part, "EXRULE", start); err != nil {
		return err
	}
	rules, err := rulesOf(part, "RRULE", start)
	instances := 0
	for _, r := range rules {
		if r.frequency >= daily && len(r.clock[hourly])*len(r.clock[minutely])*len(r.clock[secondly]) == 1 {
			continue // once a day at most
		}
		r.each(r.start, r.start.AddDate(1, 0, 0), steps, func(time.Time) bool {
			instances++
			return instances <= InstancesMax
		})
	}
	if instances > InstancesMax || *steps < 0 {
		return fmt.Errorf("%w: at most %d times a year are allowed", ErrTooManyInstances, InstancesMax)
	}
	return err
}

func rulesOf(part *Component, name string, start moment) (rules []*rule, err error) {
	if len(part.Props[name]) > rulesMax {
		return nil, fmt.Errorf("%w: at most %d rules are allowed", ErrTooManyInstances, rulesMax)
	}
	for _, p := range part.Props[name] {
		if p.Value == "" {
			continue
		}
		r, err := parseRule(p.Value, start)
		if err != nil {
			return nil, err
		}
		rules = append(rules, r)
	}
	return rules, nil
}

func children(c *Component, name string) []*Component {
	return slices.DeleteFunc(slices.Clone(c.Children), func(child *Component) bool { return child.Name != name })
}

// Parts returns the master and its overrides.
func (o *Object) Parts() []*Component {
	return slices.DeleteFunc(slices.Clone(o.Calendar.Children), func(c *Component) bool {
		return c.Name == "VTIMEZONE" || strings.HasPrefix(c.Name, "X-")
	})
}

// Master returns the part without RECURRENCE-ID. Somebody who is invited to single instances has none.
func (o *Object) Master() *Component {
	for _, part := range o.Parts() {
		if Value(part, "RECURRENCE-ID") == "" {
			return part
		}
	}
	return nil
}

// anchor returns the property from which a part recurs.
func anchor(part *Component) *Prop {
	for _, name := range []string{"DTSTART", "DUE", "RECURRENCE-ID"} {
		if Value(part, name) != "" {
			return part.Props.Get(name)
		}
	}
	return nil
}

func endName(part *Component) string {
	if part.Name == "VTODO" {
		return "DUE"
	}
	return "DTEND"
}

func recurs(part *Component) bool { return len(part.Props["RRULE"])+len(part.Props["RDATE"]) > 0 }

// extent returns when a part begins and how long it takes (RFC 5545, 3.6.1).
func (o *Object) extent(part *Component, floating *time.Location) (start moment, l length, dated bool) {
	start, err := o.moment(anchor(part), floating)
	if err != nil {
		return start, l, false
	}
	switch end, err := o.moment(part.Props.Get(endName(part)), floating); {
	case err != nil:
		l, _ = parseLength(Value(part, "DURATION"))
	case start.date && end.date:
		l.days = (end.wall.Unix() - start.wall.Unix()) / daySeconds
	default:
		l.seconds = end.instant().Unix() - start.instant().Unix()
	}
	if l.roughly() <= 0 {
		if l = (length{}); start.date && part.Name != "VTODO" {
			l.days = 1
		}
	}
	return start, l, true
}

// Span returns times between which all instances lie, whatever the floating zone is. Zero is open. Alarms may ring
// outside it.
func (o *Object) Span() (first, last time.Time) {
	first = endOfTime
	steps := budget(stepsMax / 10)
	for _, part := range o.Parts() {
		start, l, dated := o.extent(part, nil)
		rules, err := rulesOf(part, "RRULE", start)
		if !dated || err != nil || o.Kind == "VAVAILABILITY" || changesFuture(part) {
			return time.Time{}, time.Time{}
		}
		include := func(t time.Time) bool {
			first, last = earlier(first, t), later(last, l.after(t))
			return true
		}
		include(start.wall)
		for _, d := range o.dates(part, "RDATE", start, nil) {
			include(d.wall)
			last = later(last, d.end)
		}
		for _, r := range rules {
			if r.count > 0 {
				r.each(r.start, endOfTime, &steps, include)
			}
			if r.count == 0 || steps < 0 {
				include(r.until)
			}
		}
	}
	if last = last.Add(2 * day); last.After(endOfTime) {
		last = time.Time{}
	}
	return later(first.Add(-day), time.Time{}), last
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Override returns the part for one instance. If there is none yet, it is made from the master and added. It returns
// nil if there is no such instance.
func (o *Object) Override(recurrenceID time.Time, floating *time.Location) *Component {
	s := o.series(o.Parts(), floating, new(budget(stepsMax)))
	if part := s.overrides[recurrenceID.Unix()]; part != nil {
		return part
	}
	var part *Component
	err := s.generate(recurrenceID, recurrenceID, func(in Instance) bool {
		if !in.RecurrenceID.IsZero() && in.RecurrenceID.Equal(recurrenceID) {
			part = detach(in, func(name string, t time.Time) *Prop {
				return o.timeLike(anchor(s.master), name, t, floating)
			})
		}
		return part == nil
	})
	if err != nil || part == nil {
		return nil
	}
	o.Calendar.Children = append(o.Calendar.Children, part)
	return part
}

// Expanded returns the instance as a part of its own, with its times in UTC (RFC 4791, 9.6.5).
func (in Instance) Expanded() *Component {
	return detach(in, func(name string, t time.Time) *Prop {
		if !in.AllDay {
			t = t.UTC()
		}
		return TimeProp(name, t, in.AllDay)
	})
}

func detach(in Instance, write func(name string, t time.Time) *Prop) *Component {
	part := &Component{Name: in.Part.Name, Props: Props{}, Children: in.Part.Children}
	for name, props := range in.Part.Props {
		if !slices.Contains([]string{"RRULE", "RDATE", "EXRULE", "EXDATE"}, name) {
			part.Props[name] = props
		}
	}
	if Value(part, "DTSTART") != "" {
		part.Props.Set(write("DTSTART", in.Start))
	}
	if Value(part, endName(part)) != "" {
		part.Props.Set(write(endName(part), in.End))
	}
	if !in.RecurrenceID.IsZero() {
		part.Props.Set(write("RECURRENCE-ID", in.RecurrenceID))
	}
	return Clone(part)
}

// Exclude takes one instance away: the master gets an EXDATE, and an override of this instance alone is removed.
func (o *Object) Exclude(recurrenceID time.Time, floating *time.Location) {
	s := o.series(o.Parts(), floating, new(budget(stepsMax)))
	o.Calendar.Children = slices.DeleteFunc(o.Calendar.Children, func(part *Component) bool {
		return part == s.overrides[recurrenceID.Unix()] && (s.master == nil || !changesFuture(part))
	})
	if s.master != nil && !s.excludes(recurrenceID) {
		s.master.Props.Add(o.timeLike(anchor(s.master), "EXDATE", recurrenceID, floating))
	}
}
