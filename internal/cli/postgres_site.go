package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/apps/postgres"
	"grange/internal/apps/postgres/pgsite"
)

const postgresConfigDirHelp = "`DIR` of the configuration (default: /etc/patroni/grange-NAME)"

func (a *app) postgresConfigureCommand() *cobra.Command {
	var chosen pgsite.Layout
	var force bool
	c := &cobra.Command{
		Use: "configure NAME", Short: "Make this machine a member, and write its configuration", Args: exactly("NAME"),
		Long: `Make this machine its zone's member of a PostgreSQL cluster, and write the files
for Patroni, pgBackRest and systemd. It starts nothing. The node on this machine
needs etcd.listen.

Run it again after an upgrade of Grange or a rotation of secrets. It remembers
the directories and the user, and stops if somebody has edited one of its files.

After a full restore, the first member restores the cluster's backups, unless its
own data directory is newer. Other data directories are renamed, never deleted.`,
	}
	flags := c.Flags()
	flags.StringVar(&chosen.ConfigDir, "config-dir", "", postgresConfigDirHelp)
	flags.StringVar(&chosen.StateDir, "state-dir", "",
		"`DIR` for the database's files (default: /var/lib/postgresql/grange-NAME)")
	flags.StringVar(&chosen.UnitDir, "unit-dir", "", "`DIR` for the systemd units (default: /etc/systemd/system)")
	flags.StringVar(&chosen.BinDir, "bin-dir", "",
		"`DIR` of PostgreSQL's programs (default: /usr/lib/postgresql/VERSION/bin)")
	flags.StringVar(&chosen.User, "user", "", "run PostgreSQL as `USER` (default: postgres)")
	flags.BoolVar(&force, "force", false, "replace edited files, and keep them as FILE.old")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		cluster, err := client.PostgresCluster(ctx, args[0])
		if err != nil {
			return err
		}
		layout, err := chosen.Complete(cluster.Name, cluster.Version)
		if err != nil {
			return err
		}
		machine, err := layout.Describe(ctx)
		if err != nil {
			return err
		}
		settings, err := client.JoinPostgres(ctx, cluster.Name, machine)
		if err != nil {
			return err
		}
		done, err := pgsite.Configure(ctx, settings, layout, force)
		if err != nil {
			return err
		}
		return a.show(done, func(w io.Writer) { writeConfigured(w, postgres.UnitName(cluster.Name), done) })
	})
	return c
}

func writeConfigured(w io.Writer, unit string, done pgsite.Configured) {
	for _, change := range done.Files {
		fmt.Fprintf(w, "%s\t%s\n", change.Action, change.Path)
	}
	if done.KeptData {
		fmt.Fprintln(w, "\nThe data directory on this machine is newer than the backups, and is the database again.")
	}
	if done.SetAside != "" {
		fmt.Fprintf(w, "\nThe former data directory is not used, and is kept as %s.\n", done.SetAside)
	}
	if slices.ContainsFunc(done.Files, func(c pgsite.FileChange) bool { return c.Action != "unchanged" }) {
		fmt.Fprintf(w, "\nNow run:\n\n    sudo systemctl daemon-reload\n    sudo systemctl enable %s\n"+
			"    sudo systemctl reload-or-restart %[1]s\n", unit)
	}
}

// onPostgresMember makes a command's function out of one that works with this machine's member of the cluster that
// the first argument names. It needs no node.
func onPostgresMember(c *cobra.Command, run func(context.Context, *pgsite.Member, []string) error) *cobra.Command {
	configDir := c.Flags().String("config-dir", "", postgresConfigDirHelp)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := postgres.ValidName(args[0]); err != nil {
			return usage("%w", err)
		}
		member, err := pgsite.Open(args[0], cmp.Or(*configDir, pgsite.DefaultConfigDir(args[0])))
		if err != nil {
			return err
		}
		return run(c.Context(), member, args[1:])
	}
	return c
}

func (a *app) postgresAddDatabaseCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "add-database NAME DATABASE", Short: "Create a database and its user, and print the connection URL",
		Args: exactly("NAME", "DATABASE"),
		Long: `Create a database and a user of the same name, who owns it and alone may connect.
Run it on any member. The URL works at every site. Its password is shown only once.`,
	}
	locale := c.Flags().String("locale", "", "the database's `LOCALE` (default: C for sorting, C.UTF-8 for case)")
	return onPostgresMember(c, func(ctx context.Context, member *pgsite.Member, args []string) error {
		url, err := member.AddDatabase(ctx, args[0], *locale)
		if err != nil {
			return err
		}
		return a.show(map[string]string{"url": url}, func(w io.Writer) { fmt.Fprintln(w, url) })
	})
}

func (a *app) postgresExecCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "exec NAME -- COMMAND...", Short: "Run psql, patronictl or pgbackrest for a cluster",
		Long: `Run a command as the database's user on a member. Its environment connects psql,
pg_dump and pg_restore to the primary as the superuser, and gives patronictl and
pgbackrest the cluster's configuration.`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) < 2 || c.ArgsLenAtDash() != 1 {
				return usage("write the cluster's name, then -- and a command: %s", c.UseLine())
			}
			return nil
		},
	}
	return onPostgresMember(c,
		func(_ context.Context, member *pgsite.Member, args []string) error { return member.Exec(args) })
}

func (a *app) postgresBackupCommand() *cobra.Command {
	var o pgsite.BackupOptions
	c := &cobra.Command{
		Use: "backup NAME", Short: "Take a base backup now, on the primary", Args: exactly("NAME"),
		Long: `Take a base backup on the primary's machine, and delete those beyond the retention.
A timer does this every day and after each failover.`,
	}
	c.Flags().BoolVar(&o.Full, "full", false, "take a full backup even if a differential one would do")
	c.Flags().BoolVar(&o.IfDue, "if-due", false, "do nothing on a standby, or if the last backup is recent")
	return onPostgresMember(c, func(ctx context.Context, member *pgsite.Member, _ []string) error {
		kind, err := member.Backup(ctx, o)
		if err != nil && !(o.IfDue && errors.Is(err, pgsite.ErrNotPrimary)) {
			return err
		}
		return a.show(map[string]string{"type": kind}, func(w io.Writer) {
			if kind != "" {
				fmt.Fprintf(w, "Took a %s backup.\n", kind)
			}
		})
	})
}

func (a *app) postgresRestoreDatabaseCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restore-database NAME DATABASE --into DATABASE",
		Short: "Copy one database from the backups into an empty one", Args: exactly("NAME", "DATABASE"),
		Long: `Restore the backups in a temporary server on this member, and copy one database
from it into an empty one that "add-database" has made. The state directory
needs space for a second copy of the cluster.`,
	}
	into := c.Flags().String("into", "", "the empty `DATABASE`, whose user gets all tables")
	target := c.Flags().String("time", "", "restore the state at `TIME`, in RFC 3339 (default: now)")
	return onPostgresMember(c, func(ctx context.Context, member *pgsite.Member, args []string) (err error) {
		if *into == "" {
			return usage("name an empty database with --into")
		}
		at := time.Now()
		if c.Flags().Changed("time") {
			at, err = parseRestoreTime(*target)
		}
		if err != nil {
			return err
		}
		if err := member.RestoreDatabase(ctx, args[0], *into, *into, at); err != nil {
			return err
		}
		return a.show(map[string]any{"database": *into, "time": at}, func(w io.Writer) {
			fmt.Fprintf(w, "%s now has what %s had at %s.\n", *into, args[0], at.Format(time.RFC3339))
		})
	})
}

func (a *app) postgresDrillCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "drill NAME", Short: "Test the backups by restoring them in a temporary server", Args: exactly("NAME"),
		Long: `Restore the last base backup and all WAL in a temporary server on this member,
read every table, and delete the server. The state directory needs space for a
second copy of the cluster.`,
	}
	return onPostgresMember(c, func(ctx context.Context, member *pgsite.Member, _ []string) error {
		databases, err := member.Drill(ctx)
		if err != nil {
			return err
		}
		return a.show(map[string]any{"databases": databases}, func(w io.Writer) {
			fmt.Fprintf(w, "The backups can be restored, with the databases %s.\n", strings.Join(databases, ", "))
		})
	})
}

func (a *app) postgresRepairArchiveCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "repair-archive NAME SEGMENT", Short: "Archive a WAL segment that pgBackRest has refused",
		Args: exactly("NAME", "SEGMENT"),
		Long: `Resolve a conflict between a WAL segment and another version of it in the archive.
PostgreSQL runs this command by itself. The archive keeps the complete version,
and both are kept in wal-conflicts in the state directory.`,
	}
	return onPostgresMember(c, func(ctx context.Context, member *pgsite.Member, args []string) error {
		outcome, err := member.RepairArchive(ctx, args[0])
		if err != nil {
			return err
		}
		return a.show(map[string]string{"outcome": outcome}, func(w io.Writer) { fmt.Fprintln(w, outcome) })
	})
}
