package cli

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/table"
	"grange/internal/mail/lists"
	"grange/internal/mail/mailbox/migrate"
)

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func (a *app) listSubscribeCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "subscribe LIST ADDRESS...", Short: "Add subscribers without confirmation, or change their delivery",
		Args: atLeast("LIST", "ADDRESS"),
		Long: `Add subscribers without confirmation, and without mailing them. Add only people
who have agreed. Anyone who has unsubscribed is left out, and must subscribe
again by web or mail.

For existing subscribers, this approves a pending request and resumes a delivery
that was paused or disabled by bounces.`,
	}
	digest := c.Flags().Bool("digest", false, "send digests instead of each post")
	paused := c.Flags().Bool("paused", false, "send no mail; the subscriber can still post and read the archive")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		var in admin.NewListSubscribers
		for _, address := range args[1:] {
			in.Subscribers = append(in.Subscribers, lists.NewSubscriber{Address: address, Digest: *digest, Paused: *paused})
		}
		result, err := client.AddListSubscribers(ctx, args[0], in)
		if err != nil {
			return err
		}
		delivery := lists.Delivery{Paused: paused}
		ifGiven(c, "digest", &delivery.Digest, *digest)
		for _, address := range args[1:] {
			optedOut := slices.ContainsFunc(result.OptedOut, func(one string) bool { return strings.EqualFold(one, address) })
			if result.Existing == 0 || optedOut {
				continue
			}
			if err := client.ChangeListSubscriber(ctx, args[0], address, delivery); err != nil {
				return err
			}
		}
		return a.show(result, func(w io.Writer) {
			fmt.Fprintf(w, "Added %d and updated %d.\n", result.Added, result.Existing)
			for _, address := range result.OptedOut {
				fmt.Fprintf(w, "Left out %s, who has unsubscribed.\n", address)
			}
		})
	})
	return c
}

func (a *app) listUnsubscribeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "unsubscribe LIST ADDRESS...", Short: "Remove subscribers, or decline their requests",
		Args: atLeast("LIST", "ADDRESS"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			in := admin.ListAddresses{Addresses: args[1:]}
			if err := c.RemoveListSubscribers(ctx, args[0], in); err != nil {
				return err
			}
			return a.show(in, func(w io.Writer) { fmt.Fprintf(w, "Removed %s.\n", strings.Join(in.Addresses, ", ")) })
		}),
	}
}

func (a *app) listSubscribersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "subscribers LIST", Short: "List the subscribers of a mailing list", Args: exactly("LIST"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			all, err := c.ListSubscribers(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "ADDRESS\tNAME\tSTATUS\tDIGEST\tFOLLOWS\tLAST BOUNCE")
				for _, s := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", cmp.Or(s.Address, "none ("+s.Key+")"), printable(s.Name),
						s.Status, yesOrNo(s.Digest), yesOrNo(s.Follows), s.BounceReason)
				}
			})
		}),
	}
}

func (a *app) listExportCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "export LIST", Short: "Print a mailing list's subscribers as CSV, or its archive as mbox",
		Args: exactly("LIST"),
	}
	subscribers := c.Flags().Bool("subscribers", false, "print the subscribers as CSV")
	archive := c.Flags().Bool("archive", false, "print the archive as mbox (mboxrd)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		switch {
		case *subscribers == *archive:
			return usage("say either --subscribers or --archive")
		case *subscribers:
			return exportListSubscribers(ctx, client, args[0], a.out)
		}
		return exportListArchive(ctx, client, args[0], bufio.NewWriter(a.out))
	})
	return c
}

// exportListSubscribers leaves out who has no address, and who waits for approval: an import would admit them.
func exportListSubscribers(ctx context.Context, c *adminclient.Client, list string, w io.Writer) error {
	all, err := c.ListSubscribers(ctx, list)
	if err != nil {
		return err
	}
	rows := [][]string{{"email", "name", "digest", "no_mail"}}
	for _, s := range all {
		if s.Address != "" && s.Status != lists.Awaiting {
			rows = append(rows, []string{s.Address, s.Name, yesOrNo(s.Digest), yesOrNo(s.Status != lists.Active)})
		}
	}
	return table.Write(w, table.Plain, rows)
}

func exportListArchive(ctx context.Context, c *adminclient.Client, list string, w *bufio.Writer) error {
	for after := ""; ; {
		page, err := c.ListArchive(ctx, list, after)
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			content, err := c.ArchivedListMessage(ctx, list, m.ID)
			if err != nil {
				return fmt.Errorf("download message %s: %w", m.ID, err)
			}
			err = migrate.WriteMboxMessage(w, m.Date, content)
			_ = content.Close() // it is only read
			if err != nil {
				return err
			}
		}
		if page.Next == "" {
			return nil
		}
		after = page.Next
	}
}
