package console

import (
	"slices"
	"strings"
	"time"

	"grange/internal/identity/people"
)

// programsPage lists app passwords.
type programsPage struct {
	Used map[string]time.Time // by their ids
}

// purposes are those that the association has programs for, in their order.
func (s *Server) purposes() (all []people.Purpose) {
	for _, p := range people.Purposes {
		if len(s.o.Programs[p]) > 0 {
			all = append(all, p)
		}
	}
	return all
}

func showPrograms(c *call) error {
	used, err := c.server.o.People.AppsUsed(c.ctx, c.person().ID)
	if err != nil {
		return err
	}
	return c.show("programs", programsPage{used})
}

// HasPrograms tells whether there is anything to make app passwords for.
func (v *view) HasPrograms() bool { return len(v.server.purposes()) > 0 }

func showNewProgram(c *call) error {
	purposes := c.server.purposes()
	if i := slices.Index(purposes, people.Purpose(c.param("purpose"))); i >= 0 {
		purposes = purposes[i : i+1]
	}
	return c.show("new-program", purposes)
}

// programPage is a new app password, with all that somebody enters in the program.
type programPage struct {
	*people.AppPassword
	Password string
	Settings []Setting
}

func createAppPassword(c *call) error {
	purpose := people.Purpose(c.field("purpose"))
	settings := c.programSettings(purpose)
	if len(settings) == 0 {
		return errForm
	}
	made, password, err := c.server.o.People.CreateAppPassword(
		c.ctx, c.session, c.actor(), strings.TrimSpace(c.field("name")), purpose,
	)
	if err != nil {
		return err
	}
	return c.showOnce("program", programPage{made, password, settings})
}

// programSettings are what who asks enters in a program.
func (c *call) programSettings(purpose people.Purpose) (all []Setting) {
	for _, s := range c.server.o.Programs[purpose] {
		all = append(all, Setting{s.Field, strings.ReplaceAll(s.Value, "{name}", c.person().Name)})
	}
	return all
}

func deleteAppPassword(c *call) error {
	if err := c.server.o.People.DeleteAppPassword(c.ctx, c.actor(), c.person().ID, c.field("app")); err != nil {
		return err
	}
	return c.done("program-deleted", "/account/programs")
}
