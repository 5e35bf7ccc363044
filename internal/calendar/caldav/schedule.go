package caldav

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/files/dav"
)

const (
	busyRequestBytesMax = 64 << 10
	busyAttendeesMax    = 100
	defaultCalendar     = "C:schedule-default-calendar-URL"
)

// inboxSettings are the properties of the inbox that are about the person (RFC 6638 §9.2, RFC 7953 §7.2.4).
var inboxSettings = []string{defaultCalendar, "C:calendar-availability", "CS:calendar-availability"}

func (c *call) inbox(ctx context.Context) (*resource, error) {
	one, err := c.home.Open(ctx, calendar.Inbox, calendar.InboxName)
	if err != nil {
		return nil, err
	}
	return collectionAt("", one), nil
}

func (c *call) inboxProperty(ctx context.Context, name string) (*dav.Element, error) {
	if !slices.Contains(inboxSettings, name) {
		return nil, nil
	} else if name != defaultCalendar {
		data, err := c.home.Availability(ctx)
		return text(string(data)), err
	}
	chosen, err := c.home.Default(ctx)
	if errors.Is(err, calendar.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return list(dav.Href(strings.Replace(c.layout.calendars, "*", c.login, 1) + chosen.Name + "/")), nil
}

// inboxSetting checks the change of one, and gives the function that makes it.
func (c *call) inboxSetting(ctx context.Context, change *dav.Change) (func() error, *dav.Error) {
	if short(change.Prop) != defaultCalendar {
		data := []byte(valueOf(change))
		if _, err := ical.Parse(data); err != nil && len(data) > 0 {
			return nil, forbid(cal("valid-calendar-data"), "")
		}
		return func() error { return c.home.SetAvailability(ctx, data) }, nil
	}
	r, err := c.resolve(ctx, dav.PathOf(change.Prop.Child(dav.NS, "href").Value()))
	if err != nil || r.collection == nil || r.kind != calendar.Calendar || r.collection.Owner.ID != c.Person.ID {
		return nil, forbid(cal("valid-schedule-default-calendar-URL"), "")
	}
	return func() error { return c.home.SetDefault(ctx, r.collection.Name) }, nil
}

// askFreeBusy answers a POST to the outbox (RFC 6638 §5). The ORGANIZER is only repeated: it gives no right.
func (c *call) askFreeBusy(ctx context.Context) error {
	data, err := c.ReadBody(busyRequestBytesMax)
	if err != nil {
		return err
	}
	file, err := ical.Parse(data)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(file.Children, func(c *ical.Component) bool { return c.Name == "VFREEBUSY" })
	if i < 0 {
		return forbid(cal("valid-scheduling-message"), "Invitations leave by themselves when the event is stored.")
	}
	question, zones := file.Children[i], &ical.Object{Calendar: file}
	from, err := zones.Time(question.Props.Get("DTSTART"), nil)
	to, err2 := zones.Time(question.Props.Get("DTEND"), nil)
	if err != nil || err2 != nil || !to.After(from) {
		return errBusyRange
	} else if len(question.Props["ATTENDEE"]) > busyAttendeesMax {
		return ical.ErrTooManyAttendees
	}
	answer := cal("schedule-response")
	for _, attendee := range question.Props["ATTENDEE"] {
		var busy []ical.Period
		err := c.compute(ctx, func() (err error) {
			busy, err = c.home.FreeBusy(ctx, attendee.Value, from, to)
			return err
		})
		var reply *dav.Element
		status := "2.0;Success"
		switch {
		case errors.Is(err, calendar.ErrNotFound):
			status = "3.7;Invalid calendar user"
		case errors.Is(err, ical.ErrTooManyInstances), errors.Is(err, calendar.ErrTooMany):
			status = "5.1;Service unavailable"
		case err != nil:
			return err
		default:
			file, part := freeBusy(timeRange{from, to}, busy, ical.Value(question, "UID"))
			ical.SetValue(file, "METHOD", "REPLY")
			part.Props["ORGANIZER"], part.Props["ATTENDEE"] = question.Props["ORGANIZER"], []ical.Prop{attendee}
			reply = cal("calendar-data").WithText(string(ical.Encode(file)))
			if err := c.Take(3 * len(reply.Text)); err != nil {
				return err
			}
		}
		answer.Children = append(answer.Children, cal("response",
			cal("recipient", dav.D("href").WithText(attendee.Value)), cal("request-status").WithText(status), reply))
	}
	return c.SendXML(http.StatusOK, answer)
}
