//go:build cluster

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
)

// writerWays are the ways in which py/directory_writer.py writes.
var writerWays = []string{"synced", "unsynced", "wal", "journal"}

// writerAck is an entry that the writer has acknowledged. The times are seconds.
type writerAck struct {
	number     int
	start, end float64
}

// writerTenure is what the writer has printed under one fencing token.
type writerTenure struct {
	token         int
	site          *appSite
	keyID, secret string
	found         map[string][]int // for each way, the token of each entry that was there at the start
	acks          map[string][]writerAck
}

// directoryApp is py/directory_writer.py under "grange run --dir" on three sites.
type directoryApp struct {
	*appCluster

	flags   []string
	script  string
	runners map[*appSite]*siteProgram
	// plannedEnds has the tokens of the tenures that were not ended by a fault.
	plannedEnds map[int]bool
}

// publicScript copies a script of the folder py to where every user can read it.
func publicScript(c *appCluster, name string) string {
	text, err := os.ReadFile(filepath.Join("py", name))
	must(c.t, err)
	path := filepath.Join(c.dir, name)
	must(c.t, os.WriteFile(path, text, 0o644))
	return path
}

// directoryCommand is "grange run" with the directory "data" of a site, for the user nobody.
func directoryCommand(s *appSite, name string, flags []string, command ...string) []string {
	run := []string{binary, "run", name, "--user", "nobody", "--dir", filepath.Join(s.dir, "data")}
	return slices.Concat(run, flags, []string{"--"}, command)
}

func startDirectoryApp(t *testing.T, flags ...string) *directoryApp {
	c := startAppCluster(t)
	a := &directoryApp{
		appCluster: c, flags: append(flags, "--ttl", pick("10s", "25s")),
		script:  publicScript(c, "directory_writer.py"),
		runners: map[*appSite]*siteProgram{}, plannedEnds: map[int]bool{},
	}
	for _, s := range c.sites {
		a.runners[s] = s.startProgram("writer", nil, a.command(s, "pad", "write")...)
	}
	return a
}

func (a *directoryApp) command(s *appSite, name, mode string) []string {
	return directoryCommand(s, name, a.flags, "/usr/bin/python3", a.script, "data", mode)
}

// parseTenures reads the output of the writers at one site.
func parseTenures(s *appSite, output string) []*writerTenure {
	var tenures []*writerTenure
	for line := range strings.Lines(output) {
		var kind, way, list string
		var token int
		if _, err := fmt.Sscan(line, &kind, &token); err != nil || !strings.HasSuffix(line, "\n") {
			continue
		}
		switch kind {
		case "key":
			tenure := &writerTenure{token: token, site: s, found: map[string][]int{}, acks: map[string][]writerAck{}}
			fmt.Sscan(line, &kind, &token, &tenure.keyID, &tenure.secret)
			tenures = append(tenures, tenure)
		case "found":
			var tokens []int
			fmt.Sscan(line, &kind, &token, &way, &list)
			must(s.cluster.t, json.Unmarshal([]byte(list), &tokens))
			tenures[len(tenures)-1].found[way] = tokens
		case "ack":
			var ack writerAck
			fmt.Sscan(line, &kind, &token, &way, &ack.number, &ack.start, &ack.end)
			acks := tenures[len(tenures)-1].acks
			acks[way] = append(acks[way], ack)
		}
	}
	return tenures
}

// tenures returns what all writers have printed, in order of their tokens.
func (a *directoryApp) tenures() []*writerTenure {
	var tenures []*writerTenure
	for s, runner := range a.runners {
		output := runner.log()
		if strings.Contains(output, "AssertionError") || strings.Contains(output, "malformed") {
			a.t.Fatalf("the writer in site %d found the directory damaged", s.Number)
		}
		tenures = append(tenures, parseTenures(s, output)...)
	}
	slices.SortFunc(tenures, func(x, y *writerTenure) int { return x.token - y.token })
	return tenures
}

// awaitWriter waits until a writer with a token above after has acknowledged count further entries in each way.
// Meanwhile it restarts the runners that have ended in sites, as systemd would.
func (a *directoryApp) awaitWriter(sites []*appSite, after, count int) *writerTenure {
	a.t.Helper()
	earlier := map[int]map[string][]writerAck{}
	for _, tenure := range a.tenures() {
		earlier[tenure.token] = tenure.acks
	}
	var last *writerTenure
	soon(a.t, "a writer acknowledges entries", func() error {
		for _, s := range sites {
			if !a.runners[s].running() {
				a.runners[s].start()
			}
		}
		tenures := a.tenures()
		if len(tenures) == 0 || tenures[len(tenures)-1].token <= after {
			return errors.New("none has started")
		}
		last = tenures[len(tenures)-1]
		for _, way := range writerWays {
			if len(last.acks[way]) < len(earlier[last.token][way])+count {
				return fmt.Errorf("token %d has %d entries of the way %s", last.token, len(last.acks[way]), way)
			}
		}
		return nil
	})
	return last
}

// failOver applies a fault to the holder's site, waits for another site to write, and ends the fault.
func (a *directoryApp) failOver(fault string, holder *writerTenure) *writerTenure {
	a.t.Helper()
	s := holder.site
	var end func()
	began := time.Now()
	switch fault {
	case "kill":
		s.kill()
		end = s.boot
	case "cut":
		s.cut()
		end = a.heal
	case "pause":
		s.pause()
		end = s.resume
	}
	next := a.awaitWriter(a.otherSites(s), holder.token, 1)
	a.t.Logf("%s of site %d: site %d writes after %v", fault, s.Number, next.site.Number,
		time.Since(began).Round(100*time.Millisecond))
	a.awaitWriter(a.otherSites(s), holder.token, 10)
	if *full {
		a.awaitCleaning()
	}
	end()
	a.wantFenced(holder)
	next = a.awaitWriter(a.sites, holder.token, 10)
	must(a.t, a.Settled(a.t.Context()))
	return next
}

// awaitCleaning waits until the present holder has deleted the former holder's next segment again, so that only its key
// stops the former holder. Each synced entry takes a segment, and the cleaner runs after 512.
func (a *directoryApp) awaitCleaning() {
	a.t.Helper()
	for count := 100; count <= 600; count += 100 {
		soon(a.t, "the writer goes on", func() error {
			tenures := a.tenures()
			last := tenures[len(tenures)-1]
			if len(last.acks["synced"]) < count {
				return fmt.Errorf("token %d has %d synced entries, want %d", last.token, len(last.acks["synced"]), count)
			}
			return nil
		})
	}
}

func siteS3Client(s *appSite, keyID, secret string) *s3.Client {
	signer := &s3sign.Signer{AccessKey: keyID, SecretKey: secret, Region: fleet.Region}
	return &s3.Client{HTTP: s.Client(), Host: s.S3(), Now: s.Now, Signer: signer}
}

// wantFenced tries the access key of a former holder at its own node.
func (a *directoryApp) wantFenced(former *writerTenure) {
	client := siteS3Client(former.site, former.keyID, former.secret)
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		soon(a.t, "the former holder's node answers", func() error {
			request := s3.Request{Method: method, Bucket: "app-pad", Key: "directory/log/0000000000000001"}
			answer, err := client.Do(a.t.Context(), request)
			if err == nil && answer.OK() {
				a.t.Fatalf("%s with the key of token %d succeeded", method, former.token)
			}
			if err != nil || answer.Status != http.StatusForbidden {
				return fmt.Errorf("%v, %w", answer, err)
			}
			return nil
		})
	}
}

// read returns what a new holder of a lease finds.
func (a *directoryApp) read(s *appSite, name string) *writerTenure {
	a.t.Helper()
	output, err := s.run(nil, a.command(s, name, "read")...)
	must(a.t, err)
	return parseTenures(s, output+"\n")[0]
}

// verify stops the writer, and compares what each tenure acknowledged with what the next one found.
func (a *directoryApp) verify(holder *writerTenure) {
	for _, s := range append(a.otherSites(holder.site), holder.site) {
		a.runners[s].stop()
	}
	final := a.read(a.otherSites(holder.site)[0], "pad")
	for _, tenure := range a.tenures() {
		for _, way := range writerWays {
			entries := final.found[way]
			found, started := tenure.found[way]
			later := slices.IndexFunc(append(slices.Clone(entries), final.token), func(t int) bool { return t >= tenure.token })
			if started && !slices.Equal(found, entries[:later]) {
				a.t.Errorf("%s: the entries before token %d changed after it had started", way, tenure.token)
			}
			lost := slices.DeleteFunc(slices.Clone(tenure.acks[way]), func(ack writerAck) bool {
				return ack.number < len(entries) && entries[ack.number] == tenure.token
			})
			a.judgeLoss(tenure, way, lost)
		}
	}
	for _, way := range writerWays {
		if !slices.IsSorted(final.found[way]) {
			a.t.Errorf("%s: a former holder wrote after its successor: %v", way, final.found[way])
		}
		a.t.Logf("%s: %d entries", way, len(final.found[way]))
	}
}

// judgeLoss allows a fault to lose the last two seconds of unsynced entries, and nothing else.
func (a *directoryApp) judgeLoss(tenure *writerTenure, way string, lost []writerAck) {
	if len(lost) == 0 {
		return
	}
	seconds := lost[len(lost)-1].start - lost[0].end
	report := a.t.Logf
	if way != "unsynced" || slices.Contains(a.flags, "--dir-sync") || a.plannedEnds[tenure.token] || seconds > 2 {
		report = a.t.Errorf
	}
	report("%s: token %d lost %d acknowledged entries, of %.2f s", way, tenure.token, len(lost), max(0, seconds))
}

func (a *directoryApp) handOver(holder *writerTenure) *writerTenure {
	a.t.Helper()
	a.plannedEnds[holder.token] = true
	soon(a.t, "a standby takes the lease", func() error {
		_, err := holder.site.Grange(a.t.Context(), "lease", "handover", "pad")
		return err
	})
	return a.awaitWriter(a.sites, holder.token, 10)
}

func TestDirectoryKeepsSyncedWritesWhenItsSiteIsLost(t *testing.T) {
	sideBySide(t, normalLoad)
	a := startDirectoryApp(t)
	holder := a.handOver(a.awaitWriter(a.sites, 0, 10))
	faults := []string{"pause", "kill"}
	if runsLongPart(t, "partition, and cleaning after each fault") {
		faults = []string{"kill", "cut", "pause"}
	}
	for _, fault := range faults {
		holder = a.failOver(fault, holder)
	}
	a.verify(holder)
}

func TestDirectoryWithDirSyncKeepsEveryWrite(t *testing.T) {
	longFormOnly(t, "repeats the failovers with --dir-sync")
	a := startDirectoryApp(t, "--dir-sync")
	holder := a.awaitWriter(a.sites, 0, 10)
	for _, fault := range []string{"kill", "cut", "pause"} {
		holder = a.failOver(fault, holder)
	}
	a.verify(holder)
}
