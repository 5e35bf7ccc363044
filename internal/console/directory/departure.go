package directory

import (
	"cmp"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/console/shell/picker"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store"
)

// This file closes accounts and deletes groups, and hands over what others would lose.

// holdingRow is a holding with the display names of its users.
type holdingRow struct {
	userdata.Holding
	UsedBy string
}

// Transferable reports whether the row has a field for a new owner.
func (h holdingRow) Transferable() bool { return h.HandOver != nil }

func (c *request) holdingsOf(name string) (userdata.Owner, []holdingRow, error) {
	o, err := c.People.OwnerByName(c.Ctx, name)
	if err != nil {
		return o, nil, err
	}
	all, err := c.People.Holdings(c.Ctx, o)
	rows := make([]holdingRow, len(all))
	for i, h := range all {
		if h.Type == userdata.Office {
			h.Name = c.Language.Say("office." + h.Name)
		}
		users := c.People.UserLabels(h, func(p *people.Person) string { return p.LabelFor(c.Person()) })
		rows[i] = holdingRow{h, strings.Join(users, ", ")}
	}
	return o, rows, err
}

// handOverPlan is what a form asks to hand over.
type handOverPlan struct {
	from       userdata.Owner
	holdings   []userdata.Holding
	recipients []userdata.Owner // of each of the holdings
}

// readHandOver reads and checks all recipients of a form, before anything is changed.
func (c *request) readHandOver(name string) (*handOverPlan, error) {
	from, rows, err := c.holdingsOf(name)
	if err != nil {
		return nil, err
	}
	plan := &handOverPlan{from: from}
	for _, h := range rows {
		field := "to-" + h.ID
		chosen, err := c.app.Picker.Resolve(c.Request, field, picker.Sharing)
		if err != nil {
			return nil, err
		}
		if len(chosen) == 0 {
			continue
		}
		c.InvalidField = field
		var to userdata.Owner
		switch {
		case len(chosen) > 1:
			return nil, shell.FormError("hand-over.one")
		case chosen[0].Group != nil:
			to = chosen[0].Group.AsOwner(from.Catalog)
		default:
			to = chosen[0].Person.AsOwner(from.Catalog)
		}
		if err := c.People.CheckHandOver(c.Ctx, from, h.Holding, to); err != nil {
			return nil, err
		}
		plan.holdings = append(plan.holdings, h.Holding)
		plan.recipients = append(plan.recipients, to)
	}
	c.InvalidField = ""
	return plan, nil
}

func (c *request) handOver(plan *handOverPlan) error {
	for i, h := range plan.holdings {
		if err := c.People.HandOver(c.Ctx, c.Actor(), plan.from, h, plan.recipients[i]); err != nil {
			return err
		}
	}
	return nil
}

// closePage says what becomes of the data of somebody who leaves.
type closePage struct {
	*people.Person
	Holdings []holdingRow
	Has      []people.Belonging // without her mail and calendars
	// ServiceBytes is the size of her mail and calendars.
	ServiceBytes int64
	Ends         time.Time // when it is deleted
}

func showClose(c *request) error {
	p, err := c.People.Person(c.Ctx, c.HTTP.PathValue("person"))
	if err != nil {
		return err
	}
	has, errHas := c.People.Belongings(c.Ctx, p)
	rules, errRules := c.People.Rules(c.Ctx)
	_, holdings, errHoldings := c.holdingsOf(p.Name)
	if err := cmp.Or(errHas, errRules, errHoldings); err != nil {
		return err
	}
	page := closePage{Person: p, Holdings: holdings, Ends: rules.Ends(c.Now())}
	if p.State == people.Leaving {
		page.Ends = rules.Ends(p.Since)
	}
	for _, b := range has {
		if store.IsServiceBucket(b.Name) {
			page.ServiceBytes += b.Bytes
		} else {
			page.Has = append(page.Has, b)
		}
	}
	return c.Show("close", page)
}

// closePerson closes the account first, so that nothing changes while it is copied.
func closePerson(c *request) error {
	p, err := c.People.Person(c.Ctx, c.HTTP.PathValue("person"))
	if err != nil {
		return err
	}
	plan, err := c.readHandOver(p.Name)
	if err != nil {
		return err
	}
	if _, err := c.People.SetState(c.Ctx, c.Actor(), p.ID, people.Leaving); err != nil {
		return err
	}
	if err := c.handOver(plan); err != nil {
		return err
	}
	if p.State == people.Leaving {
		return c.Done("saved", c.HTTP.URL.EscapedPath())
	}
	return c.Done("closed", "/people/"+p.ID)
}

func showDeleteGroup(c *request) error {
	_, holdings, err := c.holdingsOf(c.Group.Name)
	if err != nil {
		return err
	}
	return c.Show("delete-group", struct {
		*people.Group
		Holdings []holdingRow
	}{c.Group, holdings})
}

func handOverAndDeleteGroup(c *request) error {
	plan, err := c.readHandOver(c.Group.Name)
	if err == nil {
		err = c.handOver(plan)
	}
	if err != nil {
		return err
	}
	if c.Field("erase") == "" {
		return deleteGroup(c)
	}
	if err := c.People.EraseGroup(c.Ctx, c.Actor(), plan.from); err != nil {
		return err
	}
	return c.Done("group-deleted", "/groups")
}
