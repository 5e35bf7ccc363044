package caldav

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/calendar/push"
	"grange/internal/files/dav"
)

var prefixes = map[string]string{
	dav.NS: "D", dav.NSCalDAV: "C", dav.NSCardDAV: "CR", nsServer: "CS", nsApple: "A", push.Namespace: "P",
}

// short names an element as the RFCs' examples do: "C:calendar-data".
func short(e *dav.Element) string { return prefixes[e.Name.Space] + ":" + e.Name.Local }

// deadKey is the name under which a dead property is stored.
func deadKey(name xml.Name) string { return name.Local + " " + name.Space }

// text and list make the value of a property. An empty text is none.
func text(value any) *dav.Element {
	if value == "" {
		return nil
	}
	return &dav.Element{Text: fmt.Sprint(value)}
}

func list(children ...*dav.Element) *dav.Element { return &dav.Element{Children: children} }

func quoted(tag string) string {
	if tag == "" {
		return ""
	}
	return `"` + tag + `"`
}

// propfind is RFC 4918 §9.1.
func (c *call) propfind(ctx context.Context, r *resource) error {
	depth, badDepth := c.Depth(1)
	find, err := c.ReadFind()
	if err := cmp.Or(badDepth, err, r.load(ctx)); err != nil {
		return err
	}
	if depth == dav.Infinity && (r.level == atRoot || r.level == atHome) {
		return dav.ErrFiniteDepth
	}
	m := c.Multistatus()
	add := c.adder(ctx, m, find)
	if depth == 0 || !c.Prefers("depth-noroot") {
		err = add(r)
	}
	if err == nil && depth != 0 {
		err = c.eachMember(ctx, r, add)
	}
	return finish(m, err)
}

func finish(m *dav.Multistatus, err error) error {
	if err != nil {
		return err
	}
	return m.Close()
}

// adder gives a function that adds the response for a resource.
func (c *call) adder(ctx context.Context, m *dav.Multistatus, find *dav.Find) func(*resource) error {
	return func(r *resource) error {
		response, err := c.response(ctx, r, find)
		if err != nil {
			return err
		}
		return m.Add(response)
	}
}

func (c *call) response(ctx context.Context, r *resource, find *dav.Find) (*dav.Element, error) {
	var all []xml.Name
	if find.All {
		for name := range strings.FieldsSeq("resourcetype displayname getetag getcontenttype getcontentlength " +
			"getlastmodified current-user-principal") {
			all = append(all, xml.Name{Space: dav.NS, Local: name})
		}
	}
	if find.All && r.level == atCollection {
		all = append(all, xml.Name{Space: nsApple, Local: "calendar-color"}, xml.Name{Space: nsServer, Local: "getctag"})
		for _, key := range slices.Sorted(maps.Keys(r.collection.Dead)) {
			local, space, _ := strings.Cut(key, " ")
			all = append(all, xml.Name{Space: space, Local: local})
		}
	}
	response, err := find.Response("", all, func(e *dav.Element) (*dav.Element, error) { return c.property(ctx, r, e) })
	if errors.Is(err, errInstances) { // one such entry must not hide the others
		response, err = errInstances.Response(""), nil
	}
	if err == nil {
		response.Children[0] = r.href()
	}
	return response, err
}

// property is nil if the resource does not have it.
func (c *call) property(ctx context.Context, r *resource, asked *dav.Element) (*dav.Element, error) {
	if r.level == atHome && isDefaultAlarm(asked) {
		inbox, err := c.inbox(ctx)
		if err != nil {
			return nil, err
		}
		r = inbox
	}
	value, err := c.live(ctx, r, short(asked))
	if value != nil {
		value.Name = asked.Name
	} else if err == nil && r.level == atCollection && c.home != nil && r.collection.Dead[deadKey(asked.Name)] != "" {
		return dav.ParseXML([]byte(r.collection.Dead[deadKey(asked.Name)]))
	}
	return value, err
}

// live gives the value of a property that means something to the server.
func (c *call) live(ctx context.Context, r *resource, name string) (*dav.Element, error) {
	switch name {
	case "D:resourcetype":
		return resourceType(r), nil
	case "D:supported-report-set":
		set := list()
		for _, report := range reportsOf(r) {
			set.Children = append(set.Children, dav.D("supported-report", dav.D("report", report)))
		}
		return set, nil
	}
	if value := c.accessProperty(r, name); value != nil {
		return value, nil
	}
	switch r.level {
	case atObject:
		return c.objectProperty(ctx, r, name)
	case atCollection:
		return c.collectionProperty(ctx, r, name)
	case atPrincipal:
		return c.principalProperty(r.principal, name), nil
	default:
		return c.homeProperty(c.Person.Name, name), nil
	}
}

func resourceType(r *resource) *dav.Element {
	var special *dav.Element
	switch {
	case r.level == atObject:
		return list()
	case r.level == atPrincipal:
		special = dav.D("principal")
	case r.level == atOutbox:
		special = cal("schedule-outbox")
	case r.kind == calendar.Inbox:
		special = cal("schedule-inbox")
	case r.level == atCollection:
		special = dav.E(r.space(), string(r.kind))
	}
	return list(dav.D("collection"), special)
}

func (c *call) objectProperty(ctx context.Context, r *resource, name string) (*dav.Element, error) {
	switch o := r.object; name {
	case "D:getetag":
		return text(quoted(o.ETag)), nil
	case "C:schedule-tag":
		return text(quoted(o.ScheduleTag)), nil
	case "D:getcontenttype":
		return text(r.mediaType()), nil
	case "D:getcontentlength":
		return text(o.Size()), nil
	case "D:getlastmodified":
		return text(o.Modified.UTC().Format(http.TimeFormat)), nil
	case "C:calendar-data", "CR:address-data":
		data, err := c.data(ctx, r)
		return text(string(data)), err
	}
	return nil, nil
}

// data is an object in the shape that the request asks for.
func (c *call) data(ctx context.Context, r *resource) (data []byte, err error) {
	stored, err := r.collection.Complete(ctx, r.object)
	if err != nil {
		return nil, err
	}
	err = c.compute(ctx, func() (err error) {
		if r.kind == calendar.AddressBook {
			data, err = c.shape.card(stored)
		} else {
			data, err = c.shape.calendar(stored, c.zone(r))
		}
		return err
	})
	return data, err
}

// zone is that of floating times. A request reads the entries of one collection only.
func (c *call) zone(r *resource) *time.Location {
	if c.floating == nil {
		c.floating = r.collection.Location()
	}
	return c.floating
}

func (c *call) collectionProperty(ctx context.Context, r *resource, name string) (*dav.Element, error) {
	switch one := r.collection; name {
	case "D:displayname":
		return text(one.Title()), nil
	case "C:calendar-description", "CR:addressbook-description":
		return text(one.Description), nil
	case "A:calendar-color":
		return text(one.Color), nil
	case "CS:getctag", "D:sync-token":
		return text(tokenPrefix + one.Token), nil
	case "C:max-resource-size", "CR:max-resource-size":
		return text(one.MaxObjectBytes()), nil
	case "C:supported-collation-set", "CR:supported-collation-set":
		set := list()
		for _, collation := range slices.Sorted(maps.Keys(collations)) {
			set.Children = append(set.Children, dav.E(r.space(), "supported-collation").WithText(collation))
		}
		return set, nil
	}
	if r.kind != calendar.AddressBook {
		if value := calendarProperty(r.collection, name); value != nil {
			return value, nil
		}
	} else if name == "CR:supported-address-data" {
		// Cards of version 4 are taken, too. But DAVx5 would write them if it read so, and Apple's devices misread them.
		return list(dav.E(dav.NSCardDAV, "address-data-type").WithAttr("content-type", "text/vcard").
			WithAttr("version", "3.0")), nil
	}
	switch {
	case c.home == nil:
		return nil, nil
	case name == "D:quota-used-bytes" && r.collection.Right == calendar.Own:
		used, _, err := r.collection.Quota(ctx)
		return text(used), err
	case name == "D:quota-available-bytes" && r.collection.Writable():
		used, limit, err := r.collection.Quota(ctx)
		if limit == 0 {
			return nil, err
		}
		return text(max(0, limit-used)), err
	case r.kind == calendar.Inbox:
		return c.inboxProperty(ctx, name)
	}
	return c.pushProperty(ctx, r, name)
}

var components = []string{"VEVENT", "VTODO", "VJOURNAL", "VAVAILABILITY"}

// calendarProperty has those of RFC 4791 §5.2, RFC 6638 §9.1, RFC 7809 §5.2 and RFC 8607 §6.
func calendarProperty(one *calendar.Collection, name string) *dav.Element {
	switch name {
	case "C:supported-calendar-component-set":
		set := list()
		for _, component := range components {
			if one.Takes(component) {
				set.Children = append(set.Children, cal("comp").WithAttr("name", component))
			}
		}
		return set
	case "C:supported-calendar-data":
		return list(cal("calendar-data").WithAttr("content-type", "text/calendar").WithAttr("version", "2.0"))
	case "C:max-instances":
		return text(ical.InstancesMax)
	case "C:max-attendees-per-instance":
		return text(ical.AttendeesMax)
	case "C:max-attachment-size":
		return text(calendar.AttachmentMax)
	case "C:max-attachments-per-resource":
		return text(calendar.AttachmentsMax)
	case "C:schedule-calendar-transp":
		if one.Transparent {
			return list(cal("transparent"))
		}
		return list(cal("opaque"))
	case "C:calendar-timezone":
		if one.TimeZone == "" || strings.Contains(one.TimeZone, "\n") {
			return text(one.TimeZone)
		}
		file := ical.NewCalendar()
		file.Children = append(file.Children, ical.DescribeZone(one.TimeZone, one.Location(), 2010))
		return text(string(ical.Encode(file)))
	case "C:calendar-timezone-id":
		if file, err := ical.Parse([]byte(one.TimeZone)); err == nil && len(file.Children) > 0 {
			return text(ical.Text(file.Children[0], "TZID"))
		}
		return text(one.TimeZone)
	}
	return nil
}
