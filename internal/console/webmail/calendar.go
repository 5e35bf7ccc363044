package webmail

import (
	"grange/internal/calendar"
	"grange/internal/calendar/ical"
)

// Invitation tells whether a letter has an event to put into her calendar.
func (p *letterPage) Invitation() bool {
	data, _ := calendar.InMail(p.parts[0]) // what cannot be read is not offered
	event, err := ical.ParseObject(data)
	return err == nil && ical.Value(event.Calendar, "METHOD") != "REPLY"
}

func adoptInvitation(c *request, d *desk) error {
	_, o, err := c.openLetter(d, c.Param("m"))
	if err != nil {
		return err
	}
	defer o.Close()
	data, err := calendar.InMail(o.parts[0])
	if err != nil {
		return err
	}
	return c.app.AdoptEvent(c.Request, data)
}
