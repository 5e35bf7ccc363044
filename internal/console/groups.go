package console

import (
	"errors"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// may tells whether who asks may do something about a person, or with nobody in particular.
func (c *call) may(action access.Action, personID string) bool {
	return access.Decide(access.Request{Who: c.who, Action: action, Person: personID, Now: c.server.o.Now()}).Allowed
}

// Administers tells whether who asks looks after everybody.
func (v *view) Administers() bool { return v.may(access.PeopleManage, "") }

// memberOf is a group as somebody sees it.
type memberOf struct {
	*people.Group
	Mine     bool // she belongs to it
	LookedAt bool // she may see and change its members
}

func showGroups(c *call) error {
	all, err := c.groups()
	if err != nil {
		return err
	}
	return c.show("groups", all)
}

// groups are those that who asks belongs to, or may look after.
func (c *call) groups() (seen []memberOf, err error) {
	all, err := c.server.o.People.Groups(c.ctx)
	for _, g := range all {
		d := access.Decide(access.Request{
			Who: c.who, Action: access.PeopleManageGroup, Managers: g.Managers, Now: c.server.o.Now(),
		})
		one := memberOf{g, c.person().Belongs(g.ID), d.Allowed}
		if one.Mine || one.LookedAt {
			seen = append(seen, one)
		}
	}
	return seen, err
}

func createGroup(c *call) error {
	g, err := c.server.o.People.CreateGroup(c.ctx, c.actor(), people.NewGroup{
		Name: strings.ToLower(strings.TrimSpace(c.field("name"))), Title: strings.TrimSpace(c.field("title")),
		Account: c.field("account") != "",
	})
	if err != nil {
		return err
	}
	return c.done("group-made", "/groups/"+g.ID)
}

// groupPage is a group with its members.
type groupPage struct {
	*people.Group
	List []*people.Person
}

// Manages tells whether a member looks after the group.
func (g groupPage) Manages(p *people.Person) bool { return slices.Contains(g.Managers, p.ID) }

func showGroup(c *call) error {
	members, err := c.server.o.People.Members(c.ctx, c.group.ID)
	if err != nil {
		return err
	}
	return c.show("group", groupPage{c.group, members})
}

func (c *call) groupPath() string { return "/groups/" + c.group.ID }

func updateGroup(c *call) error {
	title, description := strings.TrimSpace(c.field("title")), strings.TrimSpace(c.field("description"))
	_, err := c.server.o.People.UpdateGroup(c.ctx, c.actor(), c.group.ID, people.GroupUpdate{
		Title: &title, Description: &description,
	})
	if err != nil {
		return err
	}
	return c.done("saved", c.groupPath())
}

// isPrivileged tells whether the members of a group have rights over everybody.
func isPrivileged(g *people.Group) bool {
	return g.ID == people.Administrators || g.Name == people.DirectoryReaders
}

func addMember(c *call) error {
	if isPrivileged(c.group) && c.loginIsOld() {
		return c.askLogin("again")
	}
	name := strings.ToLower(strings.TrimSpace(c.field("name")))
	p, err := c.server.o.People.PersonByName(c.ctx, name)
	if errors.Is(err, people.ErrNotFound) {
		return sentence("refused.nobody")
	}
	if err != nil {
		return err
	}
	if err := c.server.o.People.Join(c.ctx, c.actor(), p.ID, c.group.ID, c.field("manager") != ""); err != nil {
		return err
	}
	return c.done("member-added", c.pathAfterLosingRights(p.ID))
}

func takeOutMember(c *call) error {
	if err := c.server.o.People.Leave(c.ctx, c.actor(), c.field("member"), c.group.ID); err != nil {
		return err
	}
	return c.done("member-out", c.pathAfterLosingRights(c.field("member")))
}

func deleteGroup(c *call) error {
	if err := c.server.o.People.DeleteGroup(c.ctx, c.actor(), c.group.ID); err != nil {
		return err
	}
	return c.done("group-deleted", "/groups")
}
