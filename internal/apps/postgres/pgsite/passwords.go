package pgsite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// hidePasswords keeps the statements of a session out of the server's log.
const hidePasswords = "SET log_statement = none; SET log_min_duration_statement = -1; " +
	"SET log_min_error_statement = panic;\n"

// ApplyPasswords gives the database's roles the member's passwords, if this machine's files still have others and no
// other member has done so. It comes before Install, which forgets the old ones.
func (m *Member) ApplyPasswords(ctx context.Context) error {
	installed, err := Open(m.Settings.Cluster, m.Layout.ConfigDir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && installed.Settings.Passwords == m.Settings.Passwords {
		return nil
	}
	if err != nil {
		return err
	}
	if installed.Settings.AccessKeyID != m.Settings.AccessKeyID { // after a reset, the bootstrap sets them
		return nil
	}
	if _, err := m.sql(ctx, "SELECT 1"); err == nil {
		return nil
	}
	literal := strings.NewReplacer("'", "''").Replace
	p := m.Settings.Passwords
	_, err = installed.sql(ctx, hidePasswords+fmt.Sprintf(`BEGIN;
ALTER ROLE replicator PASSWORD '%s'; ALTER ROLE rewinder PASSWORD '%s'; ALTER ROLE postgres PASSWORD '%s';
COMMIT`, literal(p.Replication), literal(p.Rewind), literal(p.Superuser)))
	if err != nil {
		return fmt.Errorf("the passwords were rotated, and the primary must run to get them: %w", err)
	}
	return nil
}
