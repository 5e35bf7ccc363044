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
func routeFlags(flags *pflag.FlagSet, ch *admin.RouteChange) (given func()) {
	flags.Var(placesFlag{places: &ch.Backends}, "to",
		"upstream `URL`; repeat the flag to add fallbacks")
	flags.Var(placesFlag{places: &ch.Backends, zone: true}, "zone",
		"`ZONE` whose nodes can reach the preceding --to (default: all nodes)")
	health := flags.String("health", "",
		"health check `PATH`; \"\" checks only that the upstream accepts connections")
	anything := flags.Bool("any-certificate", false, "skip TLS certificate verification for https upstreams")
	login := flags.StringArray("login", nil,
		"require a login by a member of `GROUP` (repeatable); '*' allows all members, \"\" needs no login")
	return func() {
		if flags.Changed("health") {
			ch.Health = health
		}
		if flags.Changed("any-certificate") {
			ch.AnyCertificate = anything
		}
		if flags.Changed("login") {
			groups := slices.DeleteFunc(*login, func(name string) bool { return name == "" })
			ch.Login = &groups
		}
	}
}

func (a *app) routeAddCommand() *cobra.Command {
	var n admin.NewRoute
	c := &cobra.Command{
		Use: "add NAME --to URL [--zone ZONE]", Short: "Add a reverse proxy route for a host name",
		Args: exactly("NAME"),
		Long: `Make every node a reverse proxy for a host name, in front of an application such
as a chat or wiki. If the upstream is reachable in one zone only, nodes in other
zones forward through that zone's nodes. *.example.org matches direct subdomains
that have no route of their own.

NAME may end with a path prefix. Such a route takes only the requests below that
path, and leaves the others to the site or the route that has the host name.`,
		Example: "  grange route add chat.example.org --to http://10.0.0.5:8008 --zone berlin\n" +
			"  grange route add wiki.example.org --to http://10.0.0.6:3000 --zone berlin --to http://10.1.0.6:3000 " +
			"--zone lyon\n" +
			"  grange route add example.org/_matrix --to http://10.0.0.5:8008 --zone berlin\n" +
			"  grange route add notes.example.org --to http://127.0.0.1:8080 --login choir --login board",
	}
	given := routeFlags(c.Flags(), &n.RouteChange)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if len(n.Backends) == 0 {
			return usage("--to is missing: it is where the program runs")
		}
		given()
		n.Host = args[0]
		if _, err := client.AddRoute(ctx, n); err != nil {
			return err
		}
		return a.showRoute(ctx, client, n.Host)
	})
	return c
}

func (a *app) routeChangeCommand() *cobra.Command {
	var ch admin.RouteChange
	c := &cobra.Command{
		Use: "change HOST", Short: "Update a route", Args: exactly("HOST"),
		Long: "Update a route. Values that you omit stay the same. --to replaces all upstreams.",
	}
	given := routeFlags(c.Flags(), &ch)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if given(); ch.Backends == nil && ch.Health == nil && ch.AnyCertificate == nil &&
			ch.Login == nil {
			return usage("say what to change: --to, --health, --login or --any-certificate")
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
			return a.show(admin.RouteList{Routes: routes}, func(w io.Writer) {
				fmt.Fprintln(w, "HOST\tTO\tZONE\tLOGIN\tHEALTH")
				for _, r := range routes {
					for _, b := range r.Backends {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.Name(), b.URL, b.Zone, strings.Join(r.Login, ","), programHealth(b))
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
			if err := c.RemoveRoute(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("route", args[0])
		}),
	}
}
