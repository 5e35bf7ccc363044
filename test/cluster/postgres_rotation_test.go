//go:build cluster

package cluster

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestPostgresFollowsARotationOfItsPasswordsAndTheCA(t *testing.T) {
	longFormOnly(t, "starts a PostgreSQL cluster")
	c := startAppCluster(t, "--etcd-listen", "127.0.0.1:2379")
	db := startPostgres(c)
	address := db.addDatabase("notes")
	old, err := db.command(c.sites[0], "exec", "--", "printenv", "PGPASSWORD")
	must(t, err)
	superuser := fmt.Sprintf("postgresql://postgres:%s@127.0.0.1:%d/postgres",
		strings.TrimSpace(old), db.awaitHealthy().Port)
	_, err = db.sql(c.sites[1], superuser, "SELECT 1")
	must(t, err)

	c.sites[0].grange("secret", "rotate", "postgres-passwords", "cluster-ca", "--compromised", "--yes")
	for _, s := range c.sites {
		_, err := db.command(s, "configure")
		must(t, err)
		must(t, db.patroni[s].process.Signal(syscall.SIGHUP))
	}
	_, err = db.sql(c.sites[1], superuser, "SELECT 1")
	wantFailure(t, err, "password authentication failed")

	// A switchover needs the new passwords of replication and the REST API, and a restart the new CA.
	for _, s := range c.sites {
		db.patroni[s].stop()
		db.patroni[s].start()
		db.awaitHealthy()
	}
	standby := db.syncStandby()
	_, err = db.command(c.sites[2], "exec", "--", "patronictl", "switchover", "--force",
		"--candidate", strings.ReplaceAll(standby.Zone(), "-", "_"))
	must(t, err)
	db.awaitStatus(c.sites, "the standby is the primary", func(s postgresStatus) bool {
		return s.Primary == standby.Zone()
	})
	db.awaitHealthy()
	_, err = db.sql(c.sites[0], address, "CREATE TABLE notes (n int)")
	must(t, err)
	db.runBackupTimers()
	db.drill(c.sites[0])
}
