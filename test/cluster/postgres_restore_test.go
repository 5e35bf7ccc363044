//go:build cluster

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/test/cluster/fleet"
)

// Grange is restored into new nodes. One machine brings the database back from the backup and commits alone. A second
// one, which still has newer data, keeps that, and makes the replication strict until an operator removes it.
func TestPostgresComesBackWithAFullRestore(t *testing.T) {
	longFormOnly(t, "starts two clusters of nodes")
	c := startAppCluster(t, "--etcd-listen", "127.0.0.1:2379")
	first, second := c.sites[0], c.sites[1]
	db := startPostgres(c)
	address := db.addDatabase("notes")
	run := func(statement string) string {
		t.Helper()
		out, err := db.sql(c.sites[2], address, statement)
		must(t, err)
		return out
	}
	db.runBackupTimers()
	run("CREATE TABLE notes AS SELECT 1 AS n")
	db.drill(first) // archives the WAL
	passphrase := filepath.Join(first.dir, "passphrase")
	must(t, os.WriteFile(passphrase, []byte("only for this test of a restore"), 0o600))
	target := []string{filepath.Join(first.dir, "usb"), "--passphrase-file", passphrase}
	first.grange(append([]string{"backup", "init"}, target...)...)
	first.grange(append([]string{"backup"}, target...)...)
	if out := first.grange(append([]string{"backup", "drill"}, target...)...); !strings.Contains(out, "PostgreSQL") {
		t.Errorf("the drill leaves the database out:\n%s", out)
	}
	run("INSERT INTO notes VALUES (2)")

	for _, s := range c.sites {
		s.kill()
		must(t, s.Wipe())
	}
	clear(db.patroni)
	must(t, os.RemoveAll(filepath.Join(first.dir, db.name)))
	must(t, c.Form(t.Context()))
	first.grange("key", "delete", fleet.AccessKey) // the backup has it too
	first.grange("account", "delete", fleet.AccessKey)
	if out := first.grange(append([]string{"restore"}, target...)...); !strings.Contains(out, "postgres configure main") {
		t.Errorf("the restore does not say how the database comes back:\n%s", out)
	}
	db.addMember(first)
	db.primary()
	if got := run("INSERT INTO notes VALUES (4); SELECT sum(n) FROM notes"); got != "5" {
		t.Errorf("the sum is %s, want that of the backup and the new row", got)
	}

	db.addMember(second)
	db.awaitFinding(first, "postgres-data-set-aside")
	if kept, _ := filepath.Glob(db.path(second, "state") + "/data.before-*/global/pg_control"); len(kept) != 1 {
		t.Error("the newer data directory is gone")
	}
	db.awaitStatus(c.sites, "the replication is strict", func(s postgresStatus) bool { return s.StrictSync })
	db.patroni[second].stop()
	db.awaitFinding(first, "postgres-no-sync-standby")
	soon(t, "the stopped member is removed", func() error {
		_, err := first.Grange(t.Context(), "postgres", "remove-member", "main", second.Zone())
		return err
	})
	delete(db.patroni, second)
	run("INSERT INTO notes VALUES (8)")
	db.runBackupTimers()
	db.drill(first)
}
