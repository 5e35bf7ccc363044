package node

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/diskspace"
	"grange/internal/lib/phrase"
	"grange/internal/lib/worker"
	"grange/internal/ops/health"
	"grange/internal/raft/raftgroup"
)

// findings are what this node knows of itself, and tells the others: the status of any node has those of all. What is
// new to say gets a source of its own here. A text is a clause: "the disk is full".
func (n *node) findings(now time.Time) (all []admin.Finding) {
	for _, source := range []func(time.Time) []admin.Finding{
		n.metaFindings, n.diskFindings, n.roomFindings, n.groupFindings, n.pastFindings, n.workerFindings,
		n.certificateFileFindings,
		n.configCopy.findings, n.listenerFindings,
		n.clockFindings, n.lineFindings, n.placeFindings, n.mailFindings,
		n.refusals.findings, n.troubles.findings, n.inboundFindings, n.keyFindings, n.keyWatch.findings,
		n.alertFindings, n.panicFindings, n.reach.findings, n.dnsZoneFindings,
		n.dnsProviderFindings, n.portMappingFindings,
	} {
		all = append(all, source(now)...)
	}
	return all
}

func (n *node) metaFindings(time.Time) []admin.Finding {
	if err := n.meta.Err(); err != nil {
		return []admin.Finding{health.Found(admin.Critical, "metadata-failed", err).Advise("do.restart")}
	}
	return nil
}

func (n *node) diskFindings(time.Time) (all []admin.Finding) {
	for _, d := range n.blocks.Stats() {
		if d.Err != nil {
			all = append(all, health.Found(admin.Degraded, "disk-failed", d.Disk.Path, d.Err).About(d.Disk.Path).
				Advise("do.restart-or-replace"))
		}
		if d.Draining && d.Drained {
			all = append(all, health.Found(admin.Healthy, "disk-draining.done", d.Disk.Path).About(d.Disk.Path))
		} else if d.Draining {
			all = append(all, health.Found(admin.Healthy, "disk-draining", d.Disk.Path, phrase.Bytes(d.Live)).
				About(d.Disk.Path))
		}
		if d.Missing > 0 {
			all = append(all, health.Found(admin.Degraded, "segments-missing", d.Missing, d.Disk.Path).About(d.Disk.Path).
				Advise("do.check-disk"))
		}
	}
	return all
}

// roomFindings tell which disks are so full that they take no more content, and how to make room.
func (n *node) roomFindings(time.Time) (all []admin.Finding) {
	switch n.room.Level() {
	case diskspace.Enough:
	case diskspace.Full:
		all = append(all, health.Found(admin.Degraded, "disk-full.data", n.dir.Path).About(n.dir.Path).Advise("do.add-disk"))
	case diskspace.Halted, diskspace.Deaf:
		all = append(all, health.Found(admin.Degraded, "disk-full.halted", n.dir.Path).About(n.dir.Path).
			Advise("do.free", phrase.Bytes(n.room.Wanted())))
	}
	for _, d := range n.blocks.Stats() {
		subject, said := d.Disk.Path, false
		if diskspace.FileSystemOf(d.Disk.Path) == diskspace.FileSystemOf(n.dir.Path) { // one disk is one trouble
			subject, said = n.dir.Path, n.room.IsFull()
		}
		if d.State == disk.StateFull && !said {
			all = append(all, health.Found(admin.Degraded, "disk-full", d.Disk.Path).About(subject).Advise("do.add-disk"))
		}
	}
	return all
}

// groupFindings tell of replicas that were set aside, or that could not be opened.
func (n *node) groupFindings(time.Time) (all []admin.Finding) {
	for _, g := range n.groupStatus() {
		if g.Error != "" {
			all = append(all, health.Found(admin.Degraded, "replica-broken.aside", g.ID, g.Error).About(fmt.Sprint(g.ID)).
				Advise("do.restart-or-rejoin"))
		}
	}
	for g, err := range n.unopened.all() {
		all = append(all, health.Found(admin.Degraded, "replica-broken.closed", uint32(g), err).
			About(fmt.Sprint(uint32(g))).Advise("do.restart-or-rejoin"))
	}
	return all
}

// setAside are the groups whose replicas here do not work.
func (n *node) setAside() (groups []uint32) {
	for _, g := range n.groups.Groups() {
		if _, err := n.groups.Status(n.ended, g); errors.Is(err, raftgroup.ErrQuarantined) {
			groups = append(groups, uint32(g))
		}
	}
	return groups
}

func (n *node) workerFindings(time.Time) (all []admin.Finding) {
	for _, w := range n.running.Load().Workers() {
		switch w.State {
		case string(worker.Failed):
			all = append(all, health.Found(admin.Degraded, "worker-fails", w.Name, w.LastError).About(w.Name))
		case string(worker.Paused):
			all = append(all, health.Found(admin.Checking, "worker-paused", w.Name).About(w.Name))
		}
	}
	return all
}

// lossMax is the share of segments that are sent again from which a line is worth a word, lossSegments how many must
// have been sent.
const (
	lossMax      = 0.03
	lossSegments = 20_000
)

// lineFindings tell of lines that lose much.
func (n *node) lineFindings(time.Time) (all []admin.Finding) {
	for _, p := range n.rpc.Stats() {
		if p.Segments < lossSegments {
			continue
		}
		if loss := float64(p.Resent) / float64(p.Segments); loss > lossMax {
			all = append(all, health.Found(admin.Healthy, "line-loses", p.Node.Short(), int(math.Round(100*loss))).
				About(p.Node.String()))
		}
	}
	return all
}

const (
	// troubleFor is how long an event that is over is still told.
	troubleFor = time.Hour
	// passingFor is how long one counts that passes by itself, such as a disk that hung.
	passingFor = 30 * time.Second
)

// troubles are the events of the last hour that an operator must know of, although nothing may be wrong any more: one
// of each kind.
type troubles struct {
	mu struct {
		sync.Mutex
		of map[string]trouble
	}
}

type trouble struct {
	text  string
	last  time.Time
	times int // without an hour between them
}

// toldTroubles are the kinds that no other source tells of, with what to do.
var toldTroubles = []struct {
	kind         string
	text, remedy string // keys of phrases
	passing      bool
}{
	{troubleCorruptMeta, "corrupt-metadata", "do.check-disk", false},
	{troubleCorruptBlock, "corrupt-block", "do.check-disk", false},
	{troubleBadMessage, "bad-message", "do.same-program", false},
	{troubleDiskStall, "disk-slow", "do.check-disk", true},
	{troubleBackground, "cleanup-failed", "do.check-disk", true},
}

func (t *troubles) note(kind, text string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.of == nil {
		t.mu.of = map[string]trouble{}
	}
	known := t.mu.of[kind]
	if now.Sub(known.last) > troubleFor {
		known = trouble{}
	}
	known.text, known.last, known.times = text, now, known.times+1
	t.mu.of[kind] = known
}

func (t *troubles) findings(now time.Time) (all []admin.Finding) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, told := range toldTroubles {
		x := t.mu.of[told.kind]
		ago := now.Sub(x.last)
		if x.times == 0 || ago > troubleFor {
			continue
		}
		f := health.Found(admin.Degraded, told.text, x.text, ago)
		if x.times > 1 {
			f = f.Extend("repeated", x.times)
		}
		if told.passing && ago > passingFor {
			f.State = admin.Healthy
		} else {
			f = f.Advise(told.remedy)
		}
		all = append(all, f)
	}
	return all
}
