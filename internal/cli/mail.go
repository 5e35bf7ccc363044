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
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtasts"
	"grange/internal/mail/mta/outbound"
)

func (a *app) mailCommand() *cobra.Command {
	return a.onNode(group("mail", "Manage mail domains, addresses and the outbound queue",
		group("domain", "Manage mail domains",
			a.mailDomainAddCommand(), a.mailDomainListCommand(), a.mailExitCommand(), a.mailSTSCommand(),
			a.mailRotateCommand(),
			a.mailRemoveCommand("domain", "Remove a domain that has no addresses", (*adminclient.Client).RemoveMailDomain)),
		group("address", "Manage email addresses and aliases",
			a.mailAddressAddCommand(), a.mailAddressListCommand(), a.mailAddressSetCommand(),
			a.mailRemoveCommand("address",
				"Remove an address; it is never given to anyone else", (*adminclient.Client).RemoveMailAddress)),
		a.mailTestCommand(), a.mailReportsCommand(),
		a.mailCheckCommand(), a.mailQueueCommand(), a.mailTraceCommand(), a.mailLimitsCommand(),
		a.mailRelayCommand(),
		a.mailSelectionCommand("retry", "Retry queued mail now", "Trying", (*adminclient.Client).RetryMail),
		a.mailSelectionCommand("drop", "Delete queued mail without sending a bounce", "Dropped",
			(*adminclient.Client).DropMail),
		a.mailAllowCommand(),
		a.mailStopCommand("stop", "Hold a person's outgoing mail in the queue", true),
		a.mailStopCommand("resume", "Release a person's held mail and resume sending", false),
	))
}

func mailOwnerFlags(c *cobra.Command, o *admin.MailOwner) {
	c.Flags().StringVar(&o.Person, "person", "", "`PERSON` who owns it")
	c.Flags().StringVar(&o.Group, "group", "", "`GROUP` that owns it")
}

func mailOwner(o admin.MailOwner) string {
	if o.Group != "" {
		return "the group " + o.Group
	}
	return cmp.Or(o.Person, "the association")
}

func (a *app) showMailDomain(d admin.MailDomain, err error) error {
	if err != nil {
		return err
	}
	return a.show(d, func(w io.Writer) {
		fmt.Fprintf(w, "The mail of %s leaves %s. The domain needs these DNS records:\n\n", d.Name, mailExit(d.Exit))
		for _, r := range d.Records {
			fmt.Fprintln(w, r)
		}
		fmt.Fprintln(w, "\n\"grange mail check\" tells which are still missing.")
	})
}

func mailExit(e mta.Exit) string {
	var parts []string
	for _, p := range [][2]string{
		{"from ", strings.Join(e.Nodes, " or ")}, {"at ", e.Source}, {"as ", e.Host}, {"through ", e.Relay.URL()},
	} {
		if p[1] != "" {
			parts = append(parts, p[0]+p[1])
		}
	}
	return cmp.Or(strings.Join(parts, " "), "by the default exit")
}

func (a *app) mailDomainAddCommand() *cobra.Command {
	var o admin.MailOwner
	c := &cobra.Command{
		Use: "add DOMAIN", Short: "Add a mail domain and print its DNS records", Args: exactly("DOMAIN"),
		Long: `Add a mail domain and print the DNS records that it needs. The domain belongs to
the association unless you name a person or group, who can then add addresses to
it.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.showMailDomain(c.AddMailDomain(ctx, admin.NewMailDomain{Name: args[0], MailOwner: o}))
		}),
	}
	mailOwnerFlags(c, &o)
	return c
}

func (a *app) mailDomainListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List mail domains", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			all, err := c.MailDomains(ctx)
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "DOMAIN\tOWNER\tMTA-STS\tMAIL LEAVES")
				for _, d := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", d.Name, mailOwner(d.MailOwner), d.STS, mailExit(d.Exit))
				}
			})
		}),
	}
}

func (a *app) mailExitCommand() *cobra.Command {
	var e mta.Exit
	var relay, user, passwordFile string
	var reset bool
	c := &cobra.Command{
		Use:   "exit DOMAIN",
		Short: "Set a domain's outbound route: node, source address or smarthost", Args: exactly("DOMAIN"),
		Long: `Set the route by which a domain's outgoing mail leaves: through certain nodes,
from a source address such as a tunnel's, or through a smarthost (SMTP relay).
The flags replace the whole route.

By default a domain uses the route of the association's first domain. If that
has none, every node delivers directly.`,
	}
	f := c.Flags()
	f.StringSliceVar(&e.Nodes, "node", nil, "`NODE` that may send (repeatable)")
	f.StringVar(&e.Source, "source", "", "source `IP` address to send from, such as a tunnel's")
	f.StringVar(&e.Host, "host", "", "`HOST` name of the address that other servers see (default: mail.host)")
	f.StringVar(&relay, "relay", "",
		"smarthost `URL`: smtps://HOST (port 465) or smtp://HOST (587), with an optional port")
	f.StringVar(&user, "user", "", "user `NAME` at the smarthost")
	f.StringVar(&passwordFile, "password-file", "", "read the smarthost password from `FILE` (\"-\" for standard input)")
	f.StringVar(&e.SPFInclude, "spf-include", "",
		"`DOMAIN` to include in the SPF record, as given by the smarthost's provider")
	f.BoolVar(&reset, "default", false, "reset to the default route")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) (err error) {
		if reset == (len(e.Nodes) > 0 || e.Host+relay != "") {
			return usage("say either --default, or at least one of --node, --host and --relay")
		}
		password := ""
		if passwordFile != "" {
			if password, err = a.readSecret(passwordFile); err != nil {
				return err
			}
		}
		if relay+user != "" {
			if e.Relay, err = outbound.ParseRelay(relay, user, password); err != nil {
				return usage("--relay: %w", err)
			}
		}
		return a.showMailDomain(client.ChangeMailDomain(ctx, args[0], admin.MailDomainChange{Exit: &e}))
	})
	return c
}

func (a *app) mailSTSCommand() *cobra.Command {
	return &cobra.Command{
		Use: "mta-sts DOMAIN MODE", Short: "Set a domain's MTA-STS mode: enforce, testing or none",
		Args: exactly("DOMAIN", "MODE"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.showMailDomain(c.ChangeMailDomain(ctx, args[0], admin.MailDomainChange{STS: mtasts.Mode(args[1])}))
		}),
	}
}

func (a *app) mailRotateCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rotate-key DOMAIN",
		Short: "Rotate a domain's DKIM key; the new key signs once it is in DNS", Args: exactly("DOMAIN"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.showMailDomain(c.ChangeMailDomain(ctx, args[0], admin.MailDomainChange{RotateKey: true}))
		}),
	}
}

func (a *app) mailRemoveCommand(
	what, short string, remove func(*adminclient.Client, context.Context, string) error,
) *cobra.Command {
	return &cobra.Command{
		Use: "remove " + strings.ToUpper(what), Short: short, Args: exactly(strings.ToUpper(what)),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := remove(c, ctx, args[0]); err != nil {
				return err
			}
			return a.deleted(what, args[0])
		}),
	}
}

func mailAddressFlags(c *cobra.Command, s *admin.MailAddress) {
	c.Flags().StringSliceVar(&s.Forward, "forward", nil, "forward mail to `ADDRESS` (repeatable)")
	c.Flags().BoolVar(&s.MembersOnly, "members-only", false, "accept mail only from members of the group")
}

func mailRecipients(s admin.MailAddress) string {
	all := s.Forward
	if s.MailOwner != (admin.MailOwner{}) {
		all = append([]string{mailOwner(s.MailOwner)}, all...)
	}
	if s.MembersOnly {
		all[0] += " (from members only)"
	}
	return strings.Join(all, ", ")
}

func (a *app) mailAddressAddCommand() *cobra.Command {
	var s admin.MailAddress
	c := &cobra.Command{
		Use: "add ADDRESS", Short: "Add an address for a person or group, or a forwarding alias", Args: exactly("ADDRESS"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) (err error) {
			s.Address = args[0]
			if s, err = c.AddMailAddress(ctx, s); err != nil {
				return err
			}
			return a.show(s, func(w io.Writer) { fmt.Fprintf(w, "Mail for %s goes to %s.\n", s.Address, mailRecipients(s)) })
		}),
	}
	mailOwnerFlags(c, &s.MailOwner)
	mailAddressFlags(c, &s)
	return c
}

func (a *app) mailAddressSetCommand() *cobra.Command {
	var s admin.MailAddress
	c := &cobra.Command{
		Use: "set ADDRESS", Short: "Change an address's forwarding or allowed senders", Args: exactly("ADDRESS"),
	}
	mailAddressFlags(c, &s)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		var ch admin.MailAddressChange
		ifGiven(c, "forward", &ch.Forward, s.Forward)
		ifGiven(c, "members-only", &ch.MembersOnly, s.MembersOnly)
		if ch == (admin.MailAddressChange{}) {
			return usage("say what changes, with --forward or --members-only")
		}
		if err := client.ChangeMailAddress(ctx, args[0], ch); err != nil {
			return err
		}
		return a.show(ch, func(w io.Writer) { fmt.Fprintf(w, "Changed %s.\n", args[0]) })
	})
	return c
}

func (a *app) mailAddressListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list [DOMAIN]", Short: "List email addresses", Args: optional("DOMAIN"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			all, err := c.MailAddresses(ctx, cmp.Or(args...))
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "ADDRESS\tGOES TO")
				for _, s := range all {
					fmt.Fprintf(w, "%s\t%s\n", s.Address, mailRecipients(s))
				}
			})
		}),
	}
}

// optional takes one argument or none.
func optional(name string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return exactly(name)(c, args)
	}
}
