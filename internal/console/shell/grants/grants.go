// Package grants lists and revokes standing grants, for the pages of a member and for those of administrators and group
// managers. The template "grant-list" draws a List.
package grants

import (
	"slices"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

// List has the grants of one person, and the path of the page that takes the forms about them.
type List struct {
	Path      string
	Rows      []Row
	HasLapsed bool
}

// Row is a grant as the viewer may see it.
type Row struct {
	people.Grant
	Label     string
	Adoptable bool
}

// Any is the scope of all grants.
func Any(people.Grant) bool { return true }

// ListFor lists the grants of a person that are in scope. Names of files and calendars are shown to her alone, and to
// the managers of the group that the page is about.
func ListFor(c *shell.Request, p *people.Person, path string, inScope func(people.Grant) bool) (List, error) {
	all, err := c.People.Grants(c.Ctx, p.ID)
	list := List{Path: path}
	isOwn := p.ID == c.Person().ID
	for _, g := range all {
		if !inScope(g) {
			continue
		}
		row := Row{Grant: g, Label: g.Name, Adoptable: g.Lapsed && g.Adopt != nil && !isOwn}
		manages := c.Group != nil && slices.Contains(g.Groups, c.Group.ID) && slices.Contains(c.Group.Managers, c.Person().ID)
		if isOwn || manages {
			row.Label = g.PrivateLabel()
		}
		list.Rows = append(list.Rows, row)
		list.HasLapsed = list.HasLapsed || g.Lapsed
	}
	return list, err
}

// Revoke revokes the grant that the form names, or all that have lapsed.
func Revoke(c *shell.Request, personID string, inScope func(people.Grant) bool) error {
	chosen := c.Field("grant")
	_, err := c.People.RevokeGrants(c.Ctx, c.Actor(), personID, func(g people.Grant) bool {
		return inScope(g) && (g.ID == chosen || chosen == "lapsed" && g.Lapsed)
	})
	if err != nil {
		return err
	}
	return c.Done("grants-revoked", c.HTTP.URL.EscapedPath())
}
