//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// maxFailover is the promise. Only the full form holds a run to it, since that form has the machine for itself.
const maxFailover = 45 * time.Second

// postgresFault is one way to lose a site, and to get it back.
type postgresFault struct {
	name    string
	victim  func(*postgresCluster) *appSite
	inflict func(*appSite)
	restore func(*appSite)
}

func healSite(s *appSite) { s.cluster.heal() }

var postgresFaults = []postgresFault{
	{"primary's site cut off", (*postgresCluster).primary, (*appSite).cut, healSite},
	{"primary's site killed", (*postgresCluster).primary, (*appSite).kill, (*appSite).boot},
	{"primary's site paused", (*postgresCluster).primary, (*appSite).pause, (*appSite).resume},
	{"synchronous standby's site cut off", (*postgresCluster).syncStandby, (*appSite).cut, healSite},
	{"synchronous standby's site killed", (*postgresCluster).syncStandby, (*appSite).kill, (*appSite).boot},
}

// Clients at all sites commit rows while sites are lost. No acknowledged row goes missing, two primaries never both
// acknowledge, and a lost site rejoins by itself.
func TestPostgresSurvivesTheLossOfASite(t *testing.T) {
	sideBySide(t, normalLoad)
	db := startPostgres(startAppCluster(t, "--etcd-listen", "127.0.0.1:2379"))
	writers := startRowWriters(db)
	db.runBackupTimers()
	db.awaitStatus(db.sites, "the status has the backup and the WAL",
		func(s postgresStatus) bool { return s.State == "healthy" && s.LastBackup != nil && s.LastWAL != nil })

	table := "| Fault | Writes resume at both other sites | The site has rejoined |\n| --- | --- | --- |\n"
	for i, fault := range postgresFaults {
		if i > 0 && !runsLongPart(t, fault.name) {
			continue
		}
		victim := fault.victim(db)
		survivors := db.otherSites(victim)
		writers.awaitCommits(db.sites, time.Now())

		began := time.Now()
		fault.inflict(victim)
		outage := writers.awaitCommits(survivors, time.Now()).Sub(began)
		if *full && outage > maxFailover {
			t.Errorf("%s: writes resumed after %v, want %v at most", fault.name, outage, maxFailover)
		}
		db.awaitFinding(survivors[0], "postgres-member-gone")

		restored := time.Now()
		fault.restore(victim)
		db.awaitHealthy()
		writers.awaitCommits(db.sites, time.Now())
		table += fmt.Sprintf("| %s | %.1f s | %.0f s |\n", fault.name, outage.Seconds(), time.Since(restored).Seconds())
		writers.check()
	}
	t.Logf("failover times:\n%s", table)
	if runsLongPart(t, "loss of the majority") {
		loseMajority(db, writers)
	}
	if runsLongPart(t, "power cut at all sites") {
		losePower(db, writers)
	}
	writers.checkRestore()
}

// losePower crashes the primary too, whose Patroni then forgets which segments were archived. Once they are old enough
// to be recycled, PostgreSQL offers them all again, with whatever the failovers have left among them.
func losePower(db *postgresCluster, writers *rowWriters) {
	for _, s := range db.sites {
		s.pause()
	}
	for _, s := range db.sites {
		s.kill()
	}
	for _, s := range db.sites {
		must(db.t, s.Launch(db.t.Context()))
	}
	for _, s := range db.sites {
		must(db.t, s.Serving(db.t.Context()))
		for _, p := range s.programs {
			p.start()
		}
	}
	db.awaitHealthy()
	writers.awaitCommits(db.sites, time.Now())
	for range 20 { // more than wal_keep_size
		db.superuser(db.sites[0], "SELECT pg_logical_emit_message(true, 'test', ''), pg_switch_wal()")
	}
	db.superuser(db.sites[0], "CHECKPOINT")
	writers.check()
	for s, p := range db.patroni {
		db.t.Logf("pgBackRest has refused %d segments at site %d", strings.Count(p.log(), "ERROR: [045]"), s.Number)
	}
}

// loseMajority leaves the synchronous standby alone, the one member that could be promoted.
func loseMajority(db *postgresCluster, writers *rowWriters) {
	t := db.t
	survivor := db.syncStandby()
	for _, s := range db.otherSites(survivor) {
		s.kill()
	}
	lost := time.Now()
	db.awaitFinding(survivor, "postgres-unknown")
	if out, _ := survivor.Grange(t.Context(), "status"); !strings.Contains(out, "no standby will be promoted") {
		t.Errorf("the operator is not told that nothing is promoted:\n%s", out)
	}
	// Nothing may happen, so only time can tell: twice what a failover takes.
	for time.Since(lost) < time.Minute {
		answer, err := db.sql(survivor, writers.directURL, "SELECT pg_is_in_recovery()")
		if err == nil && answer != "t" {
			t.Fatal("a standby was promoted without a majority")
		}
		time.Sleep(2 * time.Second)
	}
	if answer, err := db.sql(survivor, writers.directURL, "SELECT pg_is_in_recovery()"); answer != "t" {
		t.Errorf("the lone standby answers %q, %v", answer, err)
	}
	for _, row := range writers.acknowledged() {
		if row.sent.After(lost) {
			t.Fatalf("acknowledged without a majority: %+v", row)
		}
	}
	for _, s := range db.otherSites(survivor) {
		s.boot()
	}
	db.awaitHealthy()
	writers.awaitCommits(db.sites, time.Now())
	writers.check()
}

// A table is dropped by mistake. A second cluster restores the moment before, and outlives the first one's removal.
func TestPostgresIsRestoredToAPointInTime(t *testing.T) {
	longFormOnly(t, "starts two PostgreSQL clusters")
	c := startAppCluster(t, "--etcd-listen", "127.0.0.1:2379")
	db := createPostgres(c, "main")
	db.addMember(c.sites[0])
	db.addMember(c.sites[1])
	db.syncStandby()
	address := db.addDatabase("notes")
	run := func(db *postgresCluster, statement string) string {
		t.Helper()
		out, err := db.sql(c.sites[2], address, statement)
		must(t, err)
		return out
	}
	run(db, "CREATE TABLE notes AS SELECT generate_series(1, 1000) AS n")
	db.runBackupTimers()

	db.addMember(c.sites[2])
	db.awaitHealthy()
	if log := db.patroni[c.sites[2]].log(); !strings.Contains(log, "replica has been created using pgbackrest") {
		t.Error("the third member did not start from the backup")
	}
	for name, want := range map[string]string{"notes": "already", "replicator": "already", "a'b": "lower-case"} {
		_, err := db.command(c.sites[1], "add-database", name)
		wantFailure(t, err, want)
	}
	_, err := db.command(c.sites[1], "add-database", "wiki", "--locale", "none")
	wantFailure(t, err, "locale")
	other := db.addDatabase("wiki", "--locale", "C")
	_, err = db.sql(c.sites[0], strings.TrimSuffix(other, "wiki")+"notes", "SELECT 1")
	wantFailure(t, err, "permission denied")
	_, err = db.command(db.syncStandby(), "backup")
	wantFailure(t, err, "not the primary")

	// A switchover passes through the routes of the REST API, and makes the next backup due.
	standby := db.syncStandby()
	_, err = db.command(c.sites[2], "exec", "--", "patronictl", "switchover", "--force",
		"--candidate", strings.ReplaceAll(standby.Zone(), "-", "_"))
	must(t, err)
	db.awaitStatus(c.sites, "the standby is the primary",
		func(s postgresStatus) bool { return s.Primary == standby.Zone() })
	db.awaitHealthy()
	db.runBackupTimers()
	backedUp := db.awaitStatus(c.sites, "there is a second backup",
		func(s postgresStatus) bool { return s.LastBackup != nil && s.LastBackup.Type == "diff" })

	run(db, "INSERT INTO notes SELECT generate_series(1001, 1100); SELECT pg_sleep(1)") // backups end on whole seconds
	target := time.Now()
	run(db, "DROP TABLE notes")
	_, err = db.command(standby, "exec", "--", "psql", "-c", "SELECT pg_switch_wal()")
	must(t, err)
	db.awaitStatus(c.sites, "the mistake is archived",
		func(s postgresStatus) bool { return s.LastWAL != nil && s.LastWAL.Archived.After(target) })

	_, err = c.sites[0].Grange(t.Context(), "postgres", "remove", "main", "--confirm", "main")
	wantFailure(t, err, "still runs")
	for _, s := range c.sites {
		db.patroni[s].stop()
	}
	soon(t, "the stopped cluster is removed", func() error {
		_, err := c.sites[0].Grange(t.Context(), "postgres", "remove", "main", "--confirm", "main")
		return err
	})

	restored := createPostgres(c, "rescue", "--from", "main", "--time", target.Format(time.RFC3339Nano),
		"--port", strconv.Itoa(backedUp.Port))
	restored.addMember(c.sites[0])
	restored.addMember(c.sites[1])
	restored.syncStandby()
	if got := run(restored, "INSERT INTO notes VALUES (0); SELECT count(*) FROM notes"); got != "1101" {
		t.Errorf("the restored table has %s rows, want 1100 and a new one", got)
	}
	erase := []string{"postgres", "remove", "main", "--confirm", "main", "--delete-backups"}
	_, err = c.sites[0].Grange(t.Context(), erase...)
	wantFailure(t, err, "none of its own")
	restored.runBackupTimers()
	c.sites[0].grange(erase...)
	out := c.sites[0].grange("bucket", "list")
	if strings.Contains(out, "pg-main") || !strings.Contains(out, "pg-rescue") {
		t.Errorf("the buckets after the removal:\n%s", out)
	}
}

func wantFailure(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a failure with %q", err, text)
	}
}

// runBackupTimers does at each member what its timer would.
func (db *postgresCluster) runBackupTimers() {
	db.t.Helper()
	for s := range maps.Keys(db.patroni) {
		_, err := s.run(db.env, db.unitCommand(s, "-backup.service")...)
		must(db.t, err)
	}
}

func (db *postgresCluster) awaitFinding(s *appSite, kind string) {
	db.t.Helper()
	db.awaitStatus([]*appSite{s}, "the status reports "+kind, func(status postgresStatus) bool {
		return slices.ContainsFunc(status.Findings, func(f struct{ Kind, Text string }) bool { return f.Kind == kind })
	})
}

// rowWriters are the clients of all sites: see py/postgres_writer.py.
type rowWriters struct {
	db *postgresCluster
	// url leads to the primary, and directURL to the server of the site where it is used.
	url, directURL string
	programs       []*siteProgram
}

// acknowledgedRow is a commit that a writer saw succeed.
type acknowledgedRow struct {
	writer         string
	number         int64
	timeline       int
	sent, answered time.Time
}

func startRowWriters(db *postgresCluster) *rowWriters {
	t := db.t
	t.Helper()
	w := &rowWriters{db: db, url: db.addDatabase("numbers")}
	_, err := db.command(db.sites[0], "exec", "--", "psql", "-c", "ALTER ROLE numbers SET log_min_messages = fatal")
	must(t, err)
	_, err = db.sql(db.sites[0], w.url, "CREATE TABLE rows (writer text, number bigint)")
	must(t, err)
	address, err := url.Parse(w.url)
	must(t, err)
	port, err := strconv.Atoi(address.Port())
	must(t, err)
	directPort := strconv.Itoa(port + 1)
	w.directURL = strings.Replace(w.url, address.Host, "127.0.0.1:"+directPort, 1)
	script, err := filepath.Abs("py/postgres_writer.py")
	must(t, err)
	for _, s := range db.sites {
		w.programs = append(w.programs,
			s.startProgram("writer", db.env, "/usr/bin/python3", script, strconv.Itoa(s.Number), directPort, w.url))
	}
	return w
}

func (w *rowWriters) acknowledged() (rows []acknowledgedRow) {
	for _, p := range w.programs {
		for line := range strings.Lines(p.log()) {
			var row acknowledgedRow
			var sent, answered int64
			if !strings.HasSuffix(line, "\n") {
				break // it is being written
			}
			if _, err := fmt.Sscan(line, &row.writer, &row.number, &row.timeline, &sent, &answered); err != nil {
				w.db.t.Fatalf("a writer says %q", line)
			}
			row.sent = time.Unix(0, sent)
			row.answered = time.Unix(0, answered)
			rows = append(rows, row)
		}
	}
	return rows
}

// awaitCommits waits until each site has committed, through its route, a row that was sent after a time. It returns
// when the last of them was acknowledged.
func (w *rowWriters) awaitCommits(sites []*appSite, after time.Time) (last time.Time) {
	w.db.t.Helper()
	soon(w.db.t, "the sites commit", func() error {
		rows := w.acknowledged()
		for _, s := range sites {
			writer := "route-" + strconv.Itoa(s.Number)
			i := slices.IndexFunc(rows, func(r acknowledgedRow) bool { return r.writer == writer && r.sent.After(after) })
			if i < 0 {
				time.Sleep(400 * time.Millisecond)
				return errors.New(writer + " does not")
			}
			if rows[i].answered.After(last) {
				last = rows[i].answered
			}
		}
		return nil
	})
	return last
}

// check fails if the database lacks an acknowledged row, or if a primary has acknowledged a statement that was sent
// after its successor had acknowledged one. Each promotion begins a timeline.
func (w *rowWriters) check() {
	w.db.t.Helper()
	w.checkRows(w.acknowledged(), w.url)
}

// checkRestore has the timers take their backup, restores it, and fails if the copy lacks an acknowledged row.
func (w *rowWriters) checkRestore() {
	w.db.t.Helper()
	w.db.runBackupTimers()
	restored, rows := w.db.addDatabase("restored"), w.acknowledged()
	_, err := w.db.command(w.db.syncStandby(), "restore-database", "numbers", "--into", "restored")
	must(w.db.t, err)
	w.checkRows(rows, restored)
}

func (w *rowWriters) checkRows(rows []acknowledgedRow, address string) {
	t := w.db.t
	t.Helper()
	out, err := w.db.sql(w.db.sites[0], address, "SELECT writer, number FROM rows")
	must(t, err)
	stored := map[string]bool{}
	for line := range strings.Lines(out) {
		stored[strings.TrimSpace(line)] = true
	}
	firstAnswer := map[int]time.Time{}
	for _, row := range rows {
		if !stored[fmt.Sprintf("%s|%d", row.writer, row.number)] {
			t.Fatalf("an acknowledged row is missing: %+v", row)
		}
		if first, seen := firstAnswer[row.timeline]; !seen || row.answered.Before(first) {
			firstAnswer[row.timeline] = row.answered
		}
	}
	for _, row := range rows {
		for timeline, first := range firstAnswer {
			if timeline > row.timeline && row.sent.After(first) {
				t.Fatalf("two primaries: timeline %d acknowledged at %v, and then %+v", timeline, first, row)
			}
		}
	}
	if !slices.ContainsFunc(rows, func(r acknowledgedRow) bool { return strings.HasPrefix(r.writer, "direct-") }) {
		t.Error("no writer has reached a primary directly")
	}
	t.Logf("%d acknowledged rows on %d timelines are all there", len(rows), len(firstAnswer))
}
