package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/identity/people"
)

func (a *app) loginCommand() *cobra.Command {
	return a.onNode(group("login", "Manage the other programs where members log in with their account here",
		a.loginAddCommand(), a.loginListCommand(), a.loginShowCommand(), a.loginSecretCommand(), a.loginDeleteCommand()))
}

func (a *app) loginAddCommand() *cobra.Command {
	var n admin.NewLoginClient
	recipes := make([]string, 0, len(people.Recipes))
	for _, r := range people.Recipes {
		recipes = append(recipes, r.ID)
	}
	c := &cobra.Command{
		Use: "add [URL]", Short: "Let a program log members in here (OpenID Connect)", Args: cobra.MaximumNArgs(1),
		Long: "Add takes a recipe for a known program, and the address at which members open it. It prints what to write " +
			"there.\nFor other programs say the address to which browsers return after the login, as their manual names it.",
		Example: "  grange login add --recipe nextcloud https://cloud.example.org\n" +
			"  grange login add --name Wiki --redirect https://wiki.example.org/callback",
	}
	f := c.Flags()
	f.StringVar(&n.Recipe, "recipe", "", "`PROGRAM`: "+strings.Join(recipes, ", "))
	f.StringVar(&n.Name, "name", "", "`NAME` that people know the program by")
	f.StringArrayVar(&n.RedirectURIs, "redirect", nil, "`URL` where browsers return after the login; may be repeated")
	f.StringArrayVar(&n.PostLogoutRedirectURIs, "after-logout", nil,
		"`URL` where browsers return after the logout; may be repeated")
	f.StringVar(&n.BackchannelLogoutURI, "backchannel-logout", "", "`URL` at which the program wants to hear of logouts")
	f.StringArrayVar(&n.Groups, "group", nil, "`GROUP` whose members may log in; may be repeated (default: all members)")
	f.BoolVar(&n.Public, "public", false, "the program runs in browsers or on phones, and can keep no secret")
	f.BoolVar(&n.Consent, "consent", false, "ask people before the program learns who they are: for programs of others")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
		if len(args) == 1 {
			n.URL = args[0]
		}
		if (n.Recipe == "") != (n.URL == "") {
			return usage("a recipe and the address of the program go together: %s", c.Example)
		}
		l, err := client.CreateLoginClient(ctx, n)
		return errors.Join(err, a.showLogin(l, err))
	})
	return c
}

func (a *app) showLogin(l admin.LoginClient, err error) error {
	if err != nil {
		return nil //nolint:nilerr // the caller tells it
	}
	return a.show(l, func(w io.Writer) {
		fmt.Fprintf(w, "program\t%s\nclient id\t%s\n", l.Name, l.ID)
		if l.Secret != "" {
			fmt.Fprintf(w, "client secret\t%s\n", l.Secret)
		}
		fmt.Fprintf(w, "issuer\t%s\nreturns to\t%s\n", l.Issuer, strings.Join(l.RedirectURIs, " "))
		if len(l.Groups) > 0 {
			fmt.Fprintf(w, "only for\t%s\n", strings.Join(l.Groups, " "))
		}
		if l.Secret != "" {
			fmt.Fprint(w, "\nThe secret is shown once.")
		}
		if l.Text != "" {
			fmt.Fprintf(w, " Write this into %s:\n\n%s", l.Where, l.Text)
		} else if l.Secret != "" {
			fmt.Fprintln(w)
		}
	})
}

func (a *app) loginListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the programs", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
			all, err := c.LoginClients(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.LoginClientList{Clients: all}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tCLIENT ID\tGROUPS\tRETURNS TO")
				for _, l := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", l.Name, l.ID, strings.Join(l.Groups, " "), l.RedirectURIs[0])
				}
			})
		}),
	}
}

func (a *app) loginShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show PROGRAM", Short: "Show a program, by name or client id", Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			l, err := c.LoginClient(ctx, args[0])
			return errors.Join(err, a.showLogin(l, err))
		}),
	}
}

func (a *app) loginSecretCommand() *cobra.Command {
	return &cobra.Command{
		Use: "secret PROGRAM", Short: "Draw another secret for a program; the old one holds no more",
		Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			l, err := c.RenewLoginClient(ctx, args[0])
			return errors.Join(err, a.showLogin(l, err))
		}),
	}
}

func (a *app) loginDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete PROGRAM", Short: "Let a program log nobody in any more", Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.DeleteLoginClient(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("program", args[0])
		}),
	}
}
