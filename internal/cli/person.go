package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
)

func (a *app) personCommand() *cobra.Command {
	return a.onNode(identityGroup("person", "Manage the people who sign in: members and administrators",
		a.personCreateCommand(), a.personInviteCommand(), a.personListCommand(), a.personShowCommand(),
		a.personOverviewCommand(), a.personUpdateCommand(), a.personRecoverCommand(), a.personSuspendCommand(),
		a.personStateCommand("reinstate", "Reinstate a suspended or closed person", "active"),
		a.personStateCommand("close", "Close a person's account; the data is kept for the retention period", "leaving"),
		a.handOverCommand("person"),
		a.personEraseCommand(), a.personExportCommand(), a.personInvitationsCommand(), a.personRequestsCommand(),
		a.personRulesCommand(), a.personGrantsCommand()))
}

func (a *app) personCreateCommand() *cobra.Command {
	var n admin.NewPerson
	var passwordFile, quota string
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a person",
		Args:  exactly("NAME"),
		Long: `Create a person. With --password-file, set the first password. Otherwise send
the printed link, where the person chooses one. To let people choose their own
username, use "grange person invite".`,
	}
	f := c.Flags()
	f.StringVar(&n.Title, "title", "", "display `NAME`, such as \"Ada Lovelace\"")
	f.StringVar(&n.Email, "email", "", "email `ADDRESS`")
	f.StringVar(&n.Language, "language", "", "console `LANGUAGE`, such as fr")
	f.StringArrayVar(&n.Groups, "group", nil, "add the person to `GROUP` (repeatable)")
	f.StringVar(&quota, "quota", "", "storage quota, a `SIZE` such as 50GB (default: unlimited)")
	f.StringVar(&n.Account, "account", "", "give the person this existing `ACCOUNT`")
	f.StringVar(&passwordFile, "password-file", "", "read the first password from `FILE` (\"-\" for standard input)")
	f.BoolVar(&n.Administrator, "administrator", false, "make the person an administrator")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		n.Name = args[0]
		var err error
		if n.BytesMax, err = parseQuota(quota); err != nil {
			return err
		}
		if passwordFile != "" {
			if n.Password, err = a.readSecret(passwordFile); err != nil {
				return err
			}
		}
		p, err := client.CreatePerson(ctx, n)
		if err != nil || n.Password != "" {
			return errors.Join(err, a.showPerson(p, err))
		}
		link, err := client.RecoverPerson(ctx, p.ID, admin.RecoverPerson{})
		if err != nil {
			return err
		}
		return a.showLink(link, p.Name+" chooses a password at this address")
	})
	return c
}

// parseQuota reads a size, "" for none.
func parseQuota(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	n, err := config.ParseSize(text)
	if err != nil {
		return 0, usage("--quota: %w", err)
	}
	return int64(n), nil
}

// readSecret reads the first line of a file, - for standard input.
func (a *app) readSecret(file string) (string, error) {
	line, err := a.readSecretLine(file)
	if err == nil && line == "" {
		return "", usage("%s has no password in its first line", file)
	}
	return line, err
}

func (a *app) showPerson(p admin.Person, err error) error {
	if err != nil {
		return nil //nolint:nilerr // the caller tells it
	}
	return a.show(p, func(w io.Writer) {
		fmt.Fprintf(w, "person\t%s\nid\t%s\nstate\t%s\ngroups\t%s\n", p.Name, p.ID, p.State, strings.Join(p.Groups, " "))
		for _, row := range []struct{ name, value string }{
			{"reason", p.Reason},
			{"name", p.Title},
			{"email", p.Email},
			{"language", p.Language},
			{"logs in by", waysIn(p)},
			{"recovery code", p.RecoveryCode},
		} {
			if row.value != "" {
				fmt.Fprintf(w, "%s\t%s\n", row.name, row.value)
			}
		}
		if p.RecoveryCode != "" {
			fmt.Fprintf(
				w,
				"\nThe recovery code is shown once. Give it to %s: it opens her account, and what only she can read, "+
					"when all else\nis lost.\n",
				p.Name,
			)
		}
	})
}

// waysIn tells by what a person logs in.
func waysIn(p admin.Person) string {
	var ways []string
	if p.Password {
		ways = append(ways, "password")
	}
	if p.Codes {
		ways = append(ways, "and codes")
	}
	if p.Passkeys > 0 {
		ways = append(ways, fmt.Sprintf("%d passkeys", p.Passkeys))
	}
	return strings.Join(ways, " ")
}

func (a *app) showLink(l admin.PersonLink, what string) error {
	return a.show(l, func(w io.Writer) {
		fmt.Fprintf(w, "%s, once, until %s:\n\n  %s\n", what, l.Ends.Local().Format("2 January 15:04"), l.URL)
		if strings.HasPrefix(l.URL, "/") {
			fmt.Fprint(
				w,
				"\nThis node shows no pages for people: set console.listen, and put the node's address before the link.\n",
			)
		}
	})
}

func (a *app) personInviteCommand() *cobra.Command {
	var n admin.NewPersonInvitation
	var quota string
	c := &cobra.Command{
		Use: "invite", Short: "Create an invitation link", Args: exactly(),
	}
	f := c.Flags()
	f.StringVar(&n.Note, "note", "", "`TEXT` to remind you who the invitation is for")
	f.StringArrayVar(&n.Groups, "group", nil, "add the new member to `GROUP` (repeatable)")
	f.StringVar(
		&quota,
		"quota",
		"",
		"storage quota, a `SIZE` such as 50GB; 0 for unlimited (default: see \"person rules\")",
	)
	f.IntVar(&n.Days, "days", 0, "`DAYS` for which the link is valid (default 14)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		if quota != "" {
			bytes, err := parseQuota(quota)
			if err != nil {
				return err
			}
			n.BytesMax = &bytes
		}
		i, err := client.InvitePerson(ctx, n)
		if err != nil {
			return err
		}
		return a.showLink(admin.PersonLink{ID: i.ID, URL: i.URL, Ends: i.Ends}, "Somebody new joins at this address")
	})
	return c
}

func (a *app) personListCommand() *cobra.Command {
	var prefix string
	c := &cobra.Command{
		Use: "list", Short: "List people", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			people, err := c.People(ctx, prefix)
			if err != nil {
				return err
			}
			return a.show(admin.PersonList{People: people}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tTITLE\tSTATE\tGROUPS\tSINCE")
				for _, p := range people {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", p.Name, p.Title, p.State, strings.Join(p.Groups, " "), day(p.Created))
				}
			})
		}),
	}
	c.Flags().StringVar(&prefix, "prefix", "", "list only names that start with `PREFIX`")
	return c
}

func (a *app) personShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show PERSON", Short: "Show a person", Args: exactly("PERSON"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			p, err := c.Person(ctx, args[0])
			return errors.Join(err, a.showPerson(p, err))
		}),
	}
}

func (a *app) personUpdateCommand() *cobra.Command {
	var name, title, email, language string
	var administrator, confirm bool
	c := &cobra.Command{
		Use:   "update PERSON",
		Short: "Update a person's name, email address, language or role", Args: exactly("PERSON"),
	}
	f := c.Flags()
	f.StringVar(&name, "name", "", "new user `NAME`; the old one stays reserved")
	f.StringVar(&title, "title", "", "display `NAME`")
	f.StringVar(&email, "email", "", "email `ADDRESS`")
	f.StringVar(&language, "language", "", "console `LANGUAGE`, such as fr")
	f.BoolVar(
		&administrator,
		"administrator",
		false,
		"make the person an administrator; --administrator=false revokes the role",
	)
	f.BoolVar(&confirm, "confirm", false, "confirm a person invited by a member, who can then invite others")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		ch := admin.PersonChange{Confirm: confirm}
		for flag, to := range map[string]struct {
			field **string
			value *string
		}{
			"name": {&ch.Name, &name}, "title": {&ch.Title, &title}, "email": {&ch.Email, &email},
			"language": {&ch.Language, &language},
		} {
			if f.Changed(flag) {
				*to.field = to.value
			}
		}
		if f.Changed("administrator") {
			ch.Administrator = &administrator
		}
		if ch == (admin.PersonChange{}) {
			return usage("nothing to change: see \"%s --help\"", c.CommandPath())
		}
		p, err := client.ChangePerson(ctx, args[0], ch)
		if err == nil && ch.Administrator != nil && !administrator {
			defer a.tellLeftBehind(ctx, client, args[0])
		}
		return errors.Join(err, a.showPerson(p, err))
	})
	return c
}

func (a *app) personRecoverCommand() *cobra.Command {
	var keyFile string
	c := &cobra.Command{
		Use:   "recover PERSON",
		Short: "Create a password reset link",
		Args:  exactly("PERSON"),
		Long: `Create a link at which a person sets a new password. The reset removes the old
password, passkeys and two-factor authentication (2FA), and ends all sessions.

Private mail and calendars stay encrypted until they are unlocked with the
person's recovery code or old password, or with the association's recovery key
given in --recovery-key-file.`,
	}
	c.Flags().StringVar(&keyFile, "recovery-key-file", "",
		"read the association's recovery key from `FILE` (\"-\" for standard input)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		var o admin.RecoverPerson
		if keyFile != "" {
			var err error
			if o.RecoveryKey, err = a.readSecret(keyFile); err != nil {
				return err
			}
		}
		link, err := client.RecoverPerson(ctx, args[0], o)
		if err != nil {
			return err
		}
		return a.showLink(link, args[0]+" chooses a new password at this address")
	})
	return c
}

func (a *app) personStateCommand(verb, short, state string) *cobra.Command {
	return &cobra.Command{
		Use: verb + " PERSON", Short: short, Args: exactly("PERSON"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			p, err := c.ChangePerson(ctx, args[0], admin.PersonChange{State: &state})
			if err == nil && state != "active" {
				defer a.tellLeftBehind(ctx, c, args[0])
			}
			if err == nil && state == "leaving" {
				defer a.printHoldings(ctx, c, "person", args[0], "Others lose these. Hand them over before you revoke anything:")
			}
			return errors.Join(err, a.showPerson(p, err))
		}),
	}
}

func (a *app) personEraseCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "erase PERSON",
		Short: "Permanently delete a closed person's data",
		Args:  exactly("PERSON"),
		Long: `Permanently delete a closed person's key, buckets and sites now, instead of at
the end of the retention period. Close the account first with "grange person
close".`,
	}
	c.Flags().BoolVar(&yes, "yes", false, "confirm; the data cannot be recovered")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if !yes {
			a.printHoldings(ctx, client, "person", args[0], "Others would lose these for good:")
			return usage("all that %s has is deleted for good: say --yes if that is meant", args[0])
		}
		if err := client.ErasePerson(ctx, args[0]); err != nil {
			return err
		}
		defer a.printHoldings(ctx, client, "person", args[0], notErased)
		return a.deleted("person", args[0])
	})
	return c
}

func (a *app) personExportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "export PERSON FILE",
		Short: "Export a person's data as a ZIP file",
		Args:  exactly("PERSON", "FILE"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			f, err := os.OpenFile(args[1], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
			if err != nil {
				return err
			}
			if err := errors.Join(c.ExportPerson(ctx, args[0], f), f.Close()); err != nil {
				return errors.Join(err, os.Remove(args[1])) // it would stand in the way of the next try
			}
			return nil
		}),
	}
}

func (a *app) personInvitationsCommand() *cobra.Command {
	var revoke string
	c := &cobra.Command{
		Use: "invitations", Short: "List or revoke invitations", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			if revoke != "" {
				if err := c.RevokePersonInvitation(ctx, revoke); err != nil {
					return err
				}
				return a.deleted("invitation", revoke)
			}
			all, err := c.PersonInvitations(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.PersonInvitationList{Invitations: all}, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tBY\tNOTE\tENDS\tUSED BY")
				for _, i := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", i.ID, i.By, i.Note, day(i.Ends), i.UsedBy)
				}
			})
		}),
	}
	c.Flags().StringVar(&revoke, "revoke", "", "revoke the invitation with this `ID`")
	return c
}

func (a *app) personRulesCommand() *cobra.Command {
	var invitations, days, auditDays int
	var quota, groupQuota, addressDomain string
	var requests, address bool
	c := &cobra.Command{
		Use: "rules", Short: "Show or set the rules for invitations, quotas, addresses and retention", Args: exactly(),
	}
	f := c.Flags()
	f.IntVar(&invitations, "invitations", 0, "maximum `NUMBER` of open invitations per member")
	f.StringVar(&quota, "quota", "", "quota of new members, a `SIZE` such as 50GB; 0 for unlimited")
	f.StringVar(&groupQuota, "group-quota", "", "quota of new groups, a `SIZE`; 0 for that of new members")
	f.IntVar(&auditDays, "audit-days", 0, "`DAYS` to keep entries of the audit log, at least 30; 0 for ever")
	f.IntVar(&days, "keep-days", 0, "`DAYS` to keep the data of a closed account")
	f.BoolVar(&requests, "requests", false, "allow the public to request an account; --requests=false disables it")
	f.BoolVar(&address, "address", false, "give new members a mail address; --address=false disables it")
	f.StringVar(&addressDomain, "address-domain", "", "`DOMAIN` of those addresses; \"\" for the oldest mail domain")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		var ch admin.PeopleRules
		if f.Changed("invitations") {
			ch.Invitations = &invitations
		}
		if f.Changed("audit-days") {
			ch.AuditDays = &auditDays
		}
		if groupQuota != "" {
			bytes, err := parseQuota(groupQuota)
			if err != nil {
				return err
			}
			ch.GroupBytesMax = &bytes
		}
		if f.Changed("keep-days") {
			ch.KeepDays = &days
		}
		if f.Changed("requests") {
			ch.Requests = &requests
		}
		if f.Changed("address") {
			ch.Address = &address
		}
		if f.Changed("address-domain") {
			ch.AddressDomain = &addressDomain
		}
		if quota != "" {
			bytes, err := parseQuota(quota)
			if err != nil {
				return err
			}
			ch.BytesMax = &bytes
		}
		rules, err := client.PeopleRules(ctx)
		if err == nil && ch != (admin.PeopleRules{}) {
			rules, err = client.ChangePeopleRules(ctx, ch)
		}
		if err != nil {
			return err
		}
		return a.show(rules, func(w io.Writer) {
			fmt.Fprintf(w, "open invitations of a member\t%d\nroom of a new member\t%s\nkept after somebody left\t%d days\n"+
				"strangers can ask\t%t\n", *rules.Invitations, roomOf(*rules.BytesMax), *rules.KeepDays, *rules.Requests)
			fmt.Fprintf(w, "address of a new member\t%s\n", addressRule(rules))
			if rules.GroupBytesMax == nil || rules.AuditDays == nil {
				return // an older server
			}
			fmt.Fprintf(w, "quota of a new group\t%s\n", roomOf(cmp.Or(*rules.GroupBytesMax, *rules.BytesMax)))
			retention := "for ever"
			if *rules.AuditDays > 0 {
				retention = fmt.Sprint(*rules.AuditDays, " days")
			}
			fmt.Fprintf(w, "audit log is kept\t%s\n", retention)
		})
	})
	return c
}

func addressRule(rules admin.PeopleRules) string {
	switch {
	case rules.Address == nil || !*rules.Address: // a node of an earlier release gives none
		return "none"
	case rules.AddressDomain == nil || *rules.AddressDomain == "":
		return "at the oldest mail domain"
	}
	return "at " + *rules.AddressDomain
}

func roomOf(bytesMax int64) string {
	if bytesMax == 0 {
		return "no limit"
	}
	return size(bytesMax)
}

func (a *app) journalCommand() *cobra.Command {
	var person string
	var limit int
	c := &cobra.Command{
		Use: "journal", Short: "Show the audit log", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			j, err := c.Journal(ctx, person, limit)
			if err != nil {
				return err
			}
			return a.show(j, func(w io.Writer) {
				fmt.Fprintln(w, "TIME\tBY\tWHAT\tWHO\tDETAIL")
				for _, e := range j.Entries {
					fmt.Fprintf(
						w,
						"%s\t%s\t%s\t%s\t%s\n",
						e.Time.Local().Format(time.DateTime),
						e.By.Name,
						e.Action,
						e.Name,
						e.Detail,
					)
				}
			})
		}),
	}
	c.Flags().StringVar(&person, "person", "", "show only entries by or about this `PERSON`")
	c.Flags().IntVar(&limit, "max", 50, "maximum `NUMBER` of entries")
	return a.onNode(c)
}

func (a *app) recoveryKeyCommand() *cobra.Command {
	return a.onNode(group("recovery-key", "Manage the association's offline recovery key",
		&cobra.Command{
			Use:   "create",
			Short: "Generate the association's recovery key and print it once",
			Args:  exactly(),
			Long: `Generate a recovery key that can unlock the private data of members who have
lost their credentials. No node stores the private key: print it, and keep it
where two people must agree to use it.

The console asks each member for consent and shows them every use. An earlier
key still unlocks the data of members who consented to it, until they answer for
the new one.`,
			RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
				k, err := c.CreateRecoveryKey(ctx)
				if err != nil {
					return err
				}
				return a.show(k, func(w io.Writer) {
					fmt.Fprintf(
						w,
						"Recovery key of the association, %s:\n\n  %s\n\nPrint this, and keep it on paper. It is shown once, "+
							"and no machine has it.\n",
						time.Now().Format("2 January 2006"),
						k.Key,
					)
				})
			}),
		}))
}
