// Package account is the console's application for a person's own account: login, joining, recovery, credentials,
// devices and the export of her data.
package account

import (
	"embed"

	"grange/internal/console/shell"
	"grange/internal/identity/auth"
	"grange/internal/mail/mta"
)

//go:embed pages/*.html
var templates embed.FS

// Options are the dependencies of the application.
type Options struct {
	// Hosts logs members in at upstreams that have no login of their own.
	Hosts *auth.Hosts
	// MTA gives new members an address, and sends links that confirm an address or reset a password;
	// nil: there is no mail.
	MTA     *mta.MTA
	Devices Devices
	Setup   Setup
}

// App is the application with its dependencies. Make it with New.
type App struct {
	Options
}

// New returns the application. It starts nothing.
func New(o Options) *App { return &App{Options: o} }

// Application returns what the shell needs to serve the pages.
func (a *App) Application() shell.Application {
	return shell.Application{
		Routes: shell.Bind(routes, a.wrap), Templates: templates,
		Sections: sections(),
		Cards:    []shell.Card{{Template: "home-address", Order: 1, Load: a.loadSetupCard}},
	}
}

// request is what the handlers get.
type request struct {
	*shell.Request
	app *App
}

type route = shell.AppRoute[*request]

func (a *App) wrap(c *shell.Request) *request { return &request{Request: c, app: a} }
