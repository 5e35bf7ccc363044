// Package webmail is the console's mail client, with the settings of a mailbox.
package webmail

import (
	"embed"
	"errors"
	"math"
	"net/http"

	"grange/internal/calendar"
	"grange/internal/console/shell"
	"grange/internal/console/shell/picker"
	"grange/internal/console/shell/spaces"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/phrase"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/dsn"
)

//go:embed pages/*.html
var templates embed.FS

// Options are the dependencies of the application.
type Options struct {
	// Mail is nil if the service is off. All pages then answer 404.
	Mail *Mail
	// Spaces has the files that can be attached, and takes attachments.
	Spaces spaces.Opener
	// Picker reads the recipients that she has typed.
	Picker *picker.Picker
	// Calendars takes the events in messages; nil: they are shown as plain attachments.
	Calendars *calendar.Service
}

// Mail is what the webmail is made of.
type Mail struct {
	Mailboxes *mailbox.Service
	MTA       *mta.MTA
	Importer  *migrate.Importer
	Spool     *spool.Spool
	// MessageBytes is the size of the largest message.
	MessageBytes int64
}

// App is the application with its dependencies. Make it with New.
type App struct {
	Options
	drafts *admission.Allotment // in the spool, by person; the shell's budgets bound all together
}

// New returns the application. It starts nothing.
func New(o Options) *App {
	return &App{Options: o, drafts: admission.NewAllotment(math.MaxInt, draftsAtATime)}
}

// Application returns what the shell needs to serve the pages.
func (a *App) Application() shell.Application {
	return shell.Application{
		Routes: shell.Bind(routes, a.wrap), Templates: templates, Explain: explain, Prefetch: a.prefetch,
		Sections: a.sections(), Cards: a.cards(), Assets: []string{"mail.css", "mail.js"}, Sidebar: "mail-side",
		FormBarriers: shell.ShareThroughout,
	}
}

func (a *App) prefetch(c *shell.Request, claimed *people.Person) {
	if a.Mail != nil {
		a.Mail.Mailboxes.PrefetchFor(c.Ctx, claimed)
	}
}

// request is what the handlers get.
type request struct {
	*shell.Request
	app *App
}

type route = shell.AppRoute[*request]

func (a *App) wrap(c *shell.Request) *request { return &request{Request: c, app: a} }

// InUse tells whether mail is on, and has a domain.
func (a *App) InUse() bool { return a.Mail != nil && a.Mail.MTA.InUse() }

// ServePart sends a part of a message at the content origin.
func (a *App) ServePart(c *shell.Request) error { return a.wrap(c).servePart() }

// explain shows the form again if a submission was rejected, or if an address that was typed does not exist.
func explain(c *shell.Request, err error) (status int, text string) {
	if refusal, ok := errors.AsType[*draftError](err); ok {
		return http.StatusUnprocessableEntity, refusal.text
	}
	_, rejected := errors.AsType[*dsn.Status](err)
	e, ok := errors.AsType[*phrase.Error](mta.UserError(err))
	if !ok || !rejected && !errors.Is(e, mta.ErrNotFound) {
		return 0, ""
	}
	return http.StatusUnprocessableEntity, e.In(c.Language.Phrases())
}
