//go:build cluster

package cluster

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"grange/test/internet"
)

var measureInternet = flag.Bool("cluster.internet", false, "measure what visitors see of outages: takes 15 minutes")

// The goals, and how they are measured.
const (
	answersGoal  = 20 * time.Second // until a site is out of every answer
	visitorsGoal = 60 * time.Second // from when on no visit is disturbed
	slowVisit    = 2 * time.Second
	visitEvery   = 2 * time.Second
	watchFor     = 100 * time.Second
)

// visitTally sums up the visits of one visitor in all runs of one kind of event.
type visitTally struct {
	visits, disturbed int
	lastDisturbed     time.Duration // from the event to the start of the visit
	lateVisits        int           // that began after visitorsGoal
	lateDisturbed     int
	lateSlowest       time.Duration
}

func (v *visitTally) add(began, took time.Duration, err error) {
	disturbed := err != nil || took > slowVisit
	v.visits++
	if disturbed {
		v.disturbed++
		v.lastDisturbed = max(v.lastDisturbed, began)
	}
	if began < visitorsGoal {
		return
	}
	v.lateVisits++
	v.lateSlowest = max(v.lateSlowest, took)
	if disturbed {
		v.lateDisturbed++
	}
}

// outageMeter has visitors come at a steady rate while something happens.
type outageMeter struct {
	t        *testing.T
	visitors []internet.Visitor
	mu       sync.Mutex
	tallies  map[string]*visitTally // by event and visitor
}

// watch calls happen, and returns when all visits that began within watchFor of that have ended.
func (m *outageMeter) watch(event string, happen func()) {
	var visits sync.WaitGroup
	defer visits.Wait()
	zero := time.Now()
	for i, v := range m.visitors {
		offset := visitEvery * time.Duration(i+1) / time.Duration(len(m.visitors))
		for at := offset; at <= watchFor; at += visitEvery {
			visits.Go(func() {
				select {
				case <-time.After(at):
					m.visit(event, v, zero)
				case <-m.t.Context().Done():
				}
			})
		}
	}
	happen()
}

func (m *outageMeter) visit(event string, v internet.Visitor, zero time.Time) {
	began := time.Since(zero)
	err := visitOnce(m.t.Context(), v)
	took := time.Since(zero) - began
	if began >= visitorsGoal && (err != nil || took > slowVisit) {
		m.t.Logf("%s, %s at %.0f s: %.1f s, %v", event, v.Name, began.Seconds(), took.Seconds(), err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.tallies[event+v.Name] == nil {
		m.tallies[event+v.Name] = &visitTally{}
	}
	m.tallies[event+v.Name].add(began, took, err)
}

func (m *outageMeter) table(events ...string) string {
	var b strings.Builder
	b.WriteString("| Event | Visitor | Disturbed | The last began at | Disturbed from 60 s on | Slowest from 60 s on |\n")
	b.WriteString("| --- | --- | --- | --- | --- | --- |\n")
	for _, event := range events {
		for _, v := range m.visitors {
			tally, last := m.tallies[event+v.Name], ""
			if tally.disturbed > 0 {
				last = fmt.Sprintf("%.0f s", tally.lastDisturbed.Seconds())
			}
			fmt.Fprintf(&b, "| %s | %s | %d of %d | %s | %d of %d | %.1f s |\n", event, v.Name, tally.disturbed, tally.visits,
				last, tally.lateDisturbed, tally.lateVisits, tally.lateSlowest.Seconds())
		}
	}
	return b.String()
}

// The table in docs/reference/benchmarks.md. A visit is disturbed if it fails or takes more than two seconds.
func TestMeasureOutagesFromTheInternet(t *testing.T) {
	measurement(t, "internet", *measureInternet)
	c, gated := startThreeSites(t)
	// Java uses one address for 30 s, so a single virtual machine meets the dead site only in one event of three.
	i := slices.IndexFunc(gated, func(v internet.Visitor) bool { return v.Name == "Java" })
	machines := []internet.Visitor{gated[i]}
	for range 3 {
		machines = append(machines, c.Java("https://"+blogHost+"/"))
	}
	c.awaitServed(machines)
	var turn atomic.Int64
	gated[i].Visit = func(ctx context.Context) error { return machines[int(turn.Add(1))%len(machines)].Visit(ctx) }
	open := c.OpenChromium("https://" + blogHost + "/") // its connections are not new, so the goal is not for it
	m := &outageMeter{t: t, visitors: append(gated, open), tallies: map[string]*visitTally{}}
	settle := func() {
		c.awaitAnswers(c.nodes, c.nodes)
		c.awaitHealthy()
		c.awaitResolver(c.nodes)
		c.awaitServed(m.visitors)
	}
	answers := func(event string, n *siteNode, servers, published []*siteNode) {
		took := c.awaitAnswers(servers, published)
		t.Logf("%s, %s: all name servers answer right after %.1f s", event, n.site.Name, took.Seconds())
		if took > answersGoal {
			t.Errorf("%s, %s: the goal of %v is missed", event, n.site.Name, answersGoal)
		}
	}
	certificate := func(event string, asked *siteNode, label string) {
		took := c.awaitCertificate(asked, label+".example.org")
		t.Logf("%s: then a new name has its certificate after %.1f s", event, took.Seconds())
	}
	const nothing, cut, moved, stopped = "nothing", "site cut off", "new address", "planned stop"
	settle()
	m.watch(nothing, func() {})
	for _, n := range c.nodes {
		m.watch(cut, func() {
			n.site.Cut()
			answers(cut, n, c.nodes, without(c.nodes, n))
			certificate(cut, without(c.nodes, n)[0], "cut-"+n.site.Name)
		})
		n.site.Restore()
		settle()
	}
	last := c.nodes[2]
	m.watch(stopped, func() {
		last.Signal(syscall.SIGTERM)
		answers(stopped, last, c.nodes, without(c.nodes, last))
		must(t, last.Wait())
		last.site.Cut() // the machine is turned off
	})
	last.site.Restore()
	last.startAgain()
	settle()
	for _, n := range c.nodes[1:] { // in the end, the glue of one name server in three is right
		m.watch(moved, func() {
			n.site.ChangeAddress()
			answers(moved, n, c.nodes, c.nodes)
			certificate(moved, c.nodes[0], "moved-"+n.site.Name)
		})
		settle()
	}
	t.Logf("\n%s", m.table(nothing, cut, moved, stopped))
	for _, event := range []string{cut, moved, stopped} {
		for _, v := range gated {
			if late := m.tallies[event+v.Name].lateDisturbed; late > 0 {
				t.Errorf("%s, %s: the goal is missed, %d visits are disturbed after %v", event, v.Name, late, visitorsGoal)
			}
		}
	}
}
