package console

import (
	"bytes"
	"errors"
	"html/template"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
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
	if status, text := c.explainMail(err); status != 0 {
		return status, text, true
	}
	if status, text := c.explainCalendars(err); status != 0 {
		return status, text, true
	}
	if status, text := c.explainAffairs(err); status != 0 {
		return status, text, true
	}
	if status, text := c.explainThings(err); status != 0 {
		return status, text, true
	}
	say := c.language.say
	refused, isRefused := errors.AsType[*people.RefusedError](err)
	slow, isSlow := errors.AsType[*people.SlowError](err)
	own, isOwn := errors.AsType[sentence](err)
	switch {
	case isOwn:
		return http.StatusUnprocessableEntity, say(string(own)), true
	case isRefused:
		return http.StatusUnprocessableEntity, say("refused." + string(refused.Code)), true
	case isSlow:
		c.w.Header().Set("Retry-After", strconv.Itoa(seconds(slow.Wait)))
		return http.StatusTooManyRequests, c.language.wait(slow.Wait), true
	case errors.Is(err, people.ErrRefused):
		return http.StatusUnprocessableEntity, say("refused"), true
	case errors.Is(err, people.ErrKeyClosed):
		return http.StatusUnprocessableEntity, say("refused.key"), true
	case errors.Is(err, errForbidden):
		return http.StatusForbidden, say("error.forbidden"), true
	case errors.Is(err, errNotAdmitted):
		return http.StatusForbidden, say("error.groups"), true
	case errors.Is(err, errForeign):
		return http.StatusForbidden, say("error.foreign"), true
	case errors.Is(err, errNoPage) || errors.Is(err, people.ErrNotFound):
		return http.StatusNotFound, say("error.none"), true
	case errors.Is(err, errForm):
		return http.StatusBadRequest, say("error.form"), true
	case errors.Is(err, store.ErrUnavailable):
		c.w.Header().Set("Retry-After", "5")
		return http.StatusServiceUnavailable, say("error.unavailable"), true
	case errors.Is(err, admission.ErrBusy):
		c.w.Header().Set("Retry-After", "5")
		return http.StatusServiceUnavailable, say("error.busy"), true
	default:
		return http.StatusInternalServerError, say("error.ours"), false
	}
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
	if refused, ok := errors.AsType[*people.RefusedError](err); ok {
		c.wrong = fieldOf[refused.Code]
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
