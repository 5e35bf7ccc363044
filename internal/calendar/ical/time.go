package ical

import (
	"cmp"
	"strings"
	"time"
)

const (
	// UTCLayout is the form of a time in UTC (RFC 5545, 3.3.5).
	UTCLayout   = "20060102T150405Z"
	clockLayout = "20060102T150405"
	dateLayout  = "20060102"
	day         = 24 * time.Hour
	daySeconds  = 86400
)

// moment is a date or a time as it is written.
type moment struct {
	wall time.Time // what a clock on the wall shows, kept as if it were UTC
	zone *time.Location
	date bool
}

func offset(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

func wallOf(t time.Time) time.Time { return t.UTC().Add(offset(t)) }

// instant follows RFC 5545, 3.3.5: a time that occurs twice is the first, and one that is skipped has the offset
// from before the gap. time.Date promises neither.
func (m moment) instant() time.Time {
	before := offset(m.wall.Add(-day).In(m.zone))
	t := m.wall.Add(-before).In(m.zone)
	if after := offset(t); after != before {
		if other := m.wall.Add(-after).In(m.zone); offset(other) == after {
			return other
		}
	}
	return t
}

// parseMoment goes by the form of the value, since many programs forget VALUE=DATE.
func parseMoment(value string, zone, floating *time.Location) (moment, error) {
	value, utc := strings.CutSuffix(strings.ToUpper(strings.TrimSpace(value)), "Z")
	m, layout := moment{zone: cmp.Or(zone, floating, time.UTC)}, clockLayout
	if len(value) == len(dateLayout) {
		m.zone, m.date, layout = cmp.Or(floating, time.UTC), true, dateLayout
	} else if utc {
		m.zone = time.UTC
	}
	var err error
	if m.wall, err = time.Parse(layout, value); err != nil {
		return m, ErrTime
	}
	return m, nil
}

func (o *Object) moment(p *Prop, floating *time.Location) (moment, error) {
	if p == nil {
		return parseMoment("", nil, floating)
	}
	return parseMoment(p.Value, o.zone(p), floating)
}

// Time reads a date or a time. Its TZID may be a name of the IANA, a VTIMEZONE of the object, a name of Windows, or
// an offset. Without a TZID, the object's X-WR-TIMEZONE counts. Dates, and times with no zone or an unknown one, are
// read in floating.
func (o *Object) Time(p *Prop, floating *time.Location) (time.Time, error) {
	m, err := o.moment(p, floating)
	if err != nil {
		return time.Time{}, err
	}
	return m.instant(), nil
}

// TimeProp returns a property with a date, or with a time in t's zone. A zone that the IANA does not name gives UTC.
func TimeProp(name string, t time.Time, allDay bool) *Prop {
	switch zone := t.Location().String(); {
	case allDay:
		return &Prop{Name: name, Params: Params{"VALUE": {"DATE"}}, Value: t.Format(dateLayout)}
	case zone != "UTC" && ianaZone(zone) != nil:
		return &Prop{Name: name, Params: Params{"TZID": {zone}}, Value: t.Format(clockLayout)}
	}
	return &Prop{Name: name, Params: Params{}, Value: t.UTC().Format(UTCLayout)}
}

// timeLike writes t in the form that model has.
func (o *Object) timeLike(model *Prop, name string, t time.Time, floating *time.Location) *Prop {
	m, err := o.moment(model, floating)
	if err != nil {
		return TimeProp(name, t, false)
	}
	if t = t.In(m.zone); m.date || strings.ContainsAny(model.Value, "Zz") {
		return TimeProp(name, t, m.date)
	}
	p := &Prop{Name: name, Params: Params{}, Value: t.Format(clockLayout)}
	if id := zoneID(model); id != "" {
		p.Params.Set("TZID", id)
	}
	return p
}

// length is a duration (RFC 5545, 3.3.6). Its days are those of the calendar, which may have 23 or 25 hours.
type length struct{ days, seconds int64 }

func (l length) roughly() int64 { return l.days*daySeconds + l.seconds }

func (l length) after(t time.Time) time.Time {
	if l.days != 0 {
		t = moment{wall: addSeconds(wallOf(t), l.days*daySeconds), zone: t.Location()}.instant()
	}
	return addSeconds(t, l.seconds)
}

// addSeconds also works beyond the 292 years of a time.Duration.
func addSeconds(t time.Time, seconds int64) time.Time {
	return time.Unix(t.Unix()+seconds, 0).In(t.Location())
}

func parseLength(value string) (l length, ok bool) {
	value, negative := strings.CutPrefix(strings.ToUpper(strings.TrimSpace(value)), "-")
	if value, ok = strings.CutPrefix(strings.TrimPrefix(value, "+"), "P"); !ok || len(value) > 40 {
		return length{}, false
	}
	var n int64
	for _, c := range value {
		switch {
		case c >= '0' && c <= '9' && n < 1e8:
			n = n*10 + int64(c-'0')
			continue
		case c == 'W':
			l.days += 7 * n
		case c == 'D':
			l.days += n
		case c == 'H':
			l.seconds += 3600 * n
		case c == 'M':
			l.seconds += 60 * n
		case c == 'S':
			l.seconds += n
		case c != 'T':
			return length{}, false
		}
		n = 0
	}
	if negative {
		l = length{-l.days, -l.seconds}
	}
	return l, true
}
