package directory

import (
	"errors"
	"strconv"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

// associationPage is what the association has agreed on.
type associationPage struct {
	people.Rules
	Key *people.AssociationKey // nil: there is no recovery key
}

// Gigabytes are what a new member may store; "" without a limit.
func (p associationPage) Gigabytes() string {
	if p.BytesMax == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(p.BytesMax)/shell.Gigabyte, 'f', -1, 64)
}

func showAssociation(c *request) error {
	rules, err := c.People.Rules(c.Ctx)
	if err != nil {
		return err
	}
	key, err := c.People.AssociationKey(c.Ctx)
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.Show("association", associationPage{rules, key})
}

func changeRules(c *request) error {
	invitations, err := strconv.Atoi(c.Field("invitations"))
	if err != nil {
		return shell.ErrForm
	}
	days, err := strconv.Atoi(c.Field("days"))
	if err != nil {
		return shell.ErrForm
	}
	room := 0.0
	if text := strings.TrimSpace(c.Field("room")); text != "" {
		if room, err = strconv.ParseFloat(text, 64); err != nil || !(room >= 0 && room <= 1e9) {
			return shell.ErrForm
		}
	}
	_, err = c.People.SetRules(c.Ctx, c.Actor(), func(r *people.Rules) {
		*r = people.Rules{
			Invitations: invitations, BytesMax: int64(room * shell.Gigabyte), KeepDays: days,
			Requests: c.Field("requests") != "",
		}
	})
	if err != nil {
		return err
	}
	return c.Done("saved", "/association")
}

func showNewAssociationKey(c *request) error {
	there, err := c.recoverable()
	if err != nil {
		return err
	}
	return c.Show("new-association-key", there)
}

func newAssociationKey(c *request) error {
	key, err := c.People.SetAssociationKey(c.Ctx, c.Actor())
	if err != nil {
		return err
	}
	return c.ShowOnce("association-key", key)
}

func (c *request) recoverable() (bool, error) {
	_, err := c.People.AssociationKey(c.Ctx)
	if errors.Is(err, people.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}
