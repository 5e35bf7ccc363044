package adminserver

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	programs "grange/internal/netx/route"
	"grange/internal/web/hostname"
)

// SiteDomains begins the names of settings by which sites have their domains.
const SiteDomains = "domain/"

func toRoute(r *programs.Route) admin.Route {
	out := admin.Route{
		Host: r.Host, Path: r.Path, Health: r.Health, AnyCertificate: r.AnyCertificate, Login: r.Login, Lease: r.Lease,
	}
	for _, b := range r.Backends {
		out.Backends = append(out.Backends, admin.Program{URL: b.URL, Zone: b.Zone, State: admin.ProgramUnknown})
	}
	return out
}

// ReadRoutes lists the routes of the catalog. Nobody has asked how their programs are.
func ReadRoutes(v catalog.View) ([]admin.Route, error) {
	all := []admin.Route{}
	err := v.EachSetting(programs.Settings, func(s catalog.Setting) error {
		r, err := programs.Decode(s.Name, s.Value)
		if err != nil {
			return err
		}
		all = append(all, toRoute(r))
		return nil
	})
	return all, err
}

func (s *Server) listRoutes(r *http.Request) (admin.RouteList, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.RouteList{}, err
	}
	all, err := ReadRoutes(v)
	if err != nil {
		return admin.RouteList{}, err
	}
	s.o.AskPrograms(r.Context(), all)
	return admin.RouteList{Routes: all}, nil
}

// findRoute looks up the route that a request names.
func (s *Server) findRoute(r *http.Request) (v catalog.View, found *programs.Route, revision uint64, err error) {
	host, path, err := programs.ParseName(r.PathValue("host"))
	if err != nil {
		return v, nil, 0, badRoute(err)
	}
	if v, err = s.o.Catalog.Read(r.Context()); err != nil {
		return v, nil, 0, err
	}
	setting, err := v.Setting(programs.Setting(host + path))
	if errors.Is(err, catalog.ErrNotFound) {
		return v, nil, 0, &admin.Error{Code: admin.NotFound, Message: "there is no route for " + host + path}
	}
	if err != nil {
		return v, nil, 0, err
	}
	found, err = programs.Decode(setting.Name, setting.Value)
	return v, found, setting.Revision, err
}

func (s *Server) getRoute(r *http.Request) (admin.Route, error) {
	_, found, _, err := s.findRoute(r)
	if err != nil {
		return admin.Route{}, err
	}
	one := []admin.Route{toRoute(found)}
	s.o.AskPrograms(r.Context(), one)
	return one[0], nil
}

func (s *Server) addRoute(r *http.Request, n admin.NewRoute) (admin.Route, error) {
	host, path, err := programs.ParseName(n.Host)
	if err != nil {
		return admin.Route{}, badRoute(err)
	}
	if s.o.OwnHost(host) {
		return admin.Route{}, &admin.Error{
			Code: admin.Exists, Message: host + " is a name of this cluster itself: choose another one",
		}
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Route{}, err
	}
	claim := hostname.Claim{Holder: hostname.Holder{Name: host, Use: hostname.Route}, Privileged: true}
	if path != "" {
		claim.Use = hostname.PathRoute
	}
	_, err = s.o.Hostnames.Check(v, claim)
	if taken, ok := errors.AsType[*hostname.TakenError](err); ok {
		return admin.Route{}, &admin.Error{
			Code: admin.Exists, Message: taken.Error() + ": free it first, or choose another name",
		}
	}
	if err != nil {
		return admin.Route{}, err
	}
	answer, err := s.storeRoute(r.Context(), v, &programs.Route{Host: host, Path: path}, n.RouteChange, 0)
	if errors.Is(err, catalog.ErrConflict) {
		return admin.Route{}, &admin.Error{
			Code: admin.Exists, Message: "there is a route for " + host + path + " already: change that one",
		}
	}
	return answer, err
}

func (s *Server) changeRoute(r *http.Request, ch admin.RouteChange) (admin.Route, error) {
	v, found, revision, err := s.findRoute(r)
	if err != nil {
		return admin.Route{}, err
	}
	return s.storeRoute(r.Context(), v, found, ch, revision)
}

// storeRoute changes a route that is at a revision.
func (s *Server) storeRoute(
	ctx context.Context, v catalog.View, to *programs.Route, ch admin.RouteChange, revision uint64,
) (admin.Route, error) {
	if err := changeBackends(v, to, ch); err != nil {
		return admin.Route{}, err
	}
	if ch.Health != nil {
		to.Health = *ch.Health
	}
	if ch.AnyCertificate != nil {
		to.AnyCertificate = *ch.AnyCertificate
	}
	if ch.Login != nil {
		var err error
		if to.Login, err = s.groupsOfLogin(ctx, *ch.Login); err != nil {
			return admin.Route{}, err
		}
	}
	if err := to.Check(); err != nil {
		return admin.Route{}, badRoute(err)
	}
	if len(to.Login) > 0 { // a node with an older program would show no program there
		if err := s.o.Catalog.Allow(ctx, format.Three); err != nil {
			return admin.Route{}, err
		}
	}
	if to.Path != "" || to.Lease != "" {
		if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
			return admin.Route{}, err
		}
	}
	_, err := routeSettings.Swap(ctx, s.o.Catalog, to.Name(), new(to.Encode()), revision)
	if err != nil {
		return admin.Route{}, err
	}
	s.o.ReloadRoutes(ctx)
	return toRoute(to), nil
}

// changeBackends applies the backends and the lease of a change.
func changeBackends(v catalog.View, to *programs.Route, ch admin.RouteChange) error {
	wanted := ch.Backends
	if ch.Lease != nil && *ch.Lease != to.Lease {
		if err := checkLeaseName(*ch.Lease); err != nil {
			return err
		}
		if wanted == nil && to.Lease == "" {
			return errLeaseNeedsUpstream
		}
		if wanted == nil { // it may need a zone now
			wanted = []admin.NewProgram{{URL: to.Backends[0].URL}}
		}
		to.Lease = *ch.Lease
	}
	if wanted == nil {
		return nil
	}
	zones, err := zonesIn(v)
	if err != nil {
		return err
	}
	to.Backends = nil
	for _, n := range wanted {
		b := programs.Backend{Zone: n.Zone}
		b.URL, err = programs.ParseURL(n.URL)
		if err != nil {
			return badRoute(err)
		}
		if to.Lease == "" {
			b.Zone, err = zoneOf(b, zones)
		}
		if err != nil {
			return err
		}
		to.Backends = append(to.Backends, b)
	}
	return nil
}

var errLeaseNeedsUpstream = invalid("with the lease, give the upstream as its holder's machine reaches it")

// checkLeaseName accepts "", which means no lease. The lease need not exist yet.
func checkLeaseName(name string) error {
	if err := lease.ValidName(name); err != nil && name != "" {
		return invalid("%v", err)
	}
	return nil
}

// groupsOfLogin checks who is to log in at a route.
func (s *Server) groupsOfLogin(ctx context.Context, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	if s.o.PeopleURL() == "" {
		return nil, invalid("there are no pages yet where people log in: set console.domain on all nodes first")
	}
	if slices.Contains(names, programs.Everybody) {
		return []string{programs.Everybody}, nil
	}
	for _, name := range names {
		_, err := s.o.People.GroupByName(ctx, name)
		if errors.Is(err, people.ErrNotFound) {
			return nil, invalid("there is no group %q: see \"grange group list\"; \"*\" is every member", name)
		}
		if err != nil {
			return nil, err
		}
	}
	names = slices.Sorted(slices.Values(names))
	return slices.Compact(names), nil
}

func (s *Server) removeRoute(r *http.Request) error {
	v, found, revision, err := s.findRoute(r)
	if err != nil {
		return err
	}
	if err := application.CheckRouteRemoval(v, found.Lease, programs.Setting(found.Name())); err != nil {
		return err
	}
	_, err = routeSettings.Swap(r.Context(), s.o.Catalog, found.Name(), nil, revision)
	return err
}

// zonesIn are the zones of the cluster, by name.
func zonesIn(v catalog.View) (zones []string, err error) {
	nodes, err := v.Nodes()
	for _, n := range nodes {
		zones = append(zones, n.Zone)
	}
	slices.Sort(zones)
	return slices.Compact(zones), err
}

// zoneOf checks or finds the zone of a backend. Without a zone all nodes would try an address like 10.0.0.5, which is
// another machine in each home.
func zoneOf(b programs.Backend, zones []string) (string, error) {
	switch {
	case b.Zone != "" && !slices.Contains(zones, b.Zone):
		return "", invalid("there is no zone %q: the cluster has %s", b.Zone, strings.Join(zones, ", "))
	case b.Zone != "" || !b.Indoors():
		return b.Zone, nil
	case len(zones) == 1:
		return zones[0], nil
	default:
		return "", invalid("%s is an address within one home: say in which zone it is, of %s",
			strings.TrimPrefix(b.URL, "tcp://"), strings.Join(zones, ", "))
	}
}

// badRoute is an error of a route in the words for people.
func badRoute(err error) error {
	return invalid("%s", strings.TrimPrefix(err.Error(), programs.ErrInvalid.Error()+": "))
}
