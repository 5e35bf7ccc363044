package endpoints

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"grange/internal/apps/lease"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/netx/route"
	"grange/internal/store/db"
	"grange/internal/web/upstream"
)

// loadTCP takes over the TCP routes, their primaries, and the holders of the leases that any route follows. A route
// whose primary or holder cannot be read leads nowhere.
func (t *RouteTable) loadTCP(httpRoutes []*route.Route) {
	v := t.Catalog.View()
	var routes []*route.TCP
	var problems []error
	err := v.EachSetting(route.TCPSettings, func(s catalog.Setting) error {
		r, err := route.DecodeTCP(s.Name, s.Value)
		if err == nil {
			routes = append(routes, r)
		}
		problems = append(problems, err)
		return nil
	})
	if err == nil {
		t.SetTCP(routes)
	}
	problems = append(problems, err)

	leases := map[string]bool{}
	for _, r := range httpRoutes {
		leases[r.Lease] = true
	}
	choices := map[string]upstream.Choice{}
	for _, r := range routes {
		leases[r.Lease] = true
		if r.SinglePrimary {
			problems = append(problems, readChoice(v, r.Name, choices))
		}
	}
	delete(leases, "")
	holders := map[string]upstream.Holder{}
	for name := range leases {
		problems = append(problems, readHolder(v, name, holders))
	}
	t.SetTargets(holders, choices)
	if err := errors.Join(problems...); err != nil {
		t.Logger.LogAttrs(context.Background(), slog.LevelWarn, "a route cannot be read", slog.Any("error", err))
	}
}

// readChoice adds the primary of a route to choices, if it has one.
func readChoice(v catalog.View, name string, choices map[string]upstream.Choice) error {
	s, err := v.Setting(route.PrimarySettings + name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the primary of %s: %w", name, err)
	}
	primary, err := route.DecodePrimary(s.Name, s.Value)
	if err == nil {
		choices[name] = upstream.Choice{Primary: primary, Revision: s.Revision}
	}
	return err
}

// readHolder adds the holder of a lease to holders, if it has one.
func readHolder(v catalog.View, name string, holders map[string]upstream.Holder) error {
	holder, err := lease.HolderOf(v, name)
	if err != nil || holder == nil {
		return err
	}
	node, err := id.ParseNode(holder.Node)
	if err != nil {
		return fmt.Errorf("read the holder of %s: %w", name, err)
	}
	holders[name] = upstream.Holder{Node: node, Token: holder.Token}
	return nil
}

// Confirm implements upstream.Catalog.
func (t *RouteTable) Confirm(ctx context.Context) error {
	if _, err := t.Catalog.Read(ctx); err != nil {
		return err
	}
	return t.Members.Refresh() // calls Load
}

// Claim implements upstream.Catalog.
func (t *RouteTable) Claim(ctx context.Context, name string, p route.Primary, revision uint64) error {
	_, err := db.RawSetting(route.PrimarySettings).Swap(ctx, t.Catalog, name, new(p.Encode()), revision)
	if err != nil {
		return err
	}
	return t.Members.Refresh()
}
