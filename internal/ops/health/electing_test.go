package health

import (
	"errors"
	"testing"

	"grange/internal/cluster/catalog"
)

func TestAGroupIsElectingOnlyWhileAMajorityAnswersWithoutALeader(t *testing.T) {
	members := []GroupMember{{Node: "a", Voter: true}, {Node: "b", Voter: true}, {Node: "c", Voter: true}, {Node: "d"}}
	report := func(leader string) NodeAnswer {
		return NodeAnswer{Report: NodeReport{Groups: []GroupStatus{{ID: 1, Leader: leader, Members: members}}}}
	}
	follower, silent := NodeAnswer{}, NodeAnswer{Err: errors.New("no answer")}
	for name, c := range map[string]struct {
		answers []NodeAnswer
		want    bool
	}{
		"it has a leader":                {[]NodeAnswer{report("a"), follower, follower, follower}, false},
		"the leadership is handed over":  {[]NodeAnswer{report(""), follower, follower, follower}, true},
		"its leader has just failed":     {[]NodeAnswer{report(""), report(""), silent, follower}, true},
		"a voter and a learner are left": {[]NodeAnswer{report(""), silent, silent, report("")}, false},
	} {
		facts := ClusterFacts{
			Groups: []catalog.Group{{ID: 1}}, Nodes: []NodeInfo{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}},
			Answers: c.answers,
		}
		if got := facts.Electing(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
