package caldav

import (
	"maps"
	"slices"
	"strings"

	"grange/internal/calendar/contentline"
	"grange/internal/calendar/ical"
	"grange/internal/files/dav"
)

const nsXCal = "urn:ietf:params:xml:ns:icalendar-2.0"

// xcal makes an element of RFC 6321. Names come from members, and one that XML does not allow becomes x-unknown.
func xcal(name string, children ...*dav.Element) *dav.Element {
	name = strings.ToLower(name)
	if name == "" || name[0] < 'a' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		name = "x-unknown"
	}
	return dav.E(nsXCal, name, children...)
}

func xcalComponent(c *ical.Component) *dav.Element {
	properties, inner := xcal("properties"), xcal("components")
	for _, name := range slices.Sorted(maps.Keys(c.Props)) {
		for _, p := range c.Props[name] {
			properties.Children = append(properties.Children,
				xcal(name, append([]*dav.Element{xcalParameters(p.Params)}, xcalValues(&p)...)...))
		}
	}
	if len(c.Children) == 0 {
		return xcal(c.Name, properties)
	}
	for _, child := range c.Children {
		inner.Children = append(inner.Children, xcalComponent(child))
	}
	return xcal(c.Name, properties, inner)
}

func xcalParameters(params ical.Params) *dav.Element {
	var all []*dav.Element
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if name != "VALUE" {
			all = append(all, xcal(name, xcal("text").WithText(strings.Join(params[name], ","))))
		}
	}
	if all == nil {
		return nil
	}
	return xcal("parameters", all...)
}

// xcalValues is RFC 6321 §3.6.
func xcalValues(p *ical.Prop) (values []*dav.Element) {
	switch kind := strings.ToLower(string(p.ValueType())); {
	case p.Name == "GEO":
		latitude, longitude, _ := strings.Cut(p.Value, ";")
		values = append(values, xcal("latitude").WithText(latitude), xcal("longitude").WithText(longitude))
	case kind == "date", kind == "date-time", kind == "period":
		for _, value := range commaList(p.Value) {
			switch start, end, period := strings.Cut(value, "/"); {
			case strings.Contains(end, "P"):
				values = append(values, xcal("period", xcalTime("start", start), xcal("duration").WithText(end)))
			case period:
				values = append(values, xcal("period", xcalTime("start", start), xcalTime("end", end)))
			case strings.Contains(value, "T"):
				values = append(values, xcalTime("date-time", value))
			default:
				values = append(values, xcalTime("date", value))
			}
		}
	case kind == "recur":
		for _, part := range strings.SplitN(p.Value, ";", 16) {
			name, list, _ := strings.Cut(part, "=")
			for _, value := range commaList(list) {
				values = append(values, xcalTime(name, value))
			}
		}
		return []*dav.Element{xcal("recur", values...)}
	case kind == "utc-offset":
		values = append(values, xcal(kind).WithText(punctuate(p.Value, "###:##:##")))
	case p.Name == "CATEGORIES", p.Name == "RESOURCES":
		for _, value := range commaList(p.Value) {
			values = append(values, xcal("text").WithText(contentline.Unescape(value)))
		}
	case kind == "text":
		values = append(values, xcal(kind).WithText(contentline.Unescape(p.Value)))
	case kind == "":
		values = append(values, xcal("unknown").WithText(p.Value))
	default:
		values = append(values, xcal(kind).WithText(p.Value))
	}
	return values
}

// commaList cuts at the commas that are not escaped.
func commaList(value string) (all []string) {
	for i := 0; i < len(value); i++ {
		if value[i] == '\\' {
			i++
		} else if value[i] == ',' {
			all, value, i = append(all, value[:i]), value[i+1:], -1
		}
	}
	return append(all, value)
}

// xcalTime leaves a value that is no date as it is.
func xcalTime(name, value string) *dav.Element {
	if len(value) >= 8 && value[0] <= '9' {
		value = punctuate(value, "####-##-#####:##:###")
	}
	return xcal(name).WithText(value)
}

// punctuate puts the characters of a value in the places of "#".
func punctuate(value, pattern string) string {
	filled := []byte(pattern)
	for i, c := range filled {
		if value == "" {
			return string(filled[:i])
		} else if c == '#' {
			filled[i], value = value[0], value[1:]
		}
	}
	return string(filled)
}
