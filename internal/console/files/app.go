// Package files is the console's file browser, with share links and S3 access keys.
package files

import (
	"embed"
	"sync"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/identity/people"
)

//go:embed pages/*.html
var templates embed.FS

// Options are the dependencies of the application.
type Options struct {
	Spaces spaces.Opener
	S3     S3
}

// App is the application with its dependencies. Make it with New.
type App struct {
	Options
	skipping sync.Mutex // see sendArchive
}

// New returns the application. It starts nothing.
func New(o Options) *App { return &App{Options: o} }

// Application returns what the shell needs to serve the pages.
func (a *App) Application() shell.Application {
	return shell.Application{
		Routes: shell.Bind(routes, a.wrap), Templates: templates,
		Prefetch:     a.prefetch,
		FormBarriers: shell.ShareThroughout,
	}
}

func (a *App) prefetch(c *shell.Request, _ *people.Person) {
	if a.Spaces.Files != nil {
		a.Spaces.Files.Prefetch(c.Ctx, c.HTTP.PathValue("bucket"))
	}
}

// request is what the handlers get.
type request struct {
	*shell.Request
	app *App
}

type route = shell.AppRoute[*request]

func (a *App) wrap(c *shell.Request) *request { return &request{Request: c, app: a} }

// ServeContent sends a file, or a folder as an archive, at the content origin.
func (a *App) ServeContent(c *shell.Request) error { return sendContent(a.wrap(c)) }
