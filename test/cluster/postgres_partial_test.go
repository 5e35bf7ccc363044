//go:build cluster

package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Failures that leave Patroni alive. Those that it can ride out must cause no failover, and the others must end.
func TestPostgresSurvivesPartialFailures(t *testing.T) {
	longFormOnly(t, "waits for a watchdog twice")
	c := startAppCluster(t, "--etcd-listen", "127.0.0.1:2379")
	db := createPostgres(c, "main")
	for _, s := range c.sites {
		mountOwnDisk(t, db.path(s, "state"))
		db.addMember(s)
	}
	db.awaitHealthy()
	writers := startRowWriters(db)
	db.runBackupTimers()
	primary, timeline := db.primary(), db.awaitHealthy().Members[0].Timeline
	resumes := func(fault string, sites []*appSite, began time.Time) {
		t.Helper()
		t.Logf("%s: writes resume after %.1f s", fault, writers.awaitCommits(sites, time.Now()).Sub(began).Seconds())
	}

	began := time.Now()
	must(t, c.Net.Cut([]int{primary.Number}, db.syncStandby().Number))
	resumes("link between the primary and its standby cut", c.sites, began)
	db.awaitHealthy()
	c.heal()
	soon(t, "the links are back", func() error { return c.Healthy(t.Context()) })

	began = time.Now()
	must(t, primary.Stop())
	must(t, primary.Start(t.Context()))
	resumes("primary's node restarted", c.sites, began)
	if got := db.awaitHealthy().Members[0].Timeline; got != timeline {
		t.Errorf("there was a failover: the timeline is %d, want %d", got, timeline)
	}

	began = time.Now()
	runOnHost(t, "fsfreeze", "--freeze", db.path(primary, "state"))
	survivors := db.otherSites(primary)
	db.awaitFinding(survivors[0], "postgres-stalled")
	t.Logf("the stall is reported after %.1f s", time.Since(began).Seconds())
	resumes("primary's disk frozen", survivors, began)
	runOnHost(t, "fsfreeze", "--unfreeze", db.path(primary, "state"))
	db.awaitHealthy()

	// Patroni's own connection outlasts a postmaster that hangs.
	primary = db.primary()
	lock, err := os.ReadFile(filepath.Join(db.path(primary, "state"), "data", "postmaster.pid"))
	must(t, err)
	postmaster, err := strconv.Atoi(strings.Fields(string(lock))[0])
	must(t, err)
	began = time.Now()
	must(t, syscall.Kill(postmaster, syscall.SIGSTOP))
	soon(t, "the postmaster is replaced", func() error {
		if syscall.Kill(postmaster, 0) == nil {
			return os.ErrExist
		}
		return nil
	})
	resumes("postmaster hangs", c.sites, began)
	db.awaitHealthy()
	writers.check()
	writers.checkRestore()
}

// mountOwnDisk mounts a new file system, which can be frozen without harm to anything else.
func mountOwnDisk(t *testing.T, dir string) {
	t.Helper()
	image := dir + ".img"
	must(t, os.MkdirAll(dir, 0o755))
	runOnHost(t, "mkfs.ext4", "-q", image, "2G")
	runOnHost(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() {
		exec.Command("fsfreeze", "--unfreeze", dir).Run() // the test's context has ended
		must(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	})
	must(t, os.Remove(filepath.Join(dir, "lost+found")))
}

func runOnHost(t *testing.T, command ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", strings.Join(command, " "), err, out)
	}
}
