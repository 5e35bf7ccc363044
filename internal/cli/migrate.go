package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/identity/people"
	"grange/internal/migrate"
	"grange/internal/migrate/planfile"
)

func (a *app) migrateCommand() *cobra.Command {
	c := group("migrate", "Import people, mail, calendars, files and buckets from other servers",
		a.migrateModeCommand(migrate.Preview, "plan", "Show what a migration would do, and every conflict",
			`Read the sources in the plan file, compare them with the cluster, and show what
"grange migrate run" would create, update and leave out. Nothing is written.`),
		a.migrateModeCommand(migrate.Apply, "run", "Copy from the sources into the cluster",
			`Copy what the cluster lacks from the sources in the plan file. Run it again to
resume after an interruption, or to catch up with changes at the sources.`),
		a.migrateModeCommand(migrate.Verify, "verify", "Compare the sources with the cluster, item by item",
			`Compare each item of the sources in the plan file with the cluster, contents
included, and name each difference. Nothing is written.`))
	c.Long = `Move an association in from LDAP, IMAP, CalDAV, CardDAV, WebDAV, Garage and other
S3 stores, or from the output of "grange export". One plan file names the
sources, which are only read; see docs/migrate/README.md.`
	return a.onNode(c)
}

func (a *app) migrateModeCommand(mode migrate.Mode, name, short, long string) *cobra.Command {
	c := &cobra.Command{
		Use: name + " PLANFILE", Short: short, Args: exactly("PLANFILE"),
		Long: long + "\n\n" + findingsHelp,
	}
	keyFile := recoveryKeyFlag(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		plan, err := planfile.Load(args[0])
		if err != nil {
			return err
		}
		return a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
			run := &migrate.Run{Mode: mode, Target: migrate.NewTarget(client, plan.Fallbacks...)}
			if len(plan.Fallbacks) == 0 {
				if err := checkReachable(ctx, client); err != nil {
					return err
				}
			}
			return a.runMigration(run, *keyFile, func() error { return run.SyncAll(ctx, plan.Sources) })
		})(cmd, args)
	}
	return c
}

func (a *app) exportCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "export DIR", Short: "Export the whole association in open formats", Args: exactly("DIR"),
		Long: `Write people (LDIF), mail (Maildir), calendars (ICS), contacts (VCF), files,
buckets and the association's records (CSV) into a new directory, with a plan
file for "grange migrate". The export is not encrypted, and holds password
hashes and access keys.

Data that is sealed to a member needs --recovery-key-file and that member's
consent; see docs/migrate/export.md.

` + findingsHelp,
	}
	keyFile := recoveryKeyFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if err := checkReachable(ctx, client); err != nil {
			return err
		}
		run := &migrate.Run{Mode: migrate.Apply, Target: migrate.NewTarget(client)}
		return a.runMigration(run, *keyFile, func() error { return planfile.Export(ctx, run, args[0]) })
	})
	return a.onNode(c)
}

const findingsHelp = `Each item that is left out, in conflict or different is named with its reason,
and the command then fails with exit code 1. With --json, each such item is one
line, and the last line has the counts.`

func recoveryKeyFlag(c *cobra.Command) *string {
	return c.Flags().String("recovery-key-file", "",
		"open the sealed data of consenting members with the association's recovery key in `FILE`")
}

// checkReachable fails at once for a wrong address or token, where a run would wait for the node to come back.
func checkReachable(ctx context.Context, client *adminclient.Client) error {
	_, err := client.Status(ctx)
	return err
}

// runMigration does the work of a run while it prints findings and progress, and then prints the counts.
func (a *app) runMigration(run *migrate.Run, recoveryKeyFile string, work func() error) error {
	if recoveryKeyFile != "" {
		key, err := a.readSecret(recoveryKeyFile)
		if err == nil {
			_, err = people.ParseAssociationKey(key)
		}
		if err != nil {
			return fmt.Errorf("--recovery-key-file: %w", err)
		}
		run.RecoveryKey = key
	}
	printer := a.newMigrationPrinter(run)
	err := printer.during(work)
	summary := run.Summary()
	if printErr := printer.summary(summary); err == nil {
		err = printErr
	}
	if err == nil && summary.Problems > 0 {
		return fmt.Errorf("incomplete: items left out, in conflict or different: %d", summary.Problems)
	}
	return err
}
