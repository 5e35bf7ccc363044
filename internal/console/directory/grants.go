package directory

import (
	"slices"

	"grange/internal/console/shell"
	"grange/internal/console/shell/grants"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

const leftBehindPath = "/groups/{group}/left/{person}"

// grantRoutes list and revoke standing grants: anybody's for administrators, and for the managers of a group those that
// have lapsed in it.
var grantRoutes = []*route{
	shell.Form("/people/{person}", "revoke", access.PeopleManage, revokeGrantsOfPerson),
	shell.Form("/people/{person}", "adopt", access.PeopleManage, adoptGrantOfPerson).AfterLogin(),
	shell.Page(leftBehindPath, access.PeopleManageGroup, showLeftBehind),
	shell.Form(leftBehindPath, "revoke", access.PeopleManageGroup, revokeLeftBehind),
	shell.Form(leftBehindPath, "adopt", access.PeopleManageGroup, adoptLeftBehind).AfterLogin(),
}

func (c *request) adoptGrant(inScope func(people.Grant) bool) error {
	personID, chosen := c.HTTP.PathValue("person"), c.Field("grant")
	all, err := c.People.Grants(c.Ctx, personID)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(g people.Grant) bool { return g.ID == chosen && inScope(g) }) {
		return shell.ErrNoPage
	}
	if err := c.People.AdoptGrant(c.Ctx, c.Actor(), personID, chosen); err != nil {
		return err
	}
	return c.Done("saved", c.HTTP.URL.EscapedPath())
}

func revokeGrantsOfPerson(c *request) error {
	return grants.Revoke(c.Request, c.HTTP.PathValue("person"), grants.Any)
}

func adoptGrantOfPerson(c *request) error { return c.adoptGrant(grants.Any) }

func revokeLeftBehind(c *request) error {
	return grants.Revoke(c.Request, c.HTTP.PathValue("person"), c.isLeftBehind)
}

func adoptLeftBehind(c *request) error { return c.adoptGrant(c.isLeftBehind) }

// isLeftBehind tells whether a grant has lapsed in the group of the page. An administrator's rights were in all groups.
func (c *request) isLeftBehind(g people.Grant) bool {
	return g.Lapsed && (slices.Contains(g.Groups, c.Group.ID) || c.Group.ID == people.Administrators)
}

// pathAfterLosingRights is the page of what a person leaves behind in a group, or the group's if there is nothing.
func (c *request) pathAfterLosingRights(personID string) string {
	all, err := c.People.Grants(c.Ctx, personID)
	if err == nil && !slices.ContainsFunc(all, c.isLeftBehind) || personID == c.Person().ID {
		return c.groupPath()
	}
	return c.groupPath() + "/left/" + personID // which also tells of an error
}

func showLeftBehind(c *request) error {
	p, err := c.People.Person(c.Ctx, c.HTTP.PathValue("person"))
	if err != nil {
		return err
	}
	list, err := grants.ListFor(c.Request, p, c.HTTP.URL.EscapedPath(), c.isLeftBehind)
	if err != nil {
		return err
	}
	return c.Show("left-behind", struct {
		Who    *people.Person
		Grants grants.List
		Back   string
	}{p, list, c.groupPath()})
}
