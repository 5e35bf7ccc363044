package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/ops/backup"
	"grange/internal/ops/backup/target"
)

const targetHelp = `TARGET is a directory on the node's machine, such as a USB disk, or s3://BUCKET/PREFIX at any S3 store. The passphrase is in
GRANGE_BACKUP_PASSPHRASE or in the file of --passphrase-file. For S3 the key is in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and the
address in AWS_ENDPOINT_URL or --endpoint.`

// backupTarget is what the commands about backups have in common.
type backupTarget struct {
	a              *app
	passphraseFile string
	endpoint       string
	region         string
}

// at gives a command the flags that say how to get at the target.
func (t *backupTarget) at(c *cobra.Command) *cobra.Command {
	f := c.PersistentFlags()
	f.StringVar(&t.passphraseFile, "passphrase-file", "",
		"`FILE` with the passphrase (or GRANGE_BACKUP_PASSPHRASE with the passphrase itself)")
	f.StringVar(&t.endpoint, "endpoint", "", "`URL` of the S3 store (or AWS_ENDPOINT_URL; default AWS)")
	f.StringVar(&t.region, "region", "", "`NAME` of its region (or AWS_REGION)")
	return t.a.onNode(c)
}

// of says where the target is, and which S3 key reaches it.
func (t *backupTarget) of(url string) (admin.BackupTarget, error) {
	first := func(values ...string) string {
		for _, v := range values {
			if v != "" {
				return v
			}
		}
		return ""
	}
	a := t.a
	out := admin.BackupTarget{Options: target.Options{
		URL:       url,
		Endpoint:  first(t.endpoint, a.getenv("AWS_ENDPOINT_URL_S3"), a.getenv("AWS_ENDPOINT_URL")),
		Region:    first(t.region, a.getenv("AWS_REGION"), a.getenv("AWS_DEFAULT_REGION")),
		AccessKey: a.getenv("AWS_ACCESS_KEY_ID"), SecretKey: a.getenv("AWS_SECRET_ACCESS_KEY"),
	}}
	if !strings.Contains(url, "://") {
		path, err := filepath.Abs(url)
		if err != nil {
			return out, err
		}
		out.URL = path
	}
	return out, nil
}

// run makes the function of a command that lets the node do a job. text shows the result.
func (t *backupTarget) run(
	job func(args []string) (admin.BackupJob, error), text func(io.Writer, admin.BackupResult) error,
) func(*cobra.Command, []string) error {
	return t.a.called(func(ctx context.Context, c *admin.Client, args []string) error {
		j, err := job(args)
		if err != nil {
			return err
		}
		if j.Target, err = t.of(args[0]); err != nil {
			return err
		}
		passphrases, err := t.passphrases(j.Do == "init")
		if err != nil {
			return err
		}
		f, isFile := t.a.err.(*os.File)
		p := &progressLine{out: t.a.err, terminal: isFile && isTerminal(f)}
		result, err := runWithPassphrases(ctx, c, j, passphrases, p.show)
		p.end()
		if err != nil {
			return err
		}
		var verdict error
		if err := t.a.show(result, func(w io.Writer) { verdict = text(w, result) }); err != nil {
			return err
		}
		if t.a.json {
			verdict = text(io.Discard, result)
		}
		return verdict
	})
}

// progressLine tells how far the node is: on one line for a person, else once a minute for a log.
type progressLine struct {
	out      io.Writer
	terminal bool
	begun    time.Time
	doing    string
	said     time.Time
	width    int
}

func (l *progressLine) show(p backup.Progress) {
	if p.Doing != l.doing {
		if l.doing == "" || p.Total == 0 || p.Done == 0 {
			l.begun = time.Now()
		}
		l.doing = p.Doing
	}
	if !l.terminal && time.Since(l.said) < time.Minute {
		return
	}
	l.said = time.Now()
	text := p.Doing
	if p.Total > 0 {
		text += fmt.Sprintf(": %d %% of %s %s", 100*p.Done/p.Total, humanize.Comma(p.Total), p.Unit)
		if took := time.Since(l.begun); p.Done > 0 && took > 5*time.Second {
			text += ", " + admin.Span(took*time.Duration(p.Total-p.Done)/time.Duration(p.Done)) + " left"
		}
	} else if p.Done > 0 {
		text += fmt.Sprintf(": %s %s", humanize.Comma(p.Done), p.Unit)
	}
	if p.Bytes > 0 {
		text += ", " + size(p.Bytes)
	}
	if !l.terminal {
		fmt.Fprintln(l.out, text)
		return
	}
	fmt.Fprintf(l.out, "\r%-*s", l.width, text)
	l.width = len(text)
}

func (l *progressLine) end() {
	if l.terminal && l.width > 0 {
		fmt.Fprintf(l.out, "\r%*s\r", l.width, "")
	}
}

// do is the job of a command that has no options.
func do(what string) func([]string) (admin.BackupJob, error) {
	return func([]string) (admin.BackupJob, error) { return admin.BackupJob{Do: what}, nil }
}

func (a *app) backupCommand() *cobra.Command {
	t := &backupTarget{a: a}
	c := &cobra.Command{
		Use: "backup TARGET", Short: "Back up the whole store", Args: exactly("TARGET"),
		Long: "Backup brings everything to the target that is not there yet: accounts, keys, settings, and buckets with " +
			"all versions of their\n" +
			"objects and all items. Each backup can be restored by itself. It runs on the node; stop it with Ctrl-C, and run " +
			"it again to " +
			"go on.\n\n" + targetHelp,
		RunE: t.run(do("backup"), func(w io.Writer, r admin.BackupResult) error {
			m := r.Backups[0]
			fmt.Fprintf(w, "backup\t%s\n", m.Name)
			fmt.Fprintf(w, "has\t%s buckets, %s objects in %s versions, %s items, %s\n", humanize.Comma(m.Buckets),
				humanize.Comma(m.Objects), humanize.Comma(m.Versions), humanize.Comma(m.Items), size(m.Bytes))
			fmt.Fprintf(w, "new at the target\t%s\n", size(m.Added))
			if len(m.MissingKeys) > 0 {
				return fmt.Errorf("the backup is incomplete: %d versions or items cannot be decrypted: put the key %s back "+
					"into encryption_key_file, restart the node, and back up again", m.Unread, strings.Join(m.MissingKeys, ", "))
			}
			if m.Unread > 0 {
				return fmt.Errorf("%d versions or items have content that no node could read: \"grange status\" tells more, "+
					"and the log "+
					"of the node names them", m.Unread)
			}
			return nil
		}),
	}
	c.AddCommand(
		&cobra.Command{
			Use: "init TARGET", Short: "Make a target for backups, under a passphrase", Args: exactly("TARGET"),
			Long: "Init makes the target one for backups. Without the passphrase nothing can ever be restored: keep it on " +
				"paper, in another house.\n\n" + targetHelp,
			RunE: t.run(do("init"), func(w io.Writer, _ admin.BackupResult) error {
				fmt.Fprintln(w, "ready\tkeep the passphrase in another place than the machines: nothing else opens the backups")
				return nil
			}),
		},
		&cobra.Command{
			Use: "list TARGET", Short: "List the backups at a target", Args: exactly("TARGET"), Long: targetHelp,
			RunE: t.run(do("list"), listBackups),
		},
		t.checkCommand(), t.drillCommand(), t.forgetCommand(), t.pruneCommand(), t.scheduleCommand(),
		&cobra.Command{
			Use: "unschedule", Short: "Make no more backups by itself", Args: exactly(),
			RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
				_, err := c.RunBackup(ctx, admin.BackupJob{Do: "unschedule"}, nil)
				return err
			}),
		},
	)
	return t.at(c)
}

func listBackups(w io.Writer, r admin.BackupResult) error {
	fmt.Fprintln(w, "NAME\tBEGAN\tBUCKETS\tVERSIONS\tSIZE\tNEW\tCLUSTER")
	for _, m := range r.Backups {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\t%s\t%s\n", m.Name, day(m.Began), m.Buckets, m.Versions, size(m.Bytes),
			size(m.Added), admin.ShortID(m.Cluster))
	}
	return nil
}

// errUnsound is what a check ends with that found something.
var errUnsound = errors.New("backups are damaged: run \"grange backup\" now, which brings again what the store " +
	"still has")

func (t *backupTarget) checkCommand() *cobra.Command {
	readData := false
	c := &cobra.Command{
		Use: "check TARGET", Short: "Tell whether all backups can be restored", Args: exactly("TARGET"),
		Long: "Check looks whether everything is there that backups need. With --read-data it also reads every byte, which " +
			"takes its time.\n\n" + targetHelp,
		RunE: t.run(func([]string) (admin.BackupJob, error) { return admin.BackupJob{Do: "check", ReadData: readData}, nil },
			func(w io.Writer, r admin.BackupResult) error {
				c := r.Checked
				fmt.Fprintf(w, "backups\t%d\nfiles\t%d, %s\n", c.Backups, c.Packs, size(c.Bytes))
				for _, name := range c.Damaged {
					fmt.Fprintf(w, "DAMAGED\t%s\n", name)
				}
				for _, name := range c.MissingFrom {
					fmt.Fprintf(w, "MISSING\tcontent of the backup %s\n", name)
				}
				for _, name := range c.UndecryptableIn {
					fmt.Fprintf(w, "NO KEY\tfor content of the backup %s\n", name)
				}
				if !c.Intact() {
					return errUnsound
				}
				if !c.Sound() {
					return fmt.Errorf("%d versions or items were backed up while encryption_key_file lacked their key: put it "+
						"back, make a new backup, and forget those that are named", c.Undecryptable)
				}
				fmt.Fprintln(w, "result\tall is there")
				return nil
			}),
	}
	c.Flags().BoolVar(&readData, "read-data", false, "read every byte at the target")
	return c
}

// keepFlags are the flags that say which backups stay.
func keepFlags(c *cobra.Command, k *backup.Keep) {
	c.Flags().IntVar(&k.Last, "keep-last", 0, "keep the last `N` backups")
	c.Flags().IntVar(&k.Daily, "keep-daily", 0, "keep the last backup of `N` days")
	c.Flags().IntVar(&k.Weekly, "keep-weekly", 0, "keep the last backup of `N` weeks")
	c.Flags().IntVar(&k.Monthly, "keep-monthly", 0, "keep the last backup of `N` months")
}

func (t *backupTarget) forgetCommand() *cobra.Command {
	var keep backup.Keep
	c := &cobra.Command{
		Use: "forget TARGET [NAME...]", Short: "Let old backups go",
		Long: "Forget removes the backups with the names, or all that no --keep flag keeps. The last one always stays, " +
			"unless it is named. The room is free\n" +
			"after \"grange backup prune\".\n\n" + targetHelp,
		Args: func(c *cobra.Command, args []string) error { return exactly("TARGET")(c, args[:min(1, len(args))]) },
		RunE: t.run(func(args []string) (admin.BackupJob, error) {
			if len(args) == 1 && keep == (backup.Keep{}) {
				return admin.BackupJob{},
					usage("say what to keep, as in --keep-daily 7 --keep-weekly 5 --keep-monthly 12, or name the backups that " +
						"are to go")
			}
			return admin.BackupJob{Do: "forget", Keep: keep, Names: args[1:]}, nil
		}, func(w io.Writer, r admin.BackupResult) error {
			for _, name := range r.Forgot.Gone {
				fmt.Fprintf(w, "forgotten\t%s\n", name)
			}
			fmt.Fprintf(w, "kept\t%d\n", len(r.Forgot.Kept))
			return nil
		}),
	}
	keepFlags(c, &keep)
	return c
}

func (t *backupTarget) scheduleCommand() *cobra.Command {
	var keep backup.Keep
	at, drillDays := "", 0
	c := &cobra.Command{
		Use: "schedule TARGET", Short: "Let the cluster make a backup each night", Args: exactly("TARGET"),
		Long: "Schedule lets the cluster back up to the target each day: the first time now, and then at the time of --at. " +
			"Where the target is a directory, the node\n" +
			"that is asked does it; else any node that is up. Old backups go as the --keep flags say; without one all stay. " +
			"The passphrase, and the key\n" +
			"of an S3 store, are kept in the catalog. \"grange status\" tells when the last backup was, and warns when none " +
			"came for two days.\n\n" + targetHelp,
		RunE: t.run(func([]string) (admin.BackupJob, error) {
			return admin.BackupJob{Do: "schedule", At: at, Keep: keep, DrillDays: drillDays}, nil
		},
			func(w io.Writer, _ admin.BackupResult) error {
				fmt.Fprintf(w, "scheduled\teach day at %s; \"grange worker list\" shows the worker \"backup\"\n", at)
				return nil
			}),
	}
	c.Flags().StringVar(&at, "at", "03:00", "`TIME` of the day")
	c.Flags().IntVar(&drillDays, "drill-days", 0, "follow the backup with a restore drill every `N` days")
	keepFlags(c, &keep)
	return c
}

func (t *backupTarget) pruneCommand() *cobra.Command {
	return &cobra.Command{
		Use: "prune TARGET", Short: "Free the room that only forgotten backups used", Args: exactly("TARGET"),
		Long: "Prune removes from the target what no backup needs any more. It does nothing while a backup or a restore " +
			"runs there.\n\n" + targetHelp,
		RunE: t.run(do("prune"), func(w io.Writer, r admin.BackupResult) error {
			fmt.Fprintf(w, "freed\t%s\n", size(r.Pruned.Bytes))
			if r.Pruned.Missing > 0 {
				return errUnsound
			}
			return nil
		}),
	}
}

func (a *app) restoreCommand() *cobra.Command {
	t := &backupTarget{a: a}
	var o backup.RestoreOptions
	c := &cobra.Command{
		Use: "restore TARGET", Short: "Restore a backup: everything into a new store, one bucket, or one person",
		Args: exactly("TARGET"),
		Long: "Restore brings back everything into a store that has no buckets; a first administrator who has stored " +
			"nothing is replaced.\nWith --bucket it brings one bucket beside those that are there. Objects keep their " +
			"versions, times and locks, and a bucket\nappears when it is complete.\n\n" +
			"With --person or --group it copies mail into a folder, calendars and address books beside the others, and " +
			"files into a new\nprivate bucket. Nothing that is there is changed, and sealed data stays sealed.\n\n" +
			"Run the command again to go on after an interruption.\n\n" + targetHelp,
	}
	c.Flags().StringVar(&o.Backup, "backup", "",
		"`NAME` of the backup, or its beginning, such as 202612 (default the last one)")
	c.Flags().StringVar(&o.Bucket, "bucket", "", "`NAME` of the only bucket to restore")
	c.Flags().StringVar(&o.As, "as", "", "`NAME` that the bucket gets")
	c.Flags().StringVar(&o.Account, "account", "",
		"`NAME` of the account that the bucket is for (default the one that it belonged to)")
	c.Flags().StringVar(&o.Person, "person", "", "`NAME` of the only person to restore")
	c.Flags().StringVar(&o.Group, "group", "", "`NAME` of the only group to restore")
	c.Flags().StringSliceVar(&o.Only, "only", nil, "`PARTS` of the person or group: mail, calendars, files (default all)")
	c.Flags().StringVar(&o.Into, "into", "", "`NAME` for the folder and the copies (default restored-DATE-TIME)")
	c.RunE = t.run(func([]string) (admin.BackupJob, error) {
		if o.Bucket == "" && o.As+o.Account != "" {
			return admin.BackupJob{}, usage("--as and --account are for one bucket: name it with --bucket")
		}
		return admin.BackupJob{Do: "restore", Restore: o}, nil
	}, func(w io.Writer, r admin.BackupResult) error {
		x := r.Restored
		fmt.Fprintf(w, "restored\t%s\n", x.From)
		if m := x.Member; m != nil {
			fmt.Fprintf(w, "mail\t%d messages added below the folder %s\n", m.Messages, m.Into)
			fmt.Fprintf(w, "calendars\t%d calendars and address books added with %s in their names\n", m.Collections, m.Into)
			fmt.Fprintf(w, "files\t%d added, in the bucket %s\n", m.Files, or(m.FilesBucket))
		} else {
			fmt.Fprintf(w, "has\t%s buckets, %s versions, %s items, %s\n", humanize.Comma(x.Buckets),
				humanize.Comma(x.Versions), humanize.Comma(x.Items), size(x.Bytes))
		}
		for _, note := range x.Notes {
			fmt.Fprintf(w, "NOTE\t%s\n", note)
		}
		for _, name := range x.LostNames {
			fmt.Fprintf(w, "LOST\t%s\n", name)
		}
		if x.Lost > 0 {
			return fmt.Errorf("%d versions or items could not be restored, since their content is missing at the target; "+
				"an older "+
				"backup may have them", x.Lost)
		}
		if x.Undecryptable > 0 {
			return fmt.Errorf("%d restored versions or items need a key that the old cluster lacked when it made the "+
				"backup: add its older keys to encryption_key_file, and restart the node", x.Undecryptable)
		}
		return nil
	})
	return t.at(c)
}
