package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/mail/lists"
)

func (a *app) listCommand() *cobra.Command {
	return a.onNode(group("list", "Manage mailing lists",
		a.listCreateCommand(), a.listShowCommand(), a.listSetCommand(), a.listDeleteCommand(),
		a.listSubscribeCommand(), a.listUnsubscribeCommand(), a.listSubscribersCommand(),
		a.listHeldCommand(), a.listApproveCommand(), a.listRejectCommand(), a.listImportCommand(),
		a.listExportCommand(),
	))
}

// settingFlags adds flags, and remembers how each changes a request if it is given.
type settingFlags struct {
	command *cobra.Command
	readers []func() error
}

func settingFlag[T, V any](f *settingFlags, name string, value *V, field **T, convert func(V) (T, error)) {
	f.readers = append(f.readers, func() error {
		if !f.command.Flags().Changed(name) {
			return nil
		}
		converted, err := convert(*value)
		if err != nil {
			return usage("--%s: %w", name, err)
		}
		*field = &converted
		return nil
	})
}

func asGiven[T any](value T) (T, error) { return value, nil }

func textSetting[T ~string](f *settingFlags, field **T, name, help string) {
	settingFlag(f, name, f.command.Flags().String(name, "", help), field, func(s string) (T, error) { return T(s), nil })
}

func (f *settingFlags) boolean(field **bool, name, help string) {
	settingFlag(f, name, f.command.Flags().Bool(name, false, help), field, asGiven)
}

func (f *settingFlags) names(field **[]string, name, help string) {
	settingFlag(f, name, f.command.Flags().StringSlice(name, nil, help), field, asGiven)
}

func (f *settingFlags) size(field **int64, name, help string) {
	settingFlag(f, name, f.command.Flags().String(name, "", help), field, func(text string) (int64, error) {
		n, err := humanize.ParseBytes(text)
		if err != nil || n > math.MaxInt64 {
			return 0, fmt.Errorf("%q is not a size such as 10MiB", text)
		}
		return int64(n), nil
	})
}

func (f *settingFlags) read() error {
	for _, read := range f.readers {
		if err := read(); err != nil {
			return err
		}
	}
	return nil
}

func listSettingFlags(c *cobra.Command, s *admin.ListSettings) *settingFlags {
	f := &settingFlags{command: c}
	textSetting(f, &s.Title, "title", "display `NAME` of the list")
	textSetting(f, &s.Description, "description", "`TEXT` on the list's page")
	textSetting(f, &s.Language, "language", "`CODE` of the language of the list's own mail: en (default) or fr")
	f.boolean(&s.Listed, "listed", "show the list on the public page of lists")
	f.names(&s.Owners, "owner", "person, group or address (`NAME`) that manages the list (repeatable)")
	f.names(&s.Moderators, "moderator", "person, group or address (`NAME`) that moderates (repeatable)")
	f.names(&s.Posters, "poster", "person, group or address (`NAME`) that may always post (repeatable)")
	textSetting(f, &s.Posting, "posting", "`WHO` may post: subscribers (default), owners or anyone")
	textSetting(f, &s.Others, "others", "`ACTION` for posts from anyone else: hold (default) or refuse")
	textSetting(f, &s.Subscription, "subscription", "`POLICY` for joining: approval (default), open, members or closed")
	textSetting(f, &s.Archive, "archive", "`WHO` may read the archive: subscribers (default), members, public or off")
	textSetting(f, &s.ReplyTo, "reply-to", "`WHERE` replies go: author (default) or list")
	textSetting(f, &s.Digest, "digest", "`PERIOD` of digests: daily (default) or weekly")
	textSetting(f, &s.SubjectPrefix, "subject-prefix", "`TEXT` before each subject, such as \"[garden]\"")
	textSetting(f, &s.Footer, "footer", "`TEXT` below each post")
	f.boolean(&s.RewriteFrom, "rewrite-from", "rewrite From in every post, not only where DMARC requires it")
	f.size(&s.MessageBytes, "message-size", "largest post, as a `SIZE` (default 10MiB)")
	textSetting(f, &s.FollowGroup, "follow-group", "subscribe the members of `GROUP`, now and later")
	f.boolean(&s.FollowMembers, "follow-members", "subscribe all members in the association's register, now and later")
	f.size(&s.ArchiveBytes, "archive-quota", "quota of the archive, as a `SIZE` (default 2GiB)")
	const limitHelp = "most messages (`N`) that the list sends in a day: posts times subscribers (default 20000)"
	settingFlag(f, "daily-limit", c.Flags().Int("daily-limit", 0, limitHelp), &s.DailyLimit, asGiven)
	return f
}

func (a *app) showList(l admin.MailingList, err error) error {
	if err != nil {
		return err
	}
	names := func(all *[]string) string { return strings.Join(*all, ", ") }
	return a.show(l, func(w io.Writer) {
		for _, row := range [][2]any{
			{"address", l.Address},
			{"title", *l.Title},
			{"description", *l.Description},
			{"language", cmp.Or(*l.Language, "en")},
			{"listed", *l.Listed},
			{"owners", cmp.Or(names(l.Owners), "the administrators")},
			{"moderators", names(l.Moderators)},
			{"posters", names(l.Posters)},
			{"posting", *l.Posting},
			{"others", *l.Others},
			{"subscription", *l.Subscription},
			{"follow-group", *l.FollowGroup},
			{"follow-members", *l.FollowMembers},
			{"archive", *l.Archive},
			{"archive-quota", humanize.IBytes(uint64(*l.ArchiveBytes))},
			{"reply-to", *l.ReplyTo},
			{"digest", *l.Digest},
			{"subject-prefix", *l.SubjectPrefix},
			{"footer", *l.Footer},
			{"rewrite-from", *l.RewriteFrom},
			{"message-size", humanize.IBytes(uint64(*l.MessageBytes))},
			{"daily-limit", *l.DailyLimit},
		} {
			if value := strings.Join(strings.Fields(fmt.Sprint(row[1])), " "); value != "" {
				fmt.Fprintf(w, "%s\t%s\n", row[0], value)
			}
		}
	})
}

func (a *app) listCreateCommand() *cobra.Command {
	var l admin.MailingList
	c := &cobra.Command{
		Use: "create LIST", Short: "Create a mailing list at an address", Args: exactly("LIST"),
		Long: `Create a mailing list. LIST is its address, at one of the mail domains. The list
also takes the addresses that end in -request, -subscribe, -unsubscribe, -owner
and -bounces.`,
	}
	flags := listSettingFlags(c, &l.ListSettings)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if err := flags.read(); err != nil {
			return err
		}
		l.Address = args[0]
		return a.showList(client.CreateMailingList(ctx, l))
	})
	return c
}

func (a *app) listSetCommand() *cobra.Command {
	var s admin.ListSettings
	c := &cobra.Command{
		Use: "set LIST", Short: "Change a mailing list's settings", Args: exactly("LIST"),
		Long: `Change a mailing list's settings. --owner, --moderator and --poster each replace
everyone in that role.`,
	}
	flags := listSettingFlags(c, &s)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if err := flags.read(); err != nil {
			return err
		}
		if s == (admin.ListSettings{}) {
			return usage("say what changes; see \"%s --help\"", c.CommandPath())
		}
		return a.showList(client.ChangeMailingList(ctx, args[0], s))
	})
	return c
}

func (a *app) listShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show [LIST]", Short: "Show all mailing lists, or the settings of one", Args: optional("LIST"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if len(args) > 0 {
				return a.showList(c.MailingList(ctx, args[0]))
			}
			all, err := c.MailingLists(ctx)
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "LIST\tPOSTING\tSUBSCRIPTION\tARCHIVE\tOWNERS")
				for _, l := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n",
						l.Address, *l.Posting, *l.Subscription, *l.Archive, strings.Join(*l.Owners, ", "))
				}
			})
		}),
	}
}

func (a *app) listDeleteCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "delete LIST", Short: "Delete a mailing list with its subscribers and archive", Args: exactly("LIST"),
	}
	yes := c.Flags().Bool("yes", false, "confirm; the subscribers and the archive cannot be recovered")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if !*yes {
			return usage("this deletes the subscribers and the archive of %s for good: save them with "+
				"\"grange list export\", and say --yes", args[0])
		}
		if err := client.DeleteMailingList(ctx, args[0]); err != nil {
			return err
		}
		return a.deleted("mailing list", args[0])
	})
	return c
}

func (a *app) listHeldCommand() *cobra.Command {
	return &cobra.Command{
		Use: "held LIST [ID]", Short: "List the messages that wait for a moderator, or print one",
		Args: func(c *cobra.Command, args []string) error {
			return exactly([]string{"LIST", "ID"}[:min(max(len(args), 1), 2)]...)(c, args)
		},
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if len(args) == 2 {
				return a.printHeld(ctx, c, args[0], args[1])
			}
			all, err := c.HeldListMessages(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tRECEIVED\tFROM\tREASON\tSUBJECT")
				for _, h := range all {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n",
						h.ID, h.Received.Format("2006-01-02 15:04"), printable(h.Author), h.Reason, printable(h.Subject))
				}
			})
		}),
	}
}

// printHeld prints a message without the control characters by which its sender could drive the terminal.
func (a *app) printHeld(ctx context.Context, c *adminclient.Client, list, id string) error {
	content, err := c.HeldListMessage(ctx, list, id)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	text, err := io.ReadAll(content)
	if err != nil {
		return fmt.Errorf("download the message: %w", err)
	}
	return a.show(map[string]string{"message": string(text)}, func(w io.Writer) {
		for line := range strings.Lines(string(text)) {
			fmt.Fprintln(w, printable(strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", " ")))
		}
	})
}

func (a *app) moderate(ctx context.Context, c *adminclient.Client, args []string, d admin.ListDecision) error {
	if err := c.ModerateListMessage(ctx, args[0], args[1], d); err != nil {
		return err
	}
	done := map[lists.Decision]string{lists.Approve: "Approved", lists.Reject: "Rejected", lists.Discard: "Discarded"}
	return a.show(d, func(w io.Writer) { fmt.Fprintf(w, "%s message %s.\n", done[d.Decision], args[1]) })
}

func (a *app) listApproveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "approve LIST ID", Short: "Send a held message to the list", Args: exactly("LIST", "ID"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.moderate(ctx, c, args, admin.ListDecision{Decision: lists.Approve})
		}),
	}
}

func (a *app) listRejectCommand() *cobra.Command {
	d := admin.ListDecision{Decision: lists.Reject}
	c := &cobra.Command{
		Use: "reject LIST ID", Short: "Delete a held message, and tell its author if verified", Args: exactly("LIST", "ID"),
	}
	c.Flags().StringVar(&d.Reason, "reason", "", "`TEXT` to tell the author")
	silent := c.Flags().Bool("silent", false, "do not tell the author")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if *silent && d.Reason != "" {
			return usage("say either --reason or --silent")
		}
		if *silent {
			d.Decision = lists.Discard
		}
		return a.moderate(ctx, client, args, d)
	})
	return c
}
