package calendar

import (
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/console/shell"
	"grange/internal/mail/message"
)

// What other applications need of calendars and contacts. Package console passes these methods to them.

// MailContacts returns the addresses of the requester's first 2000 contacts that have any; none if the service is off.
func (a *App) MailContacts(c *shell.Request) (addresses []message.Address, err error) {
	const maxContacts = 2000
	if a.Calendars == nil {
		return nil, nil
	}
	err = a.wrap(c).withShelf(calendar.AddressBook, func(s *shelf) error {
		all, err := calendar.Contacts(c.Ctx, "@", s.All...)
		for _, one := range all[:min(len(all), maxContacts)] {
			for _, address := range one.Emails {
				local, domain, _ := strings.Cut(address, "@")
				addresses = append(addresses, message.Address{Name: one.Title, Local: local, Domain: domain})
			}
		}
		return err
	})
	return addresses, err
}

// GroupCalendars returns the calendars of a group that the requester can open. Their contents can no longer be read.
func (a *App) GroupCalendars(c *shell.Request, groupID string) (found []*calendar.Collection, err error) {
	err = a.wrap(c).withShelf(calendar.Calendar, func(s *shelf) error {
		found = slices.DeleteFunc(s.All, func(one *calendar.Collection) bool { return one.Owner.ID != groupID })
		return nil
	})
	return found, err
}
