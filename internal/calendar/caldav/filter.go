package caldav

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"grange/internal/calendar/contentline"
	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/files/dav"
)

// filtersMax bounds the elements of a filter, each of which is tried on each entry.
const filtersMax = 64

// collations give the form in which two texts are compared (RFC 4790, RFC 5051).
var collations = map[string]func(string) string{
	"i;octet":           func(s string) string { return s },
	"i;unicode-casemap": foldUnicode,
	"i;ascii-casemap": func(s string) string {
		return strings.Map(func(r rune) rune {
			if r >= 'a' && r <= 'z' {
				return r - 'a' + 'A'
			}
			return r
		}, s)
	},
}

func foldUnicode(s string) string { return norm.NFKD.String(strings.ToTitle(s)) }

var matchTypes = map[string]func(text, wanted string) bool{
	"": strings.Contains, "contains": strings.Contains, "starts-with": strings.HasPrefix, "ends-with": strings.HasSuffix,
	"equals": func(text, wanted string) bool { return text == wanted },
}

// timeRange is [from, to). Zero is open.
type timeRange struct{ from, to time.Time }

// rangeOf reads the attributes start and end (RFC 4791 §9.9). Without an element it is nil.
func rangeOf(e *dav.Element) (*timeRange, error) {
	if e == nil {
		return nil, nil
	}
	from, err := time.Parse(ical.UTCLayout, cmp.Or(e.Attr("start"), "00010101T000000Z"))
	to, err2 := time.Parse(ical.UTCLayout, cmp.Or(e.Attr("end"), "00010101T000000Z"))
	if err != nil || err2 != nil || !to.IsZero() && to.Before(from) {
		return nil, dav.Refuse(http.StatusBadRequest, "A range of time needs a start before its end, both in UTC.")
	}
	return &timeRange{from, to}, nil
}

// filter tests a component, a property or a parameter (RFC 4791 §9.7, RFC 6352 §10.5).
type filter struct {
	name                 string
	absent               bool // is-not-defined
	anyOf                bool // one of its tests is enough
	during               *timeRange
	texts                []func(string) bool
	comps, props, params []*filter
}

func countElements(e *dav.Element) int {
	n := 1
	for _, child := range e.Children {
		n += countElements(child)
	}
	return n
}

func filterOf(e *dav.Element) (f *filter, err error) {
	if e == nil {
		return &filter{}, nil
	}
	space, test, collation := e.Name.Space, "allof", "i;ascii-casemap"
	if space == dav.NSCardDAV {
		test, collation = "anyof", "i;unicode-casemap"
	}
	f = &filter{name: strings.ToUpper(e.Attr("name")), anyOf: cmp.Or(e.Attr("test"), test) == "anyof"}
	if countElements(e) > filtersMax {
		return nil, forbid(dav.E(space, "supported-filter"), "The filter has too many parts.")
	} else if f.name == "" && e.Name.Local != "filter" {
		return nil, forbid(dav.E(space, "valid-filter"), "A part of the filter has no name.")
	}
	lists := map[string]*[]*filter{"comp-filter": &f.comps, "prop-filter": &f.props, "param-filter": &f.params}
	for _, child := range e.Children {
		switch name := child.Name.Local; {
		case name == "is-not-defined":
			f.absent = true
		case name == "time-range":
			f.during, err = rangeOf(child)
		case name == "text-match":
			fold := collations[cmp.Or(strings.TrimPrefix(child.Attr("collation"), "default"), collation)]
			match, negate := matchTypes[child.Attr("match-type")], child.Attr("negate-condition") == "yes"
			if fold == nil || match == nil {
				return nil, forbid(dav.E(space, "supported-collation"), "Texts cannot be compared in this way.")
			}
			wanted := fold(child.Text)
			f.texts = append(f.texts, func(text string) bool { return match(fold(text), wanted) != negate })
		case lists[name] != nil:
			var inner *filter
			inner, err = filterOf(child)
			*lists[name] = append(*lists[name], inner)
		}
		if err != nil {
			return nil, err
		}
	}
	return f, nil
}

// bounds is a range outside which no entry matches the whole filter.
func (f *filter) bounds() timeRange {
	for depth := 0; depth < 2 && len(f.comps) == 1 && !f.anyOf; depth++ {
		if f = f.comps[0]; f.during != nil && !f.anyOf && !f.absent {
			return *f.during
		}
	}
	return timeRange{}
}

func (f *filter) combine(results []bool) bool {
	if f.anyOf && len(results) > 0 {
		return slices.Contains(results, true)
	}
	return !slices.Contains(results, false)
}

// among decides for all the things that have the filter's name.
func among[T any](f *filter, named []T, matches func(T) bool) bool {
	if f.absent {
		return len(named) == 0
	}
	return slices.ContainsFunc(named, matches)
}

func (f *filter) testValue(text string, params map[string][]string) (results []bool) {
	for _, matches := range f.texts {
		results = append(results, matches(text))
	}
	for _, p := range f.params {
		results = append(results, among(p, params[p.name], func(v string) bool { return p.combine(p.testValue(v, nil)) }))
	}
	return results
}

func (f *filter) matchesCard(card vcard.Card) bool {
	var results []bool
	for _, p := range f.props {
		name, fields := fieldsNamed(card, p.name)
		results = append(results, among(p, fields, func(field *vcard.Field) bool {
			return p.combine(p.testValue(vcard.Text(name, field), field.Params))
		}))
	}
	return f.combine(results)
}

// fieldsNamed takes a name with or without a group (RFC 6352 §10.5.1).
func fieldsNamed(card vcard.Card, wanted string) (name string, fields []*vcard.Field) {
	group, name, grouped := strings.Cut(wanted, ".")
	if !grouped {
		return wanted, card[wanted]
	}
	return name, slices.DeleteFunc(slices.Clone(card[name]), func(f *vcard.Field) bool {
		return !strings.EqualFold(f.Group, group)
	})
}

// alarmsMax bounds the alarms of one object whose times are computed. Further ones match.
const alarmsMax = 32

// matcher tries a filter on one object. What takes too long to decide matches: a client can drop an entry that it did
// not ask for, but would take a missing one as deleted.
type matcher struct {
	object   *ical.Object
	floating *time.Location
	during   map[timeRange]map[*ical.Component]bool
	alarms   int
}

func (f *filter) matchesObject(o *ical.Object, floating *time.Location) bool {
	m := &matcher{object: o, floating: floating, during: map[timeRange]map[*ical.Component]bool{}}
	return m.component(f, nil, &ical.Component{Children: []*ical.Component{o.Calendar}})
}

func (m *matcher) component(f *filter, parent, c *ical.Component) bool {
	var results []bool
	for _, p := range f.props {
		props := c.Props[p.name]
		if c == m.object.Calendar && props == nil { // some clients ask so for entries of any kind
			props = m.object.Parts()[0].Props[p.name]
		}
		results = append(results, among(p, props, func(prop ical.Prop) bool {
			tests := p.testValue(contentline.Unescape(prop.Value), prop.Params)
			if r := p.during; r != nil {
				t, err := m.object.Time(&prop, m.floating)
				tests = append(tests, err == nil && !t.Before(r.from) && (r.to.IsZero() || t.Before(r.to)))
			}
			return p.combine(tests)
		}))
	}
	for _, inner := range f.comps {
		named := slices.DeleteFunc(slices.Clone(c.Children), func(c *ical.Component) bool { return c.Name != inner.name })
		results = append(results, among(inner, named, func(child *ical.Component) bool {
			return m.component(inner, c, child)
		}))
	}
	if f.during != nil {
		results = append(results, m.overlaps(*f.during, parent, c))
	}
	return f.combine(results)
}

func (m *matcher) overlaps(r timeRange, parent, c *ical.Component) bool {
	if c.Name == "VALARM" {
		if m.alarms++; m.alarms > alarmsMax {
			return true
		}
		rings, err := m.object.Rings(parent, c, r.from, r.to, m.floating)
		return rings || err != nil
	}
	if m.during[r] == nil {
		m.during[r] = partsDuring(m.object, r, m.floating)
	}
	return m.during[r][c] || c == m.object.Calendar && len(m.during[r]) > 0
}

// partsDuring returns the parts that have an instance in the range.
func partsDuring(o *ical.Object, r timeRange, floating *time.Location) map[*ical.Component]bool {
	parts, master := map[*ical.Component]bool{}, o.Master()
	_, err := o.Any(r.from, r.to, floating, func(in ical.Instance) bool {
		parts[in.Part] = true
		return in.Part == master // the overrides come first
	})
	if err != nil {
		parts[master] = true
	}
	return parts
}
