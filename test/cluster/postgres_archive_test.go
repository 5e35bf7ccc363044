//go:build cluster

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// pg_rewind leaves a copy of the segment that the primary was writing. Whether the archive is offered that copy before
// or after the whole segment, archiving goes on, and the earlier backup still restores every row.
func TestLeftoverSegmentDoesNotStopTheWALArchive(t *testing.T) {
	longFormOnly(t, "starts a PostgreSQL cluster")
	c := startAppCluster(t, "--etcd-listen", "127.0.0.1:2379")
	db, site := createPostgres(c, "main"), c.sites[0]
	db.addMember(site)
	address := db.addDatabase("notes")
	db.runBackupTimers()
	run := func(address, statement string) string {
		t.Helper()
		out, err := db.sql(site, address, statement)
		must(t, err)
		return out
	}
	onMember := func(command ...string) {
		t.Helper()
		_, err := db.command(site, "exec", append([]string{"--"}, command...)...)
		must(t, err)
	}
	state := db.path(site, "state")
	wal := filepath.Join(state, "data", "pg_wal")
	copyUnfinished := func() string {
		run(address, "CREATE TABLE IF NOT EXISTS notes (n int); INSERT INTO notes VALUES (1)")
		name := db.superuser(site, "SELECT pg_walfile_name(pg_current_wal_lsn())")
		onMember("cp", filepath.Join(wal, name), state)
		run(address, "INSERT INTO notes VALUES (1)")
		return name
	}
	awaitArchived := func(name string) {
		t.Helper()
		db.superuser(site, "SELECT pg_logical_emit_message(true, 'test', ''), pg_switch_wal()")
		soon(t, name+" is archived", func() error {
			_, err := os.Stat(filepath.Join(wal, "archive_status", name+".done"))
			return err
		})
	}

	early := copyUnfinished()
	onMember("pgbackrest", "archive-push", filepath.Join(state, early))
	awaitArchived(early)

	late := copyUnfinished()
	awaitArchived(late)
	db.patroni[site].stop()
	db.patroni[site].start() // begins another timeline
	db.primary()
	status := filepath.Join(wal, "archive_status", late)
	onMember("cp", filepath.Join(state, late), wal)
	onMember("mv", status+".done", status+".ready")
	awaitArchived(late)

	if got := strings.Count(db.patroni[site].log(), "ERROR: [045]"); got < 2 {
		t.Errorf("pgBackRest has refused %d segments, want both", got)
	}
	restored := db.addDatabase("restored")
	_, err := db.command(site, "restore-database", "notes", "--into", "restored")
	must(t, err)
	if got := run(restored, "SELECT count(*) FROM notes"); got != "4" {
		t.Errorf("the restore has %s rows, want 4", got)
	}
	if out, err := db.command(site, "backup", "--if-due"); !strings.Contains(out, "full") {
		t.Errorf("the backup after a conflict: %q, %v", out, err)
	}
	db.drill(site)
}
