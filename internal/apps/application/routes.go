package application

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store/db"
	"grange/internal/web/hostname"
)

// A route is an application's if it follows its lease. Operators may narrow the recipe's routes and add others. That
// lasts through changes, and through a removal, so that nothing ever opens by itself.

// routeTable is the routes of a catalog.
type routeTable struct {
	stored map[string]catalog.Setting // by the names of the settings, like the following
	http   map[string]*route.Route
	tcp    map[string]*route.TCP
}

// readRoutes also puts the routes that an application has saved into the places that are free.
func readRoutes(v catalog.View, r *Record) (routeTable, error) {
	t := routeTable{map[string]catalog.Setting{}, map[string]*route.Route{}, map[string]*route.TCP{}}
	var err error
	for name, value := range r.SavedRoutes {
		err = errors.Join(err, t.decode(name, []byte(value)))
	}
	for _, prefix := range []string{route.Settings, route.TCPSettings} {
		err = errors.Join(err, v.EachSetting(prefix, func(setting catalog.Setting) error {
			t.stored[setting.Name] = setting
			return t.decode(setting.Name, setting.Value)
		}))
	}
	if err != nil {
		return t, fmt.Errorf("read the routes: %w", err)
	}
	return t, nil
}

func (t routeTable) decode(setting string, value []byte) (err error) {
	if strings.HasPrefix(setting, route.TCPSettings) {
		t.tcp[setting], err = route.DecodeTCP(setting, value)
	} else {
		t.http[setting], err = route.Decode(setting, value)
	}
	return err
}

// following returns the encoded routes that follow a lease, by the names of their settings.
func (t routeTable) following(lease string) map[string]string {
	found := map[string]string{}
	for name, one := range t.http {
		if one.Lease == lease {
			found[name] = string(one.Encode())
		}
	}
	for name, one := range t.tcp {
		if one.Lease == lease {
			found[name] = string(one.Encode())
		}
	}
	return found
}

// routeChanges are the writes that give an application the routes of a recipe, or none if it is removed. They are
// ordered so that no path is ever open that needs a login before or after them.
func (s *Service) routeChanges(v catalog.View, r *Record, parsed *recipe.Recipe) ([]catalog.SettingChange, error) {
	t, err := readRoutes(v, r)
	if err != nil {
		return nil, err
	}
	own := t.following(r.Name)
	wanted := map[string]string{}
	if !r.Removed {
		for name, value := range own {
			if r.keepsRoute(name, t.http[name]) {
				wanted[name] = value
			}
		}
		err := cmp.Or(s.addHTTPRoutes(v, t, r, parsed, wanted), s.addTCPRoutes(t, r, parsed, wanted))
		if err != nil {
			return nil, err
		}
	}
	var first, middle, last []catalog.SettingChange
	for name, value := range wanted {
		if bytes.Equal(t.stored[name].Value, []byte(value)) {
			continue
		}
		change := db.RawSetting("").Change(name, new([]byte(value)), t.stored[name].Revision)
		if next, err := route.Decode(name, []byte(value)); err == nil && len(next.Login) > 0 {
			first = append(first, change)
		} else {
			middle = append(middle, change)
		}
	}
	for name := range own {
		if wanted[name] != "" || t.stored[name].Revision == 0 {
			continue
		}
		change := db.RawSetting("").Change(name, nil, t.stored[name].Revision)
		if old := t.http[name]; old != nil && len(old.Login) > 0 {
			last = append(last, change)
		} else {
			middle = append(middle, change)
		}
	}
	return slices.Concat(first, middle, last), nil
}

// keepsRoute reports whether a route stays even if the recipe lacks it. old is nil for a TCP route. An open route goes
// if the previous recipe has made it, or if it leads to the program of an adopted set-up.
func (r *Record) keepsRoute(setting string, old *route.Route) bool {
	if old != nil && len(old.Login) > 0 {
		return true
	}
	return r.HasData && (r.Previous == nil || !r.makesRoute(r.Previous.Release, setting))
}

func (r *Record) makesRoute(release Release, setting string) bool {
	parsed, err := release.Parse()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(parsed.Routes, func(one recipe.Route) bool {
		host, path, _ := route.ParseName(one.Host(r.Host) + one.Path) // a wrong one has no setting
		return route.Setting(host+path) == setting
	}) || slices.ContainsFunc(parsed.Ports, func(port recipe.Port) bool {
		return route.TCPSettings+r.tcpRouteName(port) == setting
	})
}

// CheckRouteRemoval refuses to remove a route that an application's recipe has. setting is the name of the route's
// setting, and lease the one that it follows.
func CheckRouteRemoval(v catalog.View, lease, setting string) error {
	r, err := findIn(v, lease)
	if isNotFound(err) || err == nil && (r.Removed || !r.makesRoute(r.Current, setting)) {
		return nil
	}
	if err != nil {
		return err
	}
	return refuse(phrase.InUse, `the application %s needs this route: see "grange lease stop" and "grange app remove"`,
		r.Name)
}

func (r *Record) upstream(parsed *recipe.Recipe, port int) string {
	return fmt.Sprint("127.0.0.1:", r.RoutePort(slices.Index(parsed.TCPPorts(), port)))
}

func (s *Service) addHTTPRoutes(
	v catalog.View, t routeTable, r *Record, parsed *recipe.Recipe, wanted map[string]string,
) error {
	for _, from := range parsed.Routes {
		next, err := s.newRoute(v, r, parsed, from)
		if err != nil {
			return err
		}
		name := route.Setting(next.Name())
		old := t.http[name]
		if old != nil && old.Lease != r.Name {
			return refuse(phrase.Exists, "there is a route for %s already: remove it, or choose another host", next.Name())
		}
		if old != nil && len(old.Login) > 0 {
			next.Login = old.Login
		}
		wanted[name] = string(next.Encode())
	}
	return nil
}

func (s *Service) newRoute(v catalog.View, r *Record, parsed *recipe.Recipe, from recipe.Route) (*route.Route, error) {
	host, path, err := route.ParseName(from.Host(r.Host) + from.Path)
	if err != nil {
		return nil, refuse(phrase.Invalid, "%s%s cannot be the name of a route", from.Host(r.Host), from.Path)
	}
	claim := hostname.Claim{Holder: hostname.Holder{Name: host, Use: hostname.Route}, Privileged: true}
	if path != "" {
		claim.Use = hostname.PathRoute
	}
	_, err = s.Node.Hostnames().Check(v, claim)
	if taken, ok := errors.AsType[*hostname.TakenError](err); ok {
		return nil, refuse(phrase.Exists, "%v: free it first, or choose another host", taken)
	}
	return &route.Route{
		Host: host, Path: path, Lease: r.Name, Login: from.Login,
		Backends: []route.Backend{{URL: "http://" + r.upstream(parsed, from.Port)}},
	}, err
}

func (r *Record) tcpRouteName(port recipe.Port) string {
	return fmt.Sprint("app-", r.Name, "-", port.Number)
}

func (s *Service) addTCPRoutes(t routeTable, r *Record, parsed *recipe.Recipe, wanted map[string]string) error {
	count := len(t.tcp)
	for _, port := range parsed.Ports {
		if service := s.Node.ServiceAt(port.Number); service != "" {
			return refuse(phrase.Exists, "the recipe needs the port %d, which Grange has for %s", port.Number, service)
		}
		if port.Protocol != "tcp" {
			continue
		}
		next := &route.TCP{
			Name: r.tcpRouteName(port), Listen: fmt.Sprint("0.0.0.0:", port.Number), Lease: r.Name,
			Upstreams: []route.TCPUpstream{{Address: r.upstream(parsed, port.Number)}},
		}
		name := route.TCPSettings + next.Name
		if old := t.tcp[name]; old != nil {
			next.Listen = old.Listen
		} else {
			count++
		}
		for _, setting := range slices.Sorted(maps.Keys(t.tcp)) {
			other := t.tcp[setting]
			stays := other.Lease != r.Name || wanted[setting] != "" && setting != name
			if stays && (setting == name || other.Overlaps(next.Listen)) {
				return refuse(phrase.Exists, "the recipe needs %s, which the TCP route %s has", next.Listen, other.Name)
			}
		}
		if count > route.MaxTCPRoutes {
			return refuse(phrase.Invalid, "there would be more than %d TCP routes", route.MaxTCPRoutes)
		}
		wanted[name] = string(next.Encode())
	}
	return nil
}
