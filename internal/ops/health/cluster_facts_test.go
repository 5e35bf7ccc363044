package health

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
)

func TestWhatANodeThatIsAwayHasToHoldIsKnownFromTheOthers(t *testing.T) {
	one, two, three := id.Node{1}, id.Node{2}, id.Node{3}
	l := catalog.Layout{Copies: 2, Partitions: [][]id.Node{{one, two}, {two, three}, {one, three}}}
	report := func(partition int, at time.Duration, blocks int64) repair.PartitionReport {
		return repair.PartitionReport{
			Partition: partition, At: time.Unix(0, 0).Add(at),
			Expected: repair.Tally{Blocks: blocks, Bytes: 10 * blocks},
		}
	}
	expected := expectedByPart(&l, []NodeAnswer{
		{Node: one, Repair: repair.Report{Partitions: []repair.PartitionReport{
			report(0, time.Hour, 5),
			report(2, time.Minute, 1),
		}}},
		{Err: errors.New("it is away")},
		{Node: three, Repair: repair.Report{Partitions: []repair.PartitionReport{
			report(1, time.Minute, 7),
			report(2, time.Hour, 1), report(9, 0, 1),
		}}},
	})
	for node, want := range map[id.Node]int64{one: 5 + 1, two: 5 + 7, three: 7 + 1, {4}: 0} {
		if sum, estimated := expectedOf(&l, node.String(), expected); sum != (repair.Tally{Blocks: want, Bytes: 10 * want}) ||
			estimated {
			t.Errorf("node %s: got %+v, estimated: %v, want %d", node.Short(), sum, estimated, want)
		}
	}
}

// Letters have three copies, all else two: the first two of a partition hold everything, the last one only letters.
func TestWhatTheLastHolderHasToHoldIsEstimatedWhileItIsAway(t *testing.T) {
	one, two, three := id.Node{1}, id.Node{2}, id.Node{3}
	l := catalog.Layout{
		Copies: 3, Usual: 2, Partitions: [][]id.Node{{one, two, three}},
		Chosen: []catalog.BucketCopies{{Bucket: 1, Copies: 3}},
	}
	report := func(blocks int64) repair.Report {
		return repair.Report{Partitions: []repair.PartitionReport{{Expected: repair.Tally{Blocks: blocks}}}}
	}
	expected := expectedByPart(&l, []NodeAnswer{{Node: one, Repair: report(100)}, {Node: three, Repair: report(10)}})
	if sum, estimated := expectedOf(&l, two.String(), expected); sum.Blocks != 100 || estimated {
		t.Errorf("the second holds as much as the first: got %d, estimated: %v", sum.Blocks, estimated)
	}
	delete(expected, part{0, 2})
	if sum, estimated := expectedOf(&l, three.String(), expected); sum.Blocks != 100 || !estimated {
		t.Errorf("nobody knows what the third holds: got %d, estimated: %v", sum.Blocks, estimated)
	}
}

func TestOnlyADailyComparisonDoubtsNothing(t *testing.T) {
	cases := map[string]struct {
		r    repair.Report
		want string
	}{
		"none":           {repair.Report{Phase: repair.Resting, Reason: repair.ReasonStart}, ""},
		"daily":          {repair.Report{Phase: repair.Survey, Reason: repair.ReasonDaily}, ""},
		"after a start":  {repair.Report{Phase: repair.Mend, Reason: repair.ReasonStart}, "it has started"},
		"after a return": {repair.Report{Phase: repair.Survey, Reason: "node 01020304 returned"}, "node 01020304 returned"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got := comparing(tc.r); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// While a cluster is upgraded, some nodes tell their pending hints under the old name, others under both.
func TestPendingHintsAreAddedUpUnderEitherName(t *testing.T) {
	var answers []NodeAnswer
	for _, raw := range []string{
		`{"owed":[{"node":"b","blocks":1,"bytes":10}]}`,
		`{"hints":[{"node":"b","blocks":2,"bytes":20}],"owed":[{"node":"b","blocks":2,"bytes":20}]}`,
		`{"hints":null,"owed":null}`,
		`{"hints":[{"node":"forgotten","blocks":5,"bytes":50}]}`,
	} {
		own, err := DecodeNodeReport([]byte(raw))
		if err != nil {
			t.Fatal(err)
		}
		answers = append(answers, NodeAnswer{Report: own})
	}
	got := sumHints([]NodeInfo{{ID: "a"}, {ID: "b"}}, answers)
	if want := []PendingHints{{Node: "b", Blocks: 3, Bytes: 30}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheClusterIsDescribedFromWhatTheNodesAnswer(t *testing.T) {
	a, b, c := id.Node{1}.String(), id.Node{2}.String(), id.Node{3}.String()
	voters := []GroupMember{{Node: a, Voter: true}, {Node: b, Voter: true}}
	facts := ClusterFacts{
		Groups: []catalog.Group{{ID: 1}, {ID: 16}},
		Nodes:  []NodeInfo{{ID: a, Up: true, Partitions: 4}, {ID: b, Up: true}, {ID: c, Up: true, Blocked: true}},
		Answers: []NodeAnswer{
			{Report: NodeReport{
				Groups: []GroupStatus{{ID: 1, Leader: a, Members: voters}}, Space: &NodeSpace{Used: 7}, Events: Events{Waiting: 1},
			}},
			{Report: NodeReport{
				Groups: []GroupStatus{{ID: 1, Members: voters}}, SetAside: []uint32{1}, Events: Events{Waiting: 2},
				Findings: []Finding{{Kind: "disk-full"}},
			}},
			{Err: errors.New("timeout")},
		},
	}
	var s Status
	s.AddCluster(facts)
	wantGroups := []GroupStatus{
		{ID: 1, Leader: a, Members: []GroupMember{{Node: a, Voter: true}, {Node: b, Voter: true, SetAside: true}}},
		{ID: 16, Unknown: true},
	}
	if diff := cmp.Diff(wantGroups, s.Whole.Groups); diff != "" {
		t.Errorf("groups (-want +got)\n%s", diff)
	}
	if want := []NodeSpace{{Node: a, Partitions: 4, Used: 7}}; !slices.Equal(s.Spaces, want) || s.Events.Waiting != 3 {
		t.Errorf("got %+v and %d waiting events, want %+v and 3", s.Spaces, s.Events.Waiting, want)
	}
	var found []string
	for _, f := range s.Findings {
		found = append(found, f.Kind+" "+f.Node)
	}
	if want := []string{"disk-full " + b, "node-silent " + c}; !slices.Equal(found, want) {
		t.Errorf("got %q, want %q", found, want)
	}
	if _, ok := facts.MemberSettings()[c]; ok {
		t.Error("the settings of a blocked node count")
	}
}
