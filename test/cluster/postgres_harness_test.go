//go:build cluster

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// postgresCluster is a PostgreSQL cluster of real Patroni, set up by "grange postgres" alone. The test takes the place
// of systemd: it runs the commands that the generated units name.
type postgresCluster struct {
	*appCluster

	name    string
	binDir  string
	env     []string // finds the unpacked programs
	patroni map[*appSite]*siteProgram
}

// postgresStatus is what the tests read of "grange postgres status".
type postgresStatus struct {
	Port        int
	State       string
	Phase       string
	Primary     string
	StrictSync  bool   `json:"strict_sync"`
	SyncStandby string `json:"sync_standby"`
	Members     []struct {
		Zone, State string
		Timeline    int
	}
	Findings   []struct{ Kind, Text string }
	LastBackup *struct{ Type string }        `json:"last_backup"`
	LastWAL    *struct{ Archived time.Time } `json:"last_wal"`
}

// startPostgres starts the cluster "main" at all sites, and waits until it can lose one. The nodes need
// "--etcd-listen", "127.0.0.1:2379".
func startPostgres(c *appCluster) *postgresCluster {
	c.t.Helper()
	db := createPostgres(c, "main")
	for _, s := range c.sites {
		db.addMember(s)
	}
	db.awaitHealthy()
	return db
}

// createPostgres creates a cluster without members.
func createPostgres(c *appCluster, name string, flags ...string) *postgresCluster {
	c.t.Helper()
	server, patroni := c.publicTool("postgres"), c.publicTool("patroni")
	find := func(pattern string) string {
		found, err := filepath.Glob(pattern)
		must(c.t, err)
		return strings.Join(found, ":")
	}
	db := &postgresCluster{
		appCluster: c, name: name, binDir: find(server + "/usr/lib/postgresql/*/bin"), patroni: map[*appSite]*siteProgram{},
		env: []string{
			"PATH=" + server + "/usr/bin:" + patroni + "/usr/bin:" + os.Getenv("PATH"),
			"LD_LIBRARY_PATH=" + find(server+"/usr/lib/*-linux-gnu*"),
			"PYTHONPATH=" + patroni + "/usr/lib/python3/dist-packages",
		},
	}
	c.sites[0].grange(append([]string{"postgres", "create", name}, flags...)...)
	return db
}

// path is that of one of a member's directories: "config", "state" or "units".
func (db *postgresCluster) path(s *appSite, directory string) string {
	return filepath.Join(s.dir, db.name, directory)
}

// command runs a subcommand of "grange postgres" that works on a site's member.
func (db *postgresCluster) command(s *appSite, subcommand string, args ...string) (string, error) {
	words := []string{binary, "postgres", subcommand, db.name, "--config-dir", db.path(s, "config")}
	return s.run(db.env, append(words, args...)...)
}

// addMember configures a site, and starts its Patroni.
func (db *postgresCluster) addMember(s *appSite) {
	db.t.Helper()
	_, err := db.command(s, "configure", "--state-dir", db.path(s, "state"), "--unit-dir", db.path(s, "units"),
		"--bin-dir", db.binDir, "--user", "nobody")
	must(db.t, err)
	env := append(slices.Clone(db.env), "HOME="+db.path(s, "state"), "TMPDIR="+db.path(s, "state"))
	db.patroni[s] = s.startProgram("patroni-"+db.name, env, asNobody(db.unitCommand(s, ".service")...)...)
}

var execStartLine = regexp.MustCompile(`(?m)^ExecStart=(.*)$`)

// unitCommand returns the command of one of a member's systemd units.
func (db *postgresCluster) unitCommand(s *appSite, suffix string) []string {
	db.t.Helper()
	unit, err := os.ReadFile(filepath.Join(db.path(s, "units"), "grange-postgres-"+db.name+suffix))
	must(db.t, err)
	return strings.Fields(execStartLine.FindStringSubmatch(string(unit))[1])
}

// addDatabase creates a database with its user, and returns the URL that works at every site.
func (db *postgresCluster) addDatabase(name string, flags ...string) string {
	db.t.Helper()
	url, err := db.command(db.primary(), "add-database", append([]string{name}, flags...)...)
	must(db.t, err)
	return url
}

// sql runs a statement from a site, and returns its rows with "|" between the columns.
func (db *postgresCluster) sql(s *appSite, url, statement string) (string, error) {
	return s.run(db.env, filepath.Join(db.binDir, "psql"), "-XAtqw", url, "-c", statement)
}

// superuser runs a statement on the primary, from a member. A failure ends the test.
func (db *postgresCluster) superuser(s *appSite, statement string) string {
	db.t.Helper()
	out, err := db.command(s, "exec", "--", "psql", "-XAtqw", "-c", statement)
	must(db.t, err)
	return out
}

// drill restores the backups in a temporary server at a member.
func (db *postgresCluster) drill(s *appSite) {
	db.t.Helper()
	_, err := db.command(s, "drill")
	must(db.t, err)
}

// status asks a site's node about the cluster.
func (db *postgresCluster) status(s *appSite) (postgresStatus, error) {
	out, err := s.Grange(db.t.Context(), "postgres", "status", db.name, "--json")
	if err != nil {
		return postgresStatus{}, err
	}
	var list struct{ Clusters []postgresStatus }
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Clusters) != 1 {
		return postgresStatus{}, fmt.Errorf("not the status of one cluster: %s", out)
	}
	return list.Clusters[0], nil
}

// awaitStatus waits until the status at one of the sites passes a check, and returns it.
func (db *postgresCluster) awaitStatus(sites []*appSite, what string, check func(postgresStatus) bool) postgresStatus {
	db.t.Helper()
	var status postgresStatus
	var turn int
	soon(db.t, what, func() (err error) {
		if turn > 0 {
			time.Sleep(500 * time.Millisecond) // each look starts a process
		}
		status, err = db.status(sites[turn%len(sites)])
		turn++
		if err == nil && !check(status) {
			err = fmt.Errorf("the status is %+v", status)
		}
		return err
	})
	return status
}

// awaitHealthy waits until every site has a member that follows the primary, and one of them is synchronous.
func (db *postgresCluster) awaitHealthy() postgresStatus {
	db.t.Helper()
	return db.awaitStatus(db.sites, "PostgreSQL is healthy at all sites",
		func(s postgresStatus) bool { return s.State == "healthy" || s.State == "checking" })
}

// primary waits for a primary, and returns its site.
func (db *postgresCluster) primary() *appSite {
	db.t.Helper()
	status := db.awaitStatus(db.sites, "there is a primary", func(s postgresStatus) bool { return s.Primary != "" })
	return db.siteOf(status.Primary)
}

// syncStandby waits for a synchronous standby, and returns its site.
func (db *postgresCluster) syncStandby() *appSite {
	db.t.Helper()
	status := db.awaitStatus(db.sites, "there is a synchronous standby",
		func(s postgresStatus) bool { return s.SyncStandby != "" })
	return db.siteOf(status.SyncStandby)
}

func (db *postgresCluster) siteOf(zone string) *appSite {
	return db.sites[slices.IndexFunc(db.sites, func(s *appSite) bool { return s.Zone() == zone })]
}
