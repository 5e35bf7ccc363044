package account

import (
	"cmp"
	"errors"
	"net/mail"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/store/access"
)

const resetPath = "/account/security/reset"

// resetRoutes are about links for a new password that go by mail.
var resetRoutes = []*route{
	shell.Page(resetPath, access.PeopleChangePerson, showReset).AfterLogin(),
	shell.Form(resetPath, "ask", access.PeopleChangePerson, askResetProof).AfterLogin(),
	shell.Form(resetPath, "set", access.PeopleChangePerson, setResetAddress).AfterLogin(),
	shell.Form("/recover", "mail", "", mailResetLink).ForAll(),
}

func showReset(c *request) error { return c.Show("reset", c.Param("proof")) }

// slowed lets something that sends mail happen a few times, and then ever more seldom.
func (c *request) slowed(what string, do func() error) (failed error) {
	if c.app.MTA == nil {
		return shell.ErrNoPage
	}
	_, err := c.People.Try(c.Ctx, what, c.Browsers.Attempt(c.HTTP).Client, func() (bool, error) {
		failed = do()
		return false, nil
	})
	return cmp.Or(err, failed)
}

func askResetProof(c *request) error {
	err := c.slowed("reset address "+c.Person().ID, func() error {
		address := strings.TrimSpace(c.Field("email"))
		proof, err := c.People.ResetProof(c.Ctx, c.Person(), address)
		if err != nil {
			return err
		}
		// Else a password for mail alone, or a member of her group, could take the account.
		_, err = c.app.MTA.Domain(c.Ctx, address[strings.LastIndex(address, "@")+1:])
		if !errors.Is(err, mta.ErrNotFound) {
			return cmp.Or(err, error(shell.FormError("reset.elsewhere")))
		}
		return c.mailLink(c.Person(), address, c.Language.Say("reset.subject"),
			c.Language.Say("reset.proof", c.Person().Name), resetPath+"?proof="+proof)
	})
	if err != nil {
		return err
	}
	return c.Done("reset-asked", resetPath)
}

func setResetAddress(c *request) error {
	if err := c.People.SetResetAddress(c.Ctx, c.Actor(), c.Field("proof")); err != nil {
		return err
	}
	return c.Done("saved", resetPath)
}

func mailResetLink(c *request) error {
	a := c.Browsers.Attempt(c.HTTP)
	a.Name = c.Field("who")
	err := c.slowed("reset link "+a.Client.String(), func() error {
		p, code, err := c.People.ResetLink(c.Ctx, a)
		if err != nil {
			return err
		}
		l := cmp.Or(c.Languages.Find(p.Language), c.Language)
		return c.mailLink(nil, p.Reset.Address, l.Say("reset.subject"), l.Say("reset.link", p.Name), "/recover/"+code)
	})
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.Done("reset-sent", "/login")
}

// mailLink writes from a domain of the association, within the limits of the member who asks; nil: anybody may ask.
func (c *request) mailLink(by *people.Person, to, subject, text, path string) error {
	draft := message.Draft{To: []*mail.Address{{Address: to}}, Subject: subject, Text: text + "\n\n" + c.BaseURL + path}
	var err error
	if by != nil {
		err = c.app.MTA.NotifyFor(c.Ctx, mta.Cause{Person: by.ID}, c.Association, draft, "")
	} else {
		err = c.app.MTA.Notify(c.Ctx, c.Association, draft, "")
	}
	if errors.Is(err, mta.ErrLimit) || errors.Is(err, mta.ErrStopped) {
		return mta.UserError(err)
	}
	if errors.Is(err, mta.ErrNoOwnDomain) {
		return shell.FormError("reset.no-domain")
	}
	return err
}
