package application

import (
	"grange/internal/cluster/catalog"
	"grange/internal/netx/route"
)

// Tile is an application on the members' home page.
type Tile struct {
	Title, Host, StartPage string
	// ClientID is that of the OIDC client which says who may use the application; empty: all members may.
	ClientID string
	// IsHidden means that the application is removed, or not installed yet.
	IsHidden bool
	// Route is that of the whole host, which may need a login. It is the zero route if there is none.
	Route *route.Route
}

// Tiles lists the applications of v.
func Tiles(v catalog.View) (tiles []Tile, _ error) {
	all, err := records.List(v)
	for _, r := range all {
		if parsed, err := r.Current.Parse(); err == nil {
			tiles = append(tiles, Tile{
				Title: parsed.Title, Host: r.Host, StartPage: parsed.StartPage, ClientID: r.Credentials.ClientID,
				IsHidden: r.Removed || !r.Installed, Route: routeOfHost(v, r.Host),
			})
		}
	}
	return tiles, err
}

func routeOfHost(v catalog.View, host string) *route.Route {
	setting, err := v.Setting(route.Setting(host))
	if err != nil {
		return new(route.Route)
	}
	found, err := route.Decode(setting.Name, setting.Value)
	if err != nil {
		return new(route.Route)
	}
	return found
}
