package console

import (
	"slices"
	"strings"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// peopleMax is how many people a page lists. Whoever is looked for beyond that is found by a name.
const peopleMax = 200

// peoplePage lists people.
type peoplePage struct {
	Search string
	Found  []*people.Person // by name
	More   bool             // there are others
}

func showPeople(c *call) error {
	p := peoplePage{Search: strings.TrimSpace(c.r.URL.Query().Get("q"))}
	wanted := strings.ToLower(p.Search)
	err := c.server.o.People.People(c.ctx, func(one *people.Person) error {
		if strings.Contains(strings.ToLower(one.Name+"\n"+one.Title+"\n"+one.Email), wanted) {
			p.Found = append(p.Found, one)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(p.Found, func(a, b *people.Person) int { return strings.Compare(a.Name, b.Name) })
	if p.More = len(p.Found) > peopleMax; p.More {
		p.Found = p.Found[:peopleMax]
	}
	return c.show("people", p)
}

// personPage is a person as administrators see her.
type personPage struct {
	*people.Person
	Groups  []*people.Group
	By      string // who invited her; "": an operator did
	Journal audit.Page
	Ends    time.Time // when the things of somebody who has left are deleted
	Grants  grantList
}

func showPerson(c *call) error {
	s := c.server.o.People
	one, err := s.Person(c.ctx, c.r.PathValue("person"))
	if err != nil {
		return err
	}
	p := personPage{Person: one}
	if p.Groups, err = s.Groups(c.ctx); err != nil {
		return err
	}
	p.Groups = slices.DeleteFunc(p.Groups, func(g *people.Group) bool { return !one.Belongs(g.ID) })
	if by, err := s.Person(c.ctx, one.InvitedBy); err == nil {
		p.By = by.Label()
	}
	rules, err := s.Rules(c.ctx)
	if err != nil {
		return err
	}
	p.Ends = rules.Ends(one.Since)
	if p.Journal, err = s.AuditLog().Read(c.ctx, "", one.ID, journalMax); err != nil {
		return err
	}
	if p.Grants, err = c.grantList(one, "/people/"+one.ID, anyGrant); err != nil {
		return err
	}
	return c.show("person", p)
}

func confirmPerson(c *call) error {
	if err := c.server.o.People.ConfirmPerson(c.ctx, c.actor(), c.r.PathValue("person")); err != nil {
		return err
	}
	return c.done("saved", c.r.URL.EscapedPath())
}

func renamePerson(c *call) error {
	name := strings.ToLower(c.trimmed("name"))
	p, err := c.server.o.People.Update(c.ctx, c.actor(), c.r.PathValue("person"), people.PersonUpdate{Name: &name})
	if err != nil {
		return err
	}
	return c.done("saved", "/people/"+p.ID)
}

func suspend(c *call) error {
	p, err := c.server.o.People.SetState(c.ctx, c.actor(), c.r.PathValue("person"), people.Suspended)
	if err != nil {
		return err
	}
	return c.done("suspended", "/people/"+p.ID)
}

// closePage says what becomes of the things of somebody who leaves.
type closePage struct {
	*people.Person
	Has  []people.Belonging
	Ends time.Time // when it is deleted, if she leaves now
}

func showClose(c *call) error {
	p, err := c.server.o.People.Person(c.ctx, c.r.PathValue("person"))
	if err != nil {
		return err
	}
	has, err := c.server.o.People.Belongings(c.ctx, p)
	if err != nil {
		return err
	}
	rules, err := c.server.o.People.Rules(c.ctx)
	if err != nil {
		return err
	}
	return c.show("close", closePage{p, has, rules.Ends(c.server.o.Now())})
}

func closePerson(c *call) error {
	p, err := c.server.o.People.SetState(c.ctx, c.actor(), c.r.PathValue("person"), people.Leaving)
	if err != nil {
		return err
	}
	return c.done("closed", "/people/"+p.ID)
}

func letIn(c *call) error {
	p, err := c.server.o.People.SetState(c.ctx, c.actor(), c.r.PathValue("person"), people.Active)
	if err != nil {
		return err
	}
	return c.done("let-in", "/people/"+p.ID)
}

// recoveryLinkPage is about a link for somebody who cannot log in.
type recoveryLinkPage struct {
	*people.Person
	Recoverable bool // the association has a recovery key
}

func showRecoveryLink(c *call) error {
	p, err := c.server.o.People.Person(c.ctx, c.r.PathValue("person"))
	if err != nil {
		return err
	}
	recoverable, err := c.recoverable()
	if err != nil {
		return err
	}
	return c.show("recovery-link", recoveryLinkPage{p, recoverable})
}

// makeRecoveryLink makes a link for somebody who cannot log in. Whoever gives it on has to be sure that it is she.
func makeRecoveryLink(c *call) error {
	var key []byte
	var err error
	if paper := c.field("key"); paper != "" {
		if key, err = people.ParseAssociationKey(paper); err != nil {
			return err
		}
	}
	personID := c.r.PathValue("person")
	made, code, err := c.server.o.People.RecoveryLink(c.ctx, c.actor(), personID, key)
	if err != nil {
		return err
	}
	p, err := c.server.o.People.Person(c.ctx, personID)
	if err != nil {
		return err
	}
	return c.showOnce("invited", linkToGive{
		URL: c.server.o.URL + "/recover/" + code, Ends: made.Ends, For: p.Label(), Back: "/people/" + p.ID,
	})
}
