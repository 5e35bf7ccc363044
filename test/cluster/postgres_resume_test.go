//go:build cluster

package cluster

import (
	"syscall"
	"testing"
	"time"
)

// A paused primary's Patroni wakes before its node, so its cache still says that it is the leader. Patroni 3.0.2 then
// writes the leader key without a condition. The new primary must keep the key, and with it what it has acknowledged.
func TestResumedPatroniCannotTakeTheLeaderKeyBack(t *testing.T) {
	longFormOnly(t, "a further PostgreSQL failover")
	db := startPostgres(startAppCluster(t, "--etcd-listen", "127.0.0.1:2379"))
	writers := startRowWriters(db)
	db.runBackupTimers()
	former := db.primary()
	successor := db.syncStandby()
	writers.awaitCommits(db.sites, time.Now())

	former.pause()
	writers.awaitCommits(db.otherSites(former), time.Now())
	must(t, db.patroni[former].process.Signal(syscall.SIGCONT))
	// Part of the fault: Patroni has the time to read its cache, and then waits for the node to renew its lease.
	time.Sleep(500 * time.Millisecond)
	former.resume()

	db.awaitHealthy()
	writers.awaitCommits(db.sites, time.Now())
	if primary := db.primary(); primary != successor {
		t.Errorf("the primary is at %s, want %s", primary.Zone(), successor.Zone())
	}
	writers.check()
	writers.checkRestore()
}
