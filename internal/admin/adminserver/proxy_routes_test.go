package adminserver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/web/hostname"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func to(programs ...admin.NewProgram) admin.RouteChange { return admin.RouteChange{Backends: programs} }

func TestRoutesFromBeginningToEnd(t *testing.T) {
	asked := 0
	w := newWorld(t, func(o *Options) {
		o.AskPrograms = func(_ context.Context, routes []admin.Route) {
			asked++
			for _, r := range routes {
				r.Backends[0].State = admin.ProgramAnswers
			}
		}
	})
	ctx, c := t.Context(), w.client
	_, err := c.AddRoute(ctx, admin.NewRoute{
		Host: "Bücher.example.org", RouteChange: to(admin.NewProgram{URL: "192.0.2.7:8008"}),
	})
	must(t, err)
	const host = "xn--bcher-kva.example.org"
	_, err = c.ChangeRoute(ctx, "bücher.example.org", admin.RouteChange{Health: new("/health")})
	must(t, err)
	got, err := c.Route(ctx, host)
	must(t, err)
	want := admin.Route{
		Host: host, Backends: []admin.Program{{URL: "http://192.0.2.7:8008", State: admin.ProgramAnswers}},
		Health: "/health",
	}
	if diff := cmp.Diff(want, got); diff != "" || asked != 1 {
		t.Errorf("asked %d times (-want +got):\n%s", asked, diff)
	}
	must(t, c.RemoveRoute(ctx, host))
	if left, err := c.Routes(ctx); err != nil || len(left) != 0 {
		t.Errorf("got %v, %v", left, err)
	}
	for what, err := range map[string]error{
		"remove": c.RemoveRoute(ctx, host), "change": second(c.ChangeRoute(ctx, host, admin.RouteChange{Health: new("")})),
	} {
		if !errors.Is(err, &admin.Error{Code: admin.NotFound}) {
			t.Errorf("%s what is gone: got %v", what, err)
		}
	}
}

func TestARouteAsksForTheLoginOfGroupsThatThereAre(t *testing.T) {
	pages := ""
	w := newWorld(t, func(o *Options) { o.PeopleURL = func() string { return pages } })
	ctx, c := t.Context(), w.client
	n := admin.NewRoute{Host: "wiki.example.org", RouteChange: to(admin.NewProgram{URL: "http://192.0.2.7"})}
	n.Login = &[]string{"choir"}
	refused := func(want string) {
		t.Helper()
		if _, err := c.AddRoute(ctx, n); !errors.Is(err, &admin.Error{Code: admin.Invalid}) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused("set console.domain")
	pages = "https://example.org"
	refused(`there is no group "choir"`)
	_, err := w.server.o.People.CreateGroup(ctx, people.Actor{}, people.NewGroup{Name: "choir"})
	must(t, err)
	r, err := c.AddRoute(ctx, n)
	must(t, err)
	if !slices.Equal(r.Login, []string{"choir"}) {
		t.Errorf("got %+v", r)
	}
	_, err = c.ChangeRoute(ctx, n.Host, admin.RouteChange{Health: new("/health")})
	must(t, err)
	if r, err := c.Route(ctx, n.Host); err != nil || !slices.Equal(r.Login, []string{"choir"}) {
		t.Errorf("after a change of something else: got %+v, %v", r, err)
	}
	if r, err := c.ChangeRoute(ctx, n.Host, admin.RouteChange{Login: &[]string{}}); err != nil || len(r.Login) != 0 {
		t.Errorf("without a login: got %+v, %v", r, err)
	}
}

// Programs from before people read such a route as none, and the cluster may still have some.
func TestARouteAsksForNoLoginBeforeAllNodesKnowThem(t *testing.T) {
	w := newWorld(t, func(o *Options) {
		o.PeopleURL = func() string { return "https://example.org" }
		o.Catalog = early{o.Catalog}
	})
	n := admin.NewRoute{Host: "wiki.example.org", RouteChange: to(admin.NewProgram{URL: "http://192.0.2.7"})}
	n.Login = &[]string{"*"}
	if _, err := w.client.AddRoute(t.Context(), n); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("got %v", err)
	}
	n.Login = nil
	_, err := w.client.AddRoute(t.Context(), n)
	must(t, err)
}

// early is a catalog in the format before people.
type early struct{ Catalog }

func (early) Allow(_ context.Context, needs uint32) error { return format.Check(format.Two, needs) }

func TestARouteWithAPathWaitsForTheUpgrade(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.Catalog = early{o.Catalog} })
	_, err := w.client.AddRoute(t.Context(), admin.NewRoute{
		Host: "example.org/_matrix", RouteChange: to(admin.NewProgram{URL: "http://192.0.2.7"}),
	})
	if !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("got %v", err)
	}
}

func second[T any](_ T, err error) error { return err }

func TestAHostHasOneOwner(t *testing.T) {
	w := newWorld(t, func(o *Options) {
		o.OwnHost = func(host string) bool { return host == "s3.example.org" }
		o.Hostnames = hostname.Registry{hostname.Fixed(hostname.Site, "blog.example.org")}
	})
	ctx := t.Context()
	program := to(admin.NewProgram{URL: "http://192.0.2.7"})
	_, err := w.client.AddRoute(ctx, admin.NewRoute{Host: "chat.example.org", RouteChange: program})
	must(t, err)
	for host, want := range map[string]string{
		"S3.example.org":   "s3.example.org is a name of this cluster itself: choose another one",
		"blog.example.org": "blog.example.org is the domain of a site: free it first, or choose another name",
		"chat.example.org": "there is a route for chat.example.org already: change that one",
	} {
		_, err := w.client.AddRoute(ctx, admin.NewRoute{Host: host, RouteChange: program})
		if !errors.Is(err, &admin.Error{Code: admin.Exists}) || err.Error() != want {
			t.Errorf("%s: got %v", host, err)
		}
	}
}

// 10.0.0.5 is another machine in each home.
func TestAnAddressOfOneHomeNeedsItsZone(t *testing.T) {
	w := newWorld(t)
	ctx, home := t.Context(), admin.NewProgram{URL: "http://10.0.0.5:8008"}
	add := func(host string, p admin.NewProgram) (admin.Route, error) {
		return w.client.AddRoute(ctx, admin.NewRoute{Host: host, RouteChange: to(p)})
	}
	v, err := w.parts.Catalog.Read(ctx)
	must(t, err)
	zones, err := zonesIn(v)
	must(t, err)
	if r, err := add("a.example.org", home); err != nil || r.Backends[0].Zone != zones[0] {
		t.Errorf("with one zone: got %+v, %v, want %s", r, err, zones[0])
	}
	must(t, w.parts.Catalog.PutNode(ctx, catalog.Node{
		ID: id.Node{9}, Zone: "lyon", Address: "192.0.2.9:3901", Format: format.Current,
	}))
	if _, err := add("b.example.org", home); !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
		t.Errorf("with two zones: got %v", err)
	}
	home.Zone = "lyon"
	_, err = add("b.example.org", home)
	must(t, err)
	_, err = add("c.example.org", admin.NewProgram{URL: "https://chat.example.net"})
	must(t, err)
}
