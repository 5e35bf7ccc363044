package console

import (
	"errors"
	"log/slog"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/store/access"
)

const (
	ownGrantsPath  = "/account/security/grants"
	securePath     = "/account/security/secure"
	leftBehindPath = "/groups/{group}/left/{person}"
)

// grantRoutes list and revoke standing grants: one's own, anybody's for administrators, and for the managers of a group
// those that have lapsed in it.
var grantRoutes = []*route{
	page(ownGrantsPath, access.PeopleReadPerson, showOwnGrants),
	form(ownGrantsPath, "revoke", access.PeopleChangePerson, revokeOwnGrants).afterLogin(),
	page(securePath, access.PeopleReadPerson, showSecureAccount),
	form(securePath, "", access.PeopleChangePerson, secureAccount), // it asks for the present password
	form("/people/{person}", "revoke", access.PeopleManage, revokeGrantsOfPerson),
	form("/people/{person}", "adopt", access.PeopleManage, adoptGrantOfPerson).afterLogin(),
	page(leftBehindPath, access.PeopleManageGroup, showLeftBehind),
	form(leftBehindPath, "revoke", access.PeopleManageGroup, revokeLeftBehind),
	form(leftBehindPath, "adopt", access.PeopleManageGroup, adoptLeftBehind).afterLogin(),
}

// grantList is grants of one person, with the page that takes the forms about them.
type grantList struct {
	Path      string
	Rows      []grantRow
	HasLapsed bool
}

// grantRow is a grant as the viewer may see it.
type grantRow struct {
	people.Grant
	Label     string
	Adoptable bool
}

func anyGrant(people.Grant) bool { return true }

// grantList lists the grants of a person that are in scope. Names of files and calendars are shown to her alone, and to
// the managers of the group that the page is about.
func (c *call) grantList(p *people.Person, path string, inScope func(people.Grant) bool) (grantList, error) {
	all, err := c.server.o.People.Grants(c.ctx, p.ID)
	list := grantList{Path: path}
	isOwn := p.ID == c.person().ID
	for _, g := range all {
		if !inScope(g) {
			continue
		}
		row := grantRow{Grant: g, Label: g.Name, Adoptable: g.Lapsed && g.Adopt != nil && !isOwn}
		manages := c.group != nil && slices.Contains(g.Groups, c.group.ID) && slices.Contains(c.group.Managers, c.person().ID)
		if isOwn || manages {
			row.Label = strings.TrimSpace(g.Name + " " + g.PrivateName)
		}
		list.Rows = append(list.Rows, row)
		list.HasLapsed = list.HasLapsed || g.Lapsed
	}
	return list, err
}

// revokeGrants revokes the grant that the form names, or all that have lapsed.
func (c *call) revokeGrants(personID string, inScope func(people.Grant) bool) error {
	chosen := c.field("grant")
	_, err := c.server.o.People.RevokeGrants(c.ctx, c.actor(), personID, func(g people.Grant) bool {
		return inScope(g) && (g.ID == chosen || chosen == "lapsed" && g.Lapsed)
	})
	if err != nil {
		return err
	}
	return c.done("grants-revoked", c.r.URL.EscapedPath())
}

func (c *call) adoptGrant(inScope func(people.Grant) bool) error {
	personID, chosen := c.r.PathValue("person"), c.field("grant")
	all, err := c.server.o.People.Grants(c.ctx, personID)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(g people.Grant) bool { return g.ID == chosen && inScope(g) }) {
		return errNoPage
	}
	if err := c.server.o.People.AdoptGrant(c.ctx, c.actor(), personID, chosen); err != nil {
		return err
	}
	return c.done("saved", c.r.URL.EscapedPath())
}

func showOwnGrants(c *call) error {
	list, err := c.grantList(c.person(), ownGrantsPath, anyGrant)
	if err != nil {
		return err
	}
	return c.show("grants", list)
}

func revokeOwnGrants(c *call) error      { return c.revokeGrants(c.person().ID, anyGrant) }
func revokeGrantsOfPerson(c *call) error { return c.revokeGrants(c.r.PathValue("person"), anyGrant) }
func adoptGrantOfPerson(c *call) error   { return c.adoptGrant(anyGrant) }
func revokeLeftBehind(c *call) error     { return c.revokeGrants(c.r.PathValue("person"), c.isLeftBehind) }
func adoptLeftBehind(c *call) error      { return c.adoptGrant(c.isLeftBehind) }

// isLeftBehind tells whether a grant has lapsed in the group of the page. An administrator's rights were in all groups.
func (c *call) isLeftBehind(g people.Grant) bool {
	return g.Lapsed && (slices.Contains(g.Groups, c.group.ID) || c.group.ID == people.Administrators)
}

// pathAfterLosingRights is the page of what a person leaves behind in a group, or the group's if there is nothing.
func (c *call) pathAfterLosingRights(personID string) string {
	all, err := c.server.o.People.Grants(c.ctx, personID)
	if err == nil && !slices.ContainsFunc(all, c.isLeftBehind) || personID == c.person().ID {
		return c.groupPath()
	}
	return c.groupPath() + "/left/" + personID // which also tells of an error
}

func showLeftBehind(c *call) error {
	p, err := c.server.o.People.Person(c.ctx, c.r.PathValue("person"))
	if err != nil {
		return err
	}
	list, err := c.grantList(p, c.r.URL.EscapedPath(), c.isLeftBehind)
	if err != nil {
		return err
	}
	return c.show("left-behind", struct {
		Who    *people.Person
		Grants grantList
		Back   string
	}{p, list, c.groupPath()})
}

// mayBeKept tells whether a grant can outlast "secure my account". Nothing that logs in as the person can.
func mayBeKept(g people.Grant) bool {
	return !slices.Contains([]people.GrantKind{
		people.GrantAppPassword, people.GrantSSHKey, people.GrantPasskey, people.GrantResetAddress,
		people.GrantRecoveryLink, people.GrantLoginToken,
	}, g.Kind)
}

func showSecureAccount(c *call) error {
	list, err := c.grantList(c.person(), securePath, mayBeKept)
	if err != nil {
		return err
	}
	return c.show("secure", struct {
		Rows []grantRow
		Kept func(grantID string) bool
	}{list.Rows, func(grantID string) bool { return slices.Contains(c.r.PostForm["keep"], grantID) }})
}

func secureAccount(c *call) error {
	a := c.server.o.Browsers.Attempt(c.r)
	a.Password = c.field("present")
	one, code, err := c.server.o.People.SecureAccount(c.ctx, c.session, a, c.field("password"))
	if errors.Is(err, people.ErrRefused) {
		return sentence("refused.present")
	}
	if err != nil {
		return err
	}
	c.server.o.Browsers.Remember(c.w, one)
	c.session = one
	// The form names what stays, so that a grant which was issued after the page was shown ends too.
	_, err = c.server.o.People.RevokeGrants(c.ctx, c.actor(), one.Person.ID, func(g people.Grant) bool {
		return !mayBeKept(g) || !slices.Contains(c.r.PostForm["keep"], g.ID)
	})
	kept := keepPage{Code: code, Name: one.Person.Name, Where: c.server.o.URL + "/recover", Next: ownGrantsPath}
	if err != nil { // the new recovery code has to be shown in any case
		c.server.o.Logger.LogAttrs(c.ctx, slog.LevelWarn, "some grants of a secured account were not revoked",
			slog.String("request_id", c.id), slog.Any("error", err))
		kept.Warning = c.language.say("secure.incomplete")
	}
	return c.showOnce("keep", kept)
}
