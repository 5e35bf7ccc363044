package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/netx/route"
	"grange/internal/ops/health"
)

func (a *app) routeCommand() *cobra.Command {
	return a.onNode(group("route", "Manage reverse proxy routes to other applications",
		a.routeAddCommand(), a.routeListCommand(), a.routeShowCommand(), a.routeChangeCommand(), a.routeRemoveCommand()))
}

// placesFlag is one of a pair of flags that say together where programs run: each --zone belongs to the --to before it.
type placesFlag struct {
	places *[]admin.NewProgram
	zone   bool
}

// Type implements pflag.Value.
func (placesFlag) Type() string { return "string" }

// String implements pflag.Value.
func (placesFlag) String() string { return "" }

// Set implements pflag.Value.
func (f placesFlag) Set(text string) error {
	last := len(*f.places) - 1
	switch {
	case !f.zone:
		*f.places = append(*f.places, admin.NewProgram{URL: text})
	case last < 0 || (*f.places)[last].Zone != "":
		return errors.New("write it behind the --to that it belongs to")
	default:
		(*f.places)[last].Zone = text
	}
	return nil
}

// routeFlags are those that add and change share. What is not given stays as it is.
type routeFlags struct {
	set                           *pflag.FlagSet
	upstreams                     []admin.NewProgram
	health, login                 []string
	listen, lease                 string
	anyCertificate, singlePrimary bool
}

func newRouteFlags(set *pflag.FlagSet) *routeFlags {
	f := &routeFlags{set: set}
	set.Var(placesFlag{places: &f.upstreams}, "to",
		"upstream `URL`, or HOST:PORT for a TCP route; repeat the flag to add fallbacks")
	set.Var(placesFlag{places: &f.upstreams, zone: true}, "zone",
		"`ZONE` whose nodes can reach the preceding --to (default: all nodes)")
	set.StringArrayVar(&f.health, "health", nil, "health check `PATH`; for a TCP route :PORT/PATH or a URL, once or "+
		"for each --to; \"\" checks only that the upstream accepts connections")
	set.BoolVar(&f.anyCertificate, "any-certificate", false, "skip TLS certificate verification for https upstreams")
	set.StringArrayVar(&f.login, "login", nil,
		"require a login by a member of `GROUP` (repeatable); '*' allows all members, \"\" needs no login")
	set.StringVar(&f.lease, "lease", "", "reach the upstream from the machine that holds the `LEASE` of \"grange run\"")
	set.StringVar(&f.listen, "listen", "",
		"make a TCP route, for which every node listens on this `PORT` of 127.0.0.1, or on IP:PORT")
	set.BoolVar(&f.singlePrimary, "single-primary", false,
		"lead all nodes of a TCP route to the one upstream that passes its health check")
	return f
}

// httpChange returns the flags that were given as the change of an HTTP route.
func (f *routeFlags) httpChange() (admin.RouteChange, error) {
	ch := admin.RouteChange{Backends: f.upstreams}
	if f.set.Changed("listen") || f.set.Changed("single-primary") {
		return ch, usage("--listen and --single-primary are for TCP routes, which need --listen and a name without a dot")
	}
	if len(f.health) > 0 {
		ch.Health = &f.health[len(f.health)-1]
	}
	if f.set.Changed("any-certificate") {
		ch.AnyCertificate = &f.anyCertificate
	}
	if f.set.Changed("login") {
		ch.Login = new(slices.DeleteFunc(f.login, func(name string) bool { return name == "" }))
	}
	if f.set.Changed("lease") {
		ch.Lease = &f.lease
	}
	return ch, nil
}

func (a *app) routeAddCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "add NAME --to URL [--zone ZONE]", Short: "Add a route for a host name or a TCP port",
		Args: exactly("NAME"),
		Long: `Make every node a reverse proxy for a host name, in front of an application such
as a chat or wiki. If the upstream is reachable in one zone only, nodes in other
zones forward through that zone's nodes. *.example.org matches direct subdomains
that have no route of their own.

NAME may end with a path prefix. Such a route takes only the requests below that
path, and leaves the others to the site or the route that has the host name.

With --listen the route is a TCP route, and NAME is a label without a dot. With
--lease the route follows the command that "grange run" runs on one site.`,
	}
	flags := newRouteFlags(c.Flags())
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if len(flags.upstreams) == 0 {
			return usage("--to is missing: it is where the program runs")
		}
		if flags.set.Changed("listen") {
			return a.addTCPRoute(ctx, client, args[0], flags)
		}
		ch, err := flags.httpChange()
		if err != nil {
			return err
		}
		n := admin.NewRoute{Host: args[0], RouteChange: ch}
		if _, err := client.AddRoute(ctx, n); err != nil {
			return err
		}
		return a.showRoute(ctx, client, n.Host)
	})
	return c
}

func (a *app) routeChangeCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "change HOST", Short: "Update a route", Args: exactly("HOST"),
		Long: "Update a route. Values that you omit stay the same. --to replaces all upstreams.",
	}
	flags := newRouteFlags(c.Flags())
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if route.IsTCPName(args[0]) {
			return a.changeTCPRoute(ctx, client, args[0], flags)
		}
		ch, err := flags.httpChange()
		if err != nil {
			return err
		}
		if ch.Backends == nil && ch.Health == nil && ch.AnyCertificate == nil && ch.Login == nil && ch.Lease == nil {
			return usage("say what to change: --to, --health, --login, --lease or --any-certificate")
		}
		if _, err := client.ChangeRoute(ctx, args[0], ch); err != nil {
			return err
		}
		return a.showRoute(ctx, client, args[0])
	})
	return c
}

func (a *app) routeShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show HOST", Short: "Show a route and the health of its upstreams", Args: exactly("HOST"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.showRoute(ctx, c, args[0])
		}),
	}
}

func (a *app) showRoute(ctx context.Context, c *adminclient.Client, host string) error {
	if route.IsTCPName(host) {
		return a.showTCPRoute(ctx, c, host)
	}
	r, err := c.Route(ctx, host)
	if err != nil {
		return err
	}
	return a.show(r, func(w io.Writer) {
		fmt.Fprintf(w, "host\t%s\n", r.Host)
		if r.Path != "" {
			fmt.Fprintf(w, "path\t%s\n", r.Path)
		}
		for _, b := range r.Backends {
			fmt.Fprintf(w, "to\t%s\n", programLine(b))
		}
		if r.Lease != "" {
			fmt.Fprintf(w, "lease\t%s\n", r.Lease)
		}
		if r.Health != "" {
			fmt.Fprintf(w, "health\t%s\n", r.Health)
		}
		if r.AnyCertificate {
			fmt.Fprintln(w, "certificate\tany")
		}
		if len(r.Login) > 0 {
			fmt.Fprintf(w, "login\t%s\n", strings.Join(r.Login, ", "))
		}
	})
}

// programLine says where a program runs, and how it is.
func programLine(b admin.Program) string {
	where := b.URL
	if b.Zone != "" {
		where += " in " + b.Zone
	}
	return where + ": " + programHealth(b)
}

func programHealth(b admin.Program) string {
	switch {
	case b.State == admin.ProgramAnswers:
		return "answers"
	case b.State == admin.ProgramUnknown:
		return "not known yet"
	case b.Since == nil:
		return b.Error
	default:
		return fmt.Sprintf("fails for %s: %s", health.Span(time.Since(*b.Since)), b.Error)
	}
}

func (a *app) routeListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List routes and the health of their upstreams", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			routes, err := c.Routes(ctx)
			if err != nil {
				return err
			}
			tcp, err := c.TCPRoutes(ctx)
			if err != nil && !errors.Is(err, &admin.Error{Code: admin.NotFound}) { // an older node has none
				return err
			}
			return a.show(allRoutes{Routes: routes, TCPRoutes: tcp}, func(w io.Writer) {
				defer printTCPRoutes(w, tcp)
				fmt.Fprintln(w, "HOST\tTO\tZONE\tLOGIN\tHEALTH")
				for _, r := range routes {
					for _, b := range r.Backends {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.Name(), b.URL, zoneOrLease(b.Zone, r.Lease),
							strings.Join(r.Login, ","), programHealth(b))
					}
				}
			})
		}),
	}
}

func (a *app) routeRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove HOST", Short: "Remove a route", Args: exactly("HOST"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			remove := c.RemoveRoute
			if route.IsTCPName(args[0]) {
				remove = c.RemoveTCPRoute
			}
			if err := remove(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("route", args[0])
		}),
	}
}
