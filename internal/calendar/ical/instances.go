package ical

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"
)

// Instance is one occurrence of an object. A task without any date has one, with Start and End zero.
type Instance struct {
	Part         *Component // the master or the override that describes it
	Start, End   time.Time
	AllDay       bool
	RecurrenceID time.Time // zero if the object does not recur
}

// Instances returns the instances that overlap [from, to) by RFC 4791, 9.9, in order. A zero time is open. It fails
// with ErrTooManyInstances if there are more than InstancesMax, or if they take too long to find.
func (o *Object) Instances(from, to time.Time, floating *time.Location) ([]Instance, error) {
	return o.series(o.Parts(), floating, new(budget(stepsMax))).list(from, to)
}

// Any reports whether one of the instances that overlap [from, to) passes the test. Overrides are tried first.
func (o *Object) Any(from, to time.Time, floating *time.Location, test func(Instance) bool) (found bool, err error) {
	err = o.series(o.Parts(), floating, new(budget(stepsMax))).each(from, to, func(in Instance) bool {
		found = test(in)
		return !found
	})
	return found, err
}

// series is a master with its exceptions, read for one question. Its maps have Unix times as keys.
type series struct {
	object   *Object
	floating *time.Location
	steps    *budget

	master *Component
	start  moment
	length length
	dated  bool

	overrides              map[int64]*Component
	shifts                 []shift // in order
	excluded, excludedDays map[int64]bool
}

// shift is an override with RANGE=THISANDFUTURE (RFC 5545, 3.8.4.4).
type shift struct {
	from    time.Time
	part    *Component
	seconds int64 // on the wall clock
	length  length
}

func changesFuture(part *Component) bool {
	p := part.Props.Get("RECURRENCE-ID")
	return p != nil && strings.EqualFold(p.Params.Get("RANGE"), "THISANDFUTURE")
}

func (o *Object) series(parts []*Component, floating *time.Location, steps *budget) *series {
	s := &series{
		object: o, floating: floating, steps: steps,
		overrides: map[int64]*Component{}, excluded: map[int64]bool{}, excludedDays: map[int64]bool{},
	}
	if i := slices.IndexFunc(parts, func(c *Component) bool { return Value(c, "RECURRENCE-ID") == "" }); i >= 0 {
		s.master = parts[i]
		s.start, s.length, s.dated = o.extent(s.master, floating)
		for _, d := range o.dates(s.master, "EXDATE", s.start, floating) {
			if d.date || s.start.date {
				s.excludedDays[d.wall.Truncate(day).Unix()] = true
			} else {
				s.excluded[d.instant().Unix()] = true
			}
		}
	}
	s.start.zone = cmp.Or(s.start.zone, floating, time.UTC)
	for _, part := range parts {
		m, err := o.moment(part.Props.Get("RECURRENCE-ID"), s.start.zone)
		if err != nil {
			continue
		}
		id := s.align(m).instant().In(s.start.zone)
		s.overrides[id.Unix()] = part
		if start, l, dated := o.extent(part, floating); dated && changesFuture(part) {
			seconds := wallOf(start.instant().In(s.start.zone)).Unix() - wallOf(id).Unix()
			s.shifts = append(s.shifts, shift{from: id, part: part, seconds: seconds, length: l})
		}
	}
	slices.SortFunc(s.shifts, func(a, b shift) int { return a.from.Compare(b.from) })
	return s
}

// align reads a date where the start is a time, and the other way round, as the instance of that day.
func (s *series) align(m moment) moment {
	if !s.dated || m.date == s.start.date {
		return m
	}
	wall := m.wall.Truncate(day).Add(s.start.wall.Sub(s.start.wall.Truncate(day)))
	return moment{wall: wall, zone: s.start.zone, date: s.start.date}
}

func (s *series) excludes(id time.Time) bool {
	return s.excluded[id.Unix()] || s.excludedDays[wallOf(id.In(s.start.zone)).Truncate(day).Unix()]
}

// listedDate is a value of RDATE or EXDATE. Only a period has an end.
type listedDate struct {
	moment
	end time.Time
}

func (o *Object) dates(part *Component, name string, start moment, floating *time.Location) (all []listedDate) {
	for _, p := range part.Props[name] {
		zone := start.zone
		if zoneID(&p) != "" {
			zone = cmp.Or(o.zone(&p), zone)
		}
		for value := range strings.SplitSeq(p.Value, ",") {
			first, second, period := strings.Cut(value, "/")
			if len(first) < len(dateLayout) {
				continue
			}
			m, err := parseMoment(first, zone, floating)
			if err != nil {
				continue
			}
			d := listedDate{moment: m}
			if l, ok := parseLength(second); ok {
				d.end = l.after(m.instant())
			} else if period {
				end, _ := parseMoment(second, zone, floating) // an end that cannot be read lies before the start
				d.end = end.instant()
			}
			all = append(all, d)
		}
	}
	return all
}

func (s *series) list(from, to time.Time) ([]Instance, error) {
	var all []Instance
	err := s.each(from, to, func(in Instance) bool {
		all = append(all, in)
		return len(all) <= InstancesMax
	})
	if err != nil || len(all) > InstancesMax {
		return nil, cmp.Or(err, ErrTooManyInstances)
	}
	slices.SortFunc(all, func(a, b Instance) int {
		return cmp.Or(a.Start.Compare(b.Start), a.RecurrenceID.Compare(b.RecurrenceID))
	})
	return all, nil
}

// each yields the instances that overlap [from, to), in any order.
func (s *series) each(from, to time.Time, yield func(Instance) bool) error {
	if to.IsZero() {
		to = endOfTime
	}
	offer := func(in Instance) bool { return !in.overlaps(from, to) || yield(in) }
	for unix, part := range s.overrides {
		id := time.Unix(unix, 0).In(s.start.zone)
		if start, l, dated := s.object.extent(part, s.floating); dated && !s.excludes(id) {
			t := start.instant()
			if !offer(Instance{Part: part, Start: t, End: l.after(t), AllDay: start.date, RecurrenceID: id}) {
				return nil
			}
		}
	}
	switch {
	case s.master == nil:
	case s.master.Name == "VAVAILABILITY":
		offer(s.object.availabilityRange(s.master, s.floating))
	case s.dated:
		before, after := s.length.roughly(), int64(0)
		for _, shift := range s.shifts {
			before, after = max(before, shift.seconds+shift.length.roughly()), max(after, -shift.seconds)
		}
		return s.generate(addSeconds(from, -before), addSeconds(to, after), offer)
	case s.master.Name == "VTODO":
		created, _ := s.object.Time(s.master.Props.Get("CREATED"), nil) // zero if there is none
		done, err := s.object.Time(s.master.Props.Get("COMPLETED"), nil)
		if err != nil && to.After(created) ||
			err == nil && !from.After(later(created, done)) && !to.Before(earlier(cmp.Or(created, done), done)) {
			yield(Instance{Part: s.master})
		}
	}
	return nil
}

// generate yields the instances without an override: at least those whose recurrence id lies in [from, to].
func (s *series) generate(from, to time.Time, yield func(Instance) bool) error {
	if !s.dated {
		return nil
	}
	rules, err := rulesOf(s.master, "RRULE", s.start)
	exceptions, err2 := rulesOf(s.master, "EXRULE", s.start)
	if err := cmp.Or(err, err2); err != nil {
		return err
	}
	seen, more := map[int64]bool{}, true
	offer := func(m moment, end time.Time) bool {
		id := m.instant()
		skip := !more || !s.steps.spend(4) || seen[id.Unix()] || s.overrides[id.Unix()] != nil || s.excludes(id)
		for i := 0; !skip && i < len(exceptions); i++ {
			exceptions[i].each(m.wall, m.wall, s.steps, func(time.Time) bool { skip = true; return false })
		}
		if !skip {
			seen[id.Unix()] = true
			more = yield(s.instance(id, end))
		}
		return more
	}
	for _, d := range s.object.dates(s.master, "RDATE", s.start, s.floating) {
		offer(s.align(d.moment), d.end)
	}
	offer(s.start, time.Time{})
	for _, r := range rules { // a day more on each side covers every offset of the wall clock
		r.each(from.UTC().Add(-day), to.UTC().Add(day), s.steps, func(wall time.Time) bool {
			return offer(moment{wall: wall, zone: s.start.zone}, time.Time{})
		})
	}
	if more && *s.steps < 0 {
		return ErrTooManyInstances
	}
	return nil
}

func (s *series) instance(id, end time.Time) Instance {
	in := Instance{Part: s.master, Start: id, End: s.length.after(id), AllDay: s.start.date}
	if end.After(id) {
		in.End = end
	}
	if recurs(s.master) {
		in.RecurrenceID = id
	}
	if i := sort.Search(len(s.shifts), func(i int) bool { return s.shifts[i].from.After(id) }); i > 0 {
		shift := s.shifts[i-1]
		in.Start = moment{wall: addSeconds(wallOf(id), shift.seconds), zone: id.Location()}.instant()
		in.Part, in.End = shift.part, shift.length.after(in.Start)
	}
	return in
}

// overlaps is the tables of RFC 4791, 9.9.
func (in Instance) overlaps(from, to time.Time) bool {
	if in.Part.Name == "VTODO" {
		switch due := Value(in.Part, "DUE") != ""; {
		case due && Value(in.Part, "DTSTART") == "":
			return from.Before(in.End) && !to.Before(in.End)
		case due:
			return (from.Before(in.End) || !from.After(in.Start)) && (to.After(in.Start) || !to.Before(in.End))
		case Value(in.Part, "DURATION") != "":
			return !from.After(in.End) && (to.After(in.Start) || !to.Before(in.End))
		}
	}
	return (from.Before(in.End) || !from.After(in.Start)) && to.After(in.Start)
}

// Rings reports whether an alarm of a part goes off in [from, to), for any instance (RFC 4791, 9.9).
func (o *Object) Rings(part, alarm *Component, from, to time.Time, floating *time.Location) (bool, error) {
	if to.IsZero() {
		to = endOfTime
	}
	pause, _ := parseLength(Value(alarm, "DURATION"))
	every, repeats := min(max(1, pause.roughly()), 366*daySeconds), int64(min(max(0, integer(alarm, "REPEAT")), 1000))
	rings := func(t time.Time) bool {
		missed := max(0, (from.Unix()-t.Unix()+every-1)/every)
		return missed <= repeats && addSeconds(t, missed*every).Before(to)
	}
	trigger := alarm.Props.Get("TRIGGER")
	lead, relative := parseLength(Value(alarm, "TRIGGER"))
	if !relative {
		t, err := o.Time(trigger, floating)
		return err == nil && rings(t), nil
	}
	first, last := addSeconds(from, -lead.roughly()-repeats*every), addSeconds(to, -lead.roughly())
	return o.Any(first.Add(-day), last.Add(day), floating, func(in Instance) bool {
		if strings.EqualFold(trigger.Params.Get("RELATED"), "END") {
			in.Start = in.End
		}
		return in.Part == part && rings(lead.after(in.Start))
	})
}
