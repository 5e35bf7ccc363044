// Package files is the console's file browser, with share links and S3 access keys.
package files

import (
	"embed"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/console/shell"
	"grange/internal/console/shell/picker"
	"grange/internal/console/shell/spaces"
	"grange/internal/identity/people"
	"grange/internal/mail/mta"
)

//go:embed pages/*.html
var templates embed.FS

// Options are the dependencies of the application.
type Options struct {
	Spaces spaces.Opener
	S3     S3
	// Office is nil where there is no office server.
	Office Office
	Picker *picker.Picker
	// MTA tells the recipients of shares; nil: there is no mail.
	MTA *mta.MTA
}

// App is the application with its dependencies. Make it with New.
type App struct {
	Options
	skipping sync.Mutex // see sendArchive
	// documentReaders lets one preview be read at a time, since each can take a core and tens of megabytes.
	documentReaders *semaphore.Weighted
}

// New returns the application. It starts nothing.
func New(o Options) *App { return &App{Options: o, documentReaders: semaphore.NewWeighted(1)} }

// Application returns what the shell needs to serve the pages.
func (a *App) Application() shell.Application {
	return shell.Application{
		Routes: shell.Bind(slices.Concat(routes, folderRoutes, sharingRoutes), a.wrap), Templates: templates,
		Sections: a.sections(), Sidebar: "files-side", Functions: a.folderFunctions,
		Assets:       []string{"files.css", "sharing.css", "share.js"},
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
	// Of a request at the content origin: whose session its URL names, and when its rights were last checked.
	contentPerson  string
	contentChecked time.Time
}

type route = shell.AppRoute[*request]

func (a *App) wrap(c *shell.Request) *request { return &request{Request: c, app: a} }

// ServeContent sends a file, or a folder as an archive, at the content origin.
func (a *App) ServeContent(c *shell.Request) error { return sendContent(a.wrap(c)) }
