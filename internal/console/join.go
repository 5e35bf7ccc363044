package console

import (
	"errors"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

// joinPage is what the page of an invitation shows.
type joinPage struct {
	Invitation *people.Invitation
	By         string   // who invites; "": the association itself
	Groups     []string // that the new person will belong to
	// RecoveryKey is the association's, which she is asked about.
	RecoveryKey people.RecoveryKeyStatus
	// NameIs is what came of a check of the name that was asked for without JavaScript; "": nobody asked.
	NameIs string
}

func showJoin(c *call) error { return c.joinPage("") }

func (c *call) joinPage(nameIs string) error {
	i, err := c.server.o.People.Invitation(c.ctx, c.r.PathValue("code"))
	if err != nil {
		return err
	}
	if i.Person != "" { // a link for somebody who is here
		return c.leadTo("/recover/" + c.r.PathValue("code"))
	}
	p := joinPage{Invitation: i, By: i.By.Name, NameIs: nameIs}
	if i.By.Person == "" {
		p.By = ""
	} else if by, err := c.server.o.People.Person(c.ctx, i.By.Person); err == nil {
		p.By = by.Label()
	}
	for _, groupID := range i.Groups {
		if g, err := c.server.o.People.Group(c.ctx, groupID); err == nil {
			p.Groups = append(p.Groups, g.Label())
		}
	}
	if p.RecoveryKey, err = c.server.o.People.RecoveryKeyStatus(nil); err != nil {
		return err
	}
	return c.show("join", p)
}

func (c *call) recoverable() (bool, error) {
	_, err := c.server.o.People.AssociationKey(c.ctx)
	if errors.Is(err, people.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// nameAnswer says whether somebody new could have a name.
func (c *call) nameAnswer(name string) (text string, free bool, err error) {
	err = c.server.o.People.CheckName(c.ctx, name)
	if _, refused := phrase.AsRefusal(err); refused {
		_, text, _ = c.explain(err)
		return text, false, nil
	}
	return c.language.say("join.free"), err == nil, err
}

// checkName answers while somebody types. It takes an invitation, so that strangers cannot find out who is here.
func checkName(c *call) error {
	if _, err := c.server.o.People.Invitation(c.ctx, c.r.PathValue("code")); err != nil {
		return err
	}
	text, free, err := c.nameAnswer(c.r.URL.Query().Get("name"))
	if err != nil {
		return err
	}
	return c.reply(map[string]any{"text": text, "free": free}, nil)
}

func join(c *call) error {
	if c.field("check") != "" {
		text, _, err := c.nameAnswer(c.field("name"))
		if err != nil {
			return err
		}
		return c.joinPage(text)
	}
	a := c.server.o.Browsers.Attempt(c.r)
	var answer *people.RecoveryKeyAnswer
	if key := c.field("recovery-key"); key != "" {
		answer = &people.RecoveryKeyAnswer{Key: key, Allow: c.field("allow") != ""}
	}
	one, code, err := c.server.o.People.Accept(c.ctx, c.r.PathValue("code"), people.NewPerson{
		Name: c.field("name"), Title: strings.TrimSpace(c.field("title")), Email: strings.TrimSpace(c.field("email")),
		Language: c.language.Code, Password: c.field("password"), RecoveryKey: answer,
	}, a.Client, a.Agent)
	if err != nil {
		return err
	}
	return c.keep(one, code, "/account/security/passkey")
}

// keepPage shows a new recovery code.
type keepPage struct {
	Code, Name string
	Where      string // it can be used
	Next       string
	Warning    string // "": none
}

func (c *call) showRecoveryCode(code, name, next string) error {
	return c.showOnce("keep", keepPage{Code: code, Name: name, Where: c.server.o.URL + "/recover", Next: next})
}

// keep begins a session, and shows the recovery code that came with it. There is no other time for it.
func (c *call) keep(one *people.Session, code, next string) error {
	if err := c.remember(one); err != nil {
		return err
	}
	c.session = one
	return c.showRecoveryCode(code, one.Person.Name, next)
}

func showRecover(c *call) error { return c.show("recover", nil) }

func recoverByCode(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	a.Name = c.field("name")
	one, code, err := c.server.o.People.Recover(c.ctx, a, c.field("code"), c.field("password"))
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.recovery")
	}
	if err != nil {
		return err
	}
	return c.keep(one, code, "/account/security")
}

// linkPage is what the page of a link for somebody who is here shows.
type linkPage struct {
	Person *people.Person
	// Opens: the link opens what is sealed to her; else her recovery code does.
	Opens bool
}

func showRecoverByLink(c *call) error {
	i, err := c.server.o.People.Invitation(c.ctx, c.r.PathValue("code"))
	if err != nil {
		return err
	}
	if i.Person == "" { // a link for somebody new
		return c.leadTo("/join/" + c.r.PathValue("code"))
	}
	p, err := c.server.o.People.Person(c.ctx, i.Person)
	if err != nil {
		return err
	}
	return c.show("link", linkPage{p, i.Box != nil})
}

func recoverByLink(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	one, code, err := c.server.o.People.AcceptRecovery(
		c.ctx, c.r.PathValue("code"), c.field("code"), c.field("password"), a.Client, a.Agent,
	)
	if err != nil {
		return err
	}
	return c.keep(one, code, "/files")
}
