package caldav

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/files/dav"
)

// expandedBytesMax bounds one entry with all its instances written out.
const expandedBytesMax = 4 << 20

var errInstances = forbid(cal("max-instances"), "The entry has too many instances. Please ask for a shorter time.")

// shape is how a client wants the data of entries (RFC 4791 §9.6, RFC 6352 §10.4). The zero value is "as written".
type shape struct {
	expand, limit *timeRange
	comp          *dav.Element
	fields        []*dav.Element
	zones         string // the header CalDAV-Timezones (RFC 7809 §7.1)
}

func shapeOf(q *dav.Request, props []*dav.Element) (s shape, err error) {
	s.zones = q.Header.Get("CalDAV-Timezones")
	for _, e := range props {
		if !e.Is(dav.NSCalDAV, "calendar-data") && !e.Is(dav.NSCardDAV, "address-data") {
			continue
		}
		if t := e.Attr("content-type"); t != "" && !strings.HasPrefix(t, "text/") {
			return s, forbid(dav.E(e.Name.Space, "supported-"+e.Name.Local), "There is only iCalendar and vCard.")
		} else if countElements(e) > 4*filtersMax {
			return s, dav.ErrTooLarge
		}
		s.comp, s.fields = e.Child(dav.NSCalDAV, "comp"), e.All(dav.NSCardDAV, "prop")
		if s.expand, err = rangeOf(e.Child(dav.NSCalDAV, "expand")); err != nil {
			return s, err
		}
		if s.expand != nil {
			if err := q.Take(2 * expandedBytesMax); err != nil {
				return s, err
			}
		}
		s.limit, err = rangeOf(e.Child(dav.NSCalDAV, "limit-recurrence-set"))
	}
	return s, err
}

func (s shape) calendar(data []byte, floating *time.Location) ([]byte, error) {
	if s.expand == nil && s.limit == nil && s.comp == nil && s.zones == "" {
		return data, nil
	}
	o, err := ical.ParseObject(data)
	if err != nil {
		return nil, err
	}
	switch s.zones {
	case "T":
		ical.AddZones(o.Calendar)
	case "F":
		ical.RemoveZones(o.Calendar)
	}
	if s.expand != nil && o.Kind != "VAVAILABILITY" {
		return s.expanded(o, floating)
	} else if s.limit != nil {
		limitOverrides(o, *s.limit, floating)
	}
	return ical.Encode(selected(o.Calendar, s.comp)), nil
}

// expanded writes each instance as a component (RFC 4791 §9.6.5).
func (s shape) expanded(o *ical.Object, floating *time.Location) ([]byte, error) {
	instances, err := o.Instances(s.expand.from, s.expand.to, floating)
	frame := &ical.Component{Name: "VCALENDAR", Props: o.Calendar.Props}
	data := ical.Encode(selected(frame, s.comp))
	data, frame.Props = data[:len(data)-len(ical.Tail)], nil
	size := map[*ical.Component]int{}
	total := 0
	for _, in := range instances {
		if size[in.Part] == 0 {
			size[in.Part] = len(ical.Encode(in.Expanded()))
		}
		total += size[in.Part]
	}
	if err != nil || total > expandedBytesMax {
		return nil, errInstances
	}
	for _, in := range instances {
		frame.Children = []*ical.Component{in.Expanded()}
		for _, part := range selected(frame, s.comp).Children {
			data = append(data, ical.Encode(part)...)
		}
	}
	return append(data, ical.Tail...), nil
}

// limitOverrides drops the overrides that neither are nor were in the range (RFC 4791 §9.6.6).
func limitOverrides(o *ical.Object, r timeRange, floating *time.Location) {
	now, all := partsDuring(o, r, floating), o.Calendar.Children
	isOverride := func(c *ical.Component) bool { return ical.Value(c, "RECURRENCE-ID") != "" }
	o.Calendar.Children = slices.DeleteFunc(slices.Clone(all), isOverride)
	planned, err := o.Instances(r.from, r.to, floating)
	o.Calendar.Children = slices.DeleteFunc(all, func(c *ical.Component) bool {
		id := c.Props.Get("RECURRENCE-ID")
		if err != nil || !isOverride(c) || now[c] || id.Params.Get("RANGE") != "" {
			return false
		}
		t, _ := o.Time(id, floating) // ParseObject has checked it
		return len(planned) == 0 || t.Before(planned[0].Start) || t.After(planned[len(planned)-1].Start)
	})
}

// selected is what a comp element asks for (RFC 4791 §9.6.1). An empty one asks for everything.
func selected(c *ical.Component, comp *dav.Element) *ical.Component {
	if comp == nil || len(comp.Children) == 0 {
		return c
	}
	part := ical.NewComponent(c.Name)
	for _, prop := range comp.All(dav.NSCalDAV, "prop") {
		name := strings.ToUpper(prop.Attr("name"))
		part.Props[name] = slices.Clone(c.Props[name])
		for i := 0; prop.Attr("novalue") == "yes" && i < len(part.Props[name]); i++ {
			part.Props[name][i].Value = ""
		}
	}
	if comp.Child(dav.NSCalDAV, "allprop") != nil {
		part.Props = c.Props
	}
	comps := comp.All(dav.NSCalDAV, "comp")
	for _, child := range c.Children {
		i := slices.IndexFunc(comps, func(e *dav.Element) bool { return strings.EqualFold(e.Attr("name"), child.Name) })
		if i >= 0 {
			part.Children = append(part.Children, selected(child, comps[i]))
		} else if comp.Child(dav.NSCalDAV, "allcomp") != nil {
			part.Children = append(part.Children, child)
		}
	}
	return part
}

func (s shape) card(data []byte) ([]byte, error) {
	if s.fields == nil {
		return data, nil
	}
	card, err := vcard.Parse(data)
	part := vcard.Card{"VERSION": card["VERSION"]}
	taken := map[*vcard.Field]bool{}
	for _, prop := range s.fields {
		name, fields := fieldsNamed(card, strings.ToUpper(prop.Attr("name")))
		for _, f := range fields {
			if prop.Attr("novalue") == "yes" {
				f.Value = ""
			}
			if !taken[f] {
				part[name], taken[f] = append(part[name], f), true
			}
		}
	}
	return vcard.Encode(part), err
}

// freeBusy writes busy times as a VFREEBUSY (RFC 5545 §3.6.4) in a calendar.
func freeBusy(r timeRange, busy []ical.Period, uid string) (file, part *ical.Component) {
	file, part = ical.NewCalendar(), ical.NewComponent("VFREEBUSY")
	file.Children = append(file.Children, part)
	ical.SetValue(part, "UID", uid)
	for name, t := range map[string]time.Time{"DTSTAMP": time.Now(), "DTSTART": r.from, "DTEND": r.to} {
		ical.SetValue(part, name, t.UTC().Format(ical.UTCLayout))
	}
	for _, p := range ical.MergePeriods(busy) {
		part.Props.Add(&ical.Prop{
			Name: "FREEBUSY", Params: ical.Params{"FBTYPE": {cmp.Or(p.Type, "BUSY")}},
			Value: p.Start.Format(ical.UTCLayout) + "/" + p.End.Format(ical.UTCLayout),
		})
	}
	return file, part
}

var errBusyRange = dav.Refuse(http.StatusBadRequest, "Free and busy times need a start and an end.")
