package account

import (
	"slices"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

// programsPage lists app passwords.
type programsPage struct {
	Used map[string]time.Time // by their ids
}

func showPrograms(c *request) error {
	used, err := c.People.AppsUsed(c.Ctx, c.Person().ID)
	if err != nil {
		return err
	}
	return c.Show("programs", programsPage{used})
}

func showNewProgram(c *request) error {
	purposes := c.Purposes()
	if i := slices.Index(purposes, people.Purpose(c.Param("purpose"))); i >= 0 {
		purposes = purposes[i : i+1]
	}
	return c.Show("new-program", purposes)
}

// programPage is a new app password, with all that somebody enters in the program.
type programPage struct {
	*people.AppPassword
	Password string
	Settings []shell.ClientSetting
}

func createAppPassword(c *request) error {
	purpose := people.Purpose(c.Field("purpose"))
	settings := c.ClientSettings(purpose)
	if len(settings) == 0 {
		return shell.ErrForm
	}
	made, password, err := c.People.CreateAppPassword(
		c.Ctx, c.Session, c.Actor(), strings.TrimSpace(c.Field("name")), purpose,
	)
	if err != nil {
		return err
	}
	return c.ShowOnce("program", programPage{made, password, settings})
}

func deleteAppPassword(c *request) error {
	if err := c.People.DeleteAppPassword(c.Ctx, c.Actor(), c.Person().ID, c.Field("app")); err != nil {
		return err
	}
	return c.Done("program-deleted", "/account/programs")
}
