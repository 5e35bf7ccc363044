package ical

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Period is a time in which somebody is not free.
type Period struct {
	Start, End time.Time
	Type       string // FBTYPE: BUSY, BUSY-TENTATIVE or BUSY-UNAVAILABLE
}

// Busy returns the time within [from, to) that the object takes (RFC 4791, 7.10; RFC 7953, 5), merged and in UTC.
func (o *Object) Busy(from, to time.Time, floating *time.Location) ([]Period, error) {
	if to.IsZero() {
		to = endOfTime
	}
	if o.Kind == "VAVAILABILITY" {
		return Unavailable(o.Calendar, from, to, floating)
	} else if o.Kind != "VEVENT" {
		return nil, nil
	}
	instances, err := o.Instances(from, to, floating)
	var busy []Period
	for _, in := range instances {
		status, kind := strings.ToUpper(Value(in.Part, "STATUS")), "BUSY"
		if status == "TENTATIVE" {
			kind = "BUSY-TENTATIVE"
		}
		if status != "CANCELLED" && !strings.EqualFold(Value(in.Part, "TRANSP"), "TRANSPARENT") {
			busy = append(busy, Period{later(in.Start, from), earlier(in.End, to), kind})
		}
	}
	return MergePeriods(busy), err
}

func integer(c *Component, name string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(Value(c, name))) // 0 is the default of all that are read so
	return n
}

func (o *Object) availabilityRange(part *Component, floating *time.Location) Instance {
	in := Instance{Part: part, End: endOfTime}
	in.Start, _ = o.Time(part.Props.Get("DTSTART"), floating) // zero if there is none
	if end, err := o.Time(part.Props.Get("DTEND"), floating); err == nil {
		in.End = end
	} else if l, ok := parseLength(Value(part, "DURATION")); ok {
		in.End = l.after(in.Start)
	}
	return in
}

// Unavailable returns the time within [from, to) that the VAVAILABILITY components of a calendar do not offer. One of
// a higher priority replaces those below it for its range (RFC 7953, 4).
func Unavailable(calendar *Component, from, to time.Time, floating *time.Location) ([]Period, error) {
	o, steps := &Object{Calendar: calendar}, budget(stepsMax)
	var busy []Period
	for _, priority := range []int{0, 9, 8, 7, 6, 5, 4, 3, 2, 1} {
		var covered, free []Period
		for _, part := range children(calendar, "VAVAILABILITY") {
			whole := o.availabilityRange(part, floating)
			if integer(part, "PRIORITY") != priority || !whole.overlaps(from, to) {
				continue
			}
			start, end, kind := later(from, whole.Start), earlier(to, whole.End), Value(part, "BUSYTYPE")
			if kind != "BUSY" && kind != "BUSY-TENTATIVE" {
				kind = "BUSY-UNAVAILABLE"
			}
			covered = append(covered, Period{start, end, kind})
			byUID := map[string][]*Component{}
			for i, c := range children(part, "AVAILABLE") {
				uid := cmp.Or(Value(c, "UID"), strconv.Itoa(i))
				byUID[uid] = append(byUID[uid], c)
			}
			for _, parts := range byUID {
				instances, err := o.series(parts, floating, &steps).list(start, end)
				if err != nil {
					return nil, err
				}
				for _, in := range instances {
					free = append(free, Period{Start: later(start, in.Start), End: earlier(end, in.End)})
				}
			}
		}
		busy = append(subtract(busy, covered), subtract(covered, free)...)
	}
	return MergePeriods(busy), nil
}

func subtract(periods, holes []Period) (rest []Period) {
	holes = slices.Clone(holes)
	for i := range holes {
		holes[i].Type = ""
	}
	holes = MergePeriods(holes)
	for _, p := range MergePeriods(periods) {
		i, _ := slices.BinarySearchFunc(holes, p.Start, func(h Period, t time.Time) int { return h.End.Compare(t) })
		for ; i < len(holes) && holes[i].Start.Before(p.End); i++ {
			rest = append(rest, Period{p.Start, holes[i].Start, p.Type})
			p.Start = holes[i].End
		}
		rest = append(rest, p)
	}
	return rest
}

// MergePeriods joins periods of the same type that touch, and drops empty ones. The result is in order and in UTC.
func MergePeriods(periods []Period) (merged []Period) {
	latest := map[string]int{}
	for _, p := range slices.SortedFunc(slices.Values(periods), func(a, b Period) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.Type, b.Type))
	}) {
		if i, ok := latest[p.Type]; ok && !p.Start.After(merged[i].End) {
			merged[i].End = later(merged[i].End, p.End.UTC())
		} else if p.End.After(p.Start) {
			latest[p.Type] = len(merged)
			merged = append(merged, Period{p.Start.UTC(), p.End.UTC(), p.Type})
		}
	}
	return merged
}
