package caldav

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/files/dav"
)

var errZone = forbid(cal("valid-timezone"), "This time zone is not known.")

func valueOf(change *dav.Change) string {
	if change.Remove {
		return ""
	}
	return change.Prop.Text
}

// isDefaultAlarm tells a property that Apple's devices set on calendars and on the home. The inbox keeps the home's.
func isDefaultAlarm(e *dav.Element) bool { return strings.HasPrefix(short(e), "C:default-alarm-") }

// apply makes one change, or tells why it cannot be made.
func apply(p *calendar.Properties, change *dav.Change) *dav.Error {
	switch name, value := short(change.Prop), valueOf(change); name {
	case "D:displayname":
		p.DisplayName = value
	case "C:calendar-description", "CR:addressbook-description":
		p.Description = value
	case "A:calendar-color":
		p.Color = value
	case "C:schedule-calendar-transp":
		p.Transparent = change.Prop.Child(dav.NSCalDAV, "transparent") != nil
	case "C:calendar-timezone", "C:calendar-timezone-id":
		if _, err := ical.Zone(value); err != nil && value != "" {
			return errZone
		}
		p.TimeZone = value
	default:
		prefix, _, _ := strings.Cut(name, ":")
		apples := isDefaultAlarm(change.Prop) || name == "C:calendar-free-busy-set"
		if slices.Contains([]string{"D", "C", "CR", "P"}, prefix) && !apples || name == "CS:getctag" {
			return dav.ErrProtected
		}
		if delete(p.Dead, deadKey(change.Prop.Name)); !change.Remove {
			p.Dead[deadKey(change.Prop.Name)] = string(change.Prop.Marshal())
		}
	}
	return nil
}

// proppatch checks all changes before it makes one (RFC 4918 §9.2).
func (c *call) proppatch(ctx context.Context, r *resource) error {
	patch, err := c.ReadPatch()
	if err := cmp.Or(err, r.load(ctx)); err != nil {
		return err
	}
	if r.level == atHome && !slices.ContainsFunc(patch, func(c *dav.Change) bool { return !isDefaultAlarm(c.Prop) }) {
		if r, err = c.inbox(ctx); err != nil {
			return err
		}
	}
	var plain dav.Patch
	settings := map[string]func() error{}
	for _, change := range patch {
		switch name := short(change.Prop); {
		case r.level != atCollection:
			change.Refused = dav.ErrProtected
		case r.kind == calendar.Inbox && slices.Contains(inboxSettings, name):
			settings[name], change.Refused = c.inboxSetting(ctx, change)
		default:
			p := calendar.Properties{Dead: map[string]string{}}
			change.Refused, plain = apply(&p, change), append(plain, change)
			if r.collection.Right != calendar.Own && p.Description+p.TimeZone != "" {
				change.Refused = dav.ErrDenied
			}
		}
	}
	if patch.Refused() {
		return c.SendPatch(patch)
	}
	if plain != nil {
		err = r.collection.SetProperties(ctx, func(p *calendar.Properties) {
			for _, change := range plain {
				change.Refused = apply(p, change)
			}
		})
	}
	for _, set := range settings {
		if err == nil {
			err = set()
		}
	}
	if err != nil {
		return err
	}
	return c.SendPatch(patch)
}

// makeCollection is MKCALENDAR (RFC 4791 §5.3.1) and the extended MKCOL (RFC 5689).
func (c *call) makeCollection(ctx context.Context, r *resource) error {
	taken := &dav.Error{
		Status: http.StatusMethodNotAllowed, Condition: dav.D("resource-must-be-null"), Message: "The name is taken.",
	}
	if r.level == atObject || c.Method == "MKCALENDAR" && r.kind == calendar.AddressBook {
		return forbid(dav.E(r.space(), string(r.kind)+"-collection-location-ok"), "It cannot be made here.")
	} else if !r.missing() {
		return taken
	}
	root, err := c.ReadXML()
	patch, tooMany := dav.PatchOf(root)
	if err := cmp.Or(err, tooMany); err != nil {
		return err
	}
	if r.layout.hasOneHome() && c.Method == "MKCOL" && makesAddressBook(patch) {
		r.kind = calendar.AddressBook
	}
	p, room := calendar.Properties{Dead: map[string]string{}}, false
	for _, change := range patch {
		switch short(change.Prop) {
		case "D:resourcetype":
			if change.Prop.Child(r.space(), string(r.kind)) == nil {
				change.Refused = forbid(dav.D("valid-resourcetype"), "")
			}
		case "C:calendar-user-type": // our own way for a script to make a room
			if room = change.Prop.Value() == "ROOM" && r.kind == calendar.Calendar; !room {
				change.Refused = dav.ErrProtected
			}
		case "C:supported-calendar-component-set":
			for _, comp := range change.Prop.All(dav.NSCalDAV, "comp") {
				p.Components = append(p.Components, strings.ToUpper(comp.Attr("name")))
			}
		default:
			change.Refused = apply(&p, change)
		}
	}
	if patch.Refused() {
		return c.SendXML(http.StatusForbidden, dav.E(root.Name.Space, root.Name.Local+"-response", patch.Propstats()...))
	}
	if room {
		_, err = c.home.CreateRoom(ctx, c.Person.ID, r.name, p)
	} else {
		_, err = c.home.Create(ctx, r.kind, r.name, p)
	}
	if errors.Is(err, calendar.ErrExists) {
		return taken
	}
	return c.done(true, err)
}

func makesAddressBook(patch dav.Patch) bool {
	return slices.ContainsFunc(patch, func(c *dav.Change) bool {
		return c.Prop.Child(dav.NSCardDAV, "addressbook") != nil
	})
}
