package shell

import (
	"errors"
	"net/http"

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

// accessOf decides whether a request may be answered from stale state. to is nil where there is no such page.
func (s *Server) accessOf(r *http.Request, to *Route) quorum.Access {
	ownContent := to != nil && s.HasContents(r) && !r.URL.Query().Has("link")
	if ownContent || to.allowsStale() {
		return quorum.MemberRead
	}
	return exchange.AccessOf(r, quorum.Read)
}

// worksWithoutSession tells whether a form goes on for somebody whose session cannot be looked up.
func (c *Request) worksWithoutSession(err error) bool {
	return errors.Is(err, quorum.ErrNoMajority) && c.Route.Path == "/language"
}

// explainOutage says why there is no answer, and for a form whether it can have had an effect.
func (c *Request) explainOutage() string {
	say := c.Language.Say
	switch {
	case c.HTTP.Method != http.MethodPost || c.Route.allowsStale():
		return say("outage.why")
	case c.permitted && !quorum.IsStale(c.Ctx):
		return say("outage.why") + " " + say("outage.unknown")
	}
	return say("outage.why") + " " + say("outage.unchanged")
}

// allowsStale is false for nil, which stands for a page that does not exist.
func (r *AppRoute[R]) allowsStale() bool { return r != nil && r.StaleReads }
