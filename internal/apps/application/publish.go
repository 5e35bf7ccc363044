package application

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store/db"
	"grange/internal/web/hostname"
)

// itself is who finishes a change that an operator has begun.
var itself = people.Actor{Name: "grange app"}

// publish makes the routes and the OIDC client match the current release, or deletes the routes of a removed
// application. DNS records and certificates follow from the routes.
func (s *Service) publish(ctx context.Context, by people.Actor, name string) error {
	defer s.Node.ReloadRoutes(ctx)
	return db.Retry(ctx, func() error {
		v, r, err := s.find(ctx, name)
		if err != nil {
			return err
		}
		parsed := new(recipe.Recipe)
		if !r.Removed {
			if parsed, err = r.Current.Parse(); err != nil {
				return err
			}
		}
		if err := s.provideClient(ctx, by, r, parsed); err != nil {
			return inStep("login", err)
		}
		changes, err := s.routeChanges(v, r, parsed)
		for _, change := range changes {
			err = cmp.Or(err, db.WriteSetting(ctx, s.Catalog, change))
		}
		if err != nil {
			return inStep("routes", err)
		}
		_, err = s.update(ctx, name, func(now *Record) error {
			if now.toPublish() != r.toPublish() {
				return catalog.ErrConflict
			}
			now.Published = r.toPublish()
			return nil
		})
		return err
	})
}

// toPublish is what Published should be.
func (r *Record) toPublish() string {
	if r.Removed {
		return ""
	}
	return r.Current.ID
}

// provideClient gives an application the OIDC client of its recipe. The client lasts as long as the data, because some
// programs tie their accounts to its ID, and because it says which groups may log in.
func (s *Service) provideClient(ctx context.Context, by people.Actor, r *Record, parsed *recipe.Recipe) error {
	if parsed.Login == nil {
		return nil
	}
	base := s.Node.HostURL(r.Host)
	describe := func(settings *people.ClientSettings) {
		settings.Name = cmp.Or(settings.Name, parsed.Title)
		settings.RedirectURIs = []string{base + parsed.Login.Redirect}
		settings.RecipeURL = base + parsed.StartPage
		settings.BackchannelLogoutURI = ""
		if parsed.Login.BackchannelLogout != "" {
			settings.BackchannelLogoutURI = base + parsed.Login.BackchannelLogout
		}
	}
	_, err := s.People.UpdateClient(ctx, by, r.Credentials.ClientID, describe)
	if !errors.Is(err, people.ErrNotFound) {
		return err
	}
	var settings people.ClientSettings
	describe(&settings)
	clientID, secret, err := s.takeClient(ctx, by, settings)
	if err != nil {
		return err
	}
	_, err = s.update(ctx, r.Name, func(now *Record) error {
		client, err := s.People.Client(ctx, clientID)
		if err == nil && !client.Opens(secret) { // another node has taken it since
			return catalog.ErrConflict
		}
		now.Credentials.ClientID = clientID
		now.Credentials.ClientSecret = secret
		return err
	})
	return err
}

// takeClient returns the client that has the redirect URI of settings with a new secret, or else a new client. Such a
// client is that of an adopted set-up, or of an interrupted installation.
func (s *Service) takeClient(
	ctx context.Context, by people.Actor, settings people.ClientSettings,
) (clientID, secret string, _ error) {
	clients, err := s.People.Clients(ctx)
	if err != nil {
		return "", "", err
	}
	for _, client := range clients {
		if !client.Public() && slices.Contains(client.RedirectURIs, settings.RedirectURIs[0]) {
			secret, err = s.People.RenewClientSecret(ctx, by, client.ID)
			return client.ID, secret, err
		}
	}
	client, secret, err := s.People.CreateClient(ctx, by, settings, false)
	if err != nil {
		return "", "", err
	}
	return client.ID, secret, nil
}

// routeChanges are the writes that leave an application with the routes of a recipe. A route is the application's if
// it follows its lease. The writes are ordered so that no path is ever open that should need a login.
func (s *Service) routeChanges(v catalog.View, r *Record, parsed *recipe.Recipe) ([]catalog.SettingChange, error) {
	changes, err := s.httpRouteChanges(v, r, parsed)
	if err != nil {
		return nil, err
	}
	tcp, err := tcpRouteChanges(v, r, parsed)
	return append(changes, tcp...), err
}

func (r *Record) upstream(parsed *recipe.Recipe, port int) string {
	return fmt.Sprint("127.0.0.1:", r.RoutePort(slices.Index(parsed.TCPPorts(), port)))
}

func (s *Service) httpRouteChanges(v catalog.View, r *Record, parsed *recipe.Recipe) ([]catalog.SettingChange, error) {
	stored := map[string]catalog.Setting{}
	own := map[string]*route.Route{}
	err := v.EachSetting(route.Settings, func(setting catalog.Setting) error {
		old, err := route.Decode(setting.Name, setting.Value)
		if err == nil {
			stored[old.Name()] = setting
			if old.Lease == r.Name {
				own[old.Name()] = old
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the routes: %w", err)
	}
	var closed, open []catalog.SettingChange
	write := func(name string, value *[]byte, isClosed bool) {
		change := db.RawSetting(route.Settings).Change(name, value, stored[name].Revision)
		if isClosed {
			closed = append(closed, change)
		} else {
			open = append(open, change)
		}
	}
	for _, wanted := range parsed.Routes {
		next, err := s.newRoute(v, r, parsed, wanted)
		if err != nil {
			return nil, err
		}
		old, isOwn := own[next.Name()]
		if _, taken := stored[next.Name()]; taken && !isOwn {
			return nil, refuse(phrase.Exists, "there is a route for %s already: remove it, or choose another host", next.Name())
		}
		if isOwn && len(old.Login) > 0 { // an operator may have narrowed it
			next.Login = old.Login
		}
		delete(own, next.Name())
		if !bytes.Equal(stored[next.Name()].Value, next.Encode()) {
			write(next.Name(), new(next.Encode()), len(next.Login) > 0)
		}
	}
	var lastRemovals []catalog.SettingChange
	for name, old := range own {
		if len(old.Login) == 0 {
			write(name, nil, true)
		} else {
			lastRemovals = append(lastRemovals, db.RawSetting(route.Settings).Change(name, nil, stored[name].Revision))
		}
	}
	return slices.Concat(closed, open, lastRemovals), nil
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

func tcpRouteChanges(v catalog.View, r *Record, parsed *recipe.Recipe) (changes []catalog.SettingChange, _ error) {
	wanted := map[string]*route.TCP{}
	for _, port := range parsed.Ports {
		if port.Protocol == "tcp" {
			name := fmt.Sprint("app-", r.Name, "-", port.Number)
			wanted[name] = &route.TCP{
				Name: name, Listen: fmt.Sprint("0.0.0.0:", port.Number), Lease: r.Name,
				Upstreams: []route.TCPUpstream{{Address: r.upstream(parsed, port.Number)}},
			}
		}
	}
	settings := db.RawSetting(route.TCPSettings)
	revisions := map[string]uint64{}
	others := 0
	err := v.EachSetting(route.TCPSettings, func(setting catalog.Setting) error {
		old, err := route.DecodeTCP(setting.Name, setting.Value)
		if err != nil {
			return fmt.Errorf("read the TCP routes: %w", err)
		}
		if next := wanted[old.Name]; old.Lease == r.Name && next != nil {
			revisions[old.Name] = setting.Revision
			next.Listen = old.Listen // an operator may have narrowed it
			return nil
		}
		if old.Lease == r.Name {
			changes = append(changes, settings.Change(old.Name, nil, setting.Revision))
			return nil
		}
		others++
		for _, next := range wanted {
			if old.Name == next.Name || old.Overlaps(next.Listen) {
				return refuse(phrase.Exists, "the recipe needs %s, which the TCP route %s has", next.Listen, old.Name)
			}
		}
		return nil
	})
	if err == nil && len(wanted) > 0 && others+len(wanted) > route.MaxTCPRoutes {
		err = refuse(phrase.Invalid, "there would be more than %d TCP routes", route.MaxTCPRoutes)
	}
	for name, next := range wanted {
		changes = append(changes, settings.Change(name, new(next.Encode()), revisions[name]))
	}
	return changes, err
}
