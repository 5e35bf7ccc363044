// Package association is the console's application for the association's affairs: register, circles, books, votes,
// assemblies and public figures.
package association

import (
	"context"
	"embed"
	"html/template"

	"grange/internal/association"
	"grange/internal/association/vote"
	"grange/internal/calendar"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

//go:embed pages/*.html
var templates embed.FS

// Options are the dependencies of the application.
type Options struct {
	// Affairs is nil if there is no such service. All pages then answer 404.
	Affairs *association.Service
	// Calendars has the meetings of circles and the public events; nil: there are none.
	Calendars *calendar.Service
	// GroupCalendars returns the calendars that a circle can choose from. It is not called if Calendars is nil.
	GroupCalendars func(c *shell.Request, groupID string) ([]*calendar.Collection, error)
	// Operations is for the public figures; nil: nothing is known.
	Operations func(context.Context) (Operations, error)
}

// App is the application with its dependencies. Make it with New.
type App struct {
	Options
	votes   vote.Service
	figures figuresCache
}

// New returns the application. It starts nothing.
func New(o Options) *App { return &App{Options: o, votes: vote.New(o.Affairs)} }

// Application returns what the shell needs to serve the pages.
func (a *App) Application() shell.Application {
	return shell.Application{
		Routes: shell.Bind(routes, a.wrap), Templates: templates, Functions: a.functions, Prefetch: a.prefetch,
		Sections: a.sections(),
		Cards:    a.cards(), Assets: []string{"affairs.css", "calendar.js"},
	}
}

func (a *App) prefetch(c *shell.Request, _ *people.Person) {
	if a.Affairs != nil {
		a.Affairs.Prefetch(c.Ctx)
	}
}

// request is what the handlers get.
type request struct {
	*shell.Request
	app     *App
	affairs *affairs // see Affairs
}

type route = shell.AppRoute[*request]

func (a *App) wrap(c *shell.Request) *request { return &request{Request: c, app: a} }

func (a *App) functions(*shell.Language) template.FuncMap {
	return template.FuncMap{
		"affairs": func(v *shell.View) (*affairs, error) { return a.wrap(v.Request).Affairs() },
		"documentURL": func(v *shell.View, d association.Document) (string, error) {
			return a.wrap(v.Request).DocumentURL(d)
		},
	}
}

// ServeDocument sends a receipt or the document of a note at the content origin.
func (a *App) ServeDocument(c *shell.Request) error { return a.wrap(c).sendDocument() }
