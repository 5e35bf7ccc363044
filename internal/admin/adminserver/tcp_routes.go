package adminserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	programs "grange/internal/netx/route"
	"grange/internal/store/db"
)

// maxRouteAttempts is how often a change of a TCP route is tried when others change the route at the same time.
const maxRouteAttempts = 5

// ReadTCPRoutes lists the TCP routes of the catalog.
func ReadTCPRoutes(v catalog.View) (all []*programs.TCP, err error) {
	err = v.EachSetting(programs.TCPSettings, func(s catalog.Setting) error {
		r, err := programs.DecodeTCP(s.Name, s.Value)
		if err == nil {
			all = append(all, r)
		}
		return err
	})
	return all, err
}

// ToTCPRoute returns a route in the API's form, with its health unknown.
func ToTCPRoute(r *programs.TCP) admin.TCPRoute {
	out := admin.TCPRoute{Name: r.Name, Listen: r.Listen, SinglePrimary: r.SinglePrimary, Lease: r.Lease}
	for _, u := range r.Upstreams {
		out.Upstreams = append(out.Upstreams, admin.TCPUpstream{
			Address: u.Address, Zone: u.Zone, Health: u.Health, State: admin.ProgramUnknown,
		})
	}
	return out
}

func (s *Server) describeTCPRoutes(ctx context.Context, routes []*programs.TCP) []admin.TCPRoute {
	if s.o.DescribeTCPRoutes != nil {
		return s.o.DescribeTCPRoutes(ctx, routes)
	}
	all := []admin.TCPRoute{}
	for _, r := range routes {
		all = append(all, ToTCPRoute(r))
	}
	return all
}

func (s *Server) listTCPRoutes(r *http.Request) (admin.TCPRouteList, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.TCPRouteList{}, err
	}
	all, err := ReadTCPRoutes(v)
	if err != nil {
		return admin.TCPRouteList{}, err
	}
	return admin.TCPRouteList{Routes: s.describeTCPRoutes(r.Context(), all)}, nil
}

// findTCPRoute looks up the route that a request names.
func (s *Server) findTCPRoute(r *http.Request) (v catalog.View, found *programs.TCP, revision uint64, err error) {
	v, err = s.o.Catalog.Read(r.Context())
	if err != nil {
		return v, nil, 0, err
	}
	name := r.PathValue("route")
	setting, err := v.Setting(programs.TCPSettings + name)
	if errors.Is(err, catalog.ErrNotFound) {
		return v, nil, 0, &admin.Error{Code: admin.NotFound, Message: fmt.Sprintf("there is no TCP route %q", name)}
	}
	if err != nil {
		return v, nil, 0, err
	}
	found, err = programs.DecodeTCP(setting.Name, setting.Value)
	return v, found, setting.Revision, err
}

func (s *Server) getTCPRoute(r *http.Request) (admin.TCPRoute, error) {
	_, found, _, err := s.findTCPRoute(r)
	if err != nil {
		return admin.TCPRoute{}, err
	}
	return s.describeTCPRoutes(r.Context(), []*programs.TCP{found})[0], nil
}

func (s *Server) addTCPRoute(r *http.Request, n admin.NewTCPRoute) (admin.TCPRoute, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.TCPRoute{}, err
	}
	answer, err := s.storeTCPRoute(r.Context(), v, &programs.TCP{Name: n.Name}, n.TCPRouteChange, 0)
	if errors.Is(err, catalog.ErrConflict) {
		return admin.TCPRoute{}, &admin.Error{
			Code: admin.Exists, Message: "there is a TCP route " + n.Name + " already: change that one",
		}
	}
	return answer, err
}

func (s *Server) changeTCPRoute(r *http.Request, ch admin.TCPRouteChange) (admin.TCPRoute, error) {
	for attempt := 1; ; attempt++ {
		v, found, revision, err := s.findTCPRoute(r)
		if err != nil {
			return admin.TCPRoute{}, err
		}
		answer, err := s.storeTCPRoute(r.Context(), v, found, ch, revision)
		if !errors.Is(err, catalog.ErrConflict) || attempt == maxRouteAttempts {
			return answer, err
		}
	}
}

// storeTCPRoute changes a route that is at a revision; 0 for a new one.
func (s *Server) storeTCPRoute(
	ctx context.Context, v catalog.View, to *programs.TCP, ch admin.TCPRouteChange, revision uint64,
) (admin.TCPRoute, error) {
	if err := applyTCPChange(v, to, ch); err != nil {
		return admin.TCPRoute{}, err
	}
	if err := to.Check(); err != nil {
		return admin.TCPRoute{}, badRoute(err)
	}
	others, err := ReadTCPRoutes(v)
	if err != nil {
		return admin.TCPRoute{}, err
	}
	others = slices.DeleteFunc(others, func(other *programs.TCP) bool { return other.Name == to.Name })
	if len(others) >= programs.MaxTCPRoutes {
		return admin.TCPRoute{}, invalid("a cluster has at most %d TCP routes", programs.MaxTCPRoutes)
	}
	for _, other := range others {
		if other.Overlaps(to.Listen) {
			return admin.TCPRoute{}, invalid("the TCP route %s listens on %s already", other.Name, other.Listen)
		}
	}
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return admin.TCPRoute{}, err
	}
	_, err = tcpRouteSettings.Swap(ctx, s.o.Catalog, to.Name, new(to.Encode()), revision)
	if err != nil {
		return admin.TCPRoute{}, err
	}
	s.o.ReloadRoutes(ctx)
	return ToTCPRoute(to), nil
}

func applyTCPChange(v catalog.View, to *programs.TCP, ch admin.TCPRouteChange) error {
	if ch.Listen != nil {
		listen, err := programs.ParseListen(*ch.Listen)
		if err != nil {
			return badRoute(err)
		}
		to.Listen = listen
	}
	if ch.SinglePrimary != nil {
		to.SinglePrimary = *ch.SinglePrimary
	}
	if ch.Lease != nil && *ch.Lease != to.Lease {
		if err := checkLeaseName(*ch.Lease); err != nil {
			return err
		}
		if ch.Upstreams == nil && to.Lease == "" {
			return errLeaseNeedsUpstream
		}
		if ch.Upstreams == nil { // it may need a zone now
			ch.Upstreams = []admin.NewTCPUpstream{{Address: to.Upstreams[0].Address, Health: to.Upstreams[0].Health}}
		}
		to.Lease = *ch.Lease
	}
	zones, err := zonesIn(v)
	if err != nil {
		return err
	}
	if ch.Upstreams != nil {
		to.Upstreams = nil
	}
	for i, n := range slices.Concat(ch.Upstreams, ch.AddUpstreams) {
		u, err := toTCPUpstream(n, to.Lease, zones)
		if err != nil {
			return err
		}
		same := slices.IndexFunc(to.Upstreams, func(old programs.TCPUpstream) bool { return old.Backend() == u.Backend() })
		if same >= 0 && i >= len(ch.Upstreams) {
			to.Upstreams[same] = u
		} else {
			to.Upstreams = append(to.Upstreams, u)
		}
	}
	return nil
}

func toTCPUpstream(n admin.NewTCPUpstream, leaseName string, zones []string) (u programs.TCPUpstream, err error) {
	u.Zone = n.Zone
	u.Address, err = programs.ParseAddress(n.Address)
	if err != nil {
		return u, badRoute(err)
	}
	u.Health, err = programs.ParseHealthURL(n.Health, u.Address)
	if err != nil {
		return u, badRoute(err)
	}
	if leaseName == "" {
		u.Zone, err = zoneOf(u.Backend(), zones)
	}
	return u, err
}

func (s *Server) removeTCPRoute(r *http.Request) error {
	v, found, revision, err := s.findTCPRoute(r)
	if err != nil {
		return err
	}
	if err := application.CheckRouteRemoval(v, found.Lease, programs.TCPSettings+found.Name); err != nil {
		return err
	}
	for _, removal := range []catalog.SettingChange{
		tcpRouteSettings.Change(found.Name, nil, revision), primarySettings.Overwrite(found.Name, nil),
	} {
		if err := db.WriteSetting(r.Context(), s.o.Catalog, removal); err != nil {
			return err
		}
	}
	s.o.ReloadRoutes(r.Context())
	return nil
}
