package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/mail/mta"
)

func (a *app) mailAllowCommand() *cobra.Command {
	add := a.mailAllowChangeCommand("add", "Accept mail from an address, a domain or a client network",
		(*adminclient.Client).AllowMailSender)
	return group("allow", "Manage the allow list for incoming mail",
		add,
		&cobra.Command{
			Use: "list", Short: "Show the allow list", Args: exactly(),
			RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
				return a.showMailAllowed(c.MailAllowList(ctx))
			}),
		},
		a.mailAllowChangeCommand("remove", "Remove an entry from the allow list", (*adminclient.Client).DisallowMailSender),
	)
}

func (a *app) mailAllowChangeCommand(
	name, short string, change func(*adminclient.Client, context.Context, mta.AllowEntry) ([]mta.AllowEntry, error),
) *cobra.Command {
	c := &cobra.Command{Use: name + " SENDER", Short: short, Args: exactly("SENDER")}
	forwarder := c.Flags().Bool("forwarder", false,
		"the domain is a mailing list's or forwarder's; matches its mail from any author")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		entry := mta.AllowEntry{Value: args[0]}
		if *forwarder {
			entry.Kind = mta.AllowForwarder
		}
		return a.showMailAllowed(change(client, ctx, entry))
	})
	return c
}

func (a *app) showMailAllowed(all []mta.AllowEntry, err error) error {
	if err != nil {
		return err
	}
	return a.show(all, func(w io.Writer) {
		fmt.Fprintln(w, "KIND\tSENDER")
		for _, e := range all {
			fmt.Fprintf(w, "%s\t%s\n", e.Kind, e.Value)
		}
	})
}
