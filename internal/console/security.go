package console

import (
	"encoding/base64"
	"errors"
	"html/template"
	"strings"

	"grange/internal/identity/people"
)

// securityPage is by what somebody logs in, and where she has.
type securityPage struct {
	Sessions []*people.Session
	Here     string // id of the session that asks
}

func showSecurity(c *call) error {
	all, err := c.server.o.People.Sessions(c.ctx, c.person().ID)
	if err != nil {
		return err
	}
	return c.show("security", securityPage{all, c.session.ID})
}

func endSession(c *call) error {
	if err := c.server.o.People.EndSession(c.ctx, c.person().ID, c.field("session")); err != nil {
		return err
	}
	return c.done("session-ended", "/account/security")
}

func endSessions(c *call) error {
	if err := c.server.o.People.EndSessions(c.ctx, c.actor(), c.person().ID); err != nil {
		return err
	}
	c.server.o.Browsers.Forget(c.w)
	return c.done("logged-out-everywhere", "/login")
}

// reopen opens what was closed when somebody got new credentials without her recovery code.
func reopen(c *call) error {
	_, err := c.server.o.People.Reopen(c.ctx, c.session, c.server.o.Browsers.Attempt(c.r), c.field("earlier"))
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.earlier")
	}
	if err != nil {
		return err
	}
	return c.done("reopened", "/account/security")
}

func showPassword(c *call) error { return c.show("password", nil) }

func leadToPassword(c *call) error { return c.leadTo("/account/security/password") }

func changePassword(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	a.Password = c.field("present")
	one, err := c.server.o.People.ChangePassword(c.ctx, c.session, a, c.field("password"))
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.present")
	}
	if err != nil {
		return err
	}
	c.server.o.Browsers.Remember(c.w, one)
	return c.done("password-changed", "/account/security")
}

// codesPage is a secret for an app that makes codes.
type codesPage struct {
	*people.NewTOTP
	Picture template.URL // the QR code
}

func showCodes(c *call) (err error) {
	var n *people.NewTOTP
	if secret := c.field("secret"); secret != "" {
		n, err = c.person().SameTOTP(c.server.o.Association, secret)
	} else {
		n, err = c.person().NewTOTP(c.server.o.Association)
	}
	if err != nil {
		return err
	}
	picture := "data:image/png;base64," + base64.StdEncoding.EncodeToString(n.QR)
	return c.show("codes", codesPage{n, template.URL(picture)}) //nolint:gosec // we have drawn it
}

func codesOn(c *call) error {
	secret := c.field("secret")
	if secret == "" {
		return errForm // it would switch them off
	}
	if _, err := c.server.o.People.SetTOTP(c.ctx, c.actor(), c.person().ID, secret, c.field("code")); err != nil {
		return err
	}
	return c.done("codes-on", "/account/security")
}

func codesOff(c *call) error {
	if _, err := c.server.o.People.SetTOTP(c.ctx, c.actor(), c.person().ID, "", ""); err != nil {
		return err
	}
	return c.done("codes-off", "/account/security")
}

func showPasskey(c *call) error {
	return c.show("passkey", c.language.device(c.r.UserAgent()))
}

func newPasskey(c *call) error {
	return c.reply(c.server.o.People.NewPasskey(c.ctx, c.person(), c.server.origin))
}

func addPasskey(c *call) error {
	answer, err := c.passkeyAnswer()
	if err != nil {
		return err
	}
	name := strings.TrimSpace(c.field("name"))
	_, err = c.server.o.People.AddPasskey(c.ctx, c.session, c.actor(), c.server.origin, name, answer)
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.passkey")
	}
	if err != nil {
		return err
	}
	return c.done("passkey-added", "/account/security")
}

func deletePasskey(c *call) error {
	if err := c.server.o.People.DeletePasskey(c.ctx, c.actor(), c.person().ID, c.field("passkey")); err != nil {
		return err
	}
	return c.done("passkey-deleted", "/account/security")
}

func showNewRecovery(c *call) error { return c.show("new-recovery", nil) }

func newRecovery(c *call) error {
	code, err := c.server.o.People.NewRecoveryCode(c.ctx, c.session, c.actor())
	if err != nil {
		return err
	}
	return c.showRecoveryCode(code, c.person().Name, "/account/security")
}
