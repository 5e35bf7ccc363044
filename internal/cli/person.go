package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/node/config"
)

func (a *app) personCommand() *cobra.Command {
	return a.onNode(group("person", "Manage the members of the association",
		a.personCreateCommand(), a.personInviteCommand(), a.personListCommand(), a.personShowCommand(),
		a.personUpdateCommand(), a.personRecoverCommand(),
		a.personStateCommand("suspend", "Keep a person from everything, on all nodes at once", "suspended"),
		a.personStateCommand("reinstate", "Let a person in again who was suspended or has left", "active"),
		a.personStateCommand("close", "End everything that a person has open; her things are kept for a time", "leaving"),
		a.personEraseCommand(), a.personExportCommand(), a.personInvitationsCommand(), a.personRequestsCommand(),
		a.personRulesCommand(), a.personGrantsCommand()))
}

func (a *app) personCreateCommand() *cobra.Command {
	var n admin.NewPerson
	var passwordFile, quota string
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Make a person",
		Args:  exactly("NAME"),
		Long: "Create makes a person at once. With --password-file she logs in with that password; without it, send her " +
			"the link that is\nshown, where she chooses one. To let somebody choose her own name, use \"grange person invite\".",
	}
	f := c.Flags()
	f.StringVar(&n.Title, "title", "", "`NAME` as people write it, such as \"Ada Lovelace\"")
	f.StringVar(&n.Email, "email", "", "her mail `ADDRESS`")
	f.StringVar(&n.Language, "language", "", "`LANGUAGE` of the pages for her, such as fr")
	f.StringArrayVar(&n.Groups, "group", nil, "`GROUP` that she belongs to; may be repeated")
	f.StringVar(&quota, "quota", "", "how much she may store, such as 50GB (default: no limit)")
	f.StringVar(&n.Account, "account", "", "`ACCOUNT` that is there already, and is to be hers")
	f.StringVar(&passwordFile, "password-file", "", "`FILE` with her first password, - for standard input")
	f.BoolVar(&n.Administrator, "administrator", false, "she looks after the cluster and all people")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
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
		Use: "invite", Short: "Make a link by which somebody new becomes a member", Args: exactly(),
	}
	f := c.Flags()
	f.StringVar(&n.Note, "note", "", "`TEXT` that reminds you whom it is for")
	f.StringArrayVar(&n.Groups, "group", nil, "`GROUP` that the new member belongs to; may be repeated")
	f.StringVar(
		&quota,
		"quota",
		"",
		"how much the new member may store, such as 50GB, or 0 for no limit (default: as the rules say)",
	)
	f.IntVar(&n.Days, "days", 0, "`DAYS` for which the link holds (default 14)")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, _ []string) error {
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
		Use: "list", Short: "List the members", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
	c.Flags().StringVar(&prefix, "prefix", "", "only those whose names begin with `TEXT`")
	return c
}

func (a *app) personShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show PERSON", Short: "Show a person", Args: exactly("PERSON"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			p, err := c.Person(ctx, args[0])
			return errors.Join(err, a.showPerson(p, err))
		}),
	}
}

func (a *app) personUpdateCommand() *cobra.Command {
	var name, title, email, language string
	var administrator, confirm bool
	c := &cobra.Command{Use: "update PERSON", Short: "Change how a person is called and reached", Args: exactly("PERSON")}
	f := c.Flags()
	f.StringVar(&name, "name", "", "another `NAME` to log in with; the old one stays hers")
	f.StringVar(&title, "title", "", "`NAME` as people write it")
	f.StringVar(&email, "email", "", "her mail `ADDRESS`")
	f.StringVar(&language, "language", "", "`LANGUAGE` of the pages for her, such as fr")
	f.BoolVar(
		&administrator,
		"administrator",
		false,
		"she looks after the cluster and all people, or not any more (=false)",
	)
	f.BoolVar(&confirm, "confirm", false, "confirm somebody whom a member invited, so that she can invite others")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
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
		Short: "Make a link by which somebody gets in again",
		Args:  exactly("PERSON"),
		Long: "Recover makes a link where a person chooses a new password. Her old password, passkeys and second factor " +
			"hold no more\nthen, and she is logged out everywhere. What only she can read opens again by her recovery " +
			"code, or by the recovery key\nof the association, if you give it with --recovery-key-file.",
	}
	c.Flags().StringVar(&keyFile, "recovery-key-file", "",
		"`FILE` with the recovery key of the association, - for standard input")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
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
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			p, err := c.ChangePerson(ctx, args[0], admin.PersonChange{State: &state})
			if err == nil && state != "active" {
				defer a.tellLeftBehind(ctx, c, args[0])
			}
			return errors.Join(err, a.showPerson(p, err))
		}),
	}
}

func (a *app) personEraseCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "erase PERSON",
		Short: "Erase somebody who has left, with all that is hers",
		Args:  exactly("PERSON"),
		Long: "Erase does at once what otherwise happens when the time of the rules is over: her key, her buckets and " +
			"sites are deleted\nfor good. It is for people who were closed before.",
	}
	c.Flags().BoolVar(&yes, "yes", false, "do it: nothing of it comes back")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
		if !yes {
			return usage("all that %s has is deleted for good: say --yes if that is meant", args[0])
		}
		if err := client.ErasePerson(ctx, args[0]); err != nil {
			return err
		}
		return a.deleted("person", args[0])
	})
	return c
}

func (a *app) personExportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "export PERSON FILE",
		Short: "Write everything about a person into a ZIP file",
		Args:  exactly("PERSON", "FILE"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "invitations", Short: "List the invitations, or end one", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
	c.Flags().StringVar(&revoke, "revoke", "", "end the invitation with this `ID`")
	return c
}

func (a *app) personRulesCommand() *cobra.Command {
	var invitations, days int
	var quota string
	var requests bool
	c := &cobra.Command{
		Use: "rules", Short: "Show or change what the association has agreed on about its members", Args: exactly(),
	}
	f := c.Flags()
	f.IntVar(&invitations, "invitations", 0, "`NUMBER` of open invitations that a member may have")
	f.StringVar(&quota, "quota", "", "how much a new member may store, such as 50GB, or 0 for no limit")
	f.IntVar(&days, "keep-days", 0, "`DAYS` for which the things of somebody who left are kept")
	f.BoolVar(&requests, "requests", false, "strangers can ask to become members, or not any more (=false)")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, _ []string) error {
		var ch admin.PeopleRules
		if f.Changed("invitations") {
			ch.Invitations = &invitations
		}
		if f.Changed("keep-days") {
			ch.KeepDays = &days
		}
		if f.Changed("requests") {
			ch.Requests = &requests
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
		})
	})
	return c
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
		Use: "journal", Short: "Show who gave which rights to whom", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
	c.Flags().StringVar(&person, "person", "", "only what is about this `PERSON`, or was done by her")
	c.Flags().IntVar(&limit, "max", 50, "show at most so many entries")
	return a.onNode(c)
}

func (a *app) recoveryKeyCommand() *cobra.Command {
	return a.onNode(group("recovery-key", "Manage the key on paper that opens what members lost the way to",
		&cobra.Command{
			Use:   "create",
			Short: "Draw the recovery key of the association, and print it once",
			Args:  exactly(),
			Long: "Create draws a key whose private half is on no machine: print it, and keep it where two people have to " +
				"agree to use it.\nEach member is asked in the console whether it may open what is sealed to her, and " +
				"is shown each use.\nAn earlier key still opens the data of those who allowed it, until they answer.",
			RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
