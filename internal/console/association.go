package console

import (
	"errors"
	"strconv"
	"strings"

	"grange/internal/identity/people"
)

// associationPage is what the association has agreed on.
type associationPage struct {
	people.Rules
	Key *people.AssociationKey // nil: there is no recovery key
}

const gigabyte = 1e9

// Gigabytes are what a new member may store; "" without a limit.
func (p associationPage) Gigabytes() string {
	if p.BytesMax == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(p.BytesMax)/gigabyte, 'f', -1, 64)
}

func showAssociation(c *call) error {
	rules, err := c.server.o.People.Rules(c.ctx)
	if err != nil {
		return err
	}
	key, err := c.server.o.People.AssociationKey(c.ctx)
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.show("association", associationPage{rules, key})
}

func changeRules(c *call) error {
	invitations, err := strconv.Atoi(c.field("invitations"))
	if err != nil {
		return errForm
	}
	days, err := strconv.Atoi(c.field("days"))
	if err != nil {
		return errForm
	}
	room := 0.0
	if text := strings.TrimSpace(c.field("room")); text != "" {
		if room, err = strconv.ParseFloat(text, 64); err != nil || !(room >= 0 && room <= 1e9) {
			return errForm
		}
	}
	_, err = c.server.o.People.SetRules(c.ctx, c.actor(), func(r *people.Rules) {
		*r = people.Rules{
			Invitations: invitations, BytesMax: int64(room * gigabyte), KeepDays: days, Requests: c.field("requests") != "",
		}
	})
	if err != nil {
		return err
	}
	return c.done("saved", "/association")
}

func showNewAssociationKey(c *call) error {
	there, err := c.recoverable()
	if err != nil {
		return err
	}
	return c.show("new-association-key", there)
}

func newAssociationKey(c *call) error {
	key, err := c.server.o.People.SetAssociationKey(c.ctx, c.actor())
	if err != nil {
		return err
	}
	return c.showOnce("association-key", key)
}
