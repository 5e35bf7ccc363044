package ical

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // for machines without a database of zones

	"grange/internal/lib/lru"
)

const (
	zonesCachedMax = 128
	zonesMax       = 32 // in one object; further ones are unknown
	transitionsMax = 1500
)

// zoneCache holds zones by their name or by the hash of their definition.
var zoneCache = lru.Cache[string, *time.Location]{MaxCost: zonesCachedMax}

func cachedZone(key string, load func() *time.Location) *time.Location {
	zone, ok := zoneCache.Get(key)
	if !ok {
		zone = load()
		zoneCache.Put(strings.Clone(key), zone)
	}
	return zone
}

// ianaZone returns nil for an unknown name, and for those that mean the machine's zone: Local and localtime.
func ianaZone(name string) *time.Location {
	if name == "" || len(name) > 64 || name[0] < 'A' || name[0] > 'Z' || strings.HasPrefix(name, "Local") {
		return nil
	}
	return cachedZone(name, func() *time.Location {
		zone, _ := time.LoadLocation(strings.Clone(name)) // nil says all
		return zone
	})
}

// namedZone also knows the names of Windows, names with a prefix (/mozilla.org/20050126_1/Europe/Paris) or in another
// case, and names that state an offset.
func namedZone(name string) *time.Location {
	if len(name) > 128 {
		return nil
	}
	name = strings.TrimSpace(name)
	windows := strings.TrimSuffix(strings.TrimSuffix(name, " Standard Time"), " Daylight Time")
	if _, rest, ok := strings.Cut(windowsZones, "\n"+windows+"="); ok {
		name, _, _ = strings.Cut(rest, "\n")
	}
	if zone := ianaZone(name); zone != nil {
		return zone
	}
	return cachedZone("~"+name, func() *time.Location {
		if strings.HasPrefix(name, "(") {
			return describedZone(name) // "/" separates places there
		}
		for rest := name; rest != ""; _, rest, _ = strings.Cut(rest, "/") {
			if zone := cmp.Or(ianaZone(rest), zoneInAnyCase(rest), describedZone(rest)); zone != nil {
				return zone
			}
		}
		return nil
	})
}

func zoneID(p *Prop) string { return strings.Join(p.Params["TZID"], ",") }

// zone returns the zone of a property, or nil. The IANA goes before the object's own definition, which gets stale.
func (o *Object) zone(p *Prop) *time.Location {
	id := o.zoneName(p)
	zone, asked := o.zones[id]
	if id == "" || asked || len(o.zones) >= zonesMax {
		return zone
	}
	if zone = ianaZone(id); zone == nil {
		if c := definition(o.Calendar, id); c != nil {
			hash := sha256.Sum256(Encode(c))
			zone = cachedZone(":"+string(hash[:]), func() *time.Location { return compileZone(c) })
		}
	}
	if zone == nil {
		zone = namedZone(id)
	}
	if o.zones == nil {
		o.zones = map[string]*time.Location{}
	}
	o.zones[id] = zone
	return zone
}

func definition(calendar *Component, id string) *Component {
	for _, c := range calendar.Children {
		if c.Name == "VTIMEZONE" && (Text(c, "TZID") == id || Value(c, "TZID") == id) {
			return c
		}
	}
	return nil
}

// Zone returns the zone with a name, or the one that a VTIMEZONE defines, with or without a VCALENDAR around it.
func Zone(text string) (*time.Location, error) {
	id, calendar := strings.TrimSpace(text), NewCalendar()
	if strings.HasPrefix(id, "BEGIN:VTIMEZONE") {
		id = "BEGIN:VCALENDAR\n" + id + "\nEND:VCALENDAR"
	}
	if c, err := Parse([]byte(id)); err == nil && len(c.Children) == 1 {
		id, calendar = Text(c.Children[0], "TZID"), c
	}
	if zone := (&Object{Calendar: calendar}).zone(&Prop{Params: Params{"TZID": {id}}}); zone != nil {
		return zone, nil
	}
	return nil, fmt.Errorf("%w: unknown time zone", ErrSyntax)
}

type transition struct {
	at       int64
	from, to time.Duration
}

func parseOffset(value string) (time.Duration, bool) {
	t, err := time.ParseInLocation("-070000", (strings.TrimSpace(value) + "0000000")[:7], time.UTC)
	return offset(t), err == nil && offset(t).Abs() < day
}

// compileZone computes a VTIMEZONE (RFC 5545, 3.6.5) for the years 1900 to 2200. It returns nil for a senseless one.
func compileZone(c *Component) *time.Location {
	var all []transition
	steps := budget(stepsMax / 4)
	for _, observance := range c.Children {
		from, ok := parseOffset(Value(observance, "TZOFFSETFROM"))
		to, ok2 := parseOffset(Value(observance, "TZOFFSETTO"))
		start, err := parseMoment(Value(observance, "DTSTART"), time.FixedZone("", int(from.Seconds())), nil)
		rules, err2 := rulesOf(observance, "RRULE", start)
		if !ok || !ok2 || err != nil || err2 != nil {
			return nil
		}
		add := func(wall time.Time) bool {
			all = append(all, transition{wall.Add(-from).Unix(), from, to})
			return len(all) <= transitionsMax
		}
		add(start.wall)
		for _, d := range (&Object{Calendar: observance}).dates(&Component{Props: withoutZones(observance)}, "RDATE",
			start, nil) {
			add(wallOf(d.instant().In(start.zone)))
		}
		for _, r := range rules {
			r.each(date(1900, 1, 1), date(2200, 1, 1), &steps, add)
		}
		if len(all) > transitionsMax || steps < 0 {
			return nil
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b transition) int { return cmp.Compare(a.at, b.at) })
	zone, _ := time.LoadLocationFromTZData("custom", tzif(all)) // nil says all
	return zone
}

// withoutZones returns the RDATEs of an observance without parameters, so that no zone is defined by another.
func withoutZones(observance *Component) Props {
	props := Props{}
	for _, p := range observance.Props["RDATE"] {
		props.Add(&Prop{Name: p.Name, Value: p.Value})
	}
	return props
}

// tzif writes transitions as RFC 8536 does, which is the only way to make a time.Location.
func tzif(all []transition) []byte {
	offsets := []time.Duration{all[0].from} // the first is for the time before all transitions
	var times, indexes []byte
	for _, t := range all {
		if !slices.Contains(offsets[1:], t.to) {
			offsets = append(offsets, t.to)
		}
		times = binary.BigEndian.AppendUint64(times, uint64(t.at))
		indexes = append(indexes, byte(1+slices.Index(offsets[1:], t.to)))
	}
	header := append([]byte("TZif2"), make([]byte, 15)...)
	data := slices.Concat(header, make([]byte, 24), header)
	for _, count := range []int{0, 0, 0, len(all), len(offsets), 1} {
		data = binary.BigEndian.AppendUint32(data, uint32(count))
	}
	data = slices.Concat(data, times, indexes)
	for _, each := range offsets {
		data = append(binary.BigEndian.AppendUint32(data, uint32(each/time.Second)), 0, 0)
	}
	return append(data, 0)
}

// AddZones adds a VTIMEZONE for each known zone that the calendar uses and does not define.
func AddZones(calendar *Component) {
	since := map[string]int{}
	var visit func(*Component)
	visit = func(c *Component) {
		for _, props := range c.Props {
			for _, p := range props {
				if id := zoneID(&p); id != "" && len(since) < zonesMax {
					t, _ := time.Parse("2006", p.Value[:min(4, len(p.Value))]) // else from the earliest year on
					since[id] = min(cmp.Or(since[id], 2030), max(1900, t.Year()))
				}
			}
		}
		for _, child := range c.Children {
			visit(child)
		}
	}
	visit(calendar)
	for _, id := range slices.Sorted(maps.Keys(since)) {
		if zone := namedZone(id); zone != nil && definition(calendar, id) == nil {
			calendar.Children = slices.Insert(calendar.Children, 0, DescribeZone(id, zone, since[id]-1))
		}
	}
}

// RemoveZones removes the VTIMEZONEs that the IANA defines (RFC 7809, 3.1.3).
func RemoveZones(calendar *Component) {
	calendar.Children = slices.DeleteFunc(calendar.Children, func(c *Component) bool {
		return c.Name == "VTIMEZONE" && ianaZone(Text(c, "TZID")) != nil
	})
}

// DescribeZone returns a VTIMEZONE that holds from the end of a year on. Changes that come back each year on the same
// weekday of a month become one rule.
func DescribeZone(id string, zone *time.Location, year int) *Component {
	const lastYear = 2060
	c := NewComponent("VTIMEZONE")
	SetText(c, "TZID", id)
	observe := func(before, t time.Time) *Component {
		observance := NewComponent("STANDARD")
		if offset(t) > offset(before) {
			observance.Name = "DAYLIGHT"
		}
		SetValue(observance, "DTSTART", t.UTC().Add(offset(before)).Format(clockLayout))
		SetValue(observance, "TZOFFSETFROM", before.Format("-0700"))
		SetValue(observance, "TZOFFSETTO", t.Format("-0700"))
		SetText(observance, "TZNAME", t.Format("MST"))
		c.Children = append(c.Children, observance)
		return observance
	}
	var changes []time.Time
	first := time.Date(year, 1, 1, 0, 0, 0, 0, zone)
	for t := first; t.Year() <= lastYear; {
		_, end := t.ZoneBounds()
		if end.IsZero() {
			break
		}
		if offset(end) != offset(t) && end.Year() <= lastYear {
			changes = append(changes, end)
		}
		t = later(end, t.Add(day))
	}
	if len(changes) == 0 || changes[0].Year() > year {
		observe(first, first)
	}
	type pattern struct {
		rule, clock string
		from, to    time.Duration
		year        int
	}
	expected := map[pattern]*Component{}
	for _, t := range changes {
		before := t.Add(-time.Second)
		wall := t.UTC().Add(offset(before))
		week := (wall.Day() + 6) / 7
		if wall.Add(7*day).Month() != wall.Month() {
			week = -1
		}
		rule := fmt.Sprintf("FREQ=YEARLY;BYMONTH=%d;BYDAY=%d%s", wall.Month(), week, weekdays[wall.Weekday()])
		p := pattern{rule, wall.Format(time.TimeOnly), offset(before), offset(t), wall.Year()}
		observance := expected[p]
		switch {
		case observance == nil:
			observance = observe(before, t)
		case p.year == lastYear:
			SetValue(observance, "RRULE", rule)
		default:
			SetValue(observance, "RRULE", rule+";UNTIL="+t.UTC().Format(UTCLayout))
		}
		p.year++
		expected[p] = observance
	}
	return c
}
