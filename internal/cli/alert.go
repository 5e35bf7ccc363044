package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/ops/alert"
	"grange/internal/ops/health"
)

func (a *app) alertCommand() *cobra.Command {
	return a.onNode(group("alert", "Manage alert targets and weekly reports",
		a.alertAddCommand(), a.alertListCommand(), a.alertTestCommand(), a.alertRemoveCommand()))
}

func (a *app) alertAddCommand() *cobra.Command {
	var s alert.TargetSettings
	var urlFile, secretFile string
	c := &cobra.Command{
		Use:   "add CHANNEL NAME",
		Short: "Add an alert target: webhook, ntfy, matrix or mail", Args: exactly("CHANNEL", "NAME"),
		Long: `Add an alert target. CHANNEL is webhook, ntfy, matrix or mail. A target gets one
message when a problem starts, one when it is resolved, and a report every
Monday.

Secrets are read from files, or from standard input with "-". If the URL itself
is secret, use --url-file. A mail target without a URL uses the cluster's own
mail server.`,
	}
	f := c.Flags()
	f.StringVar(&s.URL, "url", "", "`URL` of the webhook, ntfy topic, Matrix homeserver or SMTP relay")
	f.StringVar(&urlFile, "url-file", "", "read the URL from `FILE`")
	f.StringVar(&secretFile, "secret-file", "", "read the token, password or webhook signing key from `FILE`")
	f.StringVar(&s.User, "user", "", "user `NAME` for the SMTP relay or ntfy")
	f.StringVar(&s.From, "from", "", "sender `ADDRESS` of alert mail")
	f.StringVar(&s.To, "to", "", "Matrix room or comma-separated email addresses of the `RECIPIENTS`")
	f.StringVar(&s.Language, "language", "en", "`LANGUAGE` of the messages, such as fr")
	f.BoolVar(&s.NoLetter, "no-letter", false, "do not send the weekly report")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) (err error) {
		s.Channel, s.Name = alert.Channel(args[0]), args[1]
		if s.URL != "" && urlFile != "" || s.URL+urlFile == "" && s.Channel != alert.Mail {
			return usage("say where messages go, with either --url or --url-file")
		}
		for value, file := range map[*string]string{&s.URL: urlFile, &s.Secret: secretFile} {
			if file == "" {
				continue
			}
			if *value, err = a.readSecret(file); err != nil {
				return err
			}
		}
		t, err := client.AddAlertTarget(ctx, s)
		if err != nil {
			return err
		}
		return a.show(t, func(w io.Writer) {
			fmt.Fprintf(w, "Alerts go to %s from now on. Try it: grange alert test %s\n", t.Name, t.Name)
		})
	})
	return c
}

func (a *app) alertListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List alert targets and the alerts of the last 30 days", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			l, err := c.Alerts(ctx)
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) { writeAlerts(w, l) })
		}),
	}
}

func writeAlerts(w io.Writer, l admin.AlertList) {
	fmt.Fprintln(w, "NAME\tCHANNEL\tWHERE\tLANGUAGE\tLETTER\tFAILURE")
	for _, t := range l.Targets {
		failure := "-"
		if t.Failure != nil {
			failure = t.Failure.Text
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%t\t%s\n", t.Name, t.Channel, strings.TrimSpace(t.Server+" "+t.To), t.Language,
			t.Letter, failure)
	}
	if len(l.Troubles) > 0 {
		fmt.Fprintln(w, "\nBEGAN\tLASTED\tTROUBLE")
	}
	for _, t := range l.Troubles {
		lasted := "still open"
		if t.Ended != nil {
			lasted = health.Span(t.Ended.Sub(t.Began))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", day(t.Began), lasted, t.Finding.Text)
	}
}

func (a *app) alertTestCommand() *cobra.Command {
	var test admin.AlertTest
	c := &cobra.Command{
		Use: "test NAME", Short: "Send a test message to an alert target from this node", Args: exactly("NAME"),
		Long: `Send a test message to an alert target from this node. For mail through the
cluster's own queue, the command waits up to 10 seconds for the first attempt.
It fails if the message is refused, and says so if the message is still queued.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			result, err := c.TestAlertTarget(ctx, args[0], test)
			if err != nil {
				return err
			}
			if result.Queued {
				return a.show(map[string]string{"sent": "", "queued": args[0], "reason": result.Words}, func(w io.Writer) {
					fmt.Fprintf(w, "The message for %s is queued, and has not left yet: %s.\nSee \"grange mail queue\".\n", args[0],
						cmp.Or(result.Words, "its first attempt has not ended"))
				})
			}
			return a.show(map[string]string{"sent": args[0]}, func(w io.Writer) {
				fmt.Fprintf(w, "The server of %s took the message. Look whether it has arrived.\n", args[0])
			})
		}),
	}
	c.Flags().BoolVar(&test.Letter, "letter", false, "send the current weekly report instead")
	return c
}

func (a *app) alertRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove an alert target", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.RemoveAlertTarget(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("target", args[0])
		}),
	}
}
