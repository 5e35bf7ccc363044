package account

import (
	"cmp"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

// accountPage shows how a person is called and reached.
type accountPage struct {
	Address string // her main hosted address; "": she has none
	Told    string // the address that other programs are told; "": none
	Proof   string // of the link that was mailed to her contact address; "": she came another way
}

func showAccount(c *request) error {
	told, err := c.People.VerifiedEmail(c.Person().ID)
	if err != nil {
		return err
	}
	address, err := c.addressOf(c.Person())
	if err != nil {
		return err
	}
	return c.Show("account", accountPage{address, told, c.Param("proof")})
}

func askEmailConfirmation(c *request) error {
	p := c.Person()
	err := c.slowed("confirm address "+p.ID, func() error {
		proof, err := c.People.ResetProof(c.Ctx, p, p.Email)
		if err != nil {
			return err
		}
		say := c.Language.Say
		return c.mailLink(p, p.Email, say("email.confirm.subject"), say("email.confirm.text", p.Name),
			"/account?proof="+proof)
	})
	if err != nil {
		return err
	}
	return c.Done("confirmation-sent", "/account")
}

func confirmEmail(c *request) error {
	if err := c.People.ConfirmEmail(c.Ctx, c.Actor(), c.Field("proof")); err != nil {
		return err
	}
	return c.Done("saved", "/account")
}

func changeAccount(c *request) error {
	name, title := strings.ToLower(strings.TrimSpace(c.Field("name"))), strings.TrimSpace(c.Field("title"))
	email, language := strings.TrimSpace(c.Field("email")), c.Field("language")
	name = cmp.Or(name, c.Person().Name)
	if language != "" && c.Languages.Find(language) == nil {
		return shell.ErrForm
	}
	_, err := c.People.Update(c.Ctx, c.Actor(), c.Person().ID, people.PersonUpdate{
		Name: &name, Title: &title, Email: &email, Language: &language,
	})
	if err != nil {
		return err
	}
	return c.Done("saved", "/account")
}
