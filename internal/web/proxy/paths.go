package proxy

import (
	"net/http"
	"slices"

	"grange/internal/netx/route"
)

// routeTable holds all routes at one moment. It is read-only.
type routeTable struct {
	byName map[string]*served
	// pathRoutes are the routes with a path, by host.
	pathRoutes map[string][]*route.Route
}

// HasPathRoutes tells whether a host has a route for one of its paths.
func (p *Proxy) HasPathRoutes(host string) bool { return len(p.routes.Load().pathRoutes[host]) > 0 }

// PathRoute is the route with a path that ServePaths chooses for a host and an escaped path; nil if there is none.
func (p *Proxy) PathRoute(host, escapedPath string) *route.Route {
	match, _ := route.MatchPath(p.routes.Load().pathRoutes[host], escapedPath)
	return match
}

// ServePaths passes on the requests that a route with a path covers, and leaves all others to next. On a host with such
// routes it refuses ambiguous paths: see route.MatchPath.
func (p *Proxy) ServePaths(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		table := p.routes.Load()
		routes := table.pathRoutes[route.Names(r.Host)[0]]
		if len(routes) == 0 {
			next.ServeHTTP(w, r)
			return
		}
		match, isAmbiguous := route.MatchPath(routes, r.URL.EscapedPath())
		withLogin := slices.IndexFunc(routes, func(candidate *route.Route) bool { return len(candidate.Login) > 0 })
		if withLogin >= 0 && r.URL.Path == route.TicketPath {
			match = routes[withLogin] // Options.SignIn answers this path, in the same way for every route
		}
		switch {
		case isAmbiguous:
			http.Error(w, "This path can be read in several ways. Write it without dot segments, doubled or encoded "+
				"slashes, and in the right letter case.", http.StatusBadRequest)
		case match == nil:
			next.ServeHTTP(w, r)
		default:
			table.byName[match.Name()].ServeHTTP(w, r)
		}
	})
}
