package auditlog

import (
	"grange/internal/console/shell"
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

var routes = append(shell.OwnData([]*route{
	shell.Page("/account/journal", access.PeopleReadPerson, showOwnJournal),
}), shell.Page("/journal", access.PeopleManage, showJournal))

// journalMax is how many entries a page of the journal has.
const journalMax = 50

// journalPage is a part of the journal.
type journalPage struct {
	audit.Page
	All bool // it is about everybody
}

func showOwnJournal(c *request) error { return c.journal(c.Person().ID) }

func showJournal(c *request) error { return c.journal("") }

func (c *request) journal(personID string) error {
	read := c.People.AuditLog().ReadOwn
	if personID == "" {
		read = c.People.AuditLog().Read
	}
	page, err := read(c.Ctx, c.HTTP.URL.Query().Get("from"), personID, journalMax)
	if err != nil {
		return err
	}
	return c.Show("journal", journalPage{page, personID == ""})
}
