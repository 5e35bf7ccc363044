package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

// sketch makes a cluster in which all is well. Each letter is a node; "a" and "A" stand in the same zone. Who holds no
// partition is a witness.
func sketch(voters, partitions string) (*ClusterStatus, *catalog.Layout) {
	c, l := &ClusterStatus{Groups: []GroupStatus{{}}}, &catalog.Layout{}
	for _, letter := range "abcdA" {
		name, node := string(letter), id.Node{byte(letter)}.String()
		role := layout.Role{Zone: strings.ToLower(name), Capacity: int64(strings.Count(partitions, name))}
		if role.Witness = role.Capacity == 0; strings.Contains(voters+partitions, name) {
			c.Nodes = append(c.Nodes, NodeInfo{ID: node, Name: name, Role: role, Up: true})
			c.Repair = append(c.Repair, RepairStatus{Node: node, Proven: new(time.Now())})
			c.Groups[0].Members = append(c.Groups[0].Members, GroupMember{Node: node, Voter: strings.Contains(voters, name)})
		}
	}
	for partition := range strings.FieldsSeq(partitions) {
		var holders []id.Node
		for _, letter := range partition {
			holders = append(holders, id.Node{byte(letter)})
		}
		l.Partitions, l.Copies = append(l.Partitions, holders), len(holders)
	}
	return c, l
}

func TestWhatIfAHomeIsLost(t *testing.T) {
	type changes []func(*ClusterStatus)
	down := func(c *ClusterStatus) { c.Nodes[1].Up = false }
	stolen := func(c *ClusterStatus) { c.Nodes[1].Up, c.Nodes[1].Blocked = false, true }
	lacks := func(c *ClusterStatus) { c.Repair[1].MissingBlocks = 1 }
	silent := func(c *ClusterStatus) { c.Repair[1].Error = "no answer" }
	unproven := func(c *ClusterStatus) { c.Repair[1].Proven = nil }
	hinted := func(c *ClusterStatus) { c.Hints = []PendingHints{{Node: c.Nodes[1].ID, Blocks: 1}} }
	aside := func(c *ClusterStatus) { c.Groups[0].Members[1].SetAside = true }
	films := func(c *ClusterStatus) { c.OtherCopies = []OtherCopies{{Copies: 2, Buckets: 7}} }
	for name, test := range map[string]struct { // home a is lost, and the changes are about b
		voters, partitions string
		changes            changes
		want               string
	}{
		"one machine":                        {"a", "a", nil, "stops lost 0 []"},
		"two homes that both vote":           {"ab", "ab", nil, "stops safe 1 []"},
		"two homes, of which it alone votes": {"a", "ab", nil, "stops unproven 1 []"},
		"two homes, and the other votes":     {"b", "ab", nil, "partly safe 1 []"},
		"two homes and a witness":            {"abc", "ab", nil, "goes_on safe 1 []"},
		"it is the witness":                  {"abc", "bc", nil, "goes_on safe 2 []"},
		"three homes":                        {"abc", "abc", nil, "goes_on safe 2 []"},
		"three homes with two copies":        {"abc", "ab bc ca", nil, "goes_on safe 1 []"},
		"three homes with one copy":          {"abc", "a b c", nil, "partly lost 0 []"},
		"another is down":                    {"abc", "abc", changes{down}, "waits safe 1 []"},
		"another was stolen":                 {"abc", "abc", changes{stolen}, "stops unproven 1 []"},
		"a replica has failed":               {"abc", "abc", changes{aside}, "waits safe 2 []"},
		"one of two others lacks copies":     {"abc", "abc", changes{lacks}, "goes_on safe 2 []"},
		"the only other lacks copies":        {"abc", "ab", changes{lacks}, "goes_on unproven 1 []"},
		"the only other says nothing":        {"abc", "ab", changes{silent}, "goes_on unproven 1 []"},
		"the only other has no proof":        {"abc", "ab", changes{unproven}, "goes_on unproven 1 []"},
		"copies are on their way to it":      {"abc", "ab", changes{hinted}, "goes_on unproven 1 []"},
		"buckets with two copies":            {"abc", "abc", changes{films}, "goes_on safe 2 [{1 7}]"},
		"these, and another is down":         {"abc", "abc", changes{films, down}, "waits away 1 [{0 7}]"},
		"a fourth home keeps copies":         {"acd", "abc bcd", changes{down}, "goes_on safe 1 []"},
	} {
		c, l := sketch(test.voters, test.partitions)
		for _, change := range test.changes {
			change(c)
		}
		loss := PredictLosses(c, l).Zones[0]
		if got := fmt.Sprintf("%s %s %d %v", loss.Service, loss.Content, loss.Copies, loss.Fewer); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestAHomeTakesAllItsMachinesWithIt(t *testing.T) {
	w := PredictLosses(sketch("aAb", "abc Abc"))
	if w.Nodes[0].Service != ServiceGoesOn || w.Zones[0].Service != ServiceStops {
		t.Errorf("got %+v for the machine and %+v for its home", w.Nodes[0], w.Zones[0])
	}
}
