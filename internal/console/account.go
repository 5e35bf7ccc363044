package console

import (
	"cmp"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// accountPage shows how a person is called and reached.
type accountPage struct {
	Told  string // the address that other programs are told; "": none
	Proof string // of the link that was mailed to her contact address; "": she came another way
}

func showAccount(c *call) error {
	told, err := c.server.o.People.VerifiedEmail(c.person().ID)
	if err != nil {
		return err
	}
	return c.show("account", accountPage{told, c.param("proof")})
}

func askEmailConfirmation(c *call) error {
	p := c.person()
	err := c.slowed("confirm address "+p.ID, func() error {
		proof, err := c.server.o.People.ResetProof(c.ctx, p, p.Email)
		if err != nil {
			return err
		}
		say := c.language.say
		return c.mailLink(p.Email, say("email.confirm.subject"), say("email.confirm.text", p.Name), "/account?proof="+proof)
	})
	if err != nil {
		return err
	}
	return c.done("confirmation-sent", "/account")
}

func confirmEmail(c *call) error {
	if err := c.server.o.People.ConfirmEmail(c.ctx, c.actor(), c.field("proof")); err != nil {
		return err
	}
	return c.done("saved", "/account")
}

func changeAccount(c *call) error {
	name, title := strings.ToLower(strings.TrimSpace(c.field("name"))), strings.TrimSpace(c.field("title"))
	email, language := strings.TrimSpace(c.field("email")), c.field("language")
	name = cmp.Or(name, c.person().Name)
	if language != "" && c.server.languages.find(language) == nil {
		return errForm
	}
	_, err := c.server.o.People.Update(c.ctx, c.actor(), c.person().ID, people.PersonUpdate{
		Name: &name, Title: &title, Email: &email, Language: &language,
	})
	if err != nil {
		return err
	}
	return c.done("saved", "/account")
}

// journalMax is how many entries a page of the journal has.
const journalMax = 50

// journalPage is a part of the journal.
type journalPage struct {
	audit.Page
	All bool // it is about everybody
}

func showOwnJournal(c *call) error { return c.journal(c.person().ID) }

func showJournal(c *call) error { return c.journal("") }

func (c *call) journal(personID string) error {
	page, err := c.server.o.People.AuditLog().Read(c.ctx, c.r.URL.Query().Get("from"), personID, journalMax)
	if err != nil {
		return err
	}
	return c.show("journal", journalPage{page, personID == ""})
}
