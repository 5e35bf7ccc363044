package membership

import (
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

func TestLeadershipFollowsClearTraffic(t *testing.T) {
	// A part of a story: for so long, the zones a, b and c ask so often a second. The leader is in a, the witness in c.
	type part struct {
		long    time.Duration
		a, b, c float64
	}
	cases := map[string]struct {
		parts []part
		gone  string // a zone whose voter cannot lead now
		to    string // zone; empty: the leadership stays
	}{
		"nobody asks":                                {[]part{{time.Hour, 0, 0, 0}}, "", ""},
		"the own zone asks":                          {[]part{{time.Hour, 10, 0, 0}}, "", ""},
		"another zone asks":                          {[]part{{2 * time.Minute, 0, 10, 0}}, "", "b"},
		"a witness gets nothing":                     {[]part{{2 * time.Minute, 0, 0, 10}}, "", ""},
		"another zone asks, and its voter is behind": {[]part{{2 * time.Minute, 0, 10, 0}}, "b", ""},
		"another zone asks a little":                 {[]part{{time.Hour, 0, 0.4, 0}}, "", ""},
		"another zone asks not yet twice as much":    {[]part{{time.Hour, 10, 19, 0}}, "", ""},
		"another zone asks more than twice as much":  {[]part{{time.Hour, 10, 22, 0}}, "", "b"},
		"a new leader looks for a minute first":      {[]part{{50 * time.Second, 0, 10, 0}}, "", ""},
		"a moment's burst is no traffic": {
			[]part{{time.Hour, 10, 0, 0}, {10 * time.Second, 10, 100, 0}},
			"",
			"",
		},
		"who asked much before is soon forgotten": {
			[]part{{time.Hour, 10, 0, 0}, {5 * time.Minute, 0, 10, 0}},
			"",
			"b",
		},
		"and not after a minute":                         {[]part{{time.Hour, 10, 0, 0}, {time.Minute, 0, 10, 0}}, "", ""},
		"the zone that asks most gets it, not the first": {[]part{{2 * time.Minute, 1, 10, 0}}, "", "b"},
	}
	nodes := map[id.Node]catalog.Node{{1}: node(1, "a", 1), {2}: node(2, "b", 1), {3}: witness(3, "c")}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			var traffic traffic
			var asked [3]float64
			now := time.Unix(1_800_000_000, 0)
			to, goes := core.Member{}, false
			for _, p := range c.parts {
				for passed := time.Duration(0); passed < p.long; passed += driveEvery {
					now = now.Add(driveEvery)
					s := core.Status{Term: 2, Leading: true}
					for i, more := range []float64{p.a, p.b, p.c} {
						asked[i] += more
						s.Members = append(s.Members, core.Member{
							Replica: id.Replica(i + 1), Node: id.Node{byte(i + 1)}, Voter: true, Asked: uint64(asked[i]),
							Active: nodes[id.Node{byte(i + 1)}].Zone != c.gone,
						})
					}
					traffic.look(now, s, nodes)
					to, goes = traffic.follow(now, "a", heirs(s, id.Node{1}, nodes), nodes)
				}
			}
			got := ""
			if goes {
				got = nodes[to.Node].Zone
			}
			if got != c.to {
				t.Errorf("the leadership goes to %q, want %q; asked each second: %v", got, c.to, traffic.rates())
			}
		})
	}
}

func TestTrafficOfAnEarlierTermDoesNotCount(t *testing.T) {
	nodes := map[id.Node]catalog.Node{{1}: node(1, "a", 1)}
	now := time.Unix(1_800_000_000, 0)
	status := func(term, asked uint64) core.Status {
		return core.Status{Term: term, Members: []core.Member{{Replica: 1, Node: id.Node{1}, Asked: asked}}}
	}
	var traffic traffic
	traffic.look(now, status(2, 5000), nodes)
	traffic.look(now.Add(time.Second), status(2, 5010), nodes)
	if got := traffic.rate("a"); got != 10 {
		t.Errorf("got %v a second, want 10: what was asked before the first look took nobody knows how long", got)
	}
	traffic.look(now.Add(2*time.Second), status(4, 0), nodes) // it led again after a while
	traffic.look(now.Add(3*time.Second), status(4, 10), nodes)
	if got := traffic.rate("a"); got != 10 {
		t.Errorf("got %v a second, want 10", got)
	}
}

// Raft takes every voter for silent at each of its checks, until the next answer. A look may fall on that moment again
// and again.
func TestLeadershipFollowsTrafficThoughAVoterSeemsSilentAtTimes(t *testing.T) {
	nodes := map[id.Node]catalog.Node{{1}: {Zone: "a", Capacity: 1}, {2}: {Zone: "b", Capacity: 1}}
	now, tr := time.Now(), new(traffic)
	for look := range 2 * int(followAfter/driveEvery) {
		now = now.Add(driveEvery)
		s := core.Status{Term: 2, Leading: true, Members: []core.Member{
			{Replica: 1, Node: id.Node{1}, Voter: true, Active: true},
			{Replica: 2, Node: id.Node{2}, Voter: true, Active: look%5 != 0, Asked: uint64(8 * look)},
		}}
		tr.look(now, s, nodes)
		if _, goes := tr.follow(now, "a", heirs(s, id.Node{1}, nodes), nodes); goes {
			return
		}
	}
	t.Error("the leadership stays where nobody asks")
}
