package console

import (
	"encoding/base64"
	"errors"
	"net/url"

	"grange/internal/identity/people"
	"grange/internal/lib/quorum"
	"grange/internal/store/access"
)

// showStart leads to what somebody most likely wants.
func showStart(c *call) error {
	if c.session == nil {
		return c.leadTo("/login?next=%2Ffiles")
	}
	return c.leadTo("/files")
}

// setLanguage chooses the language for this browser, and for the person everywhere.
func setLanguage(c *call) error {
	chosen := c.server.languages.find(c.field("language"))
	if chosen == nil {
		return errForm
	}
	if p := c.person(); p != nil && !quorum.IsStale(c.ctx) && c.may(access.PeopleChangePerson, p.ID) {
		_, err := c.server.o.People.Update(c.ctx, c.actor(), p.ID, people.PersonUpdate{Language: &chosen.Code})
		if err != nil {
			return err
		}
	}
	c.setCookie(languageCookie, chosen.Code, 365*24*60*60)
	return c.leadTo(nextPage(c.field("next")))
}

// loginPage is what the login page shows.
type loginPage struct {
	Next string
	// Again: somebody is logged in, and has to show that it is she.
	Again *people.Person
	// Name is who will likely log in; empty: nobody knows.
	Name string
}

func (c *call) next() string {
	if c.r.PostForm.Has("next") {
		return nextPage(c.field("next"))
	}
	return nextPage(c.r.URL.Query().Get("next"))
}

func showLogin(c *call) error {
	again := c.r.URL.Query().Get("again") != "" || c.r.PostForm != nil
	if c.session != nil && !again {
		return c.goOn(c.next())
	}
	page := loginPage{c.next(), c.person(), c.r.URL.Query().Get("name")} // which another program may have said
	if page.Again != nil {
		page.Name = page.Again.Name
	}
	return c.show("login", page)
}

func logIn(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	a.Name, a.Password = c.field("name"), c.field("password")
	one, err := c.server.o.People.LogIn(c.ctx, a)
	if errors.Is(err, people.ErrCodeNeeded) {
		if err := c.remember(one); err != nil {
			return err
		}
		return c.leadTo("/login/code?" + url.Values{"next": {c.next()}}.Encode())
	}
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.login")
	}
	if err != nil {
		return err
	}
	return c.enter(one)
}

// enter has the browser keep a new session, in place of the one before, and leads on.
func (c *call) enter(one *people.Session) error {
	if err := c.remember(one); err != nil {
		return err
	}
	return c.goOn(c.next())
}

func (c *call) remember(one *people.Session) error {
	if old := c.session; old != nil {
		if err := c.server.o.People.Renew(c.ctx, old, one); err != nil {
			return err
		}
	}
	c.server.o.Browsers.Remember(c.w, one)
	return nil
}

func showCode(c *call) error {
	if c.pending == nil {
		return c.leadTo("/login?" + url.Values{"next": {c.next()}}.Encode())
	}
	return c.show("code", c.next())
}

func confirmCode(c *call) error {
	if c.pending == nil { // it took too long
		return showCode(c)
	}
	one, err := c.server.o.People.Confirm(c.ctx, c.pending, c.field("code"), c.server.o.Browsers.Attempt(c.r))
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.code")
	}
	if err != nil {
		return err
	}
	return c.enter(one)
}

// answerQuestion sends what a device is to be asked, for passkey.js.
func askPasskey(c *call) error {
	return c.reply(c.server.o.People.AskPasskey(c.ctx, c.server.origin))
}

// passkeyAnswer is what passkey.js has put into a form.
func (c *call) passkeyAnswer() (a people.PasskeyAnswer, err error) {
	if a.Sealed, err = base64.StdEncoding.DecodeString(c.field("sealed")); err != nil {
		return a, errForm
	}
	if a.PRF, err = base64.StdEncoding.DecodeString(c.field("secret")); err != nil {
		return a, errForm
	}
	a.Credential = []byte(c.field("credential"))
	return a, nil
}

func logInByPasskey(c *call) error {
	answer, err := c.passkeyAnswer()
	if err != nil {
		return err
	}
	a := c.server.o.Browsers.Attempt(c.r)
	one, err := c.server.o.People.LogInByPasskey(c.ctx, c.server.origin, answer, a.Client, a.Agent)
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.passkey")
	}
	if err != nil {
		return err
	}
	return c.enter(one)
}

func showLogout(c *call) error { return c.show("logout", nil) }

func logOut(c *call) error {
	stillStored := false
	for _, one := range []*people.Session{c.session, c.pending} {
		if one == nil {
			continue
		}
		err := c.server.o.People.EndSession(c.ctx, one.Person.ID, one.ID)
		if errors.Is(err, quorum.ErrNoMajority) {
			stillStored = true
		} else if err != nil {
			return err
		}
	}
	c.server.o.Browsers.Forget(c.w)
	if stillStored {
		return c.done("logged-out-here", "/login")
	}
	return c.done("logged-out", "/login")
}
