package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
)

// Bounds of what is worth a word.
const (
	// votersWanted is how many voters a group has where there are as many zones that vote.
	votersWanted = 3
	// lagMax is how many entries of its log a member may be behind before it is said, since the leader's view is always
	// a little old.
	lagMax = 10_000
	// settle is how soon after a node came back its comparison has begun.
	settle = 20 * time.Second
	// proofMax is how old a proof may be: all is compared once a day.
	proofMax = 50 * time.Hour
	// goneFor is how long a node is down before somebody should look at it: a restart is shorter.
	goneFor = 10 * time.Minute
	// namesMax is how many groups or blocks a sentence names.
	namesMax = 5
)

// severity orders the states.
var severity = map[State]int{Healthy: 0, Checking: 1, Degraded: 2, Critical: 3}

// Conclude sets what follows from the facts: State, Summary and Zones.
func (c *ClusterStatus) Conclude(now time.Time) {
	v := newVerdict(c, now)
	c.Zones = zonesOf(c.Nodes)
	v.leaders()
	v.down() // before what follows from it
	v.groups()
	v.repair()
	v.hints()
	v.trust()
	v.members()
	v.proof()
	v.layout()
	v.leaving()
	slices.SortStableFunc(v.findings, worstFirst)
	c.State, c.Summary = Healthy, append([]Finding{}, v.findings...)
	if len(v.findings) > 0 {
		c.State = v.findings[0].State
	}
}

func zonesOf(nodes []NodeInfo) []ZoneStatus {
	zones := []ZoneStatus{}
	for _, n := range nodes {
		i, found := slices.BinarySearchFunc(zones, n.Zone,
			func(z ZoneStatus, name string) int { return cmp.Compare(z.Name, name) })
		if !found {
			zones = slices.Insert(zones, i, ZoneStatus{Name: n.Zone})
		}
		z := &zones[i]
		z.Nodes, z.Capacity = z.Nodes+1, z.Capacity+n.Capacity
		if n.Up {
			z.Up++
		}
	}
	return zones
}

// verdict gathers findings.
type verdict struct {
	c        *ClusterStatus
	now      time.Time
	nodes    map[string]*NodeInfo
	findings []Finding
}

func newVerdict(c *ClusterStatus, now time.Time) *verdict {
	v := &verdict{c: c, now: now, nodes: map[string]*NodeInfo{}}
	for i := range c.Nodes {
		v.nodes[c.Nodes[i].ID] = &c.Nodes[i]
	}
	return v
}

func (v *verdict) add(f Finding) {
	f.Text = phrase.Sentence(f.Text)
	v.findings = append(v.findings, f)
}

// of makes a finding about a node, whose name is the first value.
func (v *verdict) of(node string, s State, key string, values ...any) Finding {
	return Found(s, key, append([]any{v.name(node)}, values...)...).About(node)
}

// name is a node in words.
func (v *verdict) name(node string) phrase.Phrase {
	if n := v.nodes[node]; n != nil && n.Zone != "" {
		return phrase.New("node.zone", ShortID(node), n.Zone)
	}
	return phrase.New("node", ShortID(node))
}

func (v *verdict) up(node string) bool {
	n := v.nodes[node]
	return n != nil && n.Up
}

// ShortID is as much of a node's id as is shown.
func ShortID(node string) string { return node[:min(8, len(node))] }

// leaders counts the groups that each node leads, where the groups tell more than the node that was asked knows by
// itself.
func (v *verdict) leaders() {
	if len(v.c.Groups) == 0 {
		return
	}
	for _, n := range v.nodes {
		n.Leader = 0
	}
	for _, g := range v.c.Groups {
		if n := v.nodes[g.Leader]; n != nil {
			n.Leader++
		}
	}
}

// groups tells which groups cannot decide, and which could not if one more node went down.
func (v *verdict) groups() {
	var leaderless, last, unknown []uint32
	for _, g := range v.c.Groups {
		voters, up := 0, 0
		for _, m := range g.Members {
			if m.Voter {
				voters++
				if v.up(m.Node) && !m.SetAside {
					up++
				}
			}
		}
		majority := voters/2 + 1
		switch {
		case g.Leader == "" && !g.Unknown, up < majority:
			leaderless = append(leaderless, g.ID)
		case g.Unknown:
			unknown = append(unknown, g.ID)
		case up == majority && up < voters:
			last = append(last, g.ID)
		}
	}
	if len(leaderless) > 0 {
		f := Found(Critical, "no-leader", v.which(leaderless), len(leaderless))
		if slices.ContainsFunc(v.c.Nodes, func(n NodeInfo) bool { return !n.Up }) {
			f = f.Advise("do.start-nodes")
		}
		v.add(f)
	}
	if len(unknown) > 0 {
		v.add(Found(Checking, "leader-unknown", v.which(unknown)))
	}
	if len(last) > 0 {
		v.add(Found(Degraded, "no-spare-voter", v.which(last), len(last)))
	}
}

// which names groups: "group 16", "groups 16, 17 and 3 more", "all 17 groups".
func (v *verdict) which(groups []uint32) phrase.Phrase {
	switch {
	case len(groups) == 1:
		return phrase.New("groups.one", groups[0])
	case len(groups) == len(v.c.Groups):
		return phrase.New("groups.all", len(groups))
	}
	names := make([]string, 0, namesMax)
	for _, g := range groups[:min(len(groups), namesMax)] {
		names = append(names, fmt.Sprint(g))
	}
	if more := len(groups) - len(names); more > 0 {
		return phrase.New("groups.more", strings.Join(names, ", "), more)
	}
	return phrase.New("groups.some", strings.Join(names[:len(names)-1], ", "), names[len(names)-1])
}

// down tells which nodes are gone and what that means for the copies that they hold.
func (v *verdict) down() {
	for _, n := range v.c.Nodes {
		if n.Blocked {
			v.blocked(n)
			continue
		}
		if n.Up {
			continue
		}
		f := v.of(n.ID, Degraded, "node-down", v.now.Sub(n.Since))
		if n.Error != "" {
			f = v.of(n.ID, Degraded, "node-down.why", v.now.Sub(n.Since), n.Error)
		}
		if r := v.repairOf(n.ID); r != nil && r.Blocks > 0 {
			held := blocks(r.Blocks, r.Bytes)
			if r.Estimated {
				held = phrase.New("about", held)
			}
			f = f.Extend("node-down.copies", held, r.Blocks)
		}
		if v.now.Sub(n.Since) > goneFor {
			f = f.Advise("do.look-at-power")
		}
		v.add(f)
	}
}

// blocked tells what is left to do about a node that was shut out.
func (v *verdict) blocked(n NodeInfo) {
	switch f := v.of(n.ID, Degraded, "node-blocked"); {
	case n.Partitions > 0 && n.Proposal != nil:
		v.add(f.Advise("do.apply-layout"))
	case n.Partitions > 0 || n.Voter > 0:
		v.add(v.of(n.ID, Degraded, "node-blocked.replaced"))
	default:
		v.add(f.Advise("do.forget", ShortID(n.ID)))
	}
}

func (v *verdict) repairOf(node string) *RepairStatus {
	i := slices.IndexFunc(v.c.Repair, func(r RepairStatus) bool { return r.Node == node })
	if i < 0 {
		return nil
	}
	return &v.c.Repair[i]
}

// repair tells what nodes lack, and what is being done about it.
func (v *verdict) repair() {
	for _, r := range v.c.Repair {
		if !v.up(r.Node) {
			continue // down has said it
		}
		if r.LostBlocks > 0 {
			v.add(Found(Critical, "blocks-lost", v.cannotFind(r)).About(r.Node))
		}
		underWay := func(key string, partitions int) {
			f := v.of(r.Node, Checking, key, partitions, r.Partitions)
			if r.Trouble != "" {
				f = f.Extend("aside", r.Trouble)
			}
			v.add(f)
		}
		switch {
		case r.Error != "":
			v.add(v.of(r.Node, Checking, "unproven.error", r.Error))
		case r.MissingBlocks > 0:
			var total any = r.Blocks
			if r.MissingSince != nil {
				total = phrase.New("lasting", total, v.now.Sub(*r.MissingSince))
			}
			v.add(v.of(r.Node, Degraded, "blocks-missing", blocks(r.MissingBlocks, r.MissingBytes), total, fetching(r)))
		case r.Undecided > 0:
			underWay("unproven.undecided", r.Undecided)
		case r.Compared < r.Partitions:
			underWay("unproven.partly", r.Compared)
		case r.Comparing != "":
			v.add(v.of(r.Node, Checking, "unproven.again", r.Comparing))
		}
		if r.Suspects > 0 {
			v.add(v.of(r.Node, Degraded, "blocks-suspect", r.Suspects))
		}
	}
}

func blocks(count, bytes int64) phrase.Phrase {
	return phrase.New("blocks", count, phrase.Bytes(bytes))
}

// cannotFind says which blocks a node finds nowhere.
func (v *verdict) cannotFind(r RepairStatus) phrase.Phrase {
	p := phrase.New("cannot-find", v.name(r.Node), r.LostBlocks)
	if len(r.Lost) == 0 {
		return p
	}
	return phrase.New("first", p, strings.Join(r.Lost[:min(len(r.Lost), namesMax)], ", "))
}

// withTrouble adds why a node does not come forward, if it is known.
func withTrouble(p phrase.Phrase, r RepairStatus) phrase.Phrase {
	if r.Trouble == "" {
		return p
	}
	return phrase.New("aside", p, r.Trouble)
}

// fetching says what a node does about what it lacks.
func fetching(r RepairStatus) phrase.Phrase {
	switch rate := phrase.Bytes(int64(r.BytesPerSecond)); {
	case r.BytesPerSecond <= 0:
		return withTrouble(phrase.New("fetching.nothing"), r)
	case r.RemainingSeconds > 0:
		return phrase.New("fetching.left", rate, time.Duration(r.RemainingSeconds*float64(time.Second)))
	default:
		return phrase.New("fetching", rate)
	}
}

// hints tells which copies wait for a node.
func (v *verdict) hints() {
	for _, h := range v.c.Hints {
		if h.Blocks == 0 {
			continue
		}
		key := "hints.moving"
		if !v.up(h.Node) {
			key = "hints.waiting"
		}
		f := Found(Degraded, key, h.Blocks, phrase.Bytes(h.Bytes), v.name(h.Node)).About(h.Node)
		if h.Oldest != nil {
			f = f.Extend("hints.oldest", v.now.Sub(*h.Oldest))
		}
		v.add(f)
	}
}

// members tells which groups have fewer voters than the zones could give, and which members are far behind.
func (v *verdict) members() {
	zones := map[string]bool{}
	for _, n := range v.c.Nodes {
		if n.Witness || n.Capacity > 0 {
			zones[n.Zone] = true
		}
	}
	var few []uint32
	wanted := min(votersWanted, len(zones))
	for _, g := range v.c.Groups {
		voters := 0
		for _, m := range g.Members {
			if m.Voter {
				voters++
			}
			if m.Lag != nil && *m.Lag > lagMax && v.up(m.Node) {
				v.add(v.of(m.Node, Degraded, "behind", int64(*m.Lag), g.ID))
			}
		}
		if voters < wanted {
			few = append(few, g.ID)
		}
	}
	if len(few) > 0 {
		v.add(Found(Degraded, "few-voters", v.which(few), len(few), wanted, len(zones)))
	}
}

// layout tells what waits for the administrator.
func (v *verdict) layout() {
	if v.c.Staged > 0 {
		v.add(Found(Healthy, "layout-staged", v.c.Staged))
	}
	if v.c.Copies == 1 && len(v.c.Nodes) > 1 {
		v.add(Found(Degraded, "one-copy"))
	}
}

// silent tells which nodes store blocks and said nothing about them: silence is no proof.
func (v *verdict) silent() (any bool) {
	for _, n := range v.c.Nodes {
		if n.Up && n.Partitions > 0 && v.repairOf(n.ID) == nil {
			v.add(v.of(n.ID, Checking, "unproven.silent"))
			any = true
		}
	}
	return any
}

// proof tells when it was last shown that nothing is missing.
func (v *verdict) proof() {
	proven := !v.silent() && !slices.ContainsFunc(v.c.Hints, func(h PendingHints) bool { return h.Blocks > 0 })
	oldest := time.Time{}
	for _, r := range v.c.Repair {
		switch n := v.nodes[r.Node]; {
		case !v.up(r.Node) || r.Error != "" || r.MissingBlocks > 0 || r.Suspects > 0 || r.Comparing != "" ||
			r.Compared < r.Partitions:
			proven = false // it was said what is open
		case r.Proven == nil:
			proven = false
			v.add(v.of(r.Node, Checking, "unproven.never"))
		case v.now.Sub(n.Since) < settle && r.Proven.Before(n.Since):
			proven = false
			v.add(v.of(r.Node, Checking, "unproven.back"))
		case oldest.IsZero() || r.Proven.Before(oldest):
			oldest = *r.Proven
		}
	}
	if age := v.now.Sub(oldest); proven && !oldest.IsZero() && age > proofMax {
		v.add(Found(Degraded, "proof-old", age).Advise("do.look-at-repair"))
		return
	}
	if proven && !oldest.IsZero() {
		v.add(Found(Healthy, "proven", v.copies(), v.now.Sub(oldest)))
	}
}

// copies says how many there are: "3 copies, and 2 in 1 bucket".
func (v *verdict) copies() phrase.Phrase {
	p := phrase.New("copies", v.c.Copies)
	for _, o := range v.c.OtherCopies {
		p = phrase.New("copies.other", p, o.Copies, o.Buckets)
	}
	return p
}

// Span is a duration in words, with the one unit that matters.
func Span(d time.Duration) string { return phrase.Span(d).String() }
