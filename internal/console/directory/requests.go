package directory

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

// welcomes tells whether who asks answers strangers: she looks after everybody, or after a group.
func (c *request) welcomes() (bool, error) {
	groups, err := c.groups()
	return slices.ContainsFunc(groups, func(g memberOf) bool { return g.LookedAt }), err
}

// requests are those that who asks can answer.
func (c *request) requests() ([]*people.Request, error) {
	if ok, err := c.welcomes(); !ok || err != nil {
		return nil, err
	}
	return c.People.Requests(c.Ctx)
}

func approve(c *request) error {
	if ok, err := c.welcomes(); !ok || err != nil {
		return cmp.Or(err, shell.ErrForbidden)
	}
	all, err := c.People.Requests(c.Ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(one *people.Request) bool { return one.ID == c.Field("request") })
	if i < 0 {
		return people.ErrNotFound
	}
	made, code, err := c.People.ApproveRequest(c.Ctx, c.Actor(), all[i].ID)
	if err != nil {
		return err
	}
	link := linkToGive{
		URL: c.BaseURL + "/join/" + code, Ends: made.Ends, For: made.Note, Back: "/invitations",
	}
	link.Mail = c.letter(all[i], link)
	return c.ShowOnce("invited", link)
}

// letter is a URL by which the program for mail of who asks begins a letter with an invitation.
func (c *request) letter(to *people.Request, link linkToGive) string {
	say := c.Language.Say
	words := url.Values{
		"subject": {say("letter.subject")},
		"body": {strings.Join([]string{
			say("letter.hello", to.Title), say("letter.link"), link.URL, say("letter.until", c.Language.Day(link.Ends)),
			c.Person().Label(),
		}, "\r\n\r\n")},
	}
	return "mailto:" + url.PathEscape(to.Email) + "?" + strings.ReplaceAll(words.Encode(), "+", "%20") // RFC 6068
}

func dismiss(c *request) error {
	if ok, err := c.welcomes(); !ok || err != nil {
		return cmp.Or(err, shell.ErrForbidden)
	}
	if err := c.People.DismissRequest(c.Ctx, c.Actor(), c.Field("request")); err != nil {
		return err
	}
	return c.Done("dismissed", "/invitations")
}
