package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"grange/internal/identity/people"
)

// showRequest lets strangers ask to become members, or says how else they do.
func showRequest(c *call) error {
	rules, err := c.server.o.People.Rules(c.ctx)
	if err != nil {
		return err
	}
	return c.show("request", rules.Requests)
}

func request(c *call) error {
	err := c.server.o.People.Ask(c.ctx, c.server.o.Browsers.Attempt(c.r).Client, people.NewRequest{
		Title: strings.TrimSpace(c.field("title")), Email: strings.TrimSpace(c.field("email")),
		Words: strings.TrimSpace(strings.ReplaceAll(c.field("words"), "\r\n", "\n")),
	})
	if err != nil {
		return err
	}
	return c.done("asked", "/join")
}

// welcomes tells whether who asks answers strangers: she looks after everybody, or after a group.
func (c *call) welcomes() (bool, error) {
	groups, err := c.groups()
	return slices.ContainsFunc(groups, func(g memberOf) bool { return g.LookedAt }), err
}

// requests are those that who asks can answer.
func (c *call) requests() ([]*people.Request, error) {
	if ok, err := c.welcomes(); !ok || err != nil {
		return nil, err
	}
	return c.server.o.People.Requests(c.ctx)
}

func approve(c *call) error {
	if ok, err := c.welcomes(); !ok || err != nil {
		return cmp.Or(err, errForbidden)
	}
	all, err := c.server.o.People.Requests(c.ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(one *people.Request) bool { return one.ID == c.field("request") })
	if i < 0 {
		return people.ErrNotFound
	}
	made, code, err := c.server.o.People.ApproveRequest(c.ctx, c.actor(), all[i].ID)
	if err != nil {
		return err
	}
	link := linkToGive{
		URL: c.server.o.URL + "/join/" + code, Ends: made.Ends, For: made.Note, Back: "/invitations",
	}
	link.Mail = c.letter(all[i], link)
	return c.showOnce("invited", link)
}

// letter is a URL by which the program for mail of who asks begins a letter with an invitation.
func (c *call) letter(to *people.Request, link linkToGive) string {
	say := c.language.say
	words := url.Values{
		"subject": {say("letter.subject")},
		"body": {strings.Join([]string{
			say("letter.hello", to.Title), say("letter.link"), link.URL, say("letter.until", c.language.day(link.Ends)),
			c.person().Label(),
		}, "\r\n\r\n")},
	}
	return "mailto:" + url.PathEscape(to.Email) + "?" + strings.ReplaceAll(words.Encode(), "+", "%20") // RFC 6068
}

func dismiss(c *call) error {
	if ok, err := c.welcomes(); !ok || err != nil {
		return cmp.Or(err, errForbidden)
	}
	if err := c.server.o.People.DismissRequest(c.ctx, c.actor(), c.field("request")); err != nil {
		return err
	}
	return c.done("dismissed", "/invitations")
}
