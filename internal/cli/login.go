package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/identity/people"
)

func (a *app) loginCommand() *cobra.Command {
	return a.onNode(identityGroup("login", "Manage applications that use single sign-on (OIDC clients)",
		a.loginAddCommand(), a.loginListCommand(), a.loginShowCommand(), a.loginSecretCommand(), a.loginDeleteCommand()))
}

func (a *app) loginAddCommand() *cobra.Command {
	var n admin.NewLoginClient
	recipes := make([]string, 0, len(people.Recipes))
	for _, r := range people.Recipes {
		recipes = append(recipes, r.ID)
	}
	c := &cobra.Command{
		Use: "add [URL]", Short: "Register an OIDC client", Args: optional("URL"),
		Long: `Register an application as an OpenID Connect client. For a known application,
give --recipe and its public URL; the command prints the settings to enter
there. For any other, give the redirect URI from its documentation.`,
	}
	f := c.Flags()
	f.StringVar(&n.Recipe, "recipe", "", "preset for a known `APPLICATION`: "+strings.Join(recipes, ", "))
	f.StringVar(&n.Name, "name", "", "display `NAME` of the application")
	f.StringArrayVar(&n.RedirectURIs, "redirect", nil, "redirect `URI` (repeatable)")
	f.StringArrayVar(&n.PostLogoutRedirectURIs, "after-logout", nil,
		"post-logout redirect `URI` (repeatable)")
	f.StringVar(&n.BackchannelLogoutURI, "backchannel-logout", "", "back-channel logout `URI`")
	f.StringArrayVar(&n.Groups, "group", nil, "allow only members of this `GROUP` (repeatable; default: everyone)")
	f.BoolVar(&n.Public, "public", false, "register a public client, such as a browser or mobile app, with no secret")
	f.BoolVar(&n.Consent, "consent", false, "ask each person for consent; use this for third-party applications")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if len(args) == 1 {
			n.URL = args[0]
		}
		if (n.Recipe == "") != (n.URL == "") {
			return usage("a recipe and the address of the program go together; see \"%s --help\"", c.CommandPath())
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
		Use: "list", Short: "List OIDC clients", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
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
		Use: "show PROGRAM", Short: "Show an OIDC client by name or client ID", Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			l, err := c.LoginClient(ctx, args[0])
			return errors.Join(err, a.showLogin(l, err))
		}),
	}
}

func (a *app) loginSecretCommand() *cobra.Command {
	return &cobra.Command{
		Use: "secret PROGRAM", Short: "Rotate an OIDC client's secret",
		Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			l, err := c.RenewLoginClient(ctx, args[0])
			return errors.Join(err, a.showLogin(l, err))
		}),
	}
}

func (a *app) loginDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete PROGRAM", Short: "Delete an OIDC client", Args: exactly("PROGRAM"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.DeleteLoginClient(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("program", args[0])
		}),
	}
}
