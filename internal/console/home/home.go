package home

import (
	"cmp"
	"html/template"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"grange/internal/apps/application"
	"grange/internal/cluster/catalog"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/netx/route"
)

type homePage struct {
	Today string
	Cards []template.HTML
	// Incomplete says that a card is missing, because it failed or was late.
	Incomplete    bool
	Notifications bool
}

func showHome(c *request) error {
	page := homePage{Today: c.Language.Day(c.Now().In(c.TimeZone())), Notifications: c.notifications.Available()}
	page.Cards, page.Incomplete = c.Cards()
	return c.Show("home", page)
}

// programTile leads to another program of the association.
type programTile struct{ Name, Host, URL string }

// loadPrograms lists the applications, OIDC clients and routes with a login that admit the requester. A route without
// a login is left out: nothing says that it is meant for members.
func loadPrograms(c *shell.Request) (any, error) {
	clients, err := c.People.Clients(c.Ctx)
	if err != nil {
		return nil, err
	}
	tiles, hiddenClients, err := applicationTiles(c)
	if err != nil {
		return nil, err
	}
	for _, client := range clients {
		if u := startPage(client); u != nil && client.Admits(c.Person()) && !slices.Contains(hiddenClients, client.ID) {
			tiles = append(tiles, programTile{Name: client.Name, Host: u.Hostname(), URL: u.String()})
		}
	}
	routed, err := routeTiles(c)
	if err != nil {
		return nil, err
	}
	for _, tile := range routed {
		isListed := func(other programTile) bool { return strings.TrimSuffix(other.URL, "/") == tile.URL }
		if !slices.ContainsFunc(tiles, isListed) {
			tiles = append(tiles, tile)
		}
	}
	if len(tiles) == 0 {
		return nil, nil
	}
	slices.SortStableFunc(tiles, func(a, b programTile) int {
		return cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
	})
	return tiles, nil
}

// startPage returns where people open a client: the address of its recipe, else the origin of a redirect URI. It is nil
// for a program that runs on a member's own device.
func startPage(client *people.Client) *url.URL {
	if u, err := url.Parse(client.RecipeURL); err == nil && isWebsite(u) {
		return u
	}
	for _, uri := range client.RedirectURIs {
		if u, err := url.Parse(uri); err == nil && isWebsite(u) {
			return &url.URL{Scheme: u.Scheme, Host: u.Host}
		}
	}
	return nil
}

func isWebsite(u *url.URL) bool {
	address, _ := netip.ParseAddr(u.Hostname()) // zero for a name
	onDevice := u.Hostname() == "localhost" || address.IsLoopback()
	return (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && !onDevice
}

// applicationTiles lists the applications that have no OIDC client, and the clients of those that do not run.
func applicationTiles(c *shell.Request) (tiles []programTile, hiddenClients []string, _ error) {
	scheme, _, _ := strings.Cut(c.BaseURL, "://")
	err := c.People.MayAt(c.Ctx, c.Person(), func(v catalog.View, groups []string) error {
		all, err := application.Tiles(v)
		for _, a := range all {
			if a.IsHidden || !a.Route.Admits(groups) {
				hiddenClients = append(hiddenClients, a.ClientID)
			} else if a.ClientID == "" {
				tiles = append(tiles, programTile{Name: a.Title, Host: a.Host, URL: scheme + "://" + a.Host + a.StartPage})
			}
		}
		return err
	})
	return tiles, hiddenClients, err
}

func routeTiles(c *shell.Request) (tiles []programTile, _ error) {
	scheme, _, _ := strings.Cut(c.BaseURL, "://") // all hosts are behind the same reverse proxy as the console
	err := c.People.MayAt(c.Ctx, c.Person(), func(v catalog.View, groups []string) error {
		return v.EachSetting(route.Settings, func(s catalog.Setting) error {
			// A route that a newer program wrote is left out.
			r, err := route.Decode(s.Name, s.Value)
			if err == nil && len(r.Login) > 0 && r.Admits(groups) && !strings.HasPrefix(r.Host, "*") &&
				!application.Exists(v, r.Lease) {
				label, _, _ := strings.Cut(r.Host, ".")
				name := cmp.Or(strings.Trim(r.Path, "/"), label)
				tiles = append(tiles, programTile{Name: name, Host: r.Host, URL: scheme + "://" + r.Host + r.Path})
			}
			return nil
		})
	})
	return tiles, err
}
