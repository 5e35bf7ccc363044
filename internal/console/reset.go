package console

import (
	"cmp"
	"errors"
	"net/mail"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/store/access"
)

const resetPath = "/account/security/reset"

// resetRoutes are about links for a new password that go by mail.
var resetRoutes = []*route{
	page(resetPath, access.PeopleChangePerson, showReset).afterLogin(),
	form(resetPath, "ask", access.PeopleChangePerson, askResetProof).afterLogin(),
	form(resetPath, "set", access.PeopleChangePerson, setResetAddress).afterLogin(),
	form("/recover", "mail", "", mailResetLink).forAll(),
}

func showReset(c *call) error { return c.show("reset", c.param("proof")) }

// slowed lets something that sends mail happen a few times, and then ever more seldom.
func (c *call) slowed(what string, do func() error) (failed error) {
	if c.server.o.Mail == nil {
		return errNoPage
	}
	_, err := c.server.o.People.Try(c.ctx, what, c.server.o.Browsers.Attempt(c.r).Client, func() (bool, error) {
		failed = do()
		return false, nil
	})
	return cmp.Or(err, failed)
}

func askResetProof(c *call) error {
	err := c.slowed("reset address "+c.person().ID, func() error {
		address := strings.TrimSpace(c.field("email"))
		proof, err := c.server.o.People.ResetProof(c.ctx, c.person(), address)
		if err != nil {
			return err
		}
		// Else a password for mail alone, or a member of her group, could take the account.
		_, err = c.server.o.Mail.MTA.Domain(c.ctx, address[strings.LastIndex(address, "@")+1:])
		if !errors.Is(err, mta.ErrNotFound) {
			return cmp.Or(err, error(sentence("reset.elsewhere")))
		}
		return c.mailLink(address, c.language.say("reset.subject"), c.language.say("reset.proof", c.person().Name),
			resetPath+"?proof="+proof)
	})
	if err != nil {
		return err
	}
	return c.done("reset-asked", resetPath)
}

func setResetAddress(c *call) error {
	if err := c.server.o.People.SetResetAddress(c.ctx, c.actor(), c.field("proof")); err != nil {
		return err
	}
	return c.done("saved", resetPath)
}

func mailResetLink(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	a.Name = c.field("who")
	err := c.slowed("reset link "+a.Client.String(), func() error {
		p, code, err := c.server.o.People.ResetLink(c.ctx, a)
		if err != nil {
			return err
		}
		l := cmp.Or(c.server.languages.find(p.Language), c.language)
		return c.mailLink(p.Reset.Address, l.say("reset.subject"), l.say("reset.link", p.Name), "/recover/"+code)
	})
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.done("reset-sent", "/login")
}

// mailLink writes from a domain of the association.
func (c *call) mailLink(to, subject, text, path string) error {
	err := c.server.o.Mail.MTA.Notify(c.ctx, c.server.o.Association, message.Draft{
		To: []*mail.Address{{Address: to}}, Subject: subject, Text: text + "\n\n" + c.server.o.URL + path,
	}, "")
	if errors.Is(err, mta.ErrNoOwnDomain) {
		return sentence("reset.no-domain")
	}
	return err
}
