package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) webhookCommand() *cobra.Command {
	return a.onNode(group("webhook", "Manage webhooks for bucket event notifications",
		a.webhookSetCommand(), a.webhookListCommand(), a.webhookDeleteCommand()))
}

func (a *app) webhookSetCommand() *cobra.Command {
	var n admin.NewWebhook
	var sign bool
	var secretFile string
	c := &cobra.Command{
		Use: "set NAME --url URL", Short: "Create or replace a webhook",
		Args: exactly("NAME"),
		Long: `Create or replace a webhook. Buckets of the allowed accounts refer to it in
their notification configuration by the printed ARN. Those accounts can send
events that the receiver will trust, so allow only the ones that need it. Every
node must be able to reach the URL.

With --sign, messages are signed according to standardwebhooks.com, and the
secret is printed once.`,
	}
	c.Flags().StringVar(&n.URL, "url", "", "`URL` that events are posted to")
	c.Flags().StringArrayVar(&n.Accounts, "account", nil,
		"`ACCOUNT` that may use the webhook, or \"*\" (repeatable; default: unchanged, or all)")
	c.Flags().BoolVar(&sign, "sign", false, "sign messages with a new secret")
	c.Flags().StringVar(&secretFile, "secret-file", "", "sign messages with the secret in `FILE`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		switch {
		case n.URL == "":
			return usage("--url is missing: it is where events are posted to")
		case sign && secretFile != "":
			return usage("use --sign for a new secret, or --secret-file for one that exists")
		case sign:
			n.Secret = "new"
		case secretFile != "":
			secret, err := a.readSecretWord(secretFile)
			if err != nil {
				return err
			}
			n.Secret = secret
		}
		w, err := client.SetWebhook(ctx, args[0], n)
		if err != nil {
			return err
		}
		return a.show(w, func(out io.Writer) {
			fmt.Fprintf(out, "webhook\t%s\nurl\t%s\narn\t%s\naccounts\t%s\n", w.Name, w.URL, w.ARN, webhookAccounts(w))
			if w.Secret != "" {
				fmt.Fprintf(out, "secret\t%s\n", w.Secret)
			}
		})
	})
	return c
}

// webhookAccounts shows whose buckets may have the webhook told.
func webhookAccounts(w admin.Webhook) string {
	if len(w.Accounts) == 0 {
		return "(undecided)"
	}
	return strings.Join(w.Accounts, ",")
}

func (a *app) webhookListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List webhooks", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			webhooks, err := c.Webhooks(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.WebhookList{Webhooks: webhooks}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tSIGNED\tACCOUNTS\tARN\tURL")
				for _, x := range webhooks {
					fmt.Fprintf(w, "%s\t%t\t%s\t%s\t%s\n", x.Name, x.Sign, webhookAccounts(x), x.ARN, x.URL)
				}
			})
		}),
	}
}

func (a *app) webhookDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Short: "Delete a webhook and its queued events", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.DeleteWebhook(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("webhook", args[0])
		}),
	}
}
