package pgsite

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// environment points PostgreSQL's clients at the primary, as the superuser, and patronictl and pgBackRest at this
// member's configuration.
func (m *Member) environment() []string {
	own := []string{
		"HOME=" + m.Layout.StateDir, "PATH=" + m.Layout.BinDir + ":" + os.Getenv("PATH"),
		"PGHOST=127.0.0.1", "PGPORT=" + strconv.Itoa(m.Settings.PrimaryPort), "PGUSER=postgres", "PGDATABASE=postgres",
		"PGPASSWORD=" + m.Settings.Passwords.Superuser,
		"PATRONICTL_CONFIG_FILE=" + filepath.Join(m.Layout.ConfigDir, "patroni.d"),
		"PGBACKREST_CONFIG=" + filepath.Join(m.Layout.ConfigDir, "pgbackrest.conf"),
		"PGBACKREST_STANZA=" + m.Settings.Cluster,
	}
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name == "HOME" || name == "PATH" || strings.HasPrefix(name, "PG") || strings.HasPrefix(name, "GRANGE_")
	})
	return append(own, inherited...)
}

// Exec replaces this process by a program that runs as the database's user, with the cluster's settings in its
// environment. It returns only on failure.
func (m *Member) Exec(args []string) error {
	uid, gid, err := m.Layout.userIDs()
	if err != nil {
		return err
	}
	path, err := exec.LookPath(filepath.Join(m.Layout.BinDir, args[0]))
	if err != nil {
		path, err = exec.LookPath(args[0])
	}
	if err != nil {
		return err
	}
	if os.Geteuid() != uid {
		if err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(gid), syscall.Setuid(uid)); err != nil {
			return fmt.Errorf("become %s: %w", m.Layout.User, err)
		}
	}
	return fmt.Errorf("run %s: %w", path, syscall.Exec(path, append([]string{path}, args[1:]...), m.environment()))
}

// command prepares a program to run as Exec would.
func (m *Member) command(ctx context.Context, program string, args ...string) (*exec.Cmd, error) {
	uid, gid, err := m.Layout.userIDs()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = m.environment()
	cmd.Dir = "/"
	if os.Geteuid() != uid {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	}
	return cmd, nil
}

// output runs a program as Exec would, and returns its standard output.
func (m *Member) output(ctx context.Context, input, program string, args ...string) ([]byte, error) {
	cmd, err := m.command(ctx, program, args...)
	if err != nil {
		return nil, err
	}
	cmd.Stdin = strings.NewReader(input)
	return outputOf(cmd)
}

// outputOf runs a command. Its error has what the program wrote to its standard error.
func outputOf(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

// program is the path of one of PostgreSQL's programs.
func (l Layout) program(name string) string { return filepath.Join(l.BinDir, name) }

// sql runs statements on the primary, unless psql's options lead elsewhere.
func (m *Member) sql(ctx context.Context, statements string, options ...string) (string, error) {
	options = append([]string{"-XAtqw", "-v", "ON_ERROR_STOP=1"}, options...)
	out, err := m.output(ctx, statements, m.Layout.program("psql"), options...)
	return strings.TrimSpace(string(out)), err
}

var (
	databaseName = regexp.MustCompile(`^[a-z][a-z0-9_]{0,62}$`)
	localeName   = regexp.MustCompile(`^[A-Za-z0-9_.@-]{0,40}$`)
)

// checkNames checks the names of databases and roles, which go into statements.
func checkNames(names ...string) error {
	for _, name := range names {
		if !databaseName.MatchString(name) {
			return fmt.Errorf("the name %.70q must be 1 to 63 lower-case letters, digits and _, a letter first", name)
		}
	}
	return nil
}

// AddDatabase creates a database and a role of the same name that owns it and alone may connect to it. It returns the
// connection URL, with a new password that is kept nowhere else. An empty locale means the cluster's.
func (m *Member) AddDatabase(ctx context.Context, name, locale string) (string, error) {
	if err := checkNames(name); err != nil {
		return "", err
	}
	if !localeName.MatchString(locale) {
		return "", fmt.Errorf("%.50q is not the name of a locale", locale)
	}
	taken, err := m.sql(ctx, fmt.Sprintf(
		"SELECT 'database' FROM pg_database WHERE datname = '%s' UNION SELECT 'role' FROM pg_roles WHERE rolname = '%[1]s' "+
			"ORDER BY 1 LIMIT 1", name))
	if err != nil {
		return "", fmt.Errorf("ask the primary: %w", err)
	}
	if taken != "" {
		return "", fmt.Errorf("there is a %s %s already; nothing was changed", taken, name)
	}
	password := rand.Text()
	_, err = m.sql(ctx, hidePasswords+fmt.Sprintf("CREATE ROLE %q LOGIN PASSWORD '%s'", name, password))
	if err != nil {
		return "", fmt.Errorf("create the role: %w", err)
	}
	create := fmt.Sprintf("CREATE DATABASE %q OWNER %[1]q TEMPLATE template0", name)
	if locale != "" {
		create += fmt.Sprintf(" LOCALE '%s'", locale)
	}
	if _, err := m.sql(ctx, fmt.Sprintf("%s;\nREVOKE ALL ON DATABASE %q FROM PUBLIC", create, name)); err != nil {
		_, dropErr := m.sql(ctx, fmt.Sprintf("DROP ROLE %q", name)) // so that the command can be repeated
		return "", errors.Join(fmt.Errorf("create the database: %w", err), dropErr)
	}
	return fmt.Sprintf("postgresql://%s:%s@127.0.0.1:%d/%[1]s", name, password, m.Settings.PrimaryPort), nil
}
