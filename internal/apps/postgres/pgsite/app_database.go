package pgsite

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// appRoleComment marks the roles that "grange app" manages.
const appRoleComment = "grange app"

// AppDatabase is the database of an application, with the role of the same name. Its snapshots are copies named
// DATABASE__SNAPSHOT, to which nobody can connect. All methods may be repeated, also by two machines at a time.
type AppDatabase struct {
	Member *Member
	Name   string
}

// Reachable reports why the primary does not answer, or nil.
func (d AppDatabase) Reachable(ctx context.Context) error {
	_, err := d.Member.sql(ctx, "SELECT 1")
	return err
}

// AppDatabaseOptions describe the database that an application needs.
type AppDatabaseOptions struct {
	Password, Locale string
	// MayCreate allows an empty database in place of a missing one.
	MayCreate bool
	// MayAdopt allows a role and database that were made in another way.
	MayAdopt bool
}

// Provide makes sure that the role and the database exist, and that the role has the password.
func (d AppDatabase) Provide(ctx context.Context, o AppDatabaseOptions) error {
	if err := checkNames(d.Name); err != nil {
		return err
	}
	if !localeName.MatchString(o.Locale) {
		return fmt.Errorf("%.50q is not the name of a locale", o.Locale)
	}
	hasRole, isOurs, hasDatabase, err := d.inspect(ctx)
	switch {
	case err != nil:
		return err
	case (hasRole || hasDatabase) && !isOurs && !o.MayAdopt:
		return fmt.Errorf("there is a database or role %s already: adopt it, or choose another name", d.Name)
	case !hasDatabase && !o.MayCreate:
		return fmt.Errorf("the cluster %s has no database %s: restore it", d.Member.Settings.Cluster, d.Name)
	}
	verb := "CREATE"
	if hasRole {
		verb = "ALTER"
	}
	statements := fmt.Sprintf("%sBEGIN; %s ROLE %q LOGIN PASSWORD '%s'; COMMENT ON ROLE %[3]q IS '%[5]s'; COMMIT;\n",
		hidePasswords, verb, d.Name, strings.ReplaceAll(o.Password, "'", "''"), appRoleComment)
	if !hasDatabase {
		statements += d.createEmpty(d.Name, o.Locale)
	}
	_, err = d.Member.sql(ctx, statements+fmt.Sprintf("REVOKE ALL ON DATABASE %q FROM PUBLIC", d.Name))
	return err
}

func (d AppDatabase) inspect(ctx context.Context) (hasRole, isOurs, hasDatabase bool, _ error) {
	out, err := d.Member.sql(ctx, fmt.Sprintf(`SELECT 'role' FROM pg_roles WHERE rolname = '%s'
		UNION SELECT 'ours' FROM pg_roles WHERE rolname = '%[1]s' AND shobj_description(oid, 'pg_authid') = '%[2]s'
		UNION SELECT 'database' FROM pg_database WHERE datname = '%[1]s'`, d.Name, appRoleComment))
	return strings.Contains(out, "role"), strings.Contains(out, "ours"), strings.Contains(out, "database"), err
}

func (d AppDatabase) createEmpty(name, locale string) string {
	if locale != "" {
		locale = fmt.Sprintf(" LOCALE '%s'", locale)
	}
	return fmt.Sprintf("CREATE DATABASE %q OWNER %q TEMPLATE template0%s;\nREVOKE ALL ON DATABASE %[1]q FROM PUBLIC;\n",
		name, d.Name, locale)
}

// copyName is the name of a snapshot's database.
func (d AppDatabase) copyName(snapshot string) string {
	return d.Name + "__" + strings.ReplaceAll(snapshot, "-", "_")
}

// Snapshots lists the names of the snapshots.
func (d AppDatabase) Snapshots(ctx context.Context) (names []string, _ error) {
	out, err := d.Member.sql(ctx, fmt.Sprintf(
		"SELECT datname FROM pg_database WHERE starts_with(datname, '%s__') AND pg_get_userbyid(datdba) = '%[1]s'", d.Name))
	for name := range strings.FieldsSeq(out) {
		names = append(names, strings.ReplaceAll(strings.TrimPrefix(name, d.Name+"__"), "_", "-"))
	}
	return names, err
}

func (d AppDatabase) exists(ctx context.Context, database string) (bool, error) {
	out, err := d.Member.sql(ctx, fmt.Sprintf("SELECT 1 FROM pg_database WHERE datname = '%s'", database))
	return out != "", err
}

func disconnect(database string) string {
	return fmt.Sprintf("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '%s';\n", database)
}

// copyFiles copies a database on each member's own disk. PostgreSQL 15 would by default send all of it as WAL.
func (d AppDatabase) copyFiles(from, to string) string {
	return fmt.Sprintf(`SELECT 'CREATE DATABASE %q OWNER %q TEMPLATE %q ALLOW_CONNECTIONS false' ||
		CASE WHEN current_setting('server_version_num')::int >= 150000 THEN ' STRATEGY FILE_COPY' ELSE '' END \gexec
		REVOKE ALL ON DATABASE %[1]q FROM PUBLIC;
		`, to, d.Name, from)
}

// Snapshot copies the database, unless the snapshot exists. The application must be stopped.
func (d AppDatabase) Snapshot(ctx context.Context, snapshot string) error {
	name := d.copyName(snapshot)
	if err := checkNames(d.Name, name); err != nil {
		return err
	}
	if exists, err := d.exists(ctx, name); exists || err != nil {
		return err
	}
	_, err := d.Member.sql(ctx, disconnect(d.Name)+d.copyFiles(d.Name, name))
	return err
}

// DeleteSnapshot drops a snapshot if it exists.
func (d AppDatabase) DeleteSnapshot(ctx context.Context, snapshot string) error {
	if err := checkNames(d.copyName(snapshot)); err != nil {
		return err
	}
	_, err := d.Member.sql(ctx, dropDatabase(d.copyName(snapshot)))
	return err
}

func dropDatabase(name string) string {
	return fmt.Sprintf("DROP DATABASE IF EXISTS %q WITH (FORCE);\n", name)
}

// RevertTo replaces the database by a copy of a snapshot. An operation, named like a snapshot, takes effect once.
func (d AppDatabase) RevertTo(ctx context.Context, operation, snapshot string) error {
	return d.replace(ctx, operation, func(next string) error {
		if err := checkNames(d.copyName(snapshot)); err != nil {
			return err
		}
		_, err := d.Member.sql(ctx, d.copyFiles(d.copyName(snapshot), next))
		return err
	})
}

// RestoreTo is RevertTo for the state at a time, which comes from the cluster's backups.
func (d AppDatabase) RestoreTo(ctx context.Context, operation, locale string, at time.Time) error {
	return d.replace(ctx, operation, func(next string) error {
		if _, err := d.Member.sql(ctx, d.createEmpty(next, locale)); err != nil {
			return err
		}
		return d.Member.RestoreDatabase(ctx, d.Name, next, d.Name, at)
	})
}

// replace has fill create a database, and swaps that in with one transaction. The database's comment lists the last
// operations, so that a machine which was paused cannot repeat one after the application has gone on.
func (d AppDatabase) replace(ctx context.Context, operation string, fill func(next string) error) error {
	next, former := d.Name+"__next", d.Name+"__former"
	if err := checkNames(d.Name, next, strings.ReplaceAll(operation, "-", "_")); err != nil {
		return err
	}
	history := fmt.Sprintf(
		"(SELECT coalesce(shobj_description(oid, 'pg_database'), '') FROM pg_database WHERE datname = '%s')", d.Name)
	isDone := fmt.Sprintf("position(' %s ' in %s) > 0", operation, history)
	if done, err := d.Member.sql(ctx, "SELECT "+isDone); done == "t" || err != nil {
		return err
	}
	if _, err := d.Member.sql(ctx, dropDatabase(next)+dropDatabase(former)); err != nil {
		return err
	}
	if err := fill(next); err != nil {
		return err
	}
	_, err := d.Member.sql(ctx, fmt.Sprintf(`BEGIN;
		SELECT pg_advisory_xact_lock(hashtext('%[1]s'));
		SELECT NOT (%[4]s) AS is_due, right(%[5]s || ' %[6]s ', 400) AS history \gset
		\if :is_due
			%[7]s
			ALTER DATABASE %[1]q RENAME TO %[3]q;
			ALTER DATABASE %[2]q RENAME TO %[1]q;
			ALTER DATABASE %[1]q ALLOW_CONNECTIONS true;
			COMMENT ON DATABASE %[1]q IS :'history';
		\endif
		COMMIT;
		%[8]s`, d.Name, next, former, isDone, history, operation, disconnect(d.Name), dropDatabase(former)))
	return err
}

// Drop deletes the database with its snapshots and its role, unless "grange app" has never managed them.
func (d AppDatabase) Drop(ctx context.Context) error {
	if err := checkNames(d.Name); err != nil {
		return err
	}
	if _, isOurs, _, err := d.inspect(ctx); !isOurs || err != nil {
		return err
	}
	snapshots, err := d.Snapshots(ctx)
	if err != nil {
		return err
	}
	for _, snapshot := range snapshots {
		if err := d.DeleteSnapshot(ctx, snapshot); err != nil {
			return err
		}
	}
	_, err = d.Member.sql(ctx, dropDatabase(d.Name)+fmt.Sprintf("DROP ROLE IF EXISTS %q", d.Name))
	return err
}
