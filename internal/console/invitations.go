package console

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// invitationDays are for how long an invitation can hold. The first is the usual one.
var invitationDays = []int{14, 7, 30, 90}

// invitationsPage lists invitations, and makes new ones.
type invitationsPage struct {
	Requests []*people.Request // that wait for an answer
	List     []*people.Invitation
	Groups   []memberOf // to which somebody may invite
	Chosen   string     // the group that the link to this page named
	Days     []int
	now      time.Time
}

// Open tells whether an invitation can be used.
func (p invitationsPage) Open(i *people.Invitation) bool {
	return i.UsedBy == "" && p.now.Before(i.Ends)
}

// showInvitations lists one's own; administrators see all.
func showInvitations(c *call) error {
	by := c.person().ID
	if c.may(access.PeopleManage, "") {
		by = ""
	}
	list, err := c.server.o.People.Invitations(c.ctx, by)
	if err != nil {
		return err
	}
	requests, err := c.requests()
	if err != nil {
		return err
	}
	groups, err := c.groups()
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(g memberOf) bool { return !g.LookedAt })
	chosen := c.r.URL.Query().Get("group")
	return c.show("invitations", invitationsPage{requests, list, groups, chosen, invitationDays, c.server.o.Now()})
}

// linkToGive is a link that is shown once, for somebody else.
type linkToGive struct {
	URL  string
	Ends time.Time
	For  string // what reminds of whom it is for; "": nobody said
	Back string // the page to go back to
	Mail string // a URL that begins a letter with the link; "": nobody said where to
}

func invite(c *call) error {
	days, err := strconv.Atoi(c.field("days"))
	if err != nil || !slices.Contains(invitationDays, days) {
		return errForm
	}
	for _, groupID := range c.r.PostForm["group"] {
		g, err := c.server.o.People.Group(c.ctx, groupID)
		if err != nil {
			return err
		}
		if isPrivileged(g) && c.loginIsOld() {
			return c.askLogin("again")
		}
	}
	made, code, err := c.server.o.People.Invite(c.ctx, c.actor(), people.NewInvitation{
		Note: strings.TrimSpace(c.field("note")), Groups: c.r.PostForm["group"], Lasts: time.Duration(days) * 24 * time.Hour,
	})
	if err != nil {
		return err
	}
	return c.showOnce("invited", linkToGive{
		URL: c.server.o.URL + "/join/" + code, Ends: made.Ends, For: made.Note, Back: "/invitations",
	})
}

func revoke(c *call) error {
	all, err := c.server.o.People.Invitations(c.ctx, "")
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(i *people.Invitation) bool { return i.ID == c.field("invitation") })
	if i < 0 || !c.may(access.PeopleChangePerson, all[i].By.Person) {
		return people.ErrNotFound
	}
	if err := c.server.o.People.Revoke(c.ctx, c.actor(), all[i].ID); err != nil {
		return err
	}
	return c.done("revoked", "/invitations")
}
