package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/outbound"
)

func (a *app) mailRelayCommand() *cobra.Command {
	return group("relay", "Manage smarthosts for single destinations, and the fallback smarthost",
		a.mailRelaySetCommand(), a.mailRelayListCommand(),
		&cobra.Command{
			Use: "remove DESTINATION", Short: "Send mail for a destination by the usual route again",
			Args: exactly("DESTINATION"),
			RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
				if err := c.RemoveMailRelay(ctx, args[0]); err != nil {
					return err
				}
				return a.deleted("relay", args[0])
			}),
		})
}

func (a *app) mailRelaySetCommand() *cobra.Command {
	var url, user, passwordFile, spfInclude string
	c := &cobra.Command{
		Use: "set DESTINATION", Short: "Send mail for a provider or a domain through a smarthost",
		Args: exactly("DESTINATION"),
		Long: `Send the mail for one destination through a smarthost (SMTP relay). It applies to
all mail domains, and to queued mail. DESTINATION is one of:

  a provider   every domain that it hosts, by MX record: google, microsoft,
               yahoo, apple, orange, free or gmx
  a domain     itself, and every domain whose mail server has a name in it
  fallback     any mail that a receiver has refused from the usual route`,
	}
	f := c.Flags()
	f.StringVar(&url, "relay", "",
		"smarthost `URL`: smtps://HOST (port 465) or smtp://HOST (587), with an optional port")
	f.StringVar(&user, "user", "", "user `NAME` at the smarthost")
	f.StringVar(&passwordFile, "password-file", "", "read the smarthost password from `FILE` (\"-\" for standard input)")
	f.StringVar(&spfInclude, "spf-include", "",
		"`DOMAIN` to include in the SPF records, as given by the smarthost's provider")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		relay, err := outbound.ParseRelay(url, user, "")
		if err != nil {
			return usage("--relay: %w", err)
		}
		if passwordFile != "" {
			relay.Password, err = a.readSecret(passwordFile)
			if err != nil {
				return err
			}
		}
		r := mta.DestinationRelay{Destination: args[0], Relay: *relay, SPFInclude: spfInclude}
		if err := client.SetMailRelay(ctx, r); err != nil {
			return err
		}
		r.Relay.Password = ""
		return a.show(r, func(w io.Writer) {
			fmt.Fprintf(w, "The relay for %s is %s.\n", r.Destination, relay.URL())
			fmt.Fprintln(w, `"grange mail check" tries it, and prints the SPF records that it needs.`)
		})
	})
	return c
}

func (a *app) mailRelayListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the smarthosts for single destinations", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			all, err := c.MailRelays(ctx)
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "DESTINATION\tRELAY\tUSER\tSPF INCLUDE")
				for _, r := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.Destination, r.Relay.URL(), cmp.Or(r.Relay.User, "-"),
						cmp.Or(r.SPFInclude, "-"))
				}
			})
		}),
	}
}
