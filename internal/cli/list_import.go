package cli

import (
	"context"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
	"grange/internal/migrate/lists"
)

func (a *app) listImportCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "import LIST", Short: "Import a mailing list from Sympa or Mailman", Args: exactly("LIST"),
		Long: `Create the list if it is missing, and add the subscribers and archived messages
that it lacks. Nobody gets mail, and the command can be repeated. The archive is
private unless the old settings say otherwise. docs/migrate/lists.md tells how
to get the files.

` + findingsHelp,
	}
	var config lists.Config
	flags := c.Flags()
	flags.StringVar(&config.Sympa, "sympa", "", "Sympa's `DIR` of the list, with config and member.dump")
	flags.StringVar(&config.Settings, "old-config", "", "`FILE` with the list's settings from Mailman or Sympa")
	flags.StringArrayVar(&config.Subscribers, "subscribers", nil, "`FILE` of subscribers; repeatable")
	flags.StringArrayVar(&config.Digest, "digest", nil, "`FILE` of subscribers who get digests")
	flags.StringArrayVar(&config.NoMail, "no-mail", nil, "`FILE` of subscribers who get no mail")
	flags.StringArrayVar(&config.Owners, "owners", nil, "`FILE` of owners")
	flags.StringArrayVar(&config.Moderators, "moderators", nil, "`FILE` of moderators")
	flags.StringArrayVar(&config.Archives, "archive", nil, "mbox, ZIP file or directory at `PATH`; repeatable")
	flags.StringVar((*string)(&config.ArchiveAccess), "archive-access", "",
		"`WHO` reads the archive: subscribers, members, public or off")
	dryRun := flags.Bool("dry-run", false, "show what would be imported, and write nothing")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		config.Address = args[0]
		source, err := lists.New(config, ".")
		if err != nil {
			return usage("%w", err)
		}
		return a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
			if err := checkReachable(ctx, client); err != nil {
				return err
			}
			run := &migrate.Run{Mode: migrate.Apply, Target: migrate.NewTarget(client)}
			if *dryRun {
				run.Mode = migrate.Preview
			}
			return a.runMigration(run, "", func() error { return run.SyncAll(ctx, []migrate.Source{source}) })
		})(cmd, args)
	}
	return c
}
