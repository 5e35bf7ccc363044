package application

import "grange/internal/cluster/catalog"

// Tile is an application on the members' home page.
type Tile struct {
	Title, Host, StartPage string
	// ClientID is that of the OIDC client which says who may use the application; empty: all members may.
	ClientID string
	// IsHidden means that the application is removed, or not installed yet.
	IsHidden bool
}

// Tiles lists the applications of v.
func Tiles(v catalog.View) (tiles []Tile, _ error) {
	all, err := records.List(v)
	for _, r := range all {
		if parsed, err := r.Current.Parse(); err == nil {
			tiles = append(tiles, Tile{
				Title: parsed.Title, Host: r.Host, StartPage: parsed.StartPage, ClientID: r.Credentials.ClientID,
				IsHidden: r.Removed || !r.Installed,
			})
		}
	}
	return tiles, err
}
