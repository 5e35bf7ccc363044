package console

import (
	"bytes"
	"errors"
	"html/template"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/phrase"
	"grange/internal/lib/quorum"
	"grange/internal/lib/spool"
	"grange/internal/mail/mta"
	"grange/internal/netx/content"
	"grange/internal/store"
)

// securityHeaders say what browsers may do with our pages. A page with something that they forbid shows so in their
// console.
func securityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "+
		"connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin") // addresses of invitations are secrets
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// view is what the templates of all pages know.
type view struct {
	*call
	Page string // the name of its template
	Data any    // of the page itself
	Main template.HTML
	Once bool // it cannot be shown again, so nothing may lead away from it by accident
}

// Methods that templates use.

func (v *view) Person() *people.Person { return v.person() }
func (v *view) Refused() string        { return v.refused }
func (v *view) Wrong() string          { return v.wrong }
func (v *view) ID() string             { return v.id }
func (v *view) Language() *language    { return v.language }
func (v *view) Languages() []*language { return v.server.languages.all }

// Here is the path of the page.
func (v *view) Here() string { return v.r.URL.Path }

// Back is where the page is found again, in another language. That of a login knows where it leads on to.
func (v *view) Back() string {
	if v.r.Method != http.MethodPost {
		return v.r.URL.RequestURI()
	}
	if next := v.field("next"); next != "" {
		return v.Here() + "?" + url.Values{"next": {next}}.Encode()
	}
	return v.Here()
}

// At tells whether a page is the one that is shown, or a part of that.
func (v *view) At(path string) bool {
	return v.Here() == path || path != "/account" && strings.HasPrefix(v.Here(), path+"/")
}

// Typed is what was typed into a field, so that nobody has to do it twice, or else what stands there at first.
func (v *view) Typed(field, first string) string {
	if v.r.PostForm.Has(field) {
		return v.r.PostForm.Get(field)
	}
	return first
}

// Done is what was just done, when another page has led here after it.
func (v *view) Done() string {
	done, err := v.r.Cookie(v.cookieName(doneCookie))
	if err != nil || v.status != 0 {
		return ""
	}
	return v.language.texts.Text("done." + done.Value)
}

// show answers with a page.
func (c *call) show(name string, data any) error {
	return c.render(&view{call: c, Page: name, Data: data})
}

// showOnce is show for a secret that is shown this one time.
func (c *call) showOnce(name string, data any) error {
	return c.render(&view{call: c, Page: name, Data: data, Once: true})
}

func (c *call) render(v *view) error {
	var main, whole bytes.Buffer
	if err := c.language.pages.ExecuteTemplate(&main, v.Page, v); err != nil {
		return err
	}
	v.Main = template.HTML(main.String()) //nolint:gosec // it comes from a template
	if err := c.language.pages.ExecuteTemplate(&whole, "layout", v); err != nil {
		return err
	}
	if v.Done() != "" {
		c.setCookie(doneCookie, "", -1)
	}
	return c.send("text/html; charset=utf-8", c.withTokens(whole.Bytes()))
}

func (c *call) send(kind string, body []byte) error {
	h := c.w.Header()
	h.Set("Content-Type", kind)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	if c.status == 0 {
		c.status = http.StatusOK
	}
	c.w.WriteHeader(c.status)
	if c.r.Method != http.MethodHead {
		_, _ = content.Watched(c.w, formIdle).Write(body) // a browser that is gone needs no page
	}
	return nil
}

// leadTo has the browser ask for another page.
func (c *call) leadTo(path string) error {
	c.w.Header().Set("Location", path)
	c.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// done leads to a page that says what was done.
func (c *call) done(what, path string) error {
	c.setCookie(doneCookie, what, 60)
	return c.leadTo(path)
}

// Cookies of pages; who is logged in is for package identity to remember.
const (
	doneCookie     = "grange-done"
	languageCookie = "grange-language"
)

func (c *call) cookieName(name string) string {
	if c.server.o.Browsers.Secure {
		return "__Host-" + name
	}
	return name
}

func (c *call) setCookie(name, value string, age int) {
	http.SetCookie(c.w, &http.Cookie{
		Name: c.cookieName(name), Value: value, Path: "/", MaxAge: age, HttpOnly: true,
		Secure: c.server.o.Browsers.Secure, SameSite: http.SameSiteLaxMode,
	})
}

var (
	errNoPage    = errors.New("console: there is no such page")
	errForeign   = errors.New("console: the form is one of another site")
	errForbidden = errors.New("console: who asks may not do this")
	errForm      = errors.New("console: the form cannot be read")
	// errNotAdmitted reports somebody who may not use the program that led her here.
	errNotAdmitted = errors.New("console: the program is for other groups")
)

// sentence is a refusal by its text.
type sentence string

// Error implements error.
func (s sentence) Error() string { return "console: refused: " + string(s) }

// explain says what an error means to who asks: the one place where errors become words. known is false for those that
// are our own business.
func (c *call) explain(err error) (status int, text string, known bool) {
	if errors.Is(err, quorum.ErrNoMajority) {
		c.w.Header().Set("Retry-After", "5")
		return http.StatusServiceUnavailable, c.explainOutage(), true
	}
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return c.explainAdmin(e)
	}
	if slow, ok := errors.AsType[*people.SlowError](err); ok {
		c.w.Header().Set("Retry-After", strconv.Itoa(seconds(slow.Wait)))
		return http.StatusTooManyRequests, c.language.wait(slow.Wait), true
	}
	if own, ok := errors.AsType[sentence](err); ok {
		return http.StatusUnprocessableEntity, c.language.say(string(own)), true
	}
	if e, ok := errors.AsType[*phrase.Error](mta.UserError(err)); ok {
		return statusOfRefusal(e), e.In(c.language.phrases()), true
	}
	for _, row := range plainErrors {
		if !slices.ContainsFunc(row.errs, func(target error) bool { return errors.Is(err, target) }) {
			continue
		}
		if row.status == http.StatusServiceUnavailable {
			c.w.Header().Set("Retry-After", "5")
		}
		return row.status, c.language.say(string(row.text)), true
	}
	return http.StatusInternalServerError, c.language.say("error.ours"), false
}

// statusOfRefusal is the HTTP status for a service's error. With 422 the form is shown again.
func statusOfRefusal(e *phrase.Error) int {
	switch {
	case errors.Is(e, calendar.ErrDenied), errors.Is(e, mta.ErrNotFound): // both are about what was typed
		return http.StatusUnprocessableEntity
	case e.Kind == phrase.NotFound:
		return http.StatusNotFound
	case e.Kind == phrase.Denied:
		return http.StatusForbidden
	case e.Kind == phrase.NoSpace:
		return http.StatusInsufficientStorage
	}
	return http.StatusUnprocessableEntity
}

// plainErrors has the texts for errors that carry none: those of the store, of parsers and of the console itself.
var plainErrors = []struct {
	status int
	text   sentence
	errs   []error
}{
	{http.StatusNotFound, sentence("phrase.error.none"), []error{errNoPage, store.ErrNoBucket}},
	{http.StatusForbidden, sentence("phrase.error.forbidden"), []error{errForbidden}},
	{http.StatusForbidden, sentence("error.groups"), []error{errNotAdmitted}},
	{http.StatusForbidden, sentence("error.foreign"), []error{errForeign}},
	{http.StatusForbidden, sentence("files.sealed"), []error{store.ErrKeyNeeded}},
	{http.StatusUnprocessableEntity, sentence("cal.unreadable"), []error{ical.ErrSyntax, ical.ErrObject, vcard.ErrSyntax}},
	{http.StatusUnprocessableEntity, sentence("phrase.cal.limit"), []error{
		ical.ErrTooManyAttendees, ical.ErrTooManyInstances,
	}},
	{http.StatusUnprocessableEntity, sentence("phrase.files.taken"), []error{store.ErrBucketExists, store.ErrBucketOwned}},
	{http.StatusUnprocessableEntity, sentence("phrase.files.too-many"), []error{catalog.ErrLimit}},
	{http.StatusUnprocessableEntity, sentence("files.too-large"), []error{store.ErrTooLarge}},
	{http.StatusUnprocessableEntity, sentence("files.locked"), []error{store.ErrLocked}},
	{http.StatusUnprocessableEntity, sentence("lock.refused"), []error{store.ErrFileLocked}},
	{http.StatusUnprocessableEntity, sentence("files.not-empty"), []error{store.ErrNotEmpty}},
	{http.StatusInsufficientStorage, sentence("files.quota"), []error{store.ErrQuota}},
	{http.StatusInsufficientStorage, sentence("files.full"), []error{store.ErrNoSpace}},
	{http.StatusRequestTimeout, sentence("files.broken-off"), []error{errBody}},
	{http.StatusConflict, sentence("files.broken-off"), []error{
		store.ErrSizeMismatch, store.ErrNoUpload, store.ErrInvalidPart, store.ErrPartTooSmall,
	}},
	{http.StatusBadRequest, sentence("error.form"), []error{errForm}},
	{http.StatusServiceUnavailable, sentence("error.unavailable"), []error{store.ErrUnavailable}},
	{http.StatusServiceUnavailable, sentence("error.busy"), []error{admission.ErrBusy, spool.ErrFull}},
}

// fieldOf names the field of a form that a refusal is about.
var fieldOf = map[people.Code]string{
	people.NameInvalid: "name", people.NameTaken: "name", people.NameUsed: "name", people.PasswordTooShort: "password",
	people.PasswordTooLong: "password", people.PasswordTooKnown: "password", people.CodeWrong: "code",
	people.EmailInvalid: "email",
}

// seconds rounds up, so that who waits that long has waited long enough.
func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// fail answers with an error: on the page of the form that was refused, or on one of its own.
func (c *call) fail(err error) {
	if c.w.Status != 0 {
		return
	}
	status, text, known := c.explain(err)
	if !known && c.ctx.Err() == nil { // else the browser has left
		c.server.o.Logger.LogAttrs(c.ctx, slog.LevelError, "request failed", slog.String("request_id", c.id),
			slog.String("page", c.route.name()), slog.Any("error", err))
	}
	c.status = status
	if c.server.HasContents(c.r) {
		_ = c.send("text/plain; charset=utf-8", []byte(text+"\n")) // which never fails
		return
	}
	if c.fromScript() {
		_ = c.reply(map[string]string{"error": text}, nil) // nor does this
		return
	}
	for code, field := range fieldOf {
		if code.Matches(err) {
			c.wrong = field
		}
	}
	again := status == http.StatusUnprocessableEntity || status == http.StatusTooManyRequests ||
		status == http.StatusServiceUnavailable
	if again && c.permitted && c.r.Method == http.MethodPost {
		c.refused = text
		if p := pageOf(c.route); p != nil && p.handle(c) == nil {
			return
		}
	}
	if err := c.show("error", text); err != nil {
		c.server.o.Logger.LogAttrs(c.ctx, slog.LevelError, "error page failed", slog.String("request_id", c.id),
			slog.Any("error", err))
	}
}

const (
	formMax  = 64 << 10 // bytes; what a device answers for a passkey takes a few KB
	formIdle = 30 * time.Second
)

// readForm reads what a form has sent. Its bytes are taken from the share.
func (c *call) readForm() error {
	if c.r.Method != http.MethodPost || c.route.streams {
		return nil
	}
	in := content.NewIncoming(http.NewResponseController(c.w), formIdle)
	var body []byte
	err := c.share.FromStranger(func() (err error) {
		body, err = io.ReadAll(c.share.Reader(in.From(http.MaxBytesReader(c.w, c.r.Body, formMax))))
		return err
	})
	if errors.Is(err, admission.ErrBusy) {
		return err
	}
	values, broken := url.ParseQuery(string(body))
	if err != nil || broken != nil {
		return errForm
	}
	c.r.PostForm = values
	return nil
}

func (c *call) field(name string) string { return c.r.PostForm.Get(name) }
