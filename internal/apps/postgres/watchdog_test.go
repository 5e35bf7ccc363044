package postgres

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"grange/internal/apps/keyspace"
)

func TestStallLastsThroughARestartAndEndsWithAWrite(t *testing.T) {
	var s stallCounter
	for i, step := range []struct {
		outcome probeOutcome
		want    int
	}{
		{probeDown, 0},
		{probeStalled, 1},
		{probeDown, 0},
		{probeStalled, 1},
		{probeStalled, 2},
		{probeDown, 3},
		{probePassed, 0},
	} {
		s.observe(step.outcome)
		if s.rounds != step.want {
			t.Errorf("step %d: got %d rounds, want %d", i, s.rounds, step.want)
		}
	}
}

func TestStalledPrimaryIsReportedThenRestartedThenReplaced(t *testing.T) {
	now := time.Date(2027, 3, 14, 9, 30, 0, 0, time.UTC)
	type keys = map[string]string
	const (
		reported  = "map[/grange/stalled:a] map[] []"
		restarted = "map[/grange/stalled:a /service/main/leader:restarting-a] map[/service/main/leader:1] []"
		givenBack = "map[/service/main/leader:a] map[/service/main/leader:1] []"
		moved     = "map[/grange/last-move:2027-03-14T09:30:00Z /service/main/leader:b " +
			`/service/main/sync:{"leader":"b","sync_standby":"a"}] map[/service/main/leader:2] []`
		cleared = "map[] map[] [/grange/stalled]"
	)
	after := func(rounds int) stallState { return stallState{member: "a", rounds: rounds, mayRestart: true} }
	inVain := stallState{member: "a", rounds: moveRounds}
	restarting := keys{"leader": "restarting-a", stalledKey: "a"}
	for name, test := range map[string]struct {
		found stallState
		keys  keys
		want  string
	}{
		"one slow write":          {after(1), nil, "map[] map[] []"},
		"two rounds":              {after(reportRounds), nil, reported},
		"half a minute":           {after(restartRounds), nil, restarted},
		"Patroni has yet to look": {stallState{member: "a", rounds: 7, isRestarting: true}, restarting, "map[] map[] []"},
		"Patroni has looked":      {stallState{member: "a", rounds: 8}, restarting, givenBack},
		"the node has restarted":  {after(0), keys{"leader": "restarting-a"}, givenBack},
		"the restart is in vain":  {inVain, nil, moved},
		"it writes again":         {after(0), keys{stalledKey: "a"}, cleared},
		"it is no longer primary": {after(moveRounds), keys{stalledKey: "a", "leader": "b"}, cleared},
		"Patroni is paused":       {after(moveRounds), keys{"config": `{"pause":true}`}, reported},
		"no synchronous standby":  {inVain, keys{"sync": `{"leader":"a","sync_standby":null}`}, reported},
		"the standby is stopped":  {inVain, keys{"members/b": `{"state":"stopped"}`}, reported},
		"it may lack commits":     {inVain, keys{"config": `{"synchronous_mode":true}`}, reported},
		"it has just moved":       {inVain, keys{lastMoveKey: "2027-03-14T09:25:00Z"}, reported},
		"a clock was wrong":       {inVain, keys{lastMoveKey: "2028-03-14T09:25:00Z"}, moved},
	} {
		values := keys{
			"config": `{"synchronous_mode":true,"synchronous_mode_strict":true}`, "leader": "a",
			"sync": `{"leader":"a","sync_standby":"b"}`, "members/b": `{"state":"running"}`,
		}
		maps.Copy(values, test.keys)
		var entries []keyspace.KeyValue
		for key, value := range values {
			entries = append(entries, keyspace.KeyValue{Key: []byte(key), Value: []byte(value), Lease: 1})
		}
		k := newClusterKeys("main", entries)
		k.leases["members/b"] = 2
		k.handleStall(test.found, now)
		got := fmt.Sprint(k.changes.Put, k.changes.Leases, k.changes.Delete)
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
