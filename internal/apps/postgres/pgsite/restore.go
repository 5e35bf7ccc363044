package pgsite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	// archiveTimeout is how long a restore waits for the primary to archive its WAL.
	archiveTimeout = 5 * time.Minute
	// maxClockSkew is how far the primary's clock may be behind the time to restore.
	maxClockSkew = time.Minute
)

var errNoBackup = errors.New("there is no base backup yet: see \"grange postgres backup\"")

// RestoreDatabase copies a database as it was at a time into the existing, empty database into of the live cluster. The
// role owner gets that database and all in it. If the copy fails, into stays empty. It works on any member whose
// state directory has space for a second copy of the whole cluster.
func (m *Member) RestoreDatabase(ctx context.Context, database, into, owner string, at time.Time) error {
	if err := checkNames(database, into, owner); err != nil {
		return err
	}
	if err := m.checkEmpty(ctx, into, owner); err != nil {
		return err
	}
	stored, err := m.listBackups(ctx)
	if err != nil {
		return err
	}
	stored, err = backupsBefore(stored, at)
	if err != nil {
		return err
	}
	return m.withServerAt(ctx, stored, at, func(connection []string) error {
		found, err := m.sql(ctx, fmt.Sprintf("SELECT 1 FROM pg_database WHERE datname = '%s'", database), connection...)
		if err != nil {
			return fmt.Errorf("ask the restored server: %w", err)
		}
		if found == "" {
			return fmt.Errorf("there was no database %s at %s", database, at.Format(time.RFC3339))
		}
		return m.copyDatabase(ctx, append(connection, "--dbname="+database), into, owner)
	})
}

// Drill restores the present state from the backups in a temporary server, and reads every table there. It returns the
// names of the databases.
func (m *Member) Drill(ctx context.Context) (databases []string, err error) {
	stored, err := m.listBackups(ctx)
	if err != nil {
		return nil, err
	}
	if len(stored) == 0 {
		return nil, errNoBackup
	}
	err = m.withServerAt(ctx, stored[len(stored)-1:], time.Now(), func(connection []string) error {
		list, err := m.sql(ctx, "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1",
			connection...)
		if err != nil {
			return fmt.Errorf("ask the restored server: %w", err)
		}
		databases = strings.Split(list, "\n")
		for _, name := range databases {
			dump, err := m.command(ctx, m.Layout.program("pg_dump"), connection...)
			if err != nil {
				return err
			}
			dump.Args = append(dump.Args, "--no-sync", "--file="+os.DevNull)
			dump.Env = append(dump.Env, "PGDATABASE="+name)
			if _, err := outputOf(dump); err != nil {
				return fmt.Errorf("read the restored database %s: %w", name, err)
			}
		}
		return nil
	})
	return databases, err
}

// withServerAt is withTemporaryServer for the cluster's state at a time. It starts from the last of the backups that
// fits: their ends are rounded down to seconds, so only PostgreSQL can tell.
func (m *Member) withServerAt(
	ctx context.Context, backups []storedBackup, at time.Time, use func(connection []string) error,
) error {
	target := at.UTC().Format("2006-01-02 15:04:05.999999") + "+00"
	if err := m.archiveCommitAfter(ctx, target); err != nil {
		return err
	}
	for _, b := range slices.Backward(backups) {
		options := []string{"--set=" + b.Label, "--type=time", "--target=" + target, "--target-action=promote"}
		if err := m.withTemporaryServer(ctx, options, use); !errors.Is(err, errBackupTooLate) {
			return err
		}
	}
	return fmt.Errorf("the backups do not reach back to %s: %w", at.Format(time.RFC3339), errBackupTooLate)
}

// backupsBefore returns the backups that had ended at a time. It fails if there is none.
func backupsBefore(stored []storedBackup, at time.Time) ([]storedBackup, error) {
	if len(stored) == 0 {
		return nil, errNoBackup
	}
	before := slices.DeleteFunc(slices.Clone(stored), func(b storedBackup) bool { return b.Timestamp.Stop > at.Unix() })
	if len(before) == 0 {
		return nil, fmt.Errorf("the backups do not reach back to %s: the oldest ended at %s", at.Format(time.RFC3339),
			time.Unix(stored[0].Timestamp.Stop, 0).In(at.Location()).Format(time.RFC3339))
	}
	return before, nil
}

// archiveCommitAfter has the primary commit after a time, and archive that. Recovery stops at the first later commit,
// and fails if there is none.
func (m *Member) archiveCommitAfter(ctx context.Context, target string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, archiveTimeout,
		errors.New("the primary does not archive its WAL: see \"grange postgres status\""))
	defer cancel()
	isFuture, err := m.sql(ctx, fmt.Sprintf("SELECT '%s' > now() + interval '%f s'", target, maxClockSkew.Seconds()))
	if err != nil {
		return fmt.Errorf("ask the primary: %w", err)
	}
	if isFuture == "t" {
		return fmt.Errorf("%s is in the future, by the primary's clock", target)
	}
	out, err := m.sql(ctx, fmt.Sprintf(`SET synchronous_commit = local;
SELECT pg_sleep_until(timestamptz '%s' + interval '10 ms');
SELECT pg_logical_emit_message(true, 'grange', 'restore');
SELECT pg_walfile_name(pg_switch_wal() - 1)`, target))
	if err != nil {
		return fmt.Errorf("finish the primary's WAL segment: %w", err)
	}
	segment := out[strings.LastIndex(out, "\n")+1:]
	return poll(ctx, func() (bool, error) {
		waiting, err := m.sql(ctx, fmt.Sprintf("SELECT 1 FROM pg_ls_archive_statusdir() WHERE name = '%s.ready'", segment))
		if err != nil && ctx.Err() == nil {
			return false, fmt.Errorf("wait for the WAL archive: %w", err)
		}
		return err == nil && waiting == "", nil
	})
}

func (m *Member) checkEmpty(ctx context.Context, database, owner string) error {
	// Objects that initdb has not made have an OID from 16384 on.
	found, err := m.sql(ctx, fmt.Sprintf("SELECT EXISTS (SELECT FROM pg_class WHERE oid >= 16384), "+
		"EXISTS (SELECT FROM pg_roles WHERE rolname = '%s')", owner), "--dbname="+database)
	switch {
	case err != nil:
		return fmt.Errorf("open the database %s: %w", database, err)
	case strings.HasPrefix(found, "t"):
		return fmt.Errorf("the database %s is not empty; nothing was changed", database)
	case strings.HasSuffix(found, "f"):
		return fmt.Errorf("there is no role %s", owner)
	}
	return nil
}

// copyDatabase dumps the database that source connects to, and loads it in one transaction. Loading runs the
// application's own functions, which could undo a SET ROLE. So it logs in as a role that has only the owner's rights.
func (m *Member) copyDatabase(ctx context.Context, source []string, into, owner string) (err error) {
	loader, password := "restore into "+into[:min(len(into), 50)], rand.Text()
	_, err = m.sql(ctx, hidePasswords+fmt.Sprintf("BEGIN; ALTER DATABASE %q OWNER TO %q; DROP ROLE IF EXISTS %q;\n"+
		"CREATE ROLE %[3]q LOGIN PASSWORD '%s' IN ROLE %[2]q; COMMIT", into, owner, loader, password))
	if err != nil {
		return fmt.Errorf("create a role for the copy: %w", err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), apiTimeout)
		defer cancel()
		_, _ = m.sql(ctx, fmt.Sprintf("DROP ROLE %q", loader)) // if it stays, nobody knows its password
	}()
	dump, err := m.command(ctx, m.Layout.program("pg_dump"), append(source, "--format=custom", "--compress=0")...)
	if err != nil {
		return err
	}
	load, err := m.command(ctx, m.Layout.program("pg_restore"), "--no-password", "--single-transaction", "--no-owner",
		"--no-privileges", "--no-tablespaces", "--username="+loader, "--role="+owner, "--dbname="+into)
	if err != nil {
		return err
	}
	load.Env = append(load.Env, "PGPASSWORD="+password)
	var dumpLog strings.Builder
	dump.Stderr = &dumpLog
	archive, err := dump.StdoutPipe()
	if err != nil {
		return err
	}
	if err := dump.Start(); err != nil {
		return fmt.Errorf("start pg_dump: %w", err)
	}
	load.Stdin = archive
	_, err = outputOf(load)
	_ = archive.Close() // ends a pg_dump that nobody reads any more
	_ = dump.Wait()     // pg_restore fails on a dump that is incomplete
	if err != nil {
		return fmt.Errorf("copy into %s: %w", into, errors.Join(err, logAsError(dumpLog.String())))
	}
	return nil
}

// logAsError is nil for a program that has written nothing to its standard error.
func logAsError(log string) error {
	if log == "" {
		return nil
	}
	return errors.New(strings.TrimSpace(log))
}
