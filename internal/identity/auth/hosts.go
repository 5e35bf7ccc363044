package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/quorum"
	"grange/internal/netx/route"
)

// Hosts log people in at the hosts of programs that have no login of their own (forward authentication). Each host asks
// for the cookie that is for it alone. A browser without one is led to the pages for people, and back with a ticket:
//
//	wiki.example.org/page                              no cookie
//	example.org/pass?to=…/page&browser=…               logs her in, if need be, and checks her groups: see Lead
//	wiki.example.org/.well-known/grange/login?ticket=… sets the cookie
//	wiki.example.org/page                              is passed on to the program
type Hosts struct {
	People *people.People
	// Pages is where people log in, such as https://example.org; "": this node does not know.
	Pages func() string
	// Route is the one by which the front door leads a request to a program; nil: it does not.
	Route  func(host, escapedPath string) *route.Route
	Logger *slog.Logger
}

var (
	// ErrNoHost reports an address that is not at a host which asks for a login.
	ErrNoHost = errors.New("identity: no program that asks for a login is there")
	// ErrNotAdmitted reports somebody who belongs to none of the groups that may use a program.
	ErrNotAdmitted = errors.New("identity: the program is for other groups")
)

const (
	// PassPath is where the pages for people lead on to hosts.
	PassPath = "/pass"
	// ticketPath is where hosts take tickets.
	ticketPath = route.TicketPath

	hostCookie    = "grange-host"
	browserCookie = "grange-browser" // says that it is the browser that asked for the login
	// pageMax is the longest address that a login leads back to. It is escaped twice on its way.
	pageMax = 1000
)

// secure tells whether people come by HTTPS. All hosts are behind the same front door as the pages.
func (h *Hosts) secure() bool { return strings.HasPrefix(h.Pages(), "https://") }

func (h *Hosts) cookieName(name string) string {
	if h.secure() {
		return hostPrefix + name
	}
	return name
}

func (h *Hosts) cookie(r *http.Request, name string) string {
	c, err := r.Cookie(h.cookieName(name))
	if err != nil {
		return "" // the only error is that there is none
	}
	return c.Value
}

// setCookie sets one that lasts as long as the browser is open: the session says when the login ends.
func (h *Hosts) setCookie(w http.ResponseWriter, name, value string) {
	http.SetCookie(w, &http.Cookie{
		Name: h.cookieName(name), Value: value, Path: "/", HttpOnly: true, Secure: h.secure(),
		SameSite: http.SameSiteLaxMode,
	})
}

// SignIn is for proxy.Options.
func (h *Hosts) SignIn(w http.ResponseWriter, r *http.Request, to *route.Route) (*route.User, int) {
	if r.URL.Path == ticketPath {
		return nil, h.takeTicket(w, r)
	}
	host, token := route.Names(r.Host)[0], h.cookie(r, hostCookie)
	one, groups, err := h.session(r.Context(), host, token, to)
	var email string
	if err == nil {
		email, err = h.People.VerifiedEmail(one.Person.ID)
	}
	switch {
	case err == nil:
		p := one.Person
		return &route.User{
			Name: p.ExternalName(), Title: p.Label(), Email: email, Groups: groups,
			Holds: func(ctx context.Context) bool {
				_, _, err := h.session(ctx, host, token, to)
				return err == nil
			},
		}, 0
	case errors.Is(err, people.ErrRefused):
		return nil, h.askLogin(w, r, to, http.StatusUnauthorized)
	case errors.Is(err, ErrNotAdmitted):
		return nil, h.askLogin(w, r, to, http.StatusForbidden)
	default:
		return nil, h.fail(w, r, err)
	}
}

// session finds who is logged in at a host and may use its program.
func (h *Hosts) session(ctx context.Context, host, token string, to *route.Route) (*people.Session, []string, error) {
	if token == "" {
		return nil, nil, people.ErrRefused
	}
	return h.People.SessionAt(ctx, host, token, admits(to))
}

// admits decides by groups whether somebody may use the program behind a route. What the route says is read by the same
// state of the catalog as the groups: this node may not have heard yet that a group was taken from it.
func admits(to *route.Route) func(v catalog.View, groups []string) error {
	return func(v catalog.View, groups []string) error {
		setting, err := v.Setting(route.Setting(to.Name()))
		if errors.Is(err, catalog.ErrNotFound) {
			return ErrNotAdmitted // it was removed just now
		}
		if err != nil {
			return err
		}
		now, err := route.Decode(setting.Name, setting.Value)
		if err != nil {
			return err
		}
		if !now.Admits(groups) {
			return ErrNotAdmitted
		}
		return nil
	}
}

// askLogin leads a browser that wants a page to the login, which also says why somebody may not have it. Scripts and
// other programs get a status: they would take the login page for their answer.
func (h *Hosts) askLogin(w http.ResponseWriter, r *http.Request, target *route.Route, status int) int {
	pages := h.Pages()
	if pages == "" {
		return say(w, http.StatusServiceUnavailable, "This node does not know where people log in: set console.domain.")
	}
	if !wantsPage(r) {
		if status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Cookie realm="`+pages+`"`) // RFC 9110, 11.6.1 asks for one
		}
		return say(w, status, "Log in at "+pages+" with a browser first.")
	}
	browser := h.cookie(r, browserCookie)
	if browser == "" {
		browser = rand.Text()
		h.setCookie(w, browserCookie, browser)
	}
	scheme, _, _ := strings.Cut(pages, "://")
	to := scheme + "://" + r.Host
	if uri := r.URL.RequestURI(); len(uri) <= pageMax {
		to += uri
	} else {
		to += target.Path
	}
	return lead(w, pages+PassPath+"?"+url.Values{"to": {to}, "browser": {browserMark(browser)}}.Encode())
}

// browserMark is what others may know of a browserCookie.
func browserMark(cookie string) string {
	sum := sha256.Sum256([]byte(cookie))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// wantsPage tells whether somebody waits in front of a browser for the answer. Old browsers do not say so themselves.
func wantsPage(r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead || r.Header.Get("Upgrade") != "" {
		return false
	}
	if mode := r.Header.Get("Sec-Fetch-Mode"); mode != "" {
		return mode == "navigate"
	}
	return strings.Contains(r.Header.Get("Accept"), "text/html") && r.Header.Get("X-Requested-With") == ""
}

// takeTicket has the browser keep the cookie of this host. One whose ticket does not hold any more, as after a step
// back, is led on without, and to the login from there if it has to.
func (h *Hosts) takeTicket(w http.ResponseWriter, r *http.Request) int {
	browser := h.cookie(r, browserCookie)
	if browser == "" { // it would be led round in circles
		return say(w, http.StatusForbidden, "Your browser did not keep the cookie of this page. Please allow cookies here.")
	}
	t := people.Ticket{Host: route.Names(r.Host)[0], Browser: browserMark(browser), Page: "/"}
	token, err := h.People.UseTicket(r.Context(), r.URL.Query().Get("ticket"), &t)
	switch {
	case err == nil:
		h.setCookie(w, hostCookie, token)
	case !errors.Is(err, people.ErrRefused):
		return h.fail(w, r, err)
	}
	return lead(w, t.Page)
}

// Lead is where a browser that is logged in goes on to, when a host has led it to PassPath with these two values. Page
// is the address that it wants to have. The error is ErrNoHost or ErrNotAdmitted where it may not go there.
func (h *Hosts) Lead(ctx context.Context, one *people.Session, page, browser string) (string, error) {
	u, err := url.Parse(page)
	if err != nil || u.User != nil || !strings.HasPrefix(h.Pages(), u.Scheme+"://") {
		return "", ErrNoHost
	}
	host, err := route.ParseHost(u.Hostname())
	if err != nil || strings.HasPrefix(host, "*") {
		return "", ErrNoHost
	}
	to := h.Route(host, u.EscapedPath())
	if to == nil || len(to.Login) == 0 {
		return "", ErrNoHost
	}
	if err := h.People.MayAt(ctx, one.Person, admits(to)); err != nil {
		return "", err
	}
	// Written anew, so that no browser reads another host in it than this program.
	at := url.URL{Scheme: u.Scheme, Host: host}
	if port := u.Port(); port != "" {
		at.Host += ":" + port // a cookie is for all ports of its host anyway
	}
	ticket, err := h.People.SealTicket(ctx, one, people.Ticket{
		Host: host, Browser: browser, Page: at.String() + u.RequestURI(),
	})
	if err != nil {
		return "", err
	}
	at.Path, at.RawQuery = ticketPath, url.Values{"ticket": {ticket}}.Encode()
	return at.String(), nil
}

func lead(w http.ResponseWriter, to string) int {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.Header().Set("Location", to)
	w.WriteHeader(http.StatusFound)
	return http.StatusFound
}

func say(w http.ResponseWriter, status int, text string) int {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, text, status)
	return status
}

func (h *Hosts) fail(w http.ResponseWriter, r *http.Request, err error) int {
	h.Logger.LogAttrs(r.Context(), slog.LevelDebug, "nobody can be logged in at the host of a program",
		slog.String("host", r.Host), slog.Any("error", err))
	w.Header().Set("Retry-After", "5")
	if errors.Is(err, quorum.ErrNoMajority) {
		return say(w, http.StatusServiceUnavailable, quorum.Explanation+"\n"+quorum.ExplanationFrench)
	}
	return say(w, http.StatusServiceUnavailable, "Nobody can log in at this moment. Please try again soon.")
}
