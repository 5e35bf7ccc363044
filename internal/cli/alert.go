package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/ops/alert"
)

func (a *app) alertCommand() *cobra.Command {
	return a.onNode(group("alert", "Say who is told of trouble, and gets the weekly letter",
		a.alertAddCommand(), a.alertListCommand(), a.alertTestCommand(), a.alertRemoveCommand()))
}

func (a *app) alertAddCommand() *cobra.Command {
	var s alert.TargetSettings
	var urlFile, secretFile string
	c := &cobra.Command{
		Use: "add CHANNEL NAME", Short: "Add a target: webhook, ntfy, matrix or mail", Args: exactly("CHANNEL", "NAME"),
		Long: "A target gets one message when a trouble begins, one when it is over, and a letter each Monday.\n" +
			"Secrets are read from files, or from standard input with \"-\". Where the URL itself is the secret, use\n" +
			"--url-file. Mail without a URL goes through the cluster's own mail server.",
		Example: "  grange alert add ntfy phone --url-file topic.txt --language fr\n" +
			"  grange alert add matrix room --url https://matrix.example.org --to '#ops:example.org' --secret-file -\n" +
			"  grange alert add mail board --url smtps://mail.example.org --user cloud --secret-file password.txt \\\n" +
			"    --from cloud@example.org --to ada@example.org,bob@example.org",
	}
	f := c.Flags()
	f.StringVar(&s.URL, "url", "", "`URL` of the webhook, the topic, the homeserver or the mail relay")
	f.StringVar(&urlFile, "url-file", "", "`FILE` with the URL, instead of --url")
	f.StringVar(&secretFile, "secret-file", "", "`FILE` with the token, the password, or the key that signs for a webhook")
	f.StringVar(&s.User, "user", "", "`NAME` to log in with at the relay or at ntfy")
	f.StringVar(&s.From, "from", "", "`ADDRESS` that mail comes from")
	f.StringVar(&s.To, "to", "", "`WHOM` to tell: a room of Matrix, or mail addresses with commas between them")
	f.StringVar(&s.Language, "language", "en", "`CODE` of the language of the messages, such as fr")
	f.BoolVar(&s.NoLetter, "no-letter", false, "send no weekly letter")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) (err error) {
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
		Use: "list", Short: "List the targets, and the troubles of the last 30 days", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
			lasted = admin.Span(t.Ended.Sub(t.Began))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", day(t.Began), lasted, t.Finding.Text)
	}
}

func (a *app) alertTestCommand() *cobra.Command {
	var test admin.AlertTest
	c := &cobra.Command{
		Use: "test NAME", Short: "Send a target a message from this node", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.TestAlertTarget(ctx, args[0], test); err != nil {
				return err
			}
			return a.show(map[string]string{"sent": args[0]}, func(w io.Writer) {
				fmt.Fprintf(w, "The server of %s took the message. Look whether it has arrived.\n", args[0])
			})
		}),
	}
	c.Flags().BoolVar(&test.Letter, "letter", false, "send the weekly letter as it would be now")
	return c
}

func (a *app) alertRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove a target", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.RemoveAlertTarget(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("target", args[0])
		}),
	}
}
