package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/layout"
)

var concludedAt = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

// ago is a time before the conclusion.
func ago(d time.Duration) *time.Time { return new(concludedAt.Add(-d)) }

// threeSites is a healthy cluster of three nodes a…, b…, c… in zones of the same letter, with the groups 1 and 16.
func threeSites() *ClusterStatus {
	c := &ClusterStatus{Copies: 3, Epoch: 2}
	members := []GroupMember{}
	for i, zone := range []string{"a", "b", "c"} {
		id := strings.Repeat(zone, 32)
		c.Nodes = append(c.Nodes, NodeInfo{
			ID: id, Self: i == 0, Role: layout.Role{Zone: zone, Capacity: 1 << 40}, Up: true,
			Since: *ago(72 * time.Hour),
		})
		c.Repair = append(c.Repair, RepairStatus{
			Node: id, Compared: 256, Partitions: 256, Blocks: 1234, Bytes: 5 << 30, Proven: ago(time.Duration(i) * time.Minute),
		})
		members = append(members, GroupMember{Node: id, Voter: true, Lag: new(uint64(i))})
	}
	for i, g := range []uint32{1, 16} {
		c.Groups = append(c.Groups, GroupStatus{ID: g, Leader: c.Nodes[i].ID, Members: slices.Clone(members)})
	}
	return c
}

// fall takes nodes down.
func (c *ClusterStatus) fall(nodes ...int) {
	for _, i := range nodes {
		c.Nodes[i].Up, c.Nodes[i].Since, c.Nodes[i].Error = false, *ago(5 * time.Minute), "connection refused"
		c.Repair[i].Error = "it is down"
	}
}

func TestConclusions(t *testing.T) {
	cases := map[string]struct {
		change func(c *ClusterStatus)
		state  State
		want   []string // all findings, in their order
	}{
		"all is well": {
			func(*ClusterStatus) {}, Healthy,
			[]string{"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison."},
		},
		"a comparison is on its way": {
			func(c *ClusterStatus) { c.Repair[1].Compared = 100 }, Checking,
			[]string{"checking: Node bbbbbbbb (zone b) has compared 100 of its 256 partitions with the index, and lacks " +
				"nothing so far."},
		},
		"a node has just come back": {
			func(c *ClusterStatus) {
				c.Nodes[2].Since = *ago(2 * time.Second)
				c.Hints = []PendingHints{{Node: c.Nodes[2].ID, Blocks: 200, Bytes: 200 << 20}}
			},
			Degraded,
			[]string{
				"degraded: 200 written copies (200 MiB) for node cccccccc (zone c) are on their way.",
				"checking: Node cccccccc (zone c) has just come back, and has not compared what it has with the index since.",
			},
		},
		"a comparison has a reason": {
			func(c *ClusterStatus) { c.Repair[2].Comparing = "node aaaaaaaa returned" }, Checking,
			[]string{"checking: Node cccccccc (zone c) compares what it has with the index once more, because node aaaaaaaa " +
				"returned."},
		},
		"a group could not be asked": {
			func(c *ClusterStatus) {
				r := &c.Repair[1]
				r.Compared, r.Undecided, r.Trouble = 250, 6, "group 17: timeout"
			}, Checking,
			[]string{"checking: Node bbbbbbbb (zone b) could not ask all groups about 6 of its 256 partitions, and lacks " +
				"nothing so far (group 17: timeout)."},
		},
		"bit rot was met": {
			func(c *ClusterStatus) { c.Repair[1].Suspects = 1 }, Degraded,
			[]string{"degraded: Node bbbbbbbb (zone b) has 1 copy that may be bad: it is looked at, and replaced from " +
				"another node."},
		},
		"an empty queue is no proof": {
			func(c *ClusterStatus) { c.Repair[2].Proven = nil }, Checking,
			[]string{"checking: Node cccccccc (zone c) has not finished a comparison with the index yet."},
		},
		"a node of which nothing is known is not taken for repaired": {
			func(c *ClusterStatus) { c.Nodes[1].Partitions, c.Repair = 256, slices.Delete(c.Repair, 1, 2) }, Checking,
			[]string{"checking: Node bbbbbbbb (zone b) has not told what it lacks."},
		},
		"a node that does not tell is not taken for repaired": {
			func(c *ClusterStatus) { c.Repair[1] = RepairStatus{Node: c.Nodes[1].ID, Error: "timeout"} }, Checking,
			[]string{"checking: Node bbbbbbbb (zone b) did not tell what it lacks: timeout."},
		},
		"one node is down": {
			func(c *ClusterStatus) { c.fall(2) }, Degraded,
			[]string{
				"degraded: Node cccccccc (zone c) has been down for 5 minutes: connection refused. Until it is back, 1,234 " +
					"blocks (5.0 GiB) have one copy less.",
				"degraded: All 2 groups have no voter to spare: if one more goes down, requests to what they hold wait until " +
					"one is back.",
			},
		},
		"two nodes are down": {
			func(c *ClusterStatus) { c.fall(1, 2); c.Repair[1].Blocks = 1; c.Repair[2].Blocks = 0 }, Critical,
			[]string{
				"critical: All 2 groups have no leader now. Requests to what they hold wait until a majority of the " +
					"members is back.",
				"degraded: Node bbbbbbbb (zone b) has been down for 5 minutes: connection refused. Until it is back, 1 block " +
					"(5.0 GiB) has one copy less.",
				"degraded: Node cccccccc (zone c) has been down for 5 minutes: connection refused.",
			},
		},
		"an election": {
			func(c *ClusterStatus) { c.Groups[1].Leader = "" }, Critical,
			[]string{
				"critical: Group 16 has no leader now. Requests to what it holds wait until a majority of the members is back.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
			},
		},
		"a leader that nobody could be asked for is neither missing nor there": {
			func(c *ClusterStatus) { c.Groups[1].Leader, c.Groups[1].Unknown = "", true }, Checking,
			[]string{
				"checking: It is not known who leads group 16: the nodes that could tell did not.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
			},
		},
		"a replica that was set aside does not count as a voter": {
			func(c *ClusterStatus) { c.Groups[1].Members[2].SetAside = true }, Degraded,
			[]string{
				"degraded: Group 16 has no voter to spare: if one more goes down, requests to what it holds wait until " +
					"one is back.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
			},
		},
		"an old proof is none": {
			func(c *ClusterStatus) { c.Repair[1].Proven = ago(5 * 24 * time.Hour) }, Degraded,
			[]string{"degraded: It was last proven 5 days ago that every block has its copies; that should happen each day."},
		},
		"a node came back": {
			func(c *ClusterStatus) {
				r := &c.Repair[2]
				r.MissingBlocks, r.MissingBytes, r.MissingSince = 300, 1200<<20, ago(10*time.Minute)
				r.BytesPerSecond, r.RemainingSeconds = 10<<20, 120
				c.Hints = []PendingHints{{Node: c.Nodes[2].ID, Blocks: 1, Bytes: 1 << 20, Oldest: ago(time.Hour)}}
			},
			Degraded,
			[]string{
				"degraded: Node cccccccc (zone c) lacks 300 blocks (1.2 GiB) of 1,234 for 10 minutes: it fetches them at 10 " +
					"MiB/s, 2 minutes left.",
				"degraded: 1 written copy (1.0 MiB) for node cccccccc (zone c) is on its way, the oldest for 60 minutes.",
			},
		},
		"copies wait for a node that is down": {
			func(c *ClusterStatus) {
				c.fall(2)
				c.Groups = nil
				c.Repair[2].Blocks = 0
				c.Hints = []PendingHints{{Node: c.Nodes[2].ID, Blocks: 12, Bytes: 3 << 20}, {Node: c.Nodes[1].ID}}
			},
			Degraded,
			[]string{
				"degraded: Node cccccccc (zone c) has been down for 5 minutes: connection refused.",
				"degraded: 12 written copies (3.0 MiB) for node cccccccc (zone c) wait until it is back.",
			},
		},
		"nothing fetches what is missing": {
			func(c *ClusterStatus) { c.Repair[0].MissingBlocks, c.Repair[0].MissingBytes = 1, 10 }, Degraded,
			[]string{"degraded: Node aaaaaaaa (zone a) lacks 1 block (10 B) of 1,234: nothing is being fetched right now."},
		},
		"a block is nowhere": {
			func(c *ClusterStatus) {
				c.Repair[0].MissingBlocks, c.Repair[0].LostBlocks, c.Repair[0].Lost = 1, 1, []string{"photos/cat.jpg"}
			},
			Critical,
			[]string{
				"critical: Node aaaaaaaa (zone a) cannot find 1 block on any node that it can reach, first photos/cat.jpg. It " +
					"goes on asking.",
				"degraded: Node aaaaaaaa (zone a) lacks 1 block (0 B) of 1,234: nothing is being fetched right now.",
			},
		},
		"groups grow after the layout was applied": {
			func(c *ClusterStatus) {
				for i := range c.Groups {
					c.Groups[i].Members = c.Groups[i].Members[:1]
				}
			},
			Degraded,
			[]string{
				"degraded: All 2 groups have fewer than 3 voters, in a cluster of 3 zones: more are being made.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
			},
		},
		"a replica is far behind": {
			func(c *ClusterStatus) { c.Groups[1].Members[2].Lag = new(uint64(23_000)) }, Degraded,
			[]string{
				"degraded: Node cccccccc (zone c) is 23,000 entries behind in group 16.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
			},
		},
		"a node waits for its place": {
			func(c *ClusterStatus) { c.Staged = 1; c.Nodes = append(c.Nodes, NodeInfo{ID: "dddd", Up: true}) }, Healthy,
			[]string{
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
				`healthy: 1 node has a new place staged: "grange layout show" tells what would change, "grange layout apply" takes it.`,
			},
		},
		"a node was emptied, and others still fetch what it had": {
			func(c *ClusterStatus) {
				c.Nodes = append(c.Nodes, NodeInfo{ID: "dddddddddd", Role: layout.Role{Zone: "d"}, Up: true})
				c.Repair[0].MissingBlocks, c.Repair[0].MissingBytes, c.Repair[0].BytesPerSecond, c.Repair[0].RemainingSeconds = 12,
					12<<20, 1<<20, 12
				c.fall(1)
				c.Leaving = []Leaving{{Node: "dddddddddd", Awaits: []string{c.Nodes[0].ID, c.Nodes[1].ID}}}
			},
			Degraded,
			[]string{
				"degraded: Node bbbbbbbb (zone b) has been down for 5 minutes: connection refused. Until it is back, 1,234 " +
					"blocks (5.0 GiB) have one copy less.",
				"degraded: All 2 groups have no voter to spare: if one more goes down, requests to what they hold wait until " +
					"one is back.",
				"degraded: Node aaaaaaaa (zone a) lacks 12 blocks (12 MiB) of 1,234: it fetches them at 1.0 MiB/s, 12 " +
					"seconds left.",
				"healthy: Node dddddddd (zone d) holds nothing by the layout any more, but may have the only copy of a block. " +
					"Before it can be forgotten: " +
					"node aaaaaaaa (zone a) lacks 12 blocks (12 MiB): it fetches them at 1.0 MiB/s, 12 seconds left; " +
					"node bbbbbbbb (zone b) has been down for 5 minutes: bring it back, or let another node take its place.",
			},
		},
		"a dead node was replaced": {
			func(c *ClusterStatus) {
				c.Nodes = append(c.Nodes, NodeInfo{ID: "dddddddddd", Role: layout.Role{Zone: "d"}, Since: *ago(time.Hour)})
			},
			Degraded,
			[]string{
				"degraded: Node dddddddd (zone d) has been down for 60 minutes.",
				"healthy: Every block has its 3 copies, proven 2 minutes ago by comparison.",
				`healthy: Node dddddddd (zone d) is not needed any more: "grange node forget dddddddd" lets it go.`,
			},
		},
		"some buckets have other numbers of copies": {
			func(c *ClusterStatus) { c.OtherCopies = []OtherCopies{{2, 1}, {4, 12}} }, Healthy,
			[]string{"healthy: Every block has its 3 copies, and 2 in 1 bucket, and 4 in 12 buckets, proven 2 minutes ago by " +
				"comparison."},
		},
		"one copy": {
			func(c *ClusterStatus) { c.Copies, c.Repair = 1, nil }, Degraded,
			[]string{"degraded: Each block has one copy only. With storage in more zones it gets more."},
		},
		"many groups": {
			func(c *ClusterStatus) {
				for g := range uint32(6) {
					c.Groups = append(c.Groups, GroupStatus{ID: 17 + g, Members: c.Groups[0].Members})
				}
				c.Repair = nil
			},
			Critical,
			[]string{"critical: Groups 17, 18, 19, 20, 21 and 1 more have no leader now. Requests to what they hold wait " +
				"until a majority of the members is back."},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := threeSites()
			tc.change(c)
			c.Conclude(concludedAt)
			var got []string
			for _, f := range c.Summary {
				got = append(got, string(f.State)+": "+f.Text)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" || c.State != tc.state {
				t.Errorf("got state %s, want %s; findings (-want +got)\n%s", c.State, tc.state, diff)
			}
		})
	}
}

func TestLeadersAreCountedFromTheGroups(t *testing.T) {
	c := threeSites()
	c.Nodes[2].Leader = 9 // as a gateway would guess
	c.Conclude(concludedAt)
	if got := []int{c.Nodes[0].Leader, c.Nodes[1].Leader, c.Nodes[2].Leader}; !slices.Equal(got, []int{1, 1, 0}) {
		t.Errorf("got %v, want 1, 1, 0", got)
	}
}

func TestZonesAreSummedUpByName(t *testing.T) {
	c := &ClusterStatus{Nodes: []NodeInfo{
		{ID: "1", Role: layout.Role{Zone: "b", Capacity: 5}, Up: true}, {ID: "2", Role: layout.Role{
			Zone:     "a",
			Capacity: 7,
		}}, {ID: "3", Role: layout.Role{Zone: "b", Capacity: 2}},
	}}
	c.Conclude(concludedAt)
	want := []ZoneStatus{{Name: "a", Nodes: 1, Capacity: 7}, {Name: "b", Nodes: 2, Up: 1, Capacity: 7}}
	if diff := cmp.Diff(want, c.Zones); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestSpansAreInTheUnitThatMatters(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "less than a second", time.Second: "1 second", 90 * time.Second: "90 seconds", 2 * time.Minute: "2 minutes",
		119 * time.Minute: "119 minutes", 2 * time.Hour: "2 hours", 47 * time.Hour: "47 hours", 49 * time.Hour: "2 days",
	} {
		if got := Span(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
}

// What one node knows of itself stands in the status of each, and the worst is said first.
func TestTheHeadlineIsTheWorstThatAnyNodeSays(t *testing.T) {
	c := threeSites()
	s := Status{Whole: c, Findings: []Finding{
		{State: Healthy, Text: "something to know", Node: c.Nodes[0].ID},
		{State: Degraded, Text: "it mends itself", Node: c.Nodes[1].ID},
		{State: Degraded, Text: "the disk /x is full", Remedy: "Delete something.", Node: c.Nodes[2].ID},
	}}
	s.Conclude(concludedAt)
	if got, want := s.Headline(), "The cluster is degraded: node cccccccc (zone c): the disk /x is full."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if diff := cmp.Diff([]string{"Node cccccccc (zone c): the disk /x is full. Delete something."},
		s.Problems); diff != "" {
		t.Errorf("problems (-want +got)\n%s", diff)
	}
	if len(s.Findings) != 4 || s.State != Degraded || s.Whole.State != Degraded {
		t.Errorf("got state %s, %s of the whole, and %+v", s.State, s.Whole.State, s.Findings)
	}
}

func TestANodeThatIsAloneIsHealthyWhenNothingIsSaidAgainstIt(t *testing.T) {
	var s Status
	s.Conclude(concludedAt)
	if got := s.Headline(); got != "This node is healthy." {
		t.Errorf("got %q", got)
	}
	s.Findings = []Finding{{State: Critical, Text: "the certificate in x expired"}}
	s.Conclude(concludedAt)
	if got := s.Headline(); got != "This node is critical: the certificate in x expired." || len(s.Problems) != 1 {
		t.Errorf("got %q and problems %q", got, s.Problems)
	}
}

func TestCopiesInTrustAreToldOf(t *testing.T) {
	cases := map[string]struct {
		change func(c *ClusterStatus)
		want   string
	}{
		"a home is away": {
			func(c *ClusterStatus) { c.fall(1) },
			"Node cccccccc (zone c) keeps 5.0 MiB for node bbbbbbbb (zone b) until it is back, and has room for 1.0 GiB more.",
		},
		"there is no room left": {
			func(c *ClusterStatus) { c.fall(1); c.Trust[0].Free = 1 << 20 },
			"Node cccccccc (zone c) has no room left to keep copies for node bbbbbbbb (zone b): what is written now has one " +
				"copy only, until both homes are up. " +
				"Bring that one back, or give the witness more room.",
		},
		"all are there": {
			func(*ClusterStatus) {},
			"Node cccccccc (zone c) still has 5.0 MiB that it kept for others while they were away: they go when all have " +
				"their copies.",
		},
		"nothing is kept": {func(c *ClusterStatus) { c.Trust[0].Bytes = 100 }, ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := threeSites()
			c.Copies, c.Nodes[2].Witness, c.Nodes[1].Partitions = 2, true, 256
			c.Trust = []Trust{{Node: c.Nodes[2].ID, Bytes: 5 << 20, Free: 1 << 30}}
			tc.change(c)
			v := newVerdict(c, concludedAt)
			v.trust()
			got := ""
			for _, f := range v.findings {
				got += f.Text
			}
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
