package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote"
	"grange/internal/calendar"
	"grange/internal/files"
	"grange/internal/identity/auth"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/trace"
	"grange/internal/netx/exchange"
	"grange/internal/store/access"
)

// Options are the parts and settings of a Server. Those without a default are needed.
type Options struct {
	People   *people.People
	Browsers *auth.Browsers
	// Admin is the admin API, whose client the pages for operators are; nil: there are no such pages.
	Admin http.Handler
	// Association is its name, as people write it.
	Association string
	// URL is where browsers find the pages: "https://example.org", without a path. Passkeys are bound to it. Browsers has
	// to be Secure if it begins with https.
	URL string
	// ContentHost is the host name from which browsers get what members have uploaded, by the scheme and port of URL.
	ContentHost string
	Files       *files.Files
	Web         Web
	S3          S3
	Devices     Devices
	// Mail is nil where there is no webmail.
	Mail *Mail
	// Calendars is nil where there are no pages for calendars and contacts.
	Calendars *calendar.Service
	// Affairs is nil where there are no pages for those of the association.
	Affairs *association.Service
	// Operations are for its public figures. Default: nothing is known.
	Operations func(context.Context) (Operations, error)
	// Hosts of programs without a login of their own lead people here.
	Hosts *auth.Hosts
	// Programs say, for each purpose of app passwords, what people enter in their programs. Passwords can be made for
	// these purposes only.
	Programs map[people.Purpose][]Setting
	// Quorum tells whether the node is cut off. Default: it never is.
	Quorum *quorum.Monitor
	// Logger gets internal errors and panics. Default: none.
	Logger *slog.Logger
	// Now is the clock. Default: time.Now.
	Now func() time.Time
	// RequestsMax is how many requests may be in flight. Default 256.
	RequestsMax int
	Events      Events
	// Tracer begins a trace for each request; nil does not.
	Tracer *trace.Tracer
}

// Setting is a line that somebody enters in a program.
type Setting struct {
	Field Field
	Value string // "{name}" stands for what the person logs in with
}

// Field is what programs call a setting.
type Field string

// The fields.
const (
	FieldAddress  Field = "address"  // a URL
	FieldFiles    Field = "files"    // a URL for a file manager
	FieldIncoming Field = "incoming" // a server for mail, with its port
	FieldOutgoing Field = "outgoing"
	FieldUser     Field = "user"
	FieldBase     Field = "base" // of names in LDAP
)

// Events tell what happens. A nil function is not called.
type Events struct {
	// RequestEnded is called when the answer was given, or broken off.
	RequestEnded func(RequestEnd)
}

// RequestEnd is what a request came to.
type RequestEnd struct {
	ID       string
	Page     string // as routes.go names it; "" if there is none
	Status   int
	Sent     int64 // bytes
	Duration time.Duration
}

// formMemory is for the bodies of all requests together, in bytes.
const formMemory = 16 << 20

// transferMemory is for the plans of deploys, and as much for the directories of archives, in bytes.
const transferMemory = 2 * files.ArchiveMemory

// Server answers browsers of members. Make it with New.
type Server struct {
	o           Options
	budget      *admission.Budget
	origin      people.Origin
	foreign     *http.CrossOriginProtection
	languages   languages
	assets      *assets
	routes      *http.ServeMux
	memberReads map[*route]bool // see memberReadRoutes
	contents    *url.URL        // their origin
	// Uploads and downloads take long. They have budgets of their own, so that pages stay quick.
	uploads, downloads *admission.Budget
	skipping           sync.Mutex           // see sendArchive
	requests, drafts   *admission.Allotment // so that one person cannot take all

	votes   vote.Service
	figures figuresCache
}

// New puts a Server together. It starts nothing. The error says what is wrong with Options.URL.
func New(o Options) (*Server, error) {
	u, err := url.Parse(o.URL)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("console: %q is not the address of the pages: it has the form https://example.org", o.URL)
	}
	o.URL = u.Scheme + "://" + u.Host
	if o.ContentHost == "" || o.ContentHost == u.Hostname() {
		return nil, fmt.Errorf("console: files need another host name than the pages at %s", o.URL)
	}
	o.RequestsMax = cmp.Or(o.RequestsMax, 256)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		o: o, budget: admission.NewBudget(o.RequestsMax, formMemory),
		uploads:   admission.NewBudget(o.RequestsMax, transferMemory),
		downloads: admission.NewBudget(o.RequestsMax, transferMemory),
		requests:  admission.NewAllotment(math.MaxInt, max(1, o.RequestsMax/4)), // the budgets bound all together
		drafts:    admission.NewAllotment(o.RequestsMax, draftsAtATime),
		contents:  &url.URL{Scheme: u.Scheme, Host: strings.TrimSuffix(o.ContentHost+":"+u.Port(), ":")},
		origin:    people.Origin{Domain: u.Hostname(), URL: o.URL, Name: o.Association},
		assets:    readAssets(), foreign: http.NewCrossOriginProtection(), votes: vote.New(o.Affairs),
	}
	if err := s.foreign.AddTrustedOrigin(o.URL); err != nil { // for older browsers that reach it by way of a proxy
		return nil, fmt.Errorf("console: the address of the pages: %w", err)
	}
	s.languages = readLanguages(s.assets, o.Association)
	s.routes = s.mux()
	s.memberReads = memberReadRoutes()
	return s, nil
}

// call is one request on its way through the Server.
type call struct {
	server *Server
	ctx    context.Context
	r      *http.Request
	w      *exchange.Answer
	id     string
	share  *admission.Share
	route  *route // nil: there is no such page

	language *language
	who      *access.Principal
	session  *people.Session // nil: nobody has logged in
	pending  *people.Session // of somebody whose second factor is missing; nil: there is none
	group    *people.Group   // that the page is about; nil: none
	affairs  *affairs        // see Affairs
	refused  string          // why the form of the page was not taken; "": it was, or none was sent
	wrong    string          // the field that it is about; "": none in particular
	status   int             // of the page; 0: 200
	// brokenOff: the answer ends in the middle, and the browser has to see that.
	brokenOff bool
	// permitted: all checks of the route have passed. No handler runs before that.
	permitted bool
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.HasContents(r) {
		s.serve(w, r, contentRoutes)
		return
	}
	s.routes.ServeHTTP(w, r)
}

// serve answers a request to a path. among are its routes; none: there is no such page.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, among []*route) {
	began := time.Now()
	ctx, span := s.o.Tracer.Begin(r.Context(), "console")
	to := choose(among, r)
	ctx = quorum.WithAccess(ctx, s.accessOf(r, to))
	c := &call{
		server: s, ctx: ctx, r: r, w: &exchange.Answer{ResponseWriter: w}, id: exchange.NewID(), route: to,
		who: access.Anonymous,
	}
	switch {
	case s.HasContents(r):
		c.share = s.downloads.Share()
		r.Header.Del("Cookie") // sites beside that origin can set some
	case c.route != nil && c.route.streams:
		c.share = s.uploads.Share()
	default:
		c.share = s.budget.Share()
	}
	c.chooseLanguage()
	w.Header().Set("X-Request-Id", c.id)
	securityHeaders(w.Header())
	defer func() {
		if cause := recover(); cause != nil {
			panics.Count("console request")
			s.o.Logger.LogAttrs(ctx, slog.LevelError, "request panicked", slog.String("request_id", c.id),
				slog.Any("panic", cause), slog.String("stack", string(debug.Stack())))
			c.fail(errors.New("panic"))
		}
		c.share.Free()
		span.End(nil)
		if s.o.Events.RequestEnded != nil {
			s.o.Events.RequestEnded(RequestEnd{
				ID: c.id, Page: c.route.name(), Status: c.w.Status, Sent: c.w.Sent, Duration: time.Since(began),
			})
		}
		if c.brokenOff {
			panic(http.ErrAbortHandler)
		}
	}()
	if err := c.serve(); err != nil { //nolint:contextcheck // the call has it
		c.fail(err)
	}
}

func (c *call) serve() error {
	if c.route == nil {
		return errNoPage
	}
	if err := c.server.foreign.Check(c.r); err != nil {
		return errForeign
	}
	if err := c.share.Enter(); err != nil {
		return err
	}
	if err := c.signIn(); err != nil && !c.worksWithoutSession(err) {
		return err
	}
	if answered, err := c.permit(); answered || err != nil {
		return err
	}
	if c.session != nil {
		if !c.server.requests.Add(c.person().ID, 1) {
			return admission.ErrBusy
		}
		defer c.server.requests.Add(c.person().ID, -1)
	}
	if err := c.readForm(); err != nil {
		return err
	}
	if c.forged() {
		return errForeign
	}
	c.permitted = true
	return c.route.handle(c)
}

// signIn finds out who asks, and with it the language of the answer.
func (c *call) signIn() error {
	who, one, err := c.server.o.Browsers.SignIn(c.ctx, c.r)
	if errors.Is(err, people.ErrCodeNeeded) {
		c.pending = one
		return nil
	}
	if err != nil {
		return err
	}
	c.who, c.session = who, one
	c.chooseLanguage()
	return nil
}

func (c *call) chooseLanguage() {
	c.language = c.server.languages.of(c.r, c.person(), c.cookieName(languageCookie))
}

// person is who has logged in; nil: nobody.
func (c *call) person() *people.Person {
	if c.session == nil {
		return nil
	}
	return c.session.Person
}

// actor is who asks, for the journal.
func (c *call) actor() people.Actor {
	p := c.person()
	return people.Actor{Person: p.ID, Name: p.Name, Address: c.server.o.Browsers.Attempt(c.r).Client.String()}
}

// freshFor is how long after a login somebody may change by what she logs in.
const freshFor = 10 * time.Minute

func (c *call) loginIsOld() bool { return c.server.o.Now().Sub(c.session.Began) > freshFor }

// permit decides whether who asks may have the page. If not, it can be that a login helps, to which it leads then.
func (c *call) permit() (answered bool, err error) {
	if c.route.public {
		return false, nil
	}
	if c.session == nil {
		return true, c.askLogin("")
	}
	q := access.Request{
		Who: c.who, Action: c.route.action, Person: cmp.Or(c.r.PathValue("person"), c.person().ID), Now: c.server.o.Now(),
	}
	if groupID := c.r.PathValue("group"); groupID != "" {
		if c.group, err = c.server.o.People.Group(c.ctx, groupID); err != nil {
			return false, err
		}
		q.Managers = c.group.Managers
	}
	if d := access.Decide(q); !d.Allowed {
		return false, errForbidden
	}
	c.share.Permit(c.r.Context())
	if c.route.fresh && c.loginIsOld() {
		return true, c.askLogin("again")
	}
	return false, nil
}

// askLogin leads to the login, and from there back to the page.
func (c *call) askLogin(again string) error {
	q := url.Values{"next": {c.r.URL.Path}}
	if c.r.Method == http.MethodGet {
		q.Set("next", c.r.URL.RequestURI())
	}
	if again != "" {
		q.Set(again, "1")
	}
	return c.leadTo("/login?" + q.Encode())
}
