package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/postgres"
	"grange/internal/lib/phrase"
)

func (a *app) postgresCommand() *cobra.Command {
	return a.onNode(group("postgres", "Run PostgreSQL across sites, with Patroni",
		a.postgresCreateCommand(), a.postgresConfigureCommand(), a.postgresStatusCommand(),
		a.postgresAddDatabaseCommand(), a.postgresExecCommand(), a.postgresBackupCommand(), a.postgresChangeCommand(),
		a.postgresRestoreDatabaseCommand(), a.postgresDrillCommand(), a.postgresRepairArchiveCommand(),
		a.postgresRemoveMemberCommand(), a.postgresRemoveCommand()))
}

func parseRestoreTime(text string) (time.Time, error) {
	moment, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return moment, usage("--time needs a date, a time and a time zone, such as 2027-03-14T09:30:00+01:00")
	}
	return moment, nil
}

func (a *app) postgresCreateCommand() *cobra.Command {
	var o postgres.CreateOptions
	var target string
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a PostgreSQL cluster, empty or from backups", Args: exactly("NAME"),
		Long: `Create a PostgreSQL cluster: its bucket, access key and passwords. Then run
"grange postgres configure" at each site. One cluster can hold the databases of
all your applications.

With --from, the first member restores the backups of another cluster, which
stays as it is.`,
	}
	c.Flags().IntVar(&o.Port, "port", 0,
		"`PORT` of the primary on 127.0.0.1 at each site; the next 19 are used too (default: 5440, 5460, …)")
	c.Flags().IntVar(&o.RetentionDays, "retention-days", 14, "keep backups that restore the last `DAYS`")
	c.Flags().StringVar(&o.From, "from", "", "restore the backups of `CLUSTER`")
	c.Flags().StringVar(&target, "time", "", "restore up to `TIME`, in RFC 3339 (default: all that is archived)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if o.RetentionDays < 1 {
			return usage("--retention-days must be at least 1")
		}
		if c.Flags().Changed("time") {
			moment, err := parseRestoreTime(target)
			if err != nil {
				return err
			}
			o.Time = &moment
		}
		o.Name = args[0]
		created, err := client.CreatePostgres(ctx, o)
		if err != nil {
			return err
		}
		return a.show(created, func(w io.Writer) {
			fmt.Fprintf(w, "Created %s, at 127.0.0.1:%d. Now run at each site:\n\n    sudo grange postgres configure %[1]s\n",
				created.Name, created.Port)
		})
	})
	return c
}

func (a *app) postgresStatusCommand() *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use: "status [NAME]", Short: "Show the primary, the standbys and the backups",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactly("NAME")(c, args)
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with code 8 unless all is well")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		list, err := fetchPostgres(ctx, client, args)
		if err != nil {
			return err
		}
		err = a.show(list, func(w io.Writer) {
			if len(list.Clusters) == 0 {
				fmt.Fprintln(w, `There is no PostgreSQL cluster: see "grange postgres create --help".`)
			}
			for i, cluster := range list.Clusters {
				if i > 0 {
					fmt.Fprintln(w)
				}
				writePostgres(w, cluster)
			}
		})
		for _, cluster := range list.Clusters {
			if err == nil && check && len(cluster.Findings) > 0 {
				return errNotWell
			}
		}
		return err
	})
	return c
}

// fetchPostgres gets the cluster that args name, or all.
func fetchPostgres(ctx context.Context, client *adminclient.Client, args []string) (admin.PostgresClusterList, error) {
	if len(args) == 0 {
		return client.PostgresClusters(ctx)
	}
	one, err := client.PostgresCluster(ctx, args[0])
	return admin.PostgresClusterList{Clusters: []admin.PostgresCluster{one}}, err
}

func writePostgres(w io.Writer, c admin.PostgresCluster) {
	if c.Phase == postgres.PhaseRemoved {
		fmt.Fprintf(w, "%s: removed; its backups are kept in the bucket %s\n", c.Name, c.Bucket)
	} else {
		fmt.Fprintf(w, "%s: %s, at 127.0.0.1:%d\n", c.Name, c.State, c.Port)
	}
	for _, f := range c.Findings {
		label := "NOTE"
		if f.Wanted() {
			label = "PROBLEM"
		}
		f.Text = phrase.Sentence(f.Text)
		fmt.Fprintf(w, "%s %s\n", label, f)
	}
	if len(c.Members) > 0 {
		fmt.Fprintln(w, "\nZONE\tMEMBER\tSTATE\tTIMELINE\tLAG")
	}
	for _, m := range c.Members {
		state, timeline, lag := string(m.State), "-", "-"
		if m.State == postgres.MemberNotReady {
			state += " (" + m.Detail + ")"
		}
		if m.Timeline > 0 {
			timeline = fmt.Sprint(m.Timeline)
		}
		if m.LagBytes != nil {
			lag = size(*m.LagBytes)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Zone, m.Name, state, timeline, lag)
	}
	if b := c.LastBackup; b != nil {
		fmt.Fprintf(w, "\nlast backup\t%s (%s), %s, %s\n", b.Ended.Local().Format(time.RFC3339), humanize.Time(b.Ended),
			b.Type, size(b.Bytes))
		fmt.Fprintf(w, "restorable from\t%s (retention: %d days)\n", c.RestorableFrom.Local().Format(time.RFC3339),
			c.RetentionDays)
	}
	if wal := c.LastWAL; wal != nil {
		fmt.Fprintf(w, "last archived WAL\t%s (%s), %s\n", wal.Archived.Local().Format(time.RFC3339),
			humanize.Time(wal.Archived), wal.Name)
	}
}

// writePostgresSummary is the part of "grange status" about PostgreSQL: a line for each cluster.
func writePostgresSummary(w io.Writer, clusters []admin.PostgresCluster) {
	for _, c := range clusters {
		if c.Phase == postgres.PhaseRemoved {
			continue
		}
		fmt.Fprintf(w, "postgres\t%s: %s", c.Name, c.State)
		for _, m := range c.Members {
			fmt.Fprintf(w, "; %s %s", m.Zone, m.State)
			if m.LagBytes != nil {
				fmt.Fprint(w, ", lag ", size(*m.LagBytes))
			}
		}
		if c.LastBackup != nil {
			fmt.Fprint(w, "; backup ", humanize.Time(c.LastBackup.Ended))
		}
		if c.LastWAL != nil {
			fmt.Fprint(w, ", WAL ", humanize.Time(c.LastWAL.Archived))
		}
		fmt.Fprintln(w)
	}
}

func (a *app) postgresChangeCommand() *cobra.Command {
	var change admin.PostgresChange
	c := &cobra.Command{
		Use: "change NAME --retention-days DAYS", Short: "Change how long backups are kept", Args: exactly("NAME"),
	}
	c.Flags().IntVar(&change.RetentionDays, "retention-days", 0, "keep backups that restore the last `DAYS`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if !c.Flags().Changed("retention-days") {
			return usage("say what to change: --retention-days")
		}
		changed, err := client.ChangePostgres(ctx, args[0], change)
		if err != nil {
			return err
		}
		return a.show(changed, func(w io.Writer) {
			fmt.Fprintf(w, "To apply it, run at each site:\n\n    sudo grange postgres configure %s\n", changed.Name)
		})
	})
	return c
}

func (a *app) postgresRemoveMemberCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove-member NAME ZONE", Short: "Remove a zone's stopped member from a cluster", Args: exactly("NAME", "ZONE"),
		Long: "Remove a zone's member and its routes. Its unit must be stopped, or its machine\n" +
			"lost. The files on that machine stay. If one member is left, it commits alone.",
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			if err := client.RemovePostgresMember(ctx, args[0], args[1]); err != nil {
				return err
			}
			return a.deleted("member", args[1])
		}),
	}
}

func (a *app) postgresRemoveCommand() *cobra.Command {
	var confirm string
	var deleteBackups bool
	c := &cobra.Command{
		Use: "remove NAME --confirm NAME", Short: "Remove a stopped cluster, and keep its backups", Args: exactly("NAME"),
		Long: `Remove a cluster's routes, passwords and access key. Its units must be stopped at
all sites. The files on those machines stay.

The backups stay too, for "grange postgres create --from", until you run this
command with --delete-backups.`,
	}
	c.Flags().StringVar(&confirm, "confirm", "", "repeat the cluster's `NAME`")
	c.Flags().BoolVar(&deleteBackups, "delete-backups", false, "also delete all base backups and archived WAL")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if confirm != args[0] {
			return usage("this cannot be undone: add --confirm %s", args[0])
		}
		backups := "keep"
		if deleteBackups {
			backups = "delete"
		}
		if err := client.RemovePostgres(ctx, args[0], confirm, backups); err != nil {
			return err
		}
		if !deleteBackups && !a.json {
			fmt.Fprintln(a.out, "The backups are kept. To delete them, run this command again with --delete-backups.")
		}
		return a.deleted("PostgreSQL cluster", args[0])
	})
	return c
}
