package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"grange/internal/identity/auth"
)

// nextMax is the longest address that a login leads on to, in bytes.
const nextMax = 4000

// nextPage is where a login leads on to: a path of this origin, whatever a link to the login says.
func nextPage(next string) string {
	if !isPath(next) {
		return "/account"
	}
	return next
}

// isPath tells whether browsers take a text for a path of the page's own origin. They take a backslash for a slash, and
// two slashes for the beginning of a host name; they leave out tabs and line breaks, so what is no plain text is none.
func isPath(next string) bool {
	if len(next) > nextMax || !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") {
		return false
	}
	if strings.ContainsFunc(next, func(r rune) bool { return r <= ' ' || r >= 0x7f || r == '\\' }) {
		return false
	}
	u, err := url.Parse(next)
	return err == nil && u.Scheme == "" && u.Host == "" && u.User == nil
}

// goOn leads on after a login. Chromium holds every redirect that follows a form against form-action, and the next page
// may lead to another program of the association, which has an address of its own. So a page that is not one of ours is
// asked for by a page in between, whose request follows no form.
func (c *call) goOn(next string) error {
	next = nextPage(next)
	if c.server.has(next) {
		return c.leadTo(next)
	}
	c.w.Header().Set("Refresh", "0; url="+next)
	return c.show("on", next)
}

// has tells whether a path is one of ours, which leads nowhere else.
func (s *Server) has(next string) bool {
	u, err := url.Parse(next)
	if err != nil {
		return false
	}
	_, pattern := s.routes.Handler(&http.Request{Method: http.MethodGet, Host: s.origin.Domain, URL: u})
	return pattern != "/" && pattern != "" && pattern != auth.PassPath
}

// pass leads on to a program that has no login of its own, for those who may use it.
func pass(c *call) error {
	q := c.r.URL.Query()
	to, err := c.server.o.Hosts.Lead(c.ctx, c.session, q.Get("to"), q.Get("browser"))
	switch {
	case errors.Is(err, auth.ErrNotAdmitted):
		return errNotAdmitted
	case errors.Is(err, auth.ErrNoHost):
		return errNoPage
	case err != nil:
		return err
	}
	return c.leadTo(to)
}
