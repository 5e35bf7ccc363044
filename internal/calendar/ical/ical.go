// Package ical reads and writes iCalendar (RFC 5545), and tells when its events take place.
//
// A Component is the tree of a file. An Object is what CalDAV keeps under one name: an event or a task with its
// exceptions. An Instance is one occurrence of it. All work is bounded, whatever a rule says. The time zone of the
// machine is never used: times without a zone are read in the zone "floating" that the caller gives, or in UTC.
package ical

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	goical "github.com/emersion/go-ical"

	"grange/internal/calendar/contentline"
)

type (
	// Component is what stands between BEGIN and END.
	Component = goical.Component
	// Prop is a property. Its value has its escapes.
	Prop = goical.Prop
	// Props are properties by their names in upper case.
	Props = goical.Props
	// Params are parameters by their names in upper case.
	Params = goical.Params
)

var (
	// ErrSyntax reports that the data is not iCalendar.
	ErrSyntax = errors.New("ical: not valid iCalendar data")
	// ErrTime reports a date or time that cannot be read. It is an ErrSyntax.
	ErrTime = fmt.Errorf("%w: a date or time cannot be read", ErrSyntax)
	// ErrObject reports that a calendar is not one event, task or note (RFC 4791, 4.1).
	ErrObject = errors.New("ical: not one calendar entry")
	// ErrTooManyInstances reports a rule that gives more instances, or takes more work, than is allowed.
	ErrTooManyInstances = errors.New("ical: the entry repeats too often")
	// ErrTooManyAttendees reports more than AttendeesMax attendees.
	ErrTooManyAttendees = errors.New("ical: the entry has too many attendees")
)

const (
	depthMax = 8
	product  = "-//Grange//Grange//EN"
)

// Parse reads one VCALENDAR. It skips lines that are no properties, since real programs write such.
func Parse(data []byte) (*Component, error) {
	var root *Component
	var open []*Component
	size := 0
	for line := range contentline.All(data) {
		if size += 1 + len(line.Params); size > contentline.LinesMax || len(open) > depthMax {
			return nil, fmt.Errorf("%w: too many lines, or nested too deeply", ErrSyntax)
		}
		if len(open) == 0 {
			if line.Name != "BEGIN" {
				continue
			}
			if root != nil || line.Component() != "VCALENDAR" {
				return nil, fmt.Errorf("%w: there must be exactly one VCALENDAR", ErrSyntax)
			}
			root = NewComponent("VCALENDAR")
			open = append(open, root)
			continue
		}
		switch c := open[len(open)-1]; line.Name {
		case "":
		case "BEGIN":
			child := NewComponent(line.Component())
			c.Children, open = append(c.Children, child), append(open, child)
		case "END":
			if line.Component() != c.Name {
				return nil, fmt.Errorf("%w: an END does not match its BEGIN", ErrSyntax)
			}
			open = open[:len(open)-1]
		default:
			c.Props.Add(&Prop{Name: line.Name, Params: line.Params, Value: line.Value})
		}
	}
	if root == nil || len(open) > 0 {
		return nil, fmt.Errorf("%w: BEGIN:VCALENDAR or END:VCALENDAR is missing", ErrSyntax)
	}
	return root, nil
}

// Encode writes a component: VERSION first, the other properties by name, then its children.
func Encode(c *Component) []byte { return appendComponent(nil, c) }

func appendComponent(to []byte, c *Component) []byte {
	to = contentline.Line{Name: "BEGIN", Value: c.Name}.Append(to)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Props)), func(name string) bool { return name == "VERSION" })
	for _, name := range slices.Insert(names, 0, "VERSION") {
		for _, p := range c.Props[name] {
			to = contentline.Line{Name: name, Params: p.Params, Value: p.Value}.Append(to)
		}
	}
	for _, child := range c.Children {
		to = appendComponent(to, child)
	}
	return contentline.Line{Name: "END", Value: c.Name}.Append(to)
}

// Clone returns a copy that shares nothing with c.
func Clone(c *Component) *Component {
	clone := NewComponent(c.Name)
	for name, props := range c.Props {
		for _, p := range props {
			params := make(Params, len(p.Params))
			for key, values := range p.Params {
				params[key] = slices.Clone(values)
			}
			clone.Props[name] = append(clone.Props[name], Prop{Name: name, Params: params, Value: p.Value})
		}
	}
	for _, child := range c.Children {
		clone.Children = append(clone.Children, Clone(child))
	}
	return clone
}

// NewComponent returns an empty component.
func NewComponent(name string) *Component { return goical.NewComponent(name) }

// NewCalendar returns a VCALENDAR with VERSION and PRODID.
func NewCalendar() *Component {
	c := NewComponent("VCALENDAR")
	SetValue(c, "VERSION", "2.0")
	SetValue(c, "PRODID", product)
	return c
}

// Value returns the first value of a property as it is written, or "".
func Value(c *Component, name string) string {
	if p := c.Props.Get(name); p != nil {
		return p.Value
	}
	return ""
}

// Text returns the first value of a property without its escapes, or "".
func Text(c *Component, name string) string { return contentline.Unescape(Value(c, name)) }

// SetValue replaces a property. An empty value deletes it.
func SetValue(c *Component, name, raw string) {
	c.Props.Del(name)
	if raw != "" {
		p := goical.NewProp(name)
		p.Value = raw
		c.Props.Set(p)
	}
}

// SetText replaces a property by a text. An empty text deletes it.
func SetText(c *Component, name, text string) { SetValue(c, name, contentline.Escape(text)) }
