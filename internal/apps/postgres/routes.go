package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store/db"
)

const (
	// A cluster's ports stay below Linux's ephemeral ones, which any outgoing connection could take first.
	minPort = 1024
	maxPort = 32768 - portsPerCluster

	// maxRouteAttempts allows for all members to join at the same time.
	maxRouteAttempts = 4 * maxMembers
)

// RouteUpstream names the upstream of a TCP route in one zone.
type RouteUpstream struct{ Route, Zone string }

func (c *clusterRecord) primaryRouteName() string { return "pg-" + c.Name }

func (c *clusterRecord) serverRouteName(member int) string {
	return fmt.Sprintf("pg-%s-%d-server", c.Name, member)
}

func (c *clusterRecord) apiRouteName(member int) string {
	return fmt.Sprintf("pg-%s-%d-api", c.Name, member)
}

// OwnsRoute reports whether a TCP route has one of the names that are reserved for a cluster.
func OwnsRoute(cluster, routeName string) bool {
	if !strings.HasPrefix(routeName, "pg-"+cluster) {
		return false
	}
	c := clusterRecord{Name: cluster}
	for member := 1; member <= maxMembers; member++ {
		if routeName == c.serverRouteName(member) || routeName == c.apiRouteName(member) {
			return true
		}
	}
	return routeName == c.primaryRouteName()
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// routes are those that a cluster needs: none while it has no member.
func (c *clusterRecord) routes() []*route.TCP {
	if len(c.Members) == 0 {
		return nil
	}
	primary := &route.TCP{Name: c.primaryRouteName(), Listen: loopback(c.Port), SinglePrimary: true}
	all := []*route.TCP{primary}
	for _, m := range c.Members {
		server := route.TCPUpstream{Address: loopback(c.serverPort()), Zone: m.Zone}
		api := route.TCPUpstream{Address: loopback(c.apiPort()), Zone: m.Zone}
		all = append(all, &route.TCP{
			Name: c.serverRouteName(m.Number), Listen: loopback(c.serverRoutePort(m.Number)),
			Upstreams: []route.TCPUpstream{server},
		}, &route.TCP{
			Name: c.apiRouteName(m.Number), Listen: loopback(c.apiRoutePort(m.Number)), Upstreams: []route.TCPUpstream{api},
		})
		server.Health = "http://" + api.Address + "/primary"
		primary.Upstreams = append(primary.Upstreams, server)
	}
	return all
}

// storedRoute is a TCP route with its setting.
type storedRoute struct {
	*route.TCP
	setting catalog.Setting
}

func readRoutes(v catalog.View) (all []storedRoute, err error) {
	err = v.EachSetting(route.TCPSettings, func(s catalog.Setting) error {
		r, err := route.DecodeTCP(s.Name, s.Value)
		all = append(all, storedRoute{r, s})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the TCP routes: %w", err)
	}
	return all, nil
}

// choosePort returns the first port of a range that no other cluster and no route uses. wanted may be 0.
func choosePort(v catalog.View, others []*clusterRecord, c *clusterRecord, wanted int) (int, error) {
	routes, err := readRoutes(v)
	if err != nil {
		return 0, err
	}
	for _, r := range routes {
		if OwnsRoute(c.Name, r.Name) {
			return 0, refusal(phrase.Exists, "there is a TCP route %s already: choose another name", r.Name)
		}
	}
	userOf := func(first int) string {
		for _, other := range others {
			if !other.Removed && first < other.Port+portsPerCluster && other.Port < first+portsPerCluster {
				return "the cluster " + other.Name
			}
		}
		for port := first; port < first+portsPerCluster; port++ {
			if i := slices.IndexFunc(routes, func(r storedRoute) bool { return r.Overlaps(loopback(port)) }); i >= 0 {
				return "the TCP route " + routes[i].Name
			}
		}
		return ""
	}
	if wanted == 0 {
		wanted = firstPort
		for wanted < maxPort && userOf(wanted) != "" {
			wanted += portsPerCluster
		}
	}
	if wanted < minPort || wanted > maxPort {
		return 0, refusal(phrase.Invalid, "the port must be from %d to %d", minPort, maxPort)
	}
	if user := userOf(wanted); user != "" {
		return 0, refusal(phrase.InUse, "a cluster needs the ports %d to %d, and %s has one of them", wanted,
			wanted+portsPerCluster-1, user)
	}
	return wanted, nil
}

// applyRoutes makes the catalog's routes match a cluster's record. Each write is conditional, and a conflict reads the
// record again, so that members can join side by side.
func (s *Service) applyRoutes(ctx context.Context, name string) error {
	defer s.ReloadRoutes(ctx)
	var err error
	for range maxRouteAttempts {
		err = s.applyRoutesOnce(ctx, name)
		if !errors.Is(err, catalog.ErrConflict) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("store the routes of %s: %w", name, err)
	}
	return nil
}

func (s *Service) applyRoutesOnce(ctx context.Context, name string) error {
	v, c, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	stored, err := readRoutes(v)
	if err != nil {
		return err
	}
	changes, err := routeChanges(c, stored)
	if err != nil {
		return err
	}
	for _, change := range changes {
		if err := db.WriteSetting(ctx, s.Catalog, change); err != nil {
			return err
		}
	}
	return nil
}

func routeChanges(c *clusterRecord, stored []storedRoute) (changes []catalog.SettingChange, err error) {
	obsolete := map[string]storedRoute{}
	var foreign []storedRoute
	for _, r := range stored {
		if OwnsRoute(c.Name, r.Name) {
			obsolete[r.Name] = r
		} else {
			foreign = append(foreign, r)
		}
	}
	wanted := c.routes()
	if len(wanted) > 0 && len(foreign)+len(wanted) > route.MaxTCPRoutes {
		return nil, refusal(phrase.Invalid, "there would be more than %d TCP routes", route.MaxTCPRoutes)
	}
	for _, r := range wanted {
		old, exists := obsolete[r.Name]
		delete(obsolete, r.Name)
		if exists && old.Overlaps(r.Listen) {
			r.Listen = old.Listen // an operator may have opened it to the LAN
		}
		if i := slices.IndexFunc(foreign, func(other storedRoute) bool { return other.Overlaps(r.Listen) }); i >= 0 {
			return nil, refusal(phrase.InUse, "%s needs %s, on which the TCP route %s listens", c.Name, r.Listen,
				foreign[i].Name)
		}
		if !bytes.Equal(old.setting.Value, r.Encode()) {
			changes = append(changes, db.RawSetting(route.TCPSettings).Change(r.Name, new(r.Encode()), old.setting.Revision))
		}
	}
	for _, r := range obsolete {
		changes = append(changes, db.RawSetting(route.TCPSettings).Change(r.Name, nil, r.setting.Revision))
		if r.SinglePrimary {
			changes = append(changes, db.RawSetting(route.PrimarySettings).Overwrite(r.Name, nil))
		}
	}
	return changes, nil
}
