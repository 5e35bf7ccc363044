package calendar

import (
	"grange/internal/calendar"
	"grange/internal/calendar/contacttable"
	"grange/internal/calendar/vcard"
	"grange/internal/console/shell"
	"grange/internal/lib/table"
)

// maxPreviewContacts is how many contacts of a table its preview shows.
const maxPreviewContacts = 100

type contactsPreview struct {
	*shelf
	Form        *shell.TableForm
	Shown       []previewedContact
	Count, More int
}

type previewedContact struct {
	Line    int
	Name    string
	Details []string
}

// previewContacts shows how a table of contacts is read, and imports it once the member has seen exactly that.
func previewContacts(c *request, s *shelf) error {
	if s.In.Kind != calendar.AddressBook || !s.In.Writable() {
		return calendar.ErrDenied
	}
	content, err := c.ReceiveTable()
	if err != nil {
		return err
	}
	t, err := table.Parse(content, contacttable.Schema(), c.TableChoices(), c.BrowserLayouts()...)
	if err != nil {
		return err
	}
	page := &contactsPreview{shelf: s, Form: c.NewTableForm(t, t.Problem())}
	if t.Problem() != nil || len(t.Records) == 0 {
		return c.Show("contacts-import", page)
	}
	page.Count = len(t.Records)
	if c.TableWasShown(t) {
		var file []byte
		for contact := range contacttable.Contacts(t, c.Now()) {
			file = append(file, vcard.Encode(contact.Card)...)
		}
		c.RememberInBrowser(t)
		return importContent(c, s, file)
	}
	for contact := range contacttable.Contacts(t, c.Now()) {
		if len(page.Shown) == maxPreviewContacts {
			break
		}
		shown := previewedContact{Line: contact.Line, Name: vcard.Name(contact.Card)}
		for _, name := range []string{"EMAIL", "TEL", "BDAY", "NOTE"} {
			shown.Details = append(shown.Details, contact.Card.Values(name)...)
		}
		page.Shown = append(page.Shown, shown)
	}
	page.More = page.Count - len(page.Shown)
	return c.Show("contacts-import", page)
}
