package console

import (
	"errors"
	"net/http"
	"slices"

	"grange/internal/identity/auth"
	"grange/internal/lib/quorum"
	"grange/internal/netx/exchange"
)

// pingPath tells retry.js whether the server can be reached, and whether it takes changes.
const pingPath = "/ping"

// ping answers from memory.
func (s *Server) ping(w http.ResponseWriter, _ *http.Request) {
	securityHeaders(w.Header())
	if s.o.Quorum.CutOff() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// memberReadRoutes are those that cluster.stale_reads keeps open without a majority: logging in and out, and the pages
// of a member's own things. Share links, logins at other programs, administration and all that shows a secret stay
// closed.
func memberReadRoutes() map[*route]bool {
	open := map[*route]bool{}
	for _, r := range slices.Concat(accountRoutes, thingsRoutes, webmailRoutes, calendarRoutes, contactRoutes) {
		open[r] = r.method == http.MethodGet && !r.public && !r.fresh && r.path != auth.PassPath
	}
	for _, r := range doorRoutes {
		open[r] = slices.Contains([]string{"/{$}", "/language", "/login", "/login/passkey", "/login/code", "/logout"}, r.path)
	}
	return open
}

// accessOf decides whether a request may be answered from stale state. to is nil where there is no such page.
func (s *Server) accessOf(r *http.Request, to *route) quorum.Access {
	ownContent := to != nil && s.HasContents(r) && !r.URL.Query().Has("link")
	if ownContent || s.memberReads[to] {
		return quorum.MemberRead
	}
	return exchange.AccessOf(r, quorum.Read)
}

// worksWithoutSession tells whether a form goes on for somebody whose session cannot be looked up.
func (c *call) worksWithoutSession(err error) bool {
	return errors.Is(err, quorum.ErrNoMajority) && c.route.path == "/language"
}

// explainOutage says why there is no answer, and for a form whether it can have had an effect.
func (c *call) explainOutage() string {
	say := c.language.say
	switch {
	case c.r.Method != http.MethodPost || c.server.memberReads[c.route]:
		return say("outage.why")
	case c.permitted && !quorum.IsStale(c.ctx):
		return say("outage.why") + " " + say("outage.unknown")
	}
	return say("outage.why") + " " + say("outage.unchanged")
}

// Stale tells whether the page was read from the local replica without a majority.
func (v *view) Stale() bool { return quorum.IsStale(v.ctx) }

// Retry tells retry.js what the error page of a temporary failure stands for: a "page" or a "form". It is empty on all
// other pages.
func (v *view) Retry() string {
	switch {
	case v.Page != "error" || v.status != http.StatusServiceUnavailable:
		return ""
	case v.r.Method == http.MethodPost:
		return "form"
	}
	return "page"
}
